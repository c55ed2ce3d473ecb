package linemode

import (
	"fmt"
	"maps"
	"time"

	"parley/internal/sys/onpanic"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
)

// This file decides when line mode advances read marks. Package attention decides how far.

// noteShown records that a feed event was printed. A printed reply counts as seen both in its conversation and in its
// thread.
func (d *Dialogue) noteShown(e *event.Event) {
	switch {
	case d.me == "" || e.Former:
	case e.Kind == event.KindEdit:
		d.reading.Retry(e.Conversation)
	default:
		d.reading.Show(*e)
		d.reading.ShowInThread(*e)
	}
}

// ShownReplies returns a copy of the set of thread replies shown in this session.
func (d *Dialogue) ShownReplies() attention.Replies { return maps.Clone(d.reading.Replies()) }

// markShown marks the messages that the dialogue has shown as read. It is called only when the user starts, types or
// quits, so an unattended terminal neither marks messages as read nor suppresses push notifications. The returned
// channel is closed when this and all earlier calls have finished.
func (m *shell) markShown() <-chan struct{} {
	batch := m.dialogue.reading.Take()
	forPerson := m.dialogue.terminal
	crossings := m.reader.Crossings
	before := m.marked
	done := make(chan struct{})
	m.marked = done
	var s *cluster.Session
	if len(batch.Visits) > 0 && m.Link != nil && m.Profile.Device != nil {
		s = m.Borrow()
	}
	go func() {
		defer close(done)
		defer onpanic.CleanUp()
		if before != nil {
			<-before
		}
		switch {
		case s == nil:
		case !forPerson:
			_ = s.MarkPrinted(m.ctx, batch) // the outbox retries on failure
		default:
			stops, err := s.MarkShown(m.ctx, batch)
			m.tasks.post(func() {
				if m.reader.Crossings == crossings && m.Profile.Device != nil &&
					m.Profile.Device.UID == s.Profile.Device.UID {
					m.step(marksMoved{batch, stops, err})
				}
			})
		}
	}()
	return done
}

// marksMoved is the outcome of advancing the read markers for a user at a terminal.
type marksMoved struct {
	batch attention.Batch
	stops []attention.ReadStop
	err   error
}

func (marksMoved) isInput() {}

// marksMoved explains why a conversation stays unread even though its newest messages were shown. It does so once, and
// again after each \history.
func (d *Dialogue) marksMoved(in marksMoved) (acts []Action) {
	// An outage is reported elsewhere, and the next key press retries.
	if in.err != nil {
		d.reading.PutBack(in.batch)
		return nil
	}
	d.reading.Done(in.batch, in.stops)
	for _, stop := range in.stops {
		if stop.Root != 0 || in.batch.Visits[stop.Place].Here == 0 || d.stops[stop.Place] == stop.Seq {
			continue
		}
		if d.stops == nil {
			d.stops = map[attention.Place]uint64{}
		}
		d.stops[stop.Place] = stop.Seq
		acts = append(acts, d.explainUnread(stop)...)
	}
	return acts
}

func (d *Dialogue) explainUnread(stop attention.ReadStop) []Action {
	in := d.address(stop.Name)
	if stop.Mention != 0 {
		return d.hint(`a reply in %s mentions you; \thread %[1]s %d shows its thread`, in, stop.Mention)
	}
	if stop.Left > maxHistoryMessages {
		return d.shellHint(fmt.Sprintf(`%s stays unread from message %d; \mark read %[1]s skips it, or: parley unread '%[1]s' --show`,
			in, stop.Seq))
	}
	return d.hint(`%s stays unread from message %d; \history %[1]s %[3]d shows it, \mark read %[1]s skips it`,
		in, stop.Seq, stop.Left)
}

// keyMarkInterval limits how often key presses advance read marks. In a busy room, every key press would otherwise
// cause a write.
const keyMarkInterval = time.Second

// keyPressed marks shown messages as read before the line is finished, because typing a reply can take longer than the
// push notification delay.
func (m *shell) keyPressed() {
	m.markPrivateItems()
	d := &m.dialogue
	if d.mode == atWork && d.reading.IsDue() && time.Since(m.markedByKey) >= keyMarkInterval {
		m.markedByKey = time.Now()
		m.markShown()
	}
}

// awaitMarks waits until the read markers have been updated, with a timeout so that quitting is not delayed for long.
func (m *shell) awaitMarks(marked <-chan struct{}) {
	select {
	case <-marked:
	case <-time.After(m.Settings.Scaled(cluster.FinalAckTimeout)):
	}
}
