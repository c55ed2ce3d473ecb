package linemode

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/safe"
	"parley/core/replica"
)

// What the shell of line mode does for rooms.go.

// startJob does a job when the read marks have moved. The feed waits meanwhile, so that the result comes
// before its echo.
func (m *shell) startJob(a runJob) {
	marked := m.markShown()
	m.working = true
	m.later(func(ctx context.Context) input {
		<-marked
		result, err := a.do(ctx, m.Session)
		return jobDone{result, a.then, err}
	})
}

// findRoom asks the servers each time: another device, or an owner, may just have changed the membership.
func (m *shell) findRoom(ctx context.Context, line string, recall bool) roomFound {
	name, text := CutWord(line)
	found := roomFound{line: line}
	if found.room, found.err = m.Summary(ctx, name); found.room.Member && recall && text == "" {
		// one can write without
		found.past, _ = m.Messages(ctx,
			replica.History{Conversation: found.room.ID, Latest: true, WithoutReplies: true}, 5)
		m.AcceptRooms(ctx, found.room)
	}
	return found
}

// readState is how far an account has read.
type readState struct {
	rooms   event.ReadMarks
	threads event.ThreadMarks // of those with news
}

// has reports whether a message was read. A reply can be unread in its thread, wherever the room's mark stands.
func (r readState) has(e *event.Event) bool {
	return e.Kind == event.KindMessage && e.Seq <= r.rooms[e.Conversation] && !r.threads.Unread(e)
}

// howFarRead also gives the roots of the threads with news. It asks about rooms only if events were missed. Without an
// answer soon, nothing counts as read.
func (m *shell) howFarRead(ctx context.Context, missed bool) (_ readState, roots []event.Event) {
	ctx, cancel := context.WithTimeout(ctx, m.Settings.Scaled(missedWithin))
	defer cancel()
	roots, err := m.ThreadsWithNews(ctx, 0)
	if err != nil || !missed {
		return readState{}, roots
	}
	return readState{m.roomMarks(ctx), event.MarksOf(roots)}, roots
}

// roomMarks asks how far the account has read its rooms.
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

// notReadBefore leaves out the messages of rooms that were read elsewhere, and says how many they are.
func (m *shell) notReadBefore(events []event.Event) (rest []event.Event) {
	counts := map[string]int{}
	for _, e := range events {
		if m.readBefore.has(&e) {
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
