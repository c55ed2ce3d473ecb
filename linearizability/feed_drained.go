package linearizability

import "fmt"

// atRest reports whether an event stream was still open, on a device that was definitely signed in, when all activity
// had stopped and deliveries had time to finish (the drained phase). Such a stream must have received every message.
func (c *feedCheck) atRest(f *feed) bool {
	if c.drained == 0 || f.t > c.drained || f.closed < c.drained {
		return false
	}
	if c.l == nil {
		if c.changed == nil {
			c.changed = c.changes()
		}
		return max(c.changed[0], c.changed[c.owner(f)]) < c.earlier(f.t)
	}
	sessions := c.l.sessions[f.device]
	return len(sessions) > 0 && sessions[len(sessions)-1].end == 0
}

// changes returns, for each uid, the latest time at which an operation may have ended one of its sessions.
// The entry for uid 0 applies to every account.
func (c *feedCheck) changes() map[uint64]uint64 {
	last := map[uint64]uint64{}
	named := map[int32][]uint64{}
	for uid, o := range c.signupOf {
		named[o.key] = append(named[o.key], uid)
	}
	for _, o := range c.ops {
		if !c.mayEndSession(o) {
			continue
		}
		note := func(uid uint64) { last[uid] = max(last[uid], o.ret) }
		switch o.op {
		case opLogin:
			for _, uid := range named[o.key] {
				note(uid)
			}
			if o.ok() {
				note(o.ans.UID)
			}
		case opAdmin: // the target may be an account whose sign-up got no response
			note(0)
		default:
			note(c.deviceUID[o.device])
		}
	}
	return last
}

// mayEndSession reports whether o may have ended any device's session.
func (c *feedCheck) mayEndSession(o *operation) bool {
	if o.code() != "" || o.onlyCounts() {
		return false
	}
	switch o.op {
	case opLogin:
		closesOthers := c.mayBe(LoginExclusive) || o.usesReset()
		return closesOthers || o.replaces() || (o.mayReplace() && c.mayBeAtLimit(o))
	case opAdmin:
		return o.closesNamed() || o.endsDevices() || o.adminKind() == AdminSet
	case opLogout, opDelete, opPasswd:
		return true
	}
	return false
}

// unshown finds the first message to the account that was sent before time t and should have appeared on an event
// stream by now, but has not. It returns the send and a description of the message, or nil. If no verified log order
// (ledger) is available, a send that was still in flight at t counts only if underWay is set.
func (w *follower) unshown(t uint64, underWay bool) (*operation, string) {
	if w.l != nil {
		if m := w.missing(forever, t); w.known && m != nil {
			return m.op, fmt.Sprintf("%s, at %d,", quoted(m.op.text()), m.pos)
		}
		return nil, ""
	}
	w.answered()
	for _, o := range w.messages[w.uid] {
		at := w.reached[o.ans.conv]
		if at.round != w.round {
			at.seq = 0
		}
		isSent := o.ret < t || (underWay && o.call < t && !o.later)
		isUnshown := o.ans.Seq > at.seq && (at.round == w.round || w.whole)
		if isSent && isUnshown && !w.mayYetCome(o) && w.nextDue(w.convs[o.ans.conv], o.ans.Seq) == o.ans.Seq {
			return o, quoted(o.text())
		}
	}
	return nil, ""
}

// answered indexes the direct messages whose conversation and sequence number are known without a verified log order
// (ledger). It does the work only once.
func (c *feedCheck) answered() {
	if c.messages != nil {
		return
	}
	c.messages = map[uint64][]*operation{}
	c.places = map[placeNo]*operation{}
	known, _ := c.resolve()
	for o := range each(known, c.scheduled.sends) {
		if o.op == opSend && o.ok() {
			c.places[placeNo{o.ans.conv, o.ans.Seq}] = o
			for _, uid := range c.convs[o.ans.conv].uids() {
				c.messages[uid] = append(c.messages[uid], o)
			}
		}
	}
}
