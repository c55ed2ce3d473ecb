package linearizability

import "fmt"

// atRest says that a stream was open when all had come to rest, on a device that surely was in session.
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

// changes are by uid the last times at which something may have ended a session; by 0, of anybody.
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
		case opAdmin: // the account may be one whose signup has no answer
			note(0)
		default:
			note(c.deviceUID[o.device])
		}
	}
	return last
}

// mayEndSession says that o may have ended the session of some device.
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

// unshown finds the first message to the account, sent before t, that no stream has shown so far although it had
// to, and says which it is. Without a ledger, a send that was under way at t counts only if underWay is set.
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

// answered finds the sends whose place is known without a ledger.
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
