package client

import (
	"context"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// Quote reads the message that a reply answers, as it is now, and the name of its author. The message is nil if this
// account may not read it.
func (c *Client) Quote(ctx context.Context, in chat.ConversationID, seq uint64) (*chat.Message, string, error) {
	reply, err := c.Ask(ctx, replica.History{Conversation: in, Before: seq + 1, Limit: 1}, false)
	t := reply.Thread
	switch {
	case err != nil:
		return nil, "", err
	case t == nil:
		return nil, "", fmt.Errorf("read message %d of conversation %d: %s", seq, in, reply.Code)
	case len(t.Messages) == 0 || t.Messages[0].Seq != seq:
		return nil, "", nil
	}
	return &t.Messages[0], t.Author(0), nil
}

// A server of a version without rooms ends the stream at a call that it does not know, again at every reconnect. So such
// calls wait for the server's hello, and are answered here if it is too old.

// awaitsHello says whether a call must not leave yet.
func (t *trunk) awaitsHello(w *wire.Call) bool { return t.hello == nil && wire.NeedsRooms(w) }

// refuseRoomCalls answers the waiting calls that the server would not understand.
func (t *trunk) refuseRoomCalls() {
	if t.hello == nil || t.hello.GetLevel() >= uint32(chat.Rooms) {
		return
	}
	t.calls = slices.DeleteFunc(t.calls, func(w *wire.Call) bool {
		l := t.link(w.GetId())
		if l == nil || !wire.NeedsRooms(w) {
			return false
		}
		t.owner.post(l.client, refusedHere{l, &wire.Reply{
			Id: w.GetId(), Class: wire.Class_CLASS_NOT_APPLIED, Code: string(replica.OlderServer),
			Why: fmt.Sprintf("n%d runs an older version, without rooms, edits, read marks, search and settings: upgrade it first", t.hello.GetId()),
		}})
		return true
	})
}

// refusedHere is the answer to a call that never left.
type refusedHere struct {
	link  *clientLink
	reply *wire.Reply
}

func (e refusedHere) happen(c *Client) {
	if e.link.closed {
		return
	}
	if err := c.answer(e.link, e.reply); err != nil {
		c.dropLink(e.link, err)
	}
}
