package session

// An outbox that was restored from a backup, or mended, knows less than the cluster: it gives numbers that were used
// long ago. The cluster answers them with what it recorded then, so nothing is done twice, but the new command is not
// done at all. The client notices, asks which number is free, and goes on from there.
//
// Until it has seen that its outbox is current it sends one number at a time. So no later command runs before the one
// that needs another number.

// probeNumber is so high that no device gets there. A Void under it changes nothing: the answer is E_SEQ_GAP, with the
// number that is free.
const probeNumber = 1 << 62

// Current tells whether the outbox was seen to know all numbers of the device that the cluster knows.
func (c *Client) Current() bool { return c.current }

// usedBefore tells whether an answer shows that the number belongs to a command of which this outbox knows nothing. A
// number that was recovered may have been this very command's, so there the answer stands.
func (n *number) usedBefore(r Reply) bool {
	if !n.fresh || n.Void || n.voidFrom != 0 {
		return false
	}
	switch {
	case r.Code == string(SeqReused): // and so no attempt has run, or will
		return true
	case r.Code == string(Window), r.Earlier:
		return n.clean()
	}
	return false
}

// takeBack has a command wait for another number, as its own was used already.
func (c *Client) takeBack(i int) {
	n := &c.numbers[i]
	n.open = nil
	n.maybe = false
	n.sent = false
	n.due = true
	n.gaps = 0
	n.code = ""
	n.from = c.route.attempt
	c.fallBehind(n.DSeq)
}

// fallBehind asks which number is free, for all from this one on.
func (c *Client) fallBehind(dseq uint64) {
	if c.behind == 0 {
		c.behind = dseq
		c.current = false
		c.asks = append(c.asks, ask{probe: true, due: true, deadline: Never})
	}
}

// probed takes in which number is free, or that the device has none any more.
func (c *Client) probed(from int, r Reply, out *ClientOutput) {
	if c.crossing == probing {
		c.cross(from, r, out)
		return
	}
	first := c.behind
	c.behind = 0
	if r.Code != string(SeqGap) {
		if i := c.find(first); i >= 0 {
			c.turnedAway(i, r, out)
			return
		}
		c.halt(r.Code, out)
		return
	}
	c.found(from, out)
	c.current = true
	c.floor = max(c.floor, r.Expected-1)
	next := max(r.Expected, first)
	for i := range c.numbers {
		n := &c.numbers[i]
		if n.DSeq < first {
			continue
		}
		if n.persist {
			c.outbox.gone = append(c.outbox.gone, n.DSeq)
			n.dirty = true
		}
		if c.ahead == n.DSeq {
			c.ahead = next
		}
		n.DSeq = next
		next++
	}
	c.next = max(c.next, next)
}
