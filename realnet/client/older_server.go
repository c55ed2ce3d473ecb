package client

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// An older server would ignore the fields that a newer feature level has added to a call. Calls that need more than
// chat.FloorLevel therefore wait for the server's hello, and are rejected locally if the server is too old.

// awaitsHello reports whether a call must be held back until the server's hello arrives.
func (t *trunk) awaitsHello(w *wire.Call) bool {
	return t.hello == nil && wire.LevelOf(w) > chat.FloorLevel
}

// refuseUnknownCalls rejects the queued calls that the server would not understand.
func (t *trunk) refuseUnknownCalls() {
	knows := max(t.hello.GetLevel(), uint32(chat.FloorLevel))
	if t.hello == nil || knows >= uint32(chat.NewestLevel) {
		return
	}
	t.calls = slices.DeleteFunc(t.calls, func(w *wire.Call) bool {
		l := t.link(w.GetId())
		if l == nil || uint32(wire.LevelOf(w)) <= knows {
			return false
		}
		t.owner.post(l.client, localRejection{l, &wire.Reply{
			Id: w.GetId(), Class: wire.Class_CLASS_NOT_APPLIED, Code: string(replica.OlderServer),
			Why: fmt.Sprintf("n%d runs an older version. Upgrade it, and then run parleyd upgrade",
				t.hello.GetId()),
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
