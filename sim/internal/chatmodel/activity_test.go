package chatmodel_test

import (
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatmodel"
)

// If a reaction's entry lacks the previous reaction, the model fails at that entry and names both.
func TestOutdatedEvidenceFailsAtItsEntry(t *testing.T) {
	for _, outdated := range []bool{false, true} {
		l := inPrivateRoom()
		l.run(ann, chat.React{In: ops, Seq: 3, Emoji: "🎉"}, nil)
		if outdated {
			l.activity = ""
		}
		l.run(bob, chat.React{In: ops, Seq: 3, Emoji: "🎉"}, nil)
		if outdated {
			l.want(t, "an outdated activity", "entry:    8 by bob", "changed:  7 by ann")
		} else {
			l.want(t)
		}
	}
}

// A change to reactions, pins or threads must be pushed to live feeds only.
func TestActivityGoesToLiveFeedsOnly(t *testing.T) {
	for _, c := range []struct {
		live, pushed bool
		want         []string
	}{
		{true, true, nil},
		{false, false, nil},
		{true, false, []string{"n1 did not push an activity update", "pinned by ann"}},
		{false, true, []string{"n1 pushed an unexpected activity update"}},
	} {
		l := inPrivateRoom()
		server := l.model.ObserveServer("n1", chatmodel.Acknowledgements{})
		attached := replica.Output{
			Attached: []replica.Attached{{UID: 3, Epoch: 1, After: 3, Pos: replica.Pos{Index: 6}}},
		}
		server.Stepped(replica.Attach{Device: session.DeviceID(bob), After: 3, Level: chat.Teams, Live: c.live},
			&attached, l.last)
		l.run(ann, chat.Pin{In: ops, Seq: 3}, nil)
		var out replica.Output
		if c.pushed {
			change := replica.ActivityChange{Conversation: 4, Seq: 3,
				Activity: chat.Activity{Changed: 7, PinnedBy: "ann"}}
			out.Pushes = []replica.Push{{Pos: replica.Pos{Index: 7}, Activity: &change}}
		}
		server.Stepped(replica.Tick{}, &out, l.last)
		l.want(t, c.want...)
	}
}

// A list may omit a pin whose row the server's disk has lost. It must not omit the pin once the row is back, or if a
// different row was lost.
func TestListMayMissOnlyALostRow(t *testing.T) {
	wrong := []string{"n1 responded to a query with data that differs", `item 1 of 1: "first"`}
	for _, c := range []struct {
		table        string
		owner, asked uint64
		want         []string
	}{{"pin", 4, 7, nil}, {"mention", 4, 7, wrong}, {"pin", 1, 7, wrong}, {"pin", 4, 8, wrong}} {
		l := inPrivateRoom()
		l.run(ann, chat.Pin{In: ops, Seq: 3}, nil)
		server := l.model.ObserveServer("n1", chatmodel.Acknowledgements{})
		server.Stepped(replica.Calls{}, &replica.Output{}, l.last)
		server.RecordMissingRow(c.table, c.owner, 6)
		l.run(ann, chat.Void{}, nil)
		server.Stepped(replica.Calls{}, &replica.Output{}, l.last)
		call := replica.Call{Device: session.DeviceID(bob), Query: replica.ListMessages{Kind: replica.Pins, In: ops}}
		server.Replied(chatmodel.Call{Call: &call, Applied: c.asked},
			&replica.Reply{Class: session.Applied, Pos: replica.Pos{Index: 8}, Found: &replica.Found{}})
		l.want(t, c.want...)
	}
}
