package virtual

import (
	"math/rand/v2"
	"time"
)

// Path describes a congested or unreliable route. The zero value adds no delay.
//
// A lost packet delays its stream by one retransmission timeout. Congestion control is not modelled, and loss never
// breaks an established connection.
type Path struct {
	Jitter     time.Duration // maximum extra delay per segment
	Loss       float64       // loss probability per packet; must be below 1
	Bottleneck int           // bytes per second shared by all connections, with an unbounded queue; 0 means no limit
}

const packetSize = 1448

// route is one direction between two machines.
type route struct{ from, to *Machine }

func (c *conn) route() route { return route{c.process.machine, c.peer.process.machine} }

func (p Path) losesPacket() bool { return rand.Float64() < p.Loss }

// enterPath queues a segment and returns the delay that the path adds. The caller holds the lock.
func (c *conn) enterPath(size int) (lag time.Duration) {
	link := c.link()
	if link.Path == (Path{}) {
		return 0
	}
	losses := 0
	for range 1 + size/packetSize {
		inARow := 0
		for link.losesPacket() {
			inARow++
		}
		losses = max(losses, inARow)
	}
	lag = rand.N(link.Jitter+1) + time.Duration(losses)*(minRTO+2*link.Delay)
	if link.Bottleneck > 0 {
		busyUntil := c.process.machine.network.busyUntil
		r := c.route()
		busyUntil[r] = laterOf(busyUntil[r], time.Now()).Add(
			time.Duration(size) * time.Second / time.Duration(link.Bottleneck),
		)
		lag += time.Until(busyUntil[r])
	}
	return lag
}

// TCPState returns what Linux reports in TCP_INFO: the round-trip time with and without queueing, and the
// bytes in flight.
func (c *conn) TCPState() (rtt, minRTT time.Duration, unacked int) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	minRTT = c.link().Delay + c.peer.link().Delay
	return minRTT + c.queueDelay() + c.peer.queueDelay(), minRTT, c.inFlightBytes
}

// queueDelay returns how long a new segment would wait for bandwidth. The caller holds the lock.
func (c *conn) queueDelay() (wait time.Duration) {
	link := c.link()
	if link.Bottleneck > 0 {
		wait = max(0, time.Until(c.process.machine.network.busyUntil[c.route()]))
	}
	if link.BytesPerSecond > 0 {
		wait += time.Duration(c.inFlightBytes) * time.Second / time.Duration(link.BytesPerSecond)
	}
	return wait
}

// SetAckTimeout changes TCP_USER_TIMEOUT.
func (c *conn) SetAckTimeout(d time.Duration) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	c.ackTimeout = d
	c.advance()
}
