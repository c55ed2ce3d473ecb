package replica

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
)

// threadIndexer works through the backlog of chat.ThreadIndex on the leader. It reads a window of rows, proposes an
// entry that indexes them, and waits until that entry is applied. It then pauses for as long as this took, up to 250
// ms, to leave time for other work.
type threadIndexer struct {
	read storeRead
	// proposedIndex is the log index of the entry that has been proposed but not applied yet, or 0 if there is none.
	proposedIndex raft.Index
	startedAt     time.Duration // when the current read of rows to index started
	nextAt        time.Duration
}

func (x *threadIndexer) runDue(m *Machine, out *Output) {
	if !m.chat.ThreadIndex().HasBacklog() || !m.decides() {
		*x = threadIndexer{}
		return
	}
	if x.proposedIndex != 0 && m.applied >= x.proposedIndex {
		x.delayNextWindow(m.now)
	}
	if m.now >= x.deadline(m) {
		x.startedAt = m.now
		x.read = m.startRead(m.chat.ThreadIndex().NextWindow(), out)
	}
}

func (x *threadIndexer) deadline(m *Machine) time.Duration {
	isIdle := x.read.id == 0 && x.proposedIndex == 0
	if m.chat.ThreadIndex().HasBacklog() && isIdle && m.decides() && !m.needsReserve() {
		return x.nextAt
	}
	return never
}

func (x *threadIndexer) delayNextWindow(now time.Duration) {
	const longest = 250 * time.Millisecond
	x.proposedIndex = 0
	x.nextAt = now + min(max(now-x.startedAt, time.Millisecond), longest)
}

func (x *threadIndexer) pending() *storeRead { return &x.read }

// needs declares no conditions, because Apply skips erased threads.
func (x *threadIndexer) needs() need { return need{} }

func (x *threadIndexer) overtaken(m *Machine, _ raft.Index) { x.delayNextWindow(m.now) }

func (x *threadIndexer) take(m *Machine, v view, out *Output) {
	index := m.chat.ThreadIndex()
	// An earlier entry was applied during the read and has moved the window.
	if !slices.Equal(v.ranges, index.NextWindow()) {
		x.delayNextWindow(m.now)
		return
	}
	step, err := index.NextIndexCommand(v.current())
	if err != nil {
		m.stop("read activities: %v; verify the store", err)
		return
	}
	if x.proposedIndex = proposeBackgroundStep(m, step, out); x.proposedIndex == 0 {
		x.nextAt = m.now + proposalRetryDelay
	}
}

// summary describes the state for Machine.Hash. It is empty if there is no backlog.
func (x *threadIndexer) summary(m *Machine) string {
	if !m.chat.ThreadIndex().HasBacklog() {
		return ""
	}
	return fmt.Sprint(x.read.id, x.proposedIndex, x.nextAt)
}
