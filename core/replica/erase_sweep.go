package replica

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// This file deletes the rows of erased messages in the background (see core/chat/erase.go).
//
// Erasing only hides messages, and Apply can't read the store to find their rows. The leader therefore reads a batch of
// a conversation, proposes an entry (a step) that lists the rows to change, and waits until that step is stored. It
// then pauses for as long as the batch took, up to maxSweepPause, to leave disk time for other work. A walk is a sweep
// that scans conversations to blank out the data of erased accounts.

// sweeper is the leader's state for deleting the database rows of erased messages in the background. It works on one
// batch, a short range of a conversation's messages, at a time.
type sweeper struct {
	batch chat.SweepBatch
	// logIndexes holds the log index of each message in the current batch. Until they have all been read, it covers
	// only the last messages.
	logIndexes []uint64
	read       storeRead
	// proposedIndex is the log index of the sweep entry that has been proposed but not stored yet, or 0 if there is
	// none.
	proposedIndex raft.Index
	startedAt     time.Duration // when work on the current batch started
	nextAt        time.Duration
	// nextBatchSize is the number of messages to sweep next. 0 means firstSweepBatchSize.
	nextBatchSize uint64

	// lastSkipped is the last range of messages that was scanned for erased content and needed no log entry.
	lastSkipped chat.SweepBatch
	// consecutiveSkips counts the ranges of messages in a row that needed no log entry.
	consecutiveSkips int
}

const (
	firstSweepBatchSize = 64
	maxSweepBatchSize   = 256
	maxSweepPause       = 250 * time.Millisecond
)

// canStartBatch reports whether the sweeper can start on the next range of messages. This replica must be the leader,
// have rows to sweep, and have no read or proposal in progress.
func (w *sweeper) canStartBatch(m *Machine) bool {
	toDelete, walking := m.chat.Erasure().PendingSweeps()
	isIdle := w.read.id == 0 && w.proposedIndex == 0
	return (toDelete > 0 || walking) && m.decides() && isIdle
}

func (w *sweeper) sweep(m *Machine, out *Output) {
	if !m.decides() {
		*w = sweeper{}
	} else if w.proposedIndex != 0 && m.store.durable >= w.proposedIndex {
		w.delayNextBatch(m.now)
	}
	if !w.canStartBatch(m) || m.now < w.nextAt {
		return
	}
	p := m.chat.Erasure().NextSweepBatch(w.lastSkipped, cmp.Or(w.nextBatchSize, firstSweepBatchSize))
	w.batch = p
	w.startedAt = m.now
	if p.Conversation == 0 {
		w.propose(m, chat.BlankErased{Walk: p.PassStartIndex}, out)
		return
	}
	w.logIndexes = m.chat.Places(p.Conversation, p.From, p.To)
	if w.lastWithoutIndex() >= p.From {
		w.read = m.startRead([]row.Range{chat.ThreadRange(p.Conversation, p.From, w.lastWithoutIndex())}, out)
		return
	}
	w.readBatch(m, out)
}

// lastWithoutIndex returns the sequence number of the batch's last message whose log index is not known yet.
func (w *sweeper) lastWithoutIndex() uint64 { return w.batch.To - uint64(len(w.logIndexes)) }

// delayNextBatch pauses the sweep for as long as the last batch took, up to maxSweepPause. The pause is at least a
// millisecond if no time has passed, so that a batch that must be reread isn't retried in a busy loop.
func (w *sweeper) delayNextBatch(now time.Duration) {
	w.proposedIndex = 0
	w.nextAt = now + min(cmp.Or(now-w.startedAt, time.Millisecond), maxSweepPause)
}

func (w *sweeper) sweepDeadline(m *Machine) time.Duration {
	if w.canStartBatch(m) {
		return w.nextAt
	}
	return never
}

func (w *sweeper) readBatch(m *Machine, out *Output) {
	ranges := make([]row.Range, len(w.logIndexes))
	for i, index := range w.logIndexes {
		ranges[i] = chat.MessageAt(index)
	}
	w.read = m.startRead(append(ranges, m.chat.Erasure().SweepRanges(w.batch)...), out)
}

func (w *sweeper) pending() *storeRead { return &w.read }

func (w *sweeper) needs() need {
	return need{conversation: w.batch.Conversation, from: w.batch.From, allowErased: true}
}

// overtaken is called if an earlier sweep entry has deleted rows that the read needed. step is that entry's log index.
// The sweep continues once the entry is stored or, if step is 0, after a pause.
func (w *sweeper) overtaken(m *Machine, step raft.Index) {
	w.proposedIndex = step
	if step == 0 {
		w.delayNextBatch(m.now)
	}
}

// take handles the result of a read, which contains either the log indexes of the batch's messages or their rows.
func (w *sweeper) take(m *Machine, v view, out *Output) {
	p := w.batch
	var err error
	if w.lastWithoutIndex() < p.From {
		err = w.processRows(m, v, out)
	} else if stored, bad := chat.PlacesOf(v.current(), p.Conversation, p.From, w.lastWithoutIndex()); bad != nil {
		err = bad
	} else {
		w.logIndexes = slices.Concat(stored, w.logIndexes)
		w.readBatch(m, out)
	}
	if err != nil {
		m.stop("sweep messages %d to %d of conversation %d: %v; verify the store", p.From, p.To, p.Conversation, err)
	}
}

// processRows builds and proposes the log entry that sweeps the current range of messages, and adapts the size of the
// next range.
func (w *sweeper) processRows(m *Machine, answer view, out *Output) (err error) {
	p := w.batch
	messages := make([]chat.Message, len(w.logIndexes))
	bytes := 0
	for i, index := range w.logIndexes {
		rows := answer.stored(i)
		if unsaved, ok := m.overlay.find(chat.MessageAt(index), raft.Index(index)); ok && len(rows) == 0 {
			rows = []row.Row{unsaved}
		}
		if messages[i], err = decodeExpectedMessage(rows, p.Conversation, p.From+uint64(i)); err != nil {
			return err
		}
		bytes += perMessage + len(messages[i].Body)
	}
	others := answer.currentFrom(len(messages))
	// Count these rows too, because an edit can be much longer than the original message.
	for _, r := range others {
		for _, v := range r.Values {
			bytes += len(v.Str)
		}
	}
	w.nextBatchSize = max(min(uint64(m.cfg.Limits.PieceBytes*len(messages)/bytes), 2*cmp.Or(w.nextBatchSize, firstSweepBatchSize),
		maxSweepBatchSize), uint64(m.cfg.Limits.PieceMessages))
	if p.PassStartIndex != 0 {
		return w.proposeBlanking(m, messages, others, out)
	}
	if w.batch.SkipReferences(messages, others) {
		w.readBatch(m, out)
		return nil
	}
	step, err := chat.BuildDeleteErased(p, messages, others)
	// The entry deletes only some of the messages that were read, so read fewer next time.
	if step.To < p.To {
		w.nextBatchSize = max(min(w.nextBatchSize, uint64(len(messages))/2), uint64(m.cfg.Limits.PieceMessages))
	}
	if err == nil {
		w.propose(m, step, out)
	}
	return err
}

// proposeBlanking proposes an entry that removes erased accounts' data, and the original text of edited messages, from
// the current range of messages. The reactions and threads in the entry must still be current when it is applied, so
// the range is reread if an unapplied entry may change one of them.
func (w *sweeper) proposeBlanking(m *Machine, messages []chat.Message, others []row.Row, out *Output) error {
	step, err := m.chat.Erasure().BuildBlankErased(w.batch, messages, others)
	changing := m.door.messagesBeingChanged()
	switch {
	case err != nil:
	case slices.ContainsFunc(step.Messages, func(b chat.Blanked) bool {
		return b.Activity != "" && changing[b.Message.Index]
	}):
		w.delayNextBatch(m.now)
	case len(step.Messages) == 0 && w.consecutiveSkips < m.cfg.Limits.SweepSkips:
		w.lastSkipped = w.batch
		w.consecutiveSkips++
		w.delayNextBatch(m.now)
	default:
		w.consecutiveSkips = 0
		w.propose(m, step, out)
	}
	return err
}

func (w *sweeper) propose(m *Machine, cmd chat.Command, out *Output) {
	if w.proposedIndex = proposeBackgroundStep(m, cmd, out); w.proposedIndex == 0 {
		w.nextAt = m.now + proposalRetryDelay
	}
}
