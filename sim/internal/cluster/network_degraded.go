package cluster

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/sim/plan"
)

// DegradedConditions simulates the slow links and disks of plan.Degraded while that scenario applies them.
type DegradedConditions struct {
	plan.Degraded

	// A simulated snapshot is small, so each of its bytes counts as this many on a link, and its chunks
	// are smaller in proportion.
	SnapshotScale int
	SnapshotSent  int // scaled bytes, including retransmissions
	SnapshotSize  int // scaled bytes of the largest snapshot sent

	stages      int           // chunks that were written
	StageStalls time.Duration // the total delay of those writes

	EntryBytes   [plan.MaxMachines + 1]int // by receiver, including retransmissions
	LongestQueue time.Duration             // the longest time that a packet has waited for its link

	// When each link's queue empties, by sender and receiver.
	busyUntil [plan.MaxMachines + 1][plan.MaxMachines + 1]time.Duration
}

const (
	minRetransmit      = 200 * time.Millisecond // Linux's TCP adds at least this to the round trip
	maxLossesPerPacket = 2
)

// withJitter draws a duration from the top fifth of d.
func withJitter(r *plan.Roll, d plan.Span) time.Duration {
	return r.Between(time.Duration(d)*4/5, time.Duration(d))
}

// syncDelay is the extra time that a save takes. c may be nil.
func (c *DegradedConditions) syncDelay(id raft.ID, r *plan.Roll) time.Duration {
	if c == nil || len(c.Syncs) == 0 {
		return 0
	}
	return withJitter(r, c.Syncs[int(id-1)%len(c.Syncs)])
}

// stageDelay is the extra time that writing a received snapshot chunk takes. Chunks are not synced, but some wait for
// the operating system to flush its cache.
func (s *Server) stageDelay() time.Duration {
	const stallEvery = 8
	const stalledChunk = 3 // the one that takes Degraded.WriteStall
	c := s.cluster.Overrides.Conditions
	if c == nil {
		return 0
	}
	c.stages++
	if c.stages == stalledChunk && c.WriteStall > 0 {
		c.StageStalls += time.Duration(c.WriteStall)
		return time.Duration(c.WriteStall)
	}
	if c.stages%stallEvery != 0 {
		return 0
	}
	d := c.syncDelay(s.ID, s.cluster.Roll("stage", uint64(c.stages)))
	c.StageStalls += d
	return d
}

func dataSize(entries []raft.Entry) (bytes int) {
	for i := range entries {
		bytes += len(entries[i].Data)
	}
	return bytes
}

// linkDelay queues a packet, and returns the extra time that it takes. c may be nil.
func (c *DegradedConditions) linkDelay(now time.Duration, p *packet) time.Duration {
	if c == nil {
		return 0
	}
	size := wireSize(p.msg)
	if chunk := p.msg.Chunk; chunk != nil {
		size += len(chunk.Data) * (c.SnapshotScale - 1)
		c.SnapshotSent += len(chunk.Data) * c.SnapshotScale
		c.SnapshotSize = max(c.SnapshotSize, int(chunk.Size)*c.SnapshotScale)
	}
	busy := &c.busyUntil[p.msg.From][p.msg.To]
	*busy = max(*busy, now) + c.TimeToSend(size)
	c.LongestQueue = max(c.LongestQueue, *busy-now)
	if m := p.msg.Raft; m != nil {
		c.EntryBytes[m.To] += dataSize(m.Entries)
	}
	d := *busy - now + withJitter(&p.roll, c.RoundTrip/2)
	for lost := 0; lost < maxLossesPerPacket && p.roll.Ppm(c.LossPpm); lost++ {
		d += c.retransmit()
	}
	return d
}

func (c *DegradedConditions) retransmit() time.Duration {
	return time.Duration(c.RoundTrip) + minRetransmit
}

// TimeToSend returns how long a link needs for the given number of bytes.
func (c *DegradedConditions) TimeToSend(bytes int) time.Duration {
	if c.Rate == 0 {
		return 0
	}
	return time.Duration(bytes) * time.Second / time.Duration(c.Rate)
}

// WorstRoundTrip is the time for a request and its response. On a lossy link, each waits for one retransmission.
func (c *DegradedConditions) WorstRoundTrip() time.Duration {
	d := time.Duration(c.RoundTrip) + 2*HealedFar
	if c.LossPpm > 0 {
		d += 2 * c.retransmit()
	}
	return d
}

// RoundTripWithSave is a round trip in which the slowest server saves something, behind a save that it has just
// started.
func (c *DegradedConditions) RoundTripWithSave() time.Duration {
	if len(c.Syncs) == 0 {
		return c.WorstRoundTrip()
	}
	return c.WorstRoundTrip() + 2*time.Duration(slices.Max(c.Syncs))
}
