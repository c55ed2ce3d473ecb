package restores

import (
	"time"

	"parley/core/replica"
	"parley/core/session"
)

// connection is a device's stream to an address. It preserves the order of messages in each direction.
type connection struct {
	device         *device
	address        int
	server         *server // nil if no server is reachable at the address
	id             replica.Conn
	up, down       time.Duration      // the earliest arrival time of the next message in each direction
	attempts       map[uint64]attempt // by attempt ID; never iterated
	unsent         []uint64           // attempts that were not sent, because there was no server
	closed         bool               // the device may still receive what was sent before the close
	losesResponses bool               // a response was lost, so no later one arrives either
}

// attempt is a call that a device has sent.
type attempt struct {
	number        uint64
	epoch         uint64       // the epoch in the request
	seen          historyPoint // the last position that the device had seen when it sent the request
	switchesBegun int
}

// connect returns the device's connection to an address.
func (d *device) connect(address int) *connection {
	s := d.s
	if d.conns[address] == nil {
		s.conns++
		conn := &connection{device: d, address: address, id: s.conns, attempts: map[uint64]attempt{}}
		d.conns[address] = conn
		c := s.clusters[address/s.voters]
		hasLeftIt := func() bool {
			return d.savedKnowledge.previousEpoch == c.epoch && d.savedKnowledge.history.epoch == s.newest.epoch
		}
		if c == nil || s.now < d.disconnectedUntil || (c.onlyForSwitchedDevices && !hasLeftIt()) {
			conn.close()
			return conn
		}
		conn.server = c.servers[address%s.voters]
		conn.server.conns[conn.id] = conn
	}
	return d.conns[address]
}

func (c *connection) send(call replica.Call) {
	s := c.device.s
	call.Conn = c.id
	c.attempts[call.ID] = attempt{call.DSeq, call.Pos.Epoch, c.device.knowledge.lastServed, c.device.switchesBegun}
	if c.server == nil {
		c.unsent = append(c.unsent, call.ID)
		return
	}
	if s.noAnchors {
		call.Anchor = session.Anchor{}
	}
	c.up = max(c.up, s.now+s.random.Between(0, 3*time.Millisecond))
	s.after(c.up-s.now, func() {
		switch v := c.server; {
		case c.closed:
		case !s.faultsEnded && s.oneIn(25):
			// Servers return E_BUSY before they examine a call. The following command numbers then hit a gap.
			c.reply(replica.Reply{ID: call.ID, Class: session.NotApplied, Code: string(replica.Busy), AfterMs: 5,
				Pos: replica.Pos{Epoch: v.epoch, Index: v.disk.Applied}})
		default:
			v.call(c.device, call)
		}
	})
}

func (c *connection) reply(r replica.Reply) {
	d := c.device
	s := c.device.s
	if c.losesResponses = c.losesResponses || s.now < d.dropResponsesUntil; c.losesResponses {
		return
	}
	if s.noAnchors {
		r.Check = 0
	}
	delay := s.random.Between(0, 3*time.Millisecond)
	if s.now < d.slowUntil && c.address == d.slowAddress {
		delay = s.random.Between(requestTimeout/2, 3*requestTimeout)
	}
	c.deliver(delay, func() { d.handleReply(c, &r) })
}

func (c *connection) deliver(delay time.Duration, do func()) {
	s := c.device.s
	c.down = max(c.down, s.now+delay)
	s.after(c.down-s.now, func() {
		if c.device.conns[c.address] == c {
			do()
		}
	})
}

// close closes the connection. The device learns of that after the responses that are in flight.
func (c *connection) close() {
	if c.closed {
		return
	}
	c.closed = true
	if c.server != nil {
		delete(c.server.conns, c.id)
	}
	c.deliver(time.Millisecond, func() { c.device.reportServerDown(c.address, c.unsent) })
}

func (d *device) reportServerDown(address int, unsent []uint64) {
	d.conns[address] = nil
	d.step(session.ServerDown{Server: address, Unsent: unsent}, nil)
}

// dropConnections breaks all of the device's connections, and loses the messages in flight.
func (d *device) dropConnections() {
	for address, c := range d.conns {
		if c != nil {
			c.close()
			d.conns[address] = nil
			d.afterUnlessRestarted(0, func() {
				if d.conns[address] == nil {
					d.reportServerDown(address, nil)
				}
			})
		}
	}
}
