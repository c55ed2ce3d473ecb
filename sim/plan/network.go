package plan

import (
	"math/bits"
	"time"
)

// Network describes how links behave while no fault is active.
type Network struct {
	DelayMin Span  `json:"delay_min"`
	DelayMax Span  `json:"delay_max"`
	Shape    Shape `json:"shape,omitempty"` // the distribution of delays
	// SlowPpm is the number of packets per million that take up to a hundred times longer, which reorders them.
	SlowPpm uint32 `json:"slow_ppm,omitempty"`
	LossPpm uint32 `json:"loss_ppm,omitempty"`
	DupPpm  uint32 `json:"dup_ppm,omitempty"`
	LatePpm uint32 `json:"late_ppm,omitempty"` // packets per million that are delivered again later
	LateMax Span   `json:"late_max,omitempty"` // maximum delay of such a late copy; 0 means five seconds

	Rate    int  `json:"rate,omitempty"`     // link bandwidth in bytes per second; 0 means unlimited
	Queue   int  `json:"queue,omitempty"`    // capacity of a link's send queue, in bytes
	DropAny bool `json:"drop_any,omitempty"` // a full queue drops a random packet instead of the oldest

	Streams bool    `json:"streams,omitempty"` // links are ordered connections rather than datagrams
	Clients *Delays `json:"clients,omitempty"` // delays of client connections; nil means the same as for peers
}

// PeerDelays returns the delays of links between servers.
func (n *Network) PeerDelays() Delays { return Delays{n.DelayMin, n.DelayMax, n.Shape} }

// faultRate returns a pointer to the rate of the named packet fault, or nil if the name is unknown.
func (n *Network) faultRate(accident string) *uint32 {
	switch accident {
	case "loss":
		return &n.LossPpm
	case "dup":
		return &n.DupPpm
	case "slow":
		return &n.SlowPpm
	case "late":
		return &n.LatePpm
	}
	return nil
}

// Delays is the latency distribution of a link.
type Delays struct {
	Min   Span  `json:"min"`
	Max   Span  `json:"max"`
	Shape Shape `json:"shape,omitempty"`
}

// Shape is the distribution of delays between their minimum and maximum.
type Shape string

// The delay distributions.
const (
	Uniform     Shape = ""            // anywhere in the range, which reorders packets
	Constant    Shape = "constant"    // always the maximum, so packets are never reordered
	Exponential Shape = "exponential" // half in the lowest sixth of the range, and one in fifty above the maximum
	TwoMode     Shape = "two-mode"    // mostly near the minimum, but one in sixteen far above the maximum
)

func shapes() []Shape { return []Shape{Uniform, Constant, Exponential, TwoMode} }

// Draw returns a random delay.
func (d *Delays) Draw(r *Roll) time.Duration {
	least := time.Duration(d.Min)
	most := time.Duration(d.Max)
	switch d.Shape {
	case Constant:
		return most
	case Exponential:
		return least + exponential(r.Next(), (most-least)/4)
	case TwoMode:
		if r.UpTo(16) == 0 {
			return r.Between(most, 12*most)
		}
		return r.Between(least, least+(most-least)/8)
	}
	return r.Between(least, most)
}

// exponential converts 64 random bits into an exponentially distributed duration with the given mean, without floating
// point. It treats x as a fraction of one and approximates -log2(x): the leading zeros give the integer part, and the
// bits after the first one are interpolated linearly. 45,426 is ln 2 in units of 1/65,536.
func exponential(x uint64, mean time.Duration) time.Duration {
	zeros := bits.LeadingZeros64(x | 1)
	fraction := (x << zeros << 1) >> 48
	log2 := uint64(zeros+1)<<16 - fraction
	return time.Duration(log2 * 45_426 >> 16 * uint64(mean) >> 16)
}

func drawNetwork(r *Roll) Network {
	n := Network{
		DelayMin: Span(100 * time.Microsecond), DelayMax: Span([]time.Duration{1, 4, 10}[r.UpTo(3)] * time.Millisecond),
		SlowPpm: pick(r, 20_000), LossPpm: pick(r, 50_000), DupPpm: pick(r, 50_000), LatePpm: pick(r, 5_000),
	}
	n.LateMax = Span([]time.Duration{500 * time.Millisecond, 5 * time.Second, 60 * time.Second}[r.UpTo(3)])
	if r.Ppm(500_000) {
		n.Shape = shapes()[r.UpTo(4)]
	}
	if r.Ppm(150_000) {
		n.Rate = 50_000 << r.UpTo(6)
		n.Queue = 2_000 << r.UpTo(6)
		n.DropAny = r.Ppm(500_000)
	}
	n.Streams = r.Ppm(300_000)
	if r.Ppm(300_000) {
		n.Clients = &Delays{Min: Span(r.Between(0, time.Millisecond)),
			Max:   Span(r.Between(time.Millisecond, 80*time.Millisecond)),
			Shape: shapes()[r.UpTo(4)]}
	}
	return n
}
