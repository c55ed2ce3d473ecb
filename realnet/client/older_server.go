package client

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// A server of version 0.1 or 0.2 closes the stream when it receives an unknown call, and would do so again after every
// reconnect. Calls that need more than the first feature level therefore wait for the server's hello, and are rejected
// locally if the server is too old.

// awaitsHello reports whether a call must be held back until the server's hello arrives.
func (t *trunk) awaitsHello(w *wire.Call) bool {
	return t.hello == nil && wire.LevelOf(w) > chat.FirstLevel
}

// refuseUnknownCalls rejects the queued calls that the server would not understand.
func (t *trunk) refuseUnknownCalls() {
	knows := max(t.hello.GetLevel(), uint32(chat.FirstLevel)) // version 0.1 reports no level
	if t.hello == nil || knows >= uint32(chat.NewestLevel) {
		return
	}
	t.calls = slices.DeleteFunc(t.calls, func(w *wire.Call) bool {
		l := t.link(w.GetId())
		if l == nil || uint32(wire.LevelOf(w)) <= knows {
			return false
		}
		lacks := ""
		then := ""
		// Search filters work regardless of the cluster's active feature level.
		if wire.LevelOf(w) > chat.Rooms && w.GetSearch() == nil {
			then = "; new features then wait for parleyd upgrade"
		}
		if wire.NeedsRooms(w) && knows < uint32(chat.Rooms) {
			lacks = ", without rooms, edits, read marks, search and settings"
		}
		t.owner.post(l.client, localRejection{l, &wire.Reply{
			Id: w.GetId(), Class: wire.Class_CLASS_NOT_APPLIED, Code: string(replica.OlderServer),
			Why: fmt.Sprintf("n%d runs an older version%s: upgrade it first%s", t.hello.GetId(), lacks, then),
		}})
		return true
	})
}

// localRejection is the event that delivers an error response for a call that was never sent.
type localRejection struct {
	link  *clientLink
	reply *wire.Reply
}

func (e localRejection) happen(c *Client) {
	if e.link.closed {
		return
	}
	if err := c.answer(e.link, e.reply); err != nil {
		c.dropLink(e.link, err)
	}
}
