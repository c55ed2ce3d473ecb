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

// probeNumber is a command number that no device ever reaches. A no-op command with this number changes nothing, and
// the cluster responds with E_SEQ_GAP and the device's next free number.
const probeNumber = 1 << 62

// IsOutboxCurrent reports whether the client has confirmed that its outbox accounts for all of the device's command numbers
// that the cluster has seen.
func (c *Client) IsOutboxCurrent() bool { return c.current }

// usedBefore reports whether a response shows that this command's number was already used by another command that this
// outbox doesn't know. It returns false for a number that was loaded from the outbox, because the response may then be
// about this very command.
func (n *number) usedBefore(r Reply) bool {
	if !n.fresh || n.Void || n.voidFrom != 0 {
		return false
	}
	switch {
	case r.Code == string(SeqReused): // no attempt of this command was applied, and none can be
		return true
	case r.Code == string(Window), r.Earlier:
		return n.clean()
	}
	return false
}

// takeBack resets a command whose number was already used, and makes it wait for a new number.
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

// fallBehind records that the outbox is out of date, because the cluster has already used the command number dseq. It
// queues a probe that asks for the next free number.
func (c *Client) fallBehind(dseq uint64) {
	if c.behind == 0 {
		c.behind = dseq
		c.current = false
		c.asks = append(c.asks, ask{probe: true, due: true, deadline: Never})
	}
}

// probed handles the response to a probe. It renumbers the affected commands from the next free number, unless the
// response shows that the device can no longer send commands.
func (c *Client) probed(from int, r Reply, out *ClientOutput) {
	if c.crossing == probing {
		c.completeHistorySwitch(from, r, out)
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
