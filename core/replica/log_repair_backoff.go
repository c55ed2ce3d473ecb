package replica

import (
	"slices"
	"time"

	"parley/core/raft"
)

// This file adapts log repair (mend.go) to slow links.
//
// A replica with a corrupt log requests the missing entries every askMissing, and starts over when no peer has
// continued its log. On a slow link, both happen before the first response arrives. Duplicate responses would then fill
// the link, and the replica would keep discarding its progress.
//
// Both sides therefore back off. The repairing replica doubles its wait whenever a response continues entries that it
// has already discarded. The responding peer does not send the same large response again until the first copy has had
// time to cross the slowest supported link. Only the timing changes: the hash chain still decides which entries are
// accepted.

const (
	maxRepairBackoff = 5
	slowestLinkRate  = 125_000 // bytes per second
)

// sentRepair records a large response to a Missing request that may still be in transit.
type sentRepair struct {
	peer  raft.ID
	from  raft.Index
	until time.Duration // when the response will have crossed even the slowest link
}

// notePrematureRestart doubles the time that log repair waits for a peer, if this response shows that the repair
// started over too early. That is the case if the response continues entries that the repair has already discarded.
func (m *Machine) notePrematureRestart(in *Entries) {
	d := m.mending
	isAnchor := d.lacksApplied() && in.From == d.rec.Raft.Applied
	if in.From > d.last().Index+1 && !isAnchor {
		d.backoff = min(d.backoff+1, maxRepairBackoff)
	}
}

// reserveLink reports whether a response with log entries may be sent to a peer that is repairing its log, and
// records the response if it is large. It returns false while an earlier copy of the same entries may still be in
// transit.
func (c *courier) reserveLink(m *Machine, peer raft.ID, response *Entries) bool {
	size := 0
	for i := range response.List {
		size += len(response.List[i].Data) + entryOverhead
	}
	takes := time.Duration(size) * time.Second / slowestLinkRate
	if takes <= askMissing {
		return true
	}
	c.repairs = slices.DeleteFunc(slices.Clone(c.repairs), func(r sentRepair) bool { return m.now >= r.until })
	if slices.ContainsFunc(c.repairs, func(r sentRepair) bool { return r.peer == peer && r.from == response.From }) {
		return false
	}
	c.repairs = append(c.repairs, sentRepair{peer, response.From, m.now + takes})
	return true
}
