package plan

import (
	"math/bits"
	"time"
)

// Network is how links behave between faults.
type Network struct {
	DelayMin Span  `json:"delay_min"`
	DelayMax Span  `json:"delay_max"`
	Shape    Shape `json:"shape,omitempty"` // of the delays
	// so many packets take up to a hundred times as long, which reorders them
	SlowPpm uint32 `json:"slow_ppm,omitempty"`
	LossPpm uint32 `json:"loss_ppm,omitempty"`
	DupPpm  uint32 `json:"dup_ppm,omitempty"`
	LatePpm uint32 `json:"late_ppm,omitempty"` // so many leave a copy that arrives later …
	LateMax Span   `json:"late_max,omitempty"` // … by up to so much; nothing: five seconds

	Rate    int  `json:"rate,omitempty"`     // bytes a second through a link; 0: any number
	Queue   int  `json:"queue,omitempty"`    // bytes that may wait for it
	DropAny bool `json:"drop_any,omitempty"` // a full queue drops any packet, else the oldest

	Streams bool    `json:"streams,omitempty"` // connections, not datagrams
	Clients *Delays `json:"clients,omitempty"` // of clients' streams; nil: the same
}

// PeerDelays returns the delays of links between servers.
func (n *Network) PeerDelays() Delays { return Delays{n.DelayMin, n.DelayMax, n.Shape} }

// rate is where a network keeps how often an accident happens to a packet.
func (n *Network) rate(accident string) *uint32 {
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

// Delays say how long a link takes.
type Delays struct {
	Min   Span  `json:"min"`
	Max   Span  `json:"max"`
	Shape Shape `json:"shape,omitempty"`
}

// Shape says how delays spread between the least and the greatest.
type Shape string

// The shapes.
const (
	Uniform     Shape = ""            // anything between, which reorders
	Constant    Shape = "constant"    // always the greatest: nothing is ever overtaken
	Exponential Shape = "exponential" // half of them within a sixth of the way, one in fifty beyond the greatest
	TwoMode     Shape = "two-mode"    // mostly near the least; one in sixteen far beyond the greatest
)

func shapes() []Shape { return []Shape{Uniform, Constant, Exponential, TwoMode} }

// Draw gives one delay.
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

// exponential turns 64 random bits into an exponentially distributed length of this mean, without a
// floating point number: leading zeros give -log2 of the bits as a fraction of one, what follows the
// first one its fraction, on a straight line. 45,426 is ln 2 in parts of 65,536.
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
