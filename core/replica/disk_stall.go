package replica

import (
	"time"

	"parley/core/raft"
	"parley/core/store"
)

// This file detects a stalled disk and takes the replica out of service until the disk responds.
//
// A stalled disk usually recovers, for example after shared storage fails over or a virtual machine is migrated.
// Exiting would not help, because a new process would block on the same disk. But the replica cannot continue normally
// either, since its clients would wait indefinitely and unsaved entries would accumulate in memory.
//
// Once a Save has been pending for Config.StallAfter, the replica closes its feeds and rejects calls, so that
// clients move to another server. It also steps down and drops messages from peers (core/raft/stall.go). Only time
// during which the process was running counts towards the limit, so pausing a virtual machine does not look like a
// stall. If the previous Save was slow, the limit is up to twice as long.
//
// The stall ends when the Stored input for that Save arrives, and the replica then catches up as it would after a
// partition. Nothing is treated as durable before then, so a stall cannot break a promise to a peer or client. A Save
// that fails still stops the replica (stop.go).

// diskWatch measures how long the current Save has been pending, counting only time during which the process was
// running.
type diskWatch struct {
	// stallThreshold is how long the current Save may be pending before the disk counts as stalled. It is 0 if no Save
	// is being timed.
	stallThreshold       time.Duration
	waited               time.Duration
	checkedAt            time.Duration
	stalled              bool
	extraTimeForNextSave time.Duration // extra time for the next Save, because the previous one was slow
}

// maxSyncsPerSave is an upper bound on the fsync calls in one Save. An ordinary Save needs one or two, and one that
// coincides with a SQLite checkpoint needs six.
const maxSyncsPerSave = 7

// stallChecksPerLimit is how many times the replica checks a pending disk write within the stall timeout
// (Config.StallAfter).
const stallChecksPerLimit = 20

func (m *Machine) stallCheckInterval() time.Duration { return m.cfg.StallAfter / stallChecksPerLimit }

func (w *diskWatch) isStalled() bool { return w.stalled }

// watchSave starts timing a Save that has just been issued. A Save that installs a snapshot gets a longer limit.
func (w *diskWatch) watchSave(m *Machine, now time.Duration, save *store.Save) {
	if m.cfg.StallAfter != 0 {
		*w = diskWatch{stallThreshold: m.cfg.StallAfter + LimitOf(save) - SaveLimit + w.extraTimeForNextSave,
			checkedAt: now}
	}
}

// watchDisk runs before each input, and detects the start and end of a stall. If a Step comes much later than the
// replica requested, the process was suspended, for example in a paused virtual machine. The disk could not have
// responded then, so that time is not counted.
func (w *diskWatch) watchDisk(m *Machine, now time.Duration, in Input, out *Output) {
	if w.stallThreshold == 0 {
		return
	}
	w.waited += min(now-w.checkedAt, 2*m.stallCheckInterval())
	w.checkedAt = now
	switch _, answered := in.(Stored); {
	case answered:
		w.endStall(m, now, out)
		*w = diskWatch{extraTimeForNextSave: w.extraTimeAfterSave()}
	case w.waited >= w.stallThreshold && !w.stalled:
		w.beginStall(m, now, out)
	}
}

// extraTimeAfterSave returns extra time for the next Save if the disk is so slow that a checkpoint would look like a
// stall.
func (w *diskWatch) extraTimeAfterSave() time.Duration {
	if w.isStalled() {
		return 0
	}
	return min(max(0, maxSyncsPerSave*w.waited-SaveLimit), SaveLimit)
}

func (w *diskWatch) beginStall(m *Machine, now time.Duration, out *Output) {
	w.stalled = true
	out.Notes = append(out.Notes, Note{Kind: DiskStalled})
	// A replica that is repairing its log already neither leads nor serves clients.
	if m.mending == nil {
		m.stepRaft(now, raft.Stall{On: true}, out)
		m.feeds.closeAll(m, Resume, out)
	}
}

func (w *diskWatch) endStall(m *Machine, now time.Duration, out *Output) {
	if !w.isStalled() {
		return
	}
	out.Notes = append(out.Notes, Note{Kind: DiskBack})
	if m.mending == nil {
		m.stepRaft(now, raft.Stall{}, out)
	}
}

func (w *diskWatch) deadline(m *Machine) time.Duration {
	if w.stallThreshold == 0 {
		return never
	}
	return w.checkedAt + m.stallCheckInterval()
}

// stalledFor returns how long the current Save has been pending, or 0 if the disk is not stalled.
func (w *diskWatch) stalledFor() time.Duration {
	if !w.isStalled() {
		return 0
	}
	return w.waited
}
