package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// A reaction that reaches the leader behind a step of an update waits for it, so both count.
func TestReactionWaitsForAnUpdate(t *testing.T) {
	a, people := inTeam(t, "ada")
	ada := people[0]
	operate := func(cmd chat.Command) chat.Result {
		return a.call(replica.Call{Query: replica.Operate{Command: cmd}}).Result
	}
	uid, _ := a.m.Chat().Lookup("ada")
	id := operate(chat.BeginImport{Source: "C1", Name: "#ops"}).Conversation
	a.call(replica.Call{
		Query: replica.ImportMessages{
			List: []chat.ImportMessage{{Conversation: id, Seq: 1, Body: "root", PinnedBy: uid}},
		},
	})
	operate(chat.FinishImport{Conversation: id, Name: "#ops", Members: []chat.UID{uid}})
	update := operate(chat.UpdateImport{}).Seq
	react := chat.React{In: chat.Where{ID: id}, Seq: 1, Emoji: "👍"}
	a.call(ada.command(react)) // so the step needs no basis
	react.Emoji = "🎉"
	step := chat.ImportMessage{Conversation: id, Seq: 2, Body: "late", Root: 1, Placement: chat.InThread,
		Late: chat.LateImport{Update: update, Step: 1}}
	var unsaved replica.Output
	a.m.Step(a.now,
		replica.Peer{Message: &replica.PeerMessage{Relay: &replica.Relay{Messages: []chat.ImportMessage{step}}}},
		&unsaved)
	a.step(replica.Calls{List: []replica.Call{ada.command(react)}})
	for _, answer := range a.perform(&unsaved) {
		a.step(answer)
	}
	a.wait(time.Second)
	if got := a.call(ada.query(replica.History{Conversation: id})).Thread.Messages[0].Activity; got.Replies != 1 ||
		len(got.Reactions) != 2 {
		t.Errorf("the root has %+v", got)
	}
}
