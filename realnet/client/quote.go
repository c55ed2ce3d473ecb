package client

import (
	"context"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// Quote returns the current version of the message that a reply refers to, and its author's name. The message is nil if
// this account may not read it.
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
