package session

// This file recovers from an outbox that is behind the cluster.
//
// An outbox that was restored from a backup or repaired has forgotten the device's latest command numbers, so it
// assigns numbers that are already used. The session table treats such a command as a retry. Nothing is applied twice,
// but the new command is not applied at all.
//
// The client detects this from the response to a number that it assigned since it started (see usedBefore). It then
// sends a probe, which is a Void with an unreachably high number. The cluster rejects the probe with E_SEQ_GAP and
// reports the next free number. The client renumbers the affected command and all later ones from there, and saves the
// new numbers before it sends them.
//
// Renumbering is safe only if the command was not applied under its old number. The client therefore requires either
// that the cluster has recorded a different command for that number, or that none of its own attempts can have been
// applied. It never takes such a response as evidence for a number that it loaded from the outbox, because an earlier
// process may have sent that very command. To preserve order, the client sends new commands one at a time until a
// response shows that the outbox is current, so a later command cannot overtake one that needs a new number.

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
