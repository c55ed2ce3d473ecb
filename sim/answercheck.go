package sim

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// The checker "answers" compares every answer with the ledger, when it leaves its server and whether or not anybody waits for
// it. "Left no trace" is true if the attempt never takes effect. "Forgotten" is true if the device has confirmed the answer, or
// has been closed for a week. A result is the one in the log, and a page holds the messages that the log has made.

// openCall is a call that a server has not answered yet.
type openCall struct {
	replica.Call
	command   commandID
	password  string
	committed raft.Index    // when it came
	told      raft.Index    // the latest entry of which anybody had heard by then
	since     time.Duration // nothing has excused the server since: see latencycheck.go
}

// commandID names a command, whoever sends it and how often.
type commandID struct {
	numbered
	fingerprint uint64
}

func commandOf(req *replica.Request) commandID {
	return commandID{numbered{req.Device, req.DSeq}, req.Fingerprint}
}

// attempts are those of one command.
type attempts struct {
	standing  [maxMachines + 1]int // by server: that came there, and were not said to have left no trace
	passwords []string             // that came with them
}

// calls counts those that stand.
func (a attempts) calls() (n int) {
	for _, there := range a.standing {
		n += there
	}
	return n
}

// exchanged looks at what a step of a server has taken from clients and tells them.
func (k *checks) exchanged(s *server, in replica.Input) {
	for i := range s.out.Replies {
		r := &s.out.Replies[i]
		at := slices.IndexFunc(s.calls, func(c *openCall) bool { return c.Conn == r.Conn && c.ID == r.ID })
		if view := max(r.Pos.Index, s.status.Applied); int(view) > len(k.ghost) {
			k.fail(ofFreshness, "n%d answers from a state of %d entries, and %d are committed", s.id, view, len(k.ghost))
		} else if at >= 0 && k.w.failure == nil {
			k.truthful(s, s.calls[at], r)
			s.calls = slices.Delete(s.calls, at, at+1)
		}
	}
	if in, ok := in.(replica.Attach); ok {
		k.attaching(s, &in)
	}
}

// called notes the calls that a server is about to take.
func (k *checks) called(s *server, in replica.Input) {
	switch in := in.(type) {
	case replica.Hangup:
		s.calls = slices.DeleteFunc(s.calls, func(c *openCall) bool { return c.Conn == in.Conn && c.Command == nil })
	case replica.Calls:
		for i := range in.List {
			c := &openCall{Call: in.List[i], committed: raft.Index(len(k.ghost)), told: k.fresh.told, since: k.w.now}
			s.calls = append(s.calls, c)
			if q, ok := c.Query.(replica.Operate); ok {
				k.operatorGave(q.Command, 1)
			}
			if c.Command == nil {
				continue
			}
			c.command = commandID{numbered{c.Device, c.DSeq}, chat.Fingerprint(chat.EncodeCommand(c.Command))}
			a := k.attempts[c.command]
			a.standing[s.id]++
			if c.Secret {
				c.password = s.passwords[call{c.Conn, c.ID}].old
				a.passwords = append(a.passwords, c.password)
			}
			k.attempts[c.command] = a
		}
	}
}

func (k *checks) truthful(s *server, c *openCall, r *replica.Reply) {
	k.looked(ofAnswers)
	d := k.ledger.devices[c.Device]
	k.entitled(s, c, r, d)
	k.operatorAnswered(s, c, r)
	if r.Class == session.NotApplied && c.Command != nil {
		k.traceless(s, c, r, d.decided(c.DSeq))
	}
	switch {
	case r.Code == string(session.NoSession):
		k.unknownDevice(s, c, r, d)
	case r.Code == string(session.Window):
		if d == nil || c.DSeq > d.through && c.DSeq <= c.Through+session.MaxAhead {
			k.fail(ofAnswers, "n%d has forgotten the answer to number %d of device %s, which has not confirmed it", s.id, c.DSeq, device(c.Device))
		}
	case r.Code == string(replica.BadPassword):
		k.wrongPassword(s, c)
	case r.Found != nil:
		k.hits(s, d, r.Found)
	case r.Identity != nil:
		k.owner(c.Device, r.Identity.UID, "whoami")
	case r.Thread != nil:
		k.page(s, c.Query.(replica.History), r, d.account())
	case r.Listing != nil:
		k.listed(d.account(), c.Query, r)
	case r.Class != session.NotApplied && c.Command != nil:
		k.result(s, c, r, d)
		k.toldToRetry(s, c, r, d.account())
	}
}

// traceless looks at an attempt that is said to have left no trace. If the command takes effect, now or later, another attempt
// must have brought it to the leader who wrote the entry.
func (k *checks) traceless(s *server, c *openCall, r *replica.Reply, was *decision) {
	a := k.attempts[c.command]
	a.standing[s.id]--
	k.attempts[c.command] = a
	if was != nil && was.at > c.committed && was.fingerprint == c.command.fingerprint && a.standing[s.id] == 0 &&
		k.raft.leaders[k.ghost[was.at-1].Term] == s.id {
		k.fail(ofAnswers, "n%d says that number %d of device %s left no trace (%s), but has made it entry %d, which took effect",
			s.id, c.DSeq, device(c.Device), r.Code, was.at)
	}
}

// executed is the other half of traceless: a command takes effect.
func (k *checks) executed(e *raft.Entry, req *replica.Request) {
	if by := k.raft.leaders[e.Term]; by != 0 && k.attempts[commandOf(req)].standing[by] == 0 {
		k.fail(ofAnswers, "n%d has said that number %d of device %s left no trace, but made it entry %d, which takes effect now",
			by, req.DSeq, device(req.Device), e.Index)
	}
}

// account is whose the device is, or 0. The device may be nil.
func (d *deviceRecord) account() chat.UID {
	if d == nil {
		return 0
	}
	return d.uid
}

func (k *checks) unknownDevice(s *server, c *openCall, r *replica.Reply, d *deviceRecord) {
	switch was, at := d.decided(c.DSeq), r.Pos.Index; {
	case d == nil || d.token != c.Token:
	case d.openAt(at):
		k.fail(ofAnswers, "n%d does not know device %s, which is open at entry %d", s.id, device(d.id), at)
	case k.expired(d, at):
		k.w.mark(TombstoneExpired, s.name)
	case was != nil && was.at <= at:
		k.fail(ofAnswers, "n%d has forgotten number %d of device %s, only %v after the device was closed", s.id, c.DSeq, device(d.id),
			k.between(d.closed, at).Round(time.Second))
	}
}

func (k *checks) result(s *server, c *openCall, r *replica.Reply, d *deviceRecord) {
	switch was := d.decided(c.DSeq); {
	case was == nil:
		k.fail(ofAnswers, "n%d has a result for number %d of device %s, which the log has not decided", s.id, c.DSeq, device(c.Device))
	case was.at != r.Pos.Index || was.code != r.Result.Code:
		k.fail(ofAnswers, "n%d answers number %d of device %s with %q at entry %d; the log has decided %q at entry %d", s.id, c.DSeq,
			device(d.id), cmp.Or(r.Result.Code, "done"), r.Pos.Index, cmp.Or(was.code, "done"), was.at)
	case was.fingerprint == c.command.fingerprint && r.Code != string(was.code):
		k.fail(ofAnswers, "n%d answers number %d of device %s with %q, though it is the command that entry %d has decided with %q", s.id, c.DSeq,
			device(d.id), cmp.Or(r.Code, "done"), was.at, cmp.Or(was.code, "done"))
	case was.fingerprint != c.command.fingerprint && r.Code != string(session.SeqReused):
		k.fail(ofAnswers, "n%d answers number %d of device %s with %q, though entry %d has another command under that number", s.id, c.DSeq,
			device(d.id), cmp.Or(r.Code, "done"), was.at)
	case k.expired(d, min(c.committed, s.status.Applied)):
		k.fail(ofAnswers, "n%d still keeps the answers of device %s, %v after it was closed", s.id, device(d.id),
			k.between(d.closed, s.status.Applied).Round(time.Second))
	}
}

// page demands that a page of a conversation begins and ends where it was asked to, and has no hole.
func (k *checks) page(s *server, q replica.History, r *replica.Reply, reader chat.UID) {
	t, hidden := r.Thread, uint64(0)
	if t.Last > 0 {
		hidden = k.hiddenFrom(reader, t.Conversation, r.Pos.Index)
	}
	k.w.markIf(hidden > q.After, RoomPastHidden, s.name)
	q.After = max(q.After, hidden)
	limit, all := uint64(q.Limit), k.ledger.threads[t.Conversation]
	from, to := min(q.After, t.Last), min(q.After+limit, t.Last)
	if q.Latest || q.Before != 0 {
		to = min(t.Last, q.Before-1) // without Before, that wraps around
		from = max(to-min(to, limit), min(to, hidden))
	}
	if t.Last > uint64(len(all)) || uint64(len(t.Messages)) != to-from {
		k.fail(ofAnswers, "n%d shows %d messages of a conversation of %d, where those after %d up to %d were asked for", s.id, len(t.Messages), t.Last, from, to)
		return
	}
	for i := range t.Messages {
		m, n := &t.Messages[i], from+uint64(i)
		if text := k.textAt(all[n], uint64(r.Pos.Index)); m.Seq != n+1 || m.Index != all[n] || m.Body != text.Body || m.Edited != text.Index {
			k.fail(ofAnswers, "n%d shows %q as message %d, where message %d belongs: %q", s.id, m.Body, m.Seq, n+1, text.Body)
		}
	}
}
