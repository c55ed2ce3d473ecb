package cluster

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
)

// ResentSeqs maps the old ID of each lost message that has been resent to its new sequence number.
type ResentSeqs map[event.MessageID]uint64

// ResendCommand returns the command that resends a lost message to its original account, room or group. A reply goes into its
// thread. If the thread's root was also lost and is not in resent, the reply goes into the conversation.
func (s *Session) ResendCommand(ctx context.Context, r profile.Receipt, resent ResentSeqs) (cmd chat.Send, err error) {
	id := chat.ConversationID(r.Conversation)
	cmd = chat.Send{To: r.To, ToUID: chat.UID(r.Members[0]), Body: r.Body}
	if r.InRoom() {
		cmd.ToUID = chat.UID(id)
	} else if r.Members[0] == r.From {
		cmd.ToUID = chat.UID(r.Members[1])
	}
	if chat.IsGroup(r.To) {
		t, err := s.fetchSingleMessagePage(ctx, id, 1)
		if err != nil {
			return cmd, err
		}
		if !format.SameName(t.Room, r.To) { // the group was lost with its first message
			cmd.ToUID = 0
		}
	}
	if r.Thread == 0 {
		return cmd, nil
	}
	if cmd.ReplyTo = resent[event.MessageID{Conversation: id, Seq: r.Thread}]; cmd.ReplyTo == 0 {
		t, err := s.fetchSingleMessagePage(ctx, id, r.Thread)
		// A message that reused the root's sequence number after the restore is newer than the reply.
		if err != nil || len(t.Messages) == 0 || t.Messages[0].Seq != r.Thread || t.Messages[0].Date > r.Date {
			return cmd, err
		}
		cmd.ReplyTo = r.Thread
	}
	cmd.Placement = r.Placement
	return cmd, nil
}

// fetchSingleMessagePage reads the message with sequence number seq. The page is empty if the account has no such
// conversation.
func (s *Session) fetchSingleMessagePage(ctx context.Context, id chat.ConversationID, seq uint64) (*replica.Thread, error) {
	reply, err := queryLinearizable(ctx, s.Link, replica.History{Conversation: id, After: seq - 1, Limit: 1})
	if reply.Thread != nil {
		return reply.Thread, nil
	}
	if problem.HasCode(err, string(chat.NotMember), string(chat.NoSuchUser)) {
		err = nil
	}
	return &replica.Thread{}, err
}
