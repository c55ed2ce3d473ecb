package cluster

import (
	"context"
	"fmt"
	"time"

	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
)

// smallRoom is how many members a room may have without a question before @here or @channel. The page's mention_hint.js has the same.
const smallRoom = 20

// ReachesRoom reports whether a text mentions all members of a room, or all who are online.
func ReachesRoom(to, body string) bool {
	return chat.IsRoom(to) && chat.ReachOf(body) != chat.ReachesNamed
}

// ReachQuestion is what to ask before such a text is sent. It is empty for a small room, and for one that will refuse the message.
// If no server answers in time, the room counts as large.
func (s *Session) ReachQuestion(ctx context.Context, room string, within time.Duration) string {
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(within))
	defer cancel()
	c, err := s.Summary(ctx, room)
	if err != nil && !problem.HasCode(err, string(chat.NoSuchRoom), string(chat.BadName)) {
		return fmt.Sprintf("This may notify all members of %s. Send it?", safe.Text(room))
	}
	return ReachQuestionFor(c)
}

// ReachQuestionFor is ReachQuestion for a room that was looked up already.
func ReachQuestionFor(c chat.Summary) string {
	if c.Member && c.Members > smallRoom {
		return fmt.Sprintf("This may notify all %d members of %s. Send it?", c.Members, safe.Text(c.Name))
	}
	return ""
}
