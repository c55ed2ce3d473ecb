package check

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/view"
)

// These rules of the "limits" checker cover the size of a server's log in both directions. The log is kept for
// continuous backup and for a snapshot in transit, but only until it has grown to logGrowth times its usual size.

// These values are not imported from core, where they could be wrong.
const (
	logGrowth     = 4  // the default of replica.Config.LogGrowth
	entryOverhead = 64 // the bytes that an entry counts for in addition to its data
	// transferSilence is how long a peer's report that it is receiving a snapshot keeps the log.
	transferSilence = time.Second + maxClockRegression
)

// maxOverdueSaves is how many saves may finish in a row without compacting an overlong log. A compaction waits for the
// save that carries the previous one.
const maxOverdueSaves = 3

// logFacts is what the checker knows about the reasons for which a server keeps its log.
type logFacts struct {
	retainedAfter   raft.Index // see replica.RetainLog
	isExporting     bool
	transferHeardAt time.Duration // when a peer last acknowledged a snapshot chunk, on the server's clock
	// freelyCompactedTo is the last entry that the server compacted although its log was within the limit.
	freelyCompactedTo raft.Index
	// overdueSaves counts the saves that have finished while the log was too long and started after overdueAfter.
	overdueSaves int
	overdueAfter raft.Index
	wasAtLimit   bool // after the previous step, the server was in quarantine and its log was at the limit
}

func (l *serverLimits) checkLog(step view.Step) {
	s := l.s
	f := &l.log
	switch in := step.In.(type) {
	case replica.RetainLog:
		f.retainedAfter = in.After
	case replica.Exported:
		f.isExporting = false
	case replica.Peer:
		if in.Message.ChunkAck != nil {
			f.transferHeardAt = l.k.w.LocalTime(s)
		}
	}
	f.isExporting = f.isExporting || len(s.Out.Exports) > 0
	from := step.Before.Compact.Index
	for i := range s.Out.Notes {
		switch n := &s.Out.Notes[i]; {
		case n.Kind == replica.SnapshotInstalled:
			from = max(from, n.Index)
		case n.Kind == replica.LogCompacted && l.k.facts[s.ID].members != nil:
			l.checkCompaction(from, n.Index)
		}
	}
	if s.Status.Quarantine != "" {
		l.checkQuarantinedLog(step.Before)
		return
	}
	f.wasAtLimit = false
	if _, isSaved := step.In.(replica.Stored); isSaved {
		l.checkLogIsCompacted()
	}
}

// checkLogIsCompacted verifies that a log which has outgrown its limits keeps shrinking.
func (l *serverLimits) checkLogIsCompacted() {
	f := &l.log
	start := l.s.Status.Raft.Compact.Index
	what, used, limit := l.findExcess()
	if what == "" || start != f.overdueAfter {
		f.overdueSaves = 0
		f.overdueAfter = start
		return
	}
	if f.overdueSaves++; f.overdueSaves >= maxOverdueSaves {
		l.atMost(what, used, limit)
	}
}

// findExcess returns the limit that requires the server to compact its log now. what is empty if there is none.
func (l *serverLimits) findExcess() (what string, used, limit int) {
	st := &l.s.Status
	start := int(st.Raft.Compact.Index)
	// A replica records the size of its log in blocks, and compacts only whole blocks whose rows are saved.
	block := l.cfg.Limits.EntriesPerMark
	blockEnd := (start+1)/block*block + block - 1
	limit = logGrowth * l.cfg.KeepLog
	if l.s.Machine.Raft().Bytes() > limit && min(blockEnd, int(st.Applied)) <= int(st.Durable) {
		if used = l.logBytes(0, st.Applied); used > limit {
			return "bytes of applied entries in its log", used, limit
		}
	}
	used = int(st.Durable) - start
	limit = logGrowth * l.cfg.KeepEntries
	if used > limit && blockEnd+l.cfg.KeepEntries <= int(st.Durable) && !l.mayKeepLog() {
		return "applied entries in its log", used, limit
	}
	return "", 0, 0
}

// mayKeepLog reports whether a backup or a snapshot transfer may need the server's log.
func (l *serverLimits) mayKeepLog() bool {
	f := &l.log
	isRetained := f.retainedAfter != 0 && f.retainedAfter >= l.s.Status.Raft.Compact.Index
	isHeard := f.transferHeardAt != 0 && l.k.w.LocalTime(l.s) <= f.transferHeardAt+transferSilence
	return isRetained || isHeard || f.isExporting || len(l.k.w.Exports(l.s)) > 0
}

// checkCompaction checks the removal of the entries from+1 to to.
func (l *serverLimits) checkCompaction(from, to raft.Index) {
	st := &l.s.Status
	f := &l.log
	block := l.cfg.Limits.EntriesPerMark
	most := max(block, l.cfg.Limits.CompactedEntries+int(st.Applied-st.Durable))
	l.atMost("entries in one compaction", int(to)-int(from), most)
	// The replica may still count the start of a block that it has partly compacted.
	counted := l.k.Log[max(int(from)-block, 0):st.Applied]
	if l.k.facts[l.s.ID].diskLow || sizeOfEntries(counted) >= logGrowth*l.cfg.KeepLog {
		return
	}
	f.freelyCompactedTo = to
	isPurge := to <= st.Erasure.Last
	if f.retainedAfter != 0 && from <= f.retainedAfter && f.retainedAfter < to && !isPurge {
		l.k.fail(ofLimits, "n%d compacted entries that continuous backup needs, although its log was within the limit\n"+
			"it compacted up to entry %d, and the backup needs those after %d", l.s.ID, to, f.retainedAfter)
	}
}

// checkLogFollows verifies that a server has kept the entries that the receiver of its snapshot will need next.
func (l *serverLimits) checkLogFollows(c *replica.Chunk) {
	if to := l.log.freelyCompactedTo; c.Mark.Index < to {
		l.k.fail(ofLimits, "n%d compacted the log after a snapshot that it is sending, although its log was within the limit\n"+
			"the snapshot ends at entry %d, and the log starts after %d", l.s.ID, c.Mark.Index, to)
	}
}

// checkQuarantinedLog verifies that a server which can't compact its log stops accepting new commands at the limit.
func (l *serverLimits) checkQuarantinedLog(before *raft.Status) {
	st := &l.s.Status.Raft
	r := l.s.Machine.Raft()
	limit := logGrowth * l.cfg.KeepLog
	if l.log.wasAtLimit && st.Last.Index > before.Last.Index && st.Last.Term == st.Role.Term {
		if last, _ := r.Entries(st.Last.Index, 0); len(last) > 0 && last[0].Kind == raft.Command {
			l.atMost("bytes in its log during a quarantine", r.Bytes(), limit)
		}
	}
	l.log.wasAtLimit = r.Bytes() >= limit
}

// logBytes returns the size of the entries after+1 to through, as far as the server's log has them.
func (l *serverLimits) logBytes(after, through raft.Index) (bytes int) {
	st := &l.s.Status.Raft
	for i := max(after, st.Compact.Index); i < min(through, st.Last.Index); {
		list, _ := l.s.Machine.Raft().Entries(i+1, 1<<30)
		list = list[:min(len(list), int(through-i))]
		bytes += sizeOfEntries(list)
		i += raft.Index(len(list))
	}
	return bytes
}

func sizeOfEntries(list []raft.Entry) (bytes int) {
	for i := range list {
		bytes += entryOverhead + len(list[i].Data)
	}
	return bytes
}

// hasProposed reports whether a server was the leader throughout a step, and appended entries.
func hasProposed(step view.Step) bool {
	st := &step.Server.Status.Raft
	return st.Last.Index > step.Before.Last.Index && st.Role.Kind == raft.Leader && st.Role == step.Before.Role
}

// forEachProposal calls look for each command that a leader has appended in a step.
func forEachProposal(step view.Step, look func(*raft.Entry, *store.Request)) {
	if !hasProposed(step) {
		return
	}
	for i := step.Before.Last.Index + 1; i <= step.Server.Status.Raft.Last.Index; i++ {
		if list, _ := step.Server.Machine.Raft().Entries(i, 0); len(list) > 0 && list[0].Kind == raft.Command {
			req, _ := store.DecodeRequest(list[0].Data) // replicas halt on an entry that they cannot decode
			look(&list[0], &req)
		}
	}
}
