package session

import "slices"

// A cluster that is restored from a backup begins a new epoch. It may have forgotten the last numbers of a device, and it refuses
// all requests that show a position of another epoch. With ClientConfig.FollowRestore the client goes on:
//
//  1. It holds everything back, and asks the new cluster which number is free (the probe of behind.go).
//  2. Pending numbers below that one were decided before the backup. They are asked after as they are.
//  3. The others are numbered anew from there. One Save has their new lines and the new position. An outbox is thus wholly of one
//     epoch, and no crash makes a command run under two numbers.
//
// A cluster that does not know the device may be an unrelated one. It gets the requests as they are, and refuses or replays
// them. The outbox stays in its epoch.
//
// Servers of an older epoch are passed over like servers that are down.

// crossing is how far a client is on its way to the epoch of Client.foreign.
type crossing uint8

const (
	notCrossing crossing = iota
	probing              // step 1
	noDevice             // the new cluster has no open session for this device
)

// shown is the position that requests show.
func (c *Client) shown() Pos {
	if c.crossing != notCrossing {
		return c.foreign
	}
	return c.pos
}

// otherEpoch takes in a reply from another epoch, or to an attempt of another epoch. It reports whether r was one.
func (c *Client) otherEpoch(from int, r Reply, out *ClientOutput) bool {
	epoch := c.shown().Epoch
	if r.Code != otherHistory && (epoch == 0 || r.Pos.Epoch == 0 || r.Pos.Epoch == epoch) {
		return false
	}
	if i := c.find(r.DSeq); i >= 0 && r.Code == otherHistory {
		if _, open := c.numbers[i].answered(r.ID); open {
			c.numbers[i].code = unavailable
		}
	}
	switch {
	case r.Pos.Epoch < epoch:
		c.serverDown(ServerDown{Server: from}, out)
	case r.Pos.Epoch > epoch && epoch != 0:
		c.crossing, c.foreign, c.behind = probing, r.Pos, 0
		c.asks = append(slices.DeleteFunc(c.asks, func(a ask) bool { return a.probe }), ask{probe: true, deadline: Never})
		c.move(from)
	}
	return true
}

// cross takes in the new cluster's answer to the probe.
func (c *Client) cross(from int, r Reply, out *ClientOutput) {
	c.found(from, out)
	free := r.Expected
	if r.Code != string(SeqGap) {
		if unopened := c.next == 1 || len(c.numbers) > 0 && c.numbers[0].First && !c.numbers[0].settled; !unopened {
			c.crossing = noDevice
			return
		}
		free = 1
	}
	free = max(free, 1)
	c.crossing, c.pos, c.floor, c.outbox.crossed = notCrossing, c.foreign, free-1, true
	c.renumber(free, out)
	c.current = len(c.numbers) == 0 || c.numbers[0].DSeq == free
	for i := range c.numbers {
		n := &c.numbers[i]
		if n.settled {
			continue
		}
		n.maybe, n.open, n.from, n.sent, n.due, n.gaps = !n.clean(), nil, c.route.attempt, false, true, 0
		if c.holds(n) {
			c.unknown(n, Reply{Code: c.stopped, Pos: c.pos}, out)
		}
	}
	out.Notes = append(out.Notes, ClientNote{Kind: Restored})
}

// renumber moves the numbers that the cluster has not decided to free and those behind it. What the old cluster has answered
// is dropped: the restore took it back.
func (c *Client) renumber(free uint64, out *ClientOutput) {
	old, ahead := c.numbers, c.ahead
	c.numbers, c.next, c.ahead = nil, free, min(ahead, free-1)
	for _, n := range old {
		if n.DSeq >= free {
			if n.persist {
				c.outbox.gone, n.dirty = append(c.outbox.gone, n.DSeq), true
			}
			if n.settled {
				continue
			}
			if n.DSeq <= ahead {
				c.ahead = c.next
			}
			out.Notes = append(out.Notes, ClientNote{Kind: Renumbered, DSeq: n.DSeq, To: c.next})
			n.DSeq = c.next
			c.next++
		}
		c.numbers = append(c.numbers, n)
	}
}
