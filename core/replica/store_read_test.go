package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// notifierReads has Ada write "first" into the room and then to Bob, and holds back the notifier's read of the former.
func notifierReads(t *testing.T) (a *alone, ada, cat *person, sent chat.Result, read *replica.Output) {
	a, ada, bob, cat := withAdmin(t)
	a.step(spareKey)
	a.apply(bob, chat.AskPushKey{}, subscription("https://web.push.apple.com/bob"))
	sent = a.apply(ada, toOps("first @bob"))
	a.apply(ada, chat.Send{To: "bob", Body: "first"})
	read = &replica.Output{}
	a.held = &read.Fetches
	a.wait(time.Duration(a.m.Chat().Notifications().WebPush().DelayNs()) + time.Second)
	a.held = nil
	if len(read.Fetches) != 1 {
		t.Fatalf("%d reads are out, want 1", len(read.Fetches))
	}
	return a, ada, cat, sent, read
}

func (a *alone) wantNotified(want string) {
	a.t.Helper()
	a.wait(5 * time.Second)
	var texts []chat.Message
	for _, n := range a.push.got {
		texts = append(texts, chat.Message{Body: n.Content.Text})
	}
	a.wantBodies(texts, want)
}

// An answer from before an edit shows the new text, even if the edit is stored before the answer comes.
func TestEditOvertakesTheNotifier(t *testing.T) {
	a, ada, _, sent, read := notifierReads(t)
	answer := a.perform(read)[0]
	a.apply(ada, chat.Edit{In: ops, Seq: sent.Seq, Body: "second @bob"})
	a.wait(2 * time.Second)
	a.step(answer)
	a.wantNotified("second @bob|first")
}

// A row that the sweep has deleted meanwhile is no damage, and the next notification follows.
func TestSweepOvertakesTheNotifier(t *testing.T) {
	a, _, cat, sent, read := notifierReads(t)
	a.apply(cat, chat.DeleteRoom{Room: sent.Conversation, Name: ops.Name})
	a.wantRows(map[string]int{"first @bob": 0})
	a.step(a.perform(read)[0])
	a.wantNotified("first")
}

// A store may answer from a snapshot before it reports the install. What such an answer lacks is no
// damage, and nobody gets it.
func TestAnswerFromALaterSnapshotIsIgnored(t *testing.T) {
	a, _, _, _, read := notifierReads(t)
	answer := a.perform(read)[0].(replica.Fetched)
	answer.Rows.Index = a.m.Status().Applied + 1
	clear(answer.Rows.Sets)
	a.step(answer)
	a.wantNotified("")
}

// If a feed's event refers to a message that the store has lost, the replica stops instead of pushing an empty message.
func TestFeedStopsAtMissingMessage(t *testing.T) {
	a := start(t, nil)
	ada := a.signup(1, "ada")
	a.do(ada, chat.Send{To: "ada", Body: "lost"})
	a.settle()
	var held []replica.Fetch
	a.held = &held
	a.step(replica.Attach{Conn: 5, Sub: 1, Device: ada.dev, Token: ada.tok})
	a.held = nil
	messages := a.perform(&replica.Output{Fetches: held})[0].(replica.Fetched)
	clear(messages.Rows.Sets)
	var out replica.Output
	a.m.Step(a.now, messages, &out)
	if len(out.Pushes) != 0 || !strings.Contains(out.Fatal, "a message that is not there") {
		t.Errorf("%d pushes, and the fatal error is %q", len(out.Pushes), out.Fatal)
	}
}
