package plan

import (
	"fmt"
	"slices"
	"time"
)

// Degraded describes lasting conditions that affect all servers at the end of a run. The cluster must keep a stable
// leader and commit while they last. The scenario needs at least three undamaged voters.
type Degraded struct {
	// Syncs holds the fsync latency of n1, n2 and so on. The list repeats for further servers.
	Syncs     []Span `json:"syncs,omitempty"`
	RoundTrip Span   `json:"round_trip,omitempty"` // between any two servers
	// Rate is the bandwidth of each link in bytes per second, with an unbounded queue. 0 means unlimited.
	Rate    int    `json:"rate,omitempty"`
	LossPpm uint32 `json:"loss_ppm,omitempty"` // a lost packet holds up its stream until it is retransmitted

	// FromStart means that the servers start under these conditions. Otherwise the conditions begin suddenly.
	FromStart bool     `json:"from_start,omitempty"`
	Incident  Incident `json:"incident,omitempty"`
	Recovery  bool     `json:"recovery,omitempty"` // failover must be fast again a minute after the conditions end

	// Lasts is how long the conditions continue after the cluster has adapted, with a pause of RequestEvery between
	// requests. Every server must then still serve.
	Lasts        Span `json:"lasts,omitempty"`
	RequestEvery Span `json:"request_every,omitempty"`
	// WriteStall is how long the receiver of a snapshot takes to write one of its chunks. The transfer must survive it.
	WriteStall Span `json:"write_stall,omitempty"`
}

// Incident is an additional fault in a degraded cluster.
type Incident string

// The kinds of incidents.
const (
	LeaderDies    Incident = "leader-dies"
	FollowerDies  Incident = "follower-dies"
	LinkBreaks    Incident = "link-breaks"    // between the leader and a follower, in one or both directions
	NeedsSnapshot Incident = "needs-snapshot" // a follower returns after the log was compacted
	NeedsLog      Incident = "needs-log"      // a follower returns and is missing a megabyte of entries
	Handover      Incident = "handover"       // an operator asks for another leader, which may then be cut off
	DisksFill     Incident = "disks-fill"     // no server has space for writes
)

func incidents() []Incident {
	return []Incident{"", LeaderDies, FollowerDies, LinkBreaks, NeedsSnapshot, NeedsLog, Handover, DisksFill}
}

// The operating envelope: the worst conditions that a cluster must tolerate.
const (
	slowestSync       = 5 * time.Second
	longestRoundTrip  = time.Second
	lowestRate        = 125_000
	highestLossPpm    = 100_000
	longestWriteStall = 15 * time.Second // below replica.SaveLimit, after which a disk counts as failed
)

// The servers' timeouts that lasting conditions can outlast. Durations are drawn on both sides of each.
var (
	// A snapshot's chunk is resent, another sender may take over, the receiver must respond, and the sender gives up.
	transferTimeouts = []time.Duration{500 * time.Millisecond, time.Second, 6 * time.Second, 10 * time.Second}
	// Servers forget a link's rate, a peer's slowness, a client's slowness and the peak of a delay.
	memoryTimeouts = []time.Duration{5 * time.Second, 8 * time.Second, 30 * time.Second, 50 * time.Second}
)

// drawNearTimeout draws a duration somewhat below or above one of the timeouts. Half of the results outlast all of them, because
// nothing else in a run does.
func drawNearTimeout(r *Roll, timeouts []time.Duration) Span {
	t := timeouts[r.UpTo(len(timeouts))]
	percent := []time.Duration{80, 120}[r.UpTo(2)]
	if r.UpTo(2) == 0 {
		t = slices.Max(timeouts)
		percent = r.Between(110, 150)
	}
	return Span(t * percent / 100)
}

// drawDegraded gives a combination of conditions to one lite plan in five, and to two larger plans in five. A quarter
// of the values lie at the edge of the envelope.
func drawDegraded(r *Roll, profile Profile) *Degraded {
	if n := r.UpTo(5); n > 1 || (n == 1 && profile == Lite) {
		return nil
	}
	upTo := func(most time.Duration) Span {
		if r.UpTo(4) == 0 {
			return Span(most)
		}
		return Span(r.Between(most/20, most>>r.UpTo(3)).Round(time.Millisecond))
	}
	d := &Degraded{FromStart: r.UpTo(3) == 0, Recovery: r.UpTo(4) == 0, Incident: incidents()[r.UpTo(len(incidents()))]}
	switch r.UpTo(4) {
	case 0:
		d.Syncs = []Span{upTo(slowestSync)}
	case 1:
		d.Syncs = []Span{upTo(slowestSync), upTo(slowestSync), upTo(slowestSync)}
	case 2:
		d.Syncs = make([]Span, 3)
		d.Syncs[r.UpTo(3)] = upTo(slowestSync)
	}
	if d.Syncs == nil || r.UpTo(3) == 0 {
		d.RoundTrip = upTo(longestRoundTrip)
	}
	if d.Incident == NeedsSnapshot || d.Incident == NeedsLog || r.UpTo(4) == 0 {
		d.Rate = lowestRate << r.UpTo(3)
	}
	if r.UpTo(4) == 0 {
		d.LossPpm = highestLossPpm >> r.UpTo(4)
	}
	d.drawDurations(r)
	return d
}

// drawDurations makes either the conditions or a snapshot transfer outlast some of the servers' timeouts.
func (d *Degraded) drawDurations(r *Roll) {
	if d.Incident == "" && r.UpTo(2) == 0 {
		d.Incident = NeedsSnapshot
	}
	if d.Incident == NeedsSnapshot {
		d.WriteStall = drawNearTimeout(r, transferTimeouts)
		return
	}
	d.Lasts = drawNearTimeout(r, memoryTimeouts)
	d.RequestEvery = []Span{0, Span(2 * time.Second), drawNearTimeout(r, memoryTimeouts)}[r.UpTo(3)]
}

func (d *Degraded) check() error {
	switch {
	case d == nil:
	case slices.ContainsFunc(d.Syncs, func(s Span) bool { return s < 0 || s > Span(slowestSync) }):
		return fmt.Errorf("degraded: syncs are %v, want 0 to %v each", d.Syncs, slowestSync)
	case d.RoundTrip < 0 || d.RoundTrip > Span(longestRoundTrip):
		return fmt.Errorf("degraded: round_trip is %v, want 0 to %v", d.RoundTrip, longestRoundTrip)
	case d.Rate != 0 && d.Rate < lowestRate:
		return fmt.Errorf("degraded: rate is %d, want at least %d", d.Rate, lowestRate)
	case d.LossPpm > highestLossPpm:
		return fmt.Errorf("degraded: loss_ppm is %d, want at most %d", d.LossPpm, highestLossPpm)
	case d.WriteStall < 0 || d.WriteStall > Span(longestWriteStall):
		return fmt.Errorf("degraded: write_stall is %v, want 0 to %v", d.WriteStall, longestWriteStall)
	case min(d.Lasts, d.RequestEvery) < 0 || d.Lasts > maxLiveness:
		return fmt.Errorf("degraded: lasts is %v and request_every is %v, want 0 to %v", d.Lasts, d.RequestEvery, maxLiveness)
	case !slices.Contains(incidents(), d.Incident):
		return fmt.Errorf("degraded: unknown incident %q, want one of %q", d.Incident, incidents()[1:])
	}
	return nil
}
