package linemode

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"parley/cmd/internal/suggest"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// This file performs the I/O for the actions in rooms.go.

// startJob runs a job once the read marks have been updated. The feed is paused in the meantime, so that the job's
// result is printed before the corresponding event arrives.
func (m *shell) startJob(a runJob) {
	marked := m.markShown()
	m.working = true
	m.later(func(ctx context.Context) input {
		<-marked
		result, err := a.do(ctx, m.Session)
		return jobDone{result, a.then, err}
	})
}

// findRoom always queries the servers, because another device or a room owner may have just changed the membership.
func (m *shell) findRoom(ctx context.Context, line string, recall bool) roomFound {
	name, text := CutWord(line)
	found := roomFound{line: line}
	if found.room, found.err = m.Summary(ctx, name); found.room.Member && recall && text == "" {
		// Ignore errors, because the user can send messages without seeing the history.
		found.past, _ = m.Messages(ctx,
			replica.History{Conversation: found.room.ID, Latest: true, WithoutReplies: true}, 5)
		m.AcceptRooms(ctx, found.room)
	}
	if problem.HasCode(found.err, "E_NO_SUCH_ROOM") && m.hasPerson() {
		found.like = m.similarRooms(ctx, name)
	}
	return found
}

// similarRooms returns the user's rooms whose names resemble a mistyped name.
func (m *shell) similarRooms(ctx context.Context, name string) []string {
	ctx, cancel := m.Briefly(ctx)
	defer cancel()
	list, _ := m.Conversations(ctx) // the suggestion is optional
	var names []string
	for _, c := range list {
		if chat.IsRoom(c.Name) && !c.Archived {
			names = append(names, c.Name)
		}
	}
	return suggest.BySpelling(name, names)
}

// readState holds an account's read marks.
type readState struct {
	rooms   event.ReadMarks
	threads event.ThreadMarks // only threads with unread replies
}

// isRead reports whether a message has been read. A reply can be unread in its thread regardless of the room's read
// mark.
func (r readState) isRead(e *event.Event) bool {
	return e.Kind == event.KindMessage && e.Seq <= r.rooms[e.Conversation] && !r.threads.Unread(e)
}

// howFarRead fetches the account's read marks and the roots of the threads with unread replies. It fetches the marks
// only if missed is set. If the server doesn't respond quickly, nothing counts as read.
func (m *shell) howFarRead(ctx context.Context, missed bool) (_ readState, roots []event.Event) {
	ctx, cancel := context.WithTimeout(ctx, m.Settings.Scaled(missedWithin))
	defer cancel()
	roots, err := m.UnreadThreadRoots(ctx, 0)
	if err != nil || !missed {
		return readState{}, roots
	}
	return readState{m.roomMarks(ctx), event.MarksOf(roots)}, roots
}

// roomMarks fetches the account's read marks for its rooms and group DMs.
func (m *shell) roomMarks(ctx context.Context) event.ReadMarks {
	list, _ := m.Conversations(ctx)
	marks := event.ReadMarks{}
	for _, c := range list {
		if format.HasMembers(c.Name) {
			marks[c.ID] = c.Read
		}
	}
	return marks
}

// notReadBefore filters out the room messages that were read on another device, and prints how many there were.
func (m *shell) notReadBefore(events []event.Event) (rest []event.Event) {
	counts := map[string]int{}
	for _, e := range events {
		if m.readBefore.isRead(&e) {
			counts[format.WithoutMe(e.Peer(), m.dialogue.me)]++
		} else {
			rest = append(rest, e)
		}
	}
	for _, room := range slices.Sorted(maps.Keys(counts)) {
		m.tell(fmt.Sprintf(`%s: %s read elsewhere; see \history %[1]s`,
			safe.Text(room), format.Count(counts[room], "message")))
	}
	return rest
}
