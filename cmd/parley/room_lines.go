package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// What the shell of line mode does for room_dialogue.go, and when it moves read marks.

// startJob does a job when the read marks have moved. The feed waits meanwhile, so that the result comes before its echo.
func (m *lineMode) startJob(a runJob) {
	marked := m.markShown()
	m.working = true
	m.later(func(ctx context.Context) input {
		<-marked
		result, err := a.do(ctx, m.seat)
		return jobDone{result, a.then, err}
	})
}

// findRoom asks the servers each time: another device, or an owner, may just have changed the membership.
func (m *lineMode) findRoom(ctx context.Context, line string, recall bool) roomFound {
	name, text := cutWord(line)
	found := roomFound{line: line}
	if found.room, found.err = m.summary(ctx, name); found.room.Member && recall && text == "" {
		found.past, _ = m.messages(ctx, replica.History{Conversation: found.room.ID, Latest: true}, 5) // one can write without
	}
	return found
}

// markShown marks what the dialogue has shown as read. It is called when somebody arrives, types a line or leaves, so a
// terminal that nobody looks at reads nothing. The channel is closed when this and all earlier calls are done.
func (m *lineMode) markShown() <-chan struct{} {
	marks, link, before, done := m.dialogue.seen, m.link, m.marked, make(chan struct{})
	m.dialogue.seen, m.marked = nil, done
	go func() {
		defer close(done)
		if before != nil {
			<-before
		}
		_ = moveMarks(m.ctx, link, marks) // people are told of an outage anyway
	}()
	return done
}

// awaitMarks waits for markShown, but does not keep somebody who leaves for long.
func (m *lineMode) awaitMarks(marked <-chan struct{}) {
	select {
	case <-marked:
	case <-time.After(m.settings.patiently(settleWithin)):
	}
}

// roomMarks asks how far the account has read its rooms. Without an answer soon, nothing counts as read.
func (m *lineMode) roomMarks(ctx context.Context) readMarks {
	ctx, cancel := context.WithTimeout(ctx, m.settings.patiently(missedWithin))
	defer cancel()
	list, _ := m.conversations(ctx)
	marks := readMarks{}
	for _, c := range list {
		if chat.IsRoom(c.Name) {
			marks[c.ID] = c.Read
		}
	}
	return marks
}

// notReadBefore leaves out the messages of rooms that were read elsewhere, and says how many they are.
func (m *lineMode) notReadBefore(events []event) (rest []event) {
	counts := map[string]int{}
	for _, e := range events {
		if e.Kind == kindMessage && e.Seq <= m.readBefore[e.Conversation] {
			counts[e.peer()]++
		} else {
			rest = append(rest, e)
		}
	}
	for _, room := range slices.Sorted(maps.Keys(counts)) {
		m.tell(fmt.Sprintf(`%s: %s read elsewhere; see \history %[1]s`, safe(room), counted(counts[room], "message")))
	}
	return rest
}
