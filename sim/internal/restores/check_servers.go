package restores

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/describe"
)

// This file checks the rules for servers. A server rejects a request from another epoch, or with an anchor that is not
// in its log, and never claims that any other request belongs to a different history. Every response that it serves
// carries a log checksum, and the operator is notified of each rollback that a known device reveals.

// issuedAnchors holds the log checksums (anchors) that servers have given to clients, which present them later to
// detect a rollback.
type issuedAnchors struct {
	points map[requestPosition]historyPoint // where each anchor was issued; never iterated
	list   []requestPosition
}

// requestPosition is the position and anchor that a request carries.
type requestPosition struct {
	pos    replica.Pos
	anchor session.Anchor
}

func newAnchors() issuedAnchors { return issuedAnchors{points: map[requestPosition]historyPoint{}} }

func anchorAt(epoch uint64, a session.Anchor) requestPosition {
	return requestPosition{replica.Pos{Epoch: epoch, Index: raft.Index(a.Index)}, a}
}

type callID struct {
	conn replica.Conn
	id   uint64
}

// openRequest is a request that a server has not responded to yet.
type openRequest struct {
	requestPosition
	by         *device
	wrongToken bool
	stale      bool
	command    bool
	committed  int       // length of the history's log when the request arrived
	role       raft.Role // the server's role when the request arrived; set only for a feed
}

func (v *server) call(by *device, c replica.Call) {
	c.Date = v.s.date()
	v.open[callID{c.Conn, c.ID}] = openRequest{requestPosition: requestPosition{c.Pos, c.Anchor}, by: by,
		wrongToken: c.Token != by.token, stale: c.Stale, command: c.Command != nil, committed: len(v.log)}
	v.step(replica.Calls{List: []replica.Call{c}})
}

// scheduleAnchorProbes repeatedly presents a random anchor to a random server. This adds coverage, because a device
// presents a lost anchor only until it is rejected, and has no feed.
func (s *scenario) scheduleAnchorProbes() {
	s.after(s.random.Between(0, 60*time.Millisecond), func() {
		if list := s.anchors.list; len(list) > 0 && len(s.histories) > 1 {
			s.newest.servers[s.random.UpTo(s.voters)].probe(s.devices[s.random.UpTo(devices)],
				list[len(list)-s.random.LogUpTo(len(list))])
		}
		if !s.faultsEnded {
			s.scheduleAnchorProbes()
		}
	})
}

func (v *server) probe(d *device, what requestPosition) {
	s := v.s
	s.conns++
	switch s.random.UpTo(6) { // a position may be newer or older than its anchor
	case 0:
		what.pos.Index += 1000
	case 1:
		what.pos.Index = 1
	}
	c := replica.Call{Conn: s.conns, ID: 1, Device: d.id, Token: d.token, Pos: what.pos, Anchor: what.anchor,
		Query: replica.Whoami{}}
	switch s.random.UpTo(8) {
	case 0:
		c.Token[0]++
	case 1:
		c.Stale = true
	case 2, 3:
		c.Query = nil
		c.Command = chat.Void{}
		c.DSeq = probeCommandNumber
	case 4, 5, 6:
		v.open[callID{c.Conn, 1}] = openRequest{requestPosition: what, by: d, committed: len(v.log),
			role: v.machine.Raft().Status().Role}
		v.step(replica.Attach{Conn: c.Conn, Sub: 1, Device: d.id, Token: d.token, Pos: what.pos,
			Anchor: what.anchor, FromCursor: true})
		s.after(holdCalls+50*time.Millisecond, func() { v.step(replica.Hangup{Conn: c.Conn}) })
		return
	}
	v.call(d, c)
}

// checkOutput checks everything that a step reports to clients and to the operator.
func (v *server) checkOutput() {
	s := v.s
	reports := 0
	answered := func(conn replica.Conn, id uint64) (a openRequest, ok bool) {
		a, ok = v.open[callID{conn, id}]
		delete(v.open, callID{conn, id})
		return a, ok
	}
	for i := range v.out.Replies {
		r := &v.out.Replies[i]
		if r.Check != 0 {
			v.recordAnchor(r.Pos, r.Check)
		}
		switch a, ok := answered(r.Conn, r.ID); {
		case !ok:
		case r.Code == string(replica.WrongEpoch):
			reports += v.checkHistoryRejection(a)
		case a.stale && r.Check != 0:
			s.fail(a.by,
				"%v returned a log checksum with a stale read, for which it did not verify the client's anchor",
				v)
		case a.stale:
			if r.Class == session.Applied && a.anchor.Index <= uint64(r.Pos.Index) {
				a.pos.Index = 0 // only a linearizable read could show that the position is lost
				v.checkAccepted(a, "a stale read", false)
			}
		case r.Class != session.NotApplied && r.Check == 0:
			s.fail(a.by,
				"%v responded at entry %d without a log checksum, so a client could not detect the loss of that entry",
				v, r.Pos.Index)
		case r.Class != session.NotApplied:
			v.checkAccepted(a, "a call", r.Replayed)
		case r.Code == string(session.SeqGap):
			v.checkAccepted(a, "a command", false)
		}
	}
	for _, grant := range v.out.Attached {
		if a, ok := answered(grant.Conn, grant.Sub); ok {
			v.recordAnchor(grant.Pos, grant.Check)
			v.checkAccepted(a, "a feed", false)
		}
	}
	for i := range v.out.Pushes {
		v.recordAnchor(v.out.Pushes[i].Pos, v.out.Pushes[i].Check)
	}
	for _, c := range v.out.Closings {
		if a, ok := answered(c.Conn, c.Sub); ok {
			reports += v.checkFeedRejection(a, c)
		}
	}
	v.checkReports(reports)
}

func (v *server) recordAnchor(pos replica.Pos, check uint64) {
	s := v.s
	a := anchorAt(v.epoch, session.Anchor{Index: uint64(pos.Index), Check: check})
	switch _, known := s.anchors.points[a]; {
	case pos.Epoch != v.epoch || int(pos.Index) > len(v.log):
		s.fail(nil, "%v responded at %s, which is not a position in its log", v, describe.Value(pos))
	case check == 0:
		s.fail(nil, "%v served entry %d without a log checksum, so a client could not detect the loss of that entry",
			v, pos.Index)
	case !known:
		s.anchors.points[a] = historyPoint{v.history, pos.Index}
		s.anchors.list = append(s.anchors.list, a)
	}
}

// anchorOrigin returns the point at which a request's anchor was issued, or the zero value if the anchor has no
// checksum.
func (v *server) anchorOrigin(a openRequest) historyPoint {
	return v.s.anchors.points[anchorAt(a.pos.Epoch, a.anchor)]
}

// checkAccepted checks a request that a server has served. recorded means that the response was replayed from the
// session table, so it is true in both histories.
func (v *server) checkAccepted(a openRequest, what string, recorded bool) {
	switch p := v.anchorOrigin(a); {
	case a.pos.Epoch != 0 && a.pos.Epoch != v.epoch:
		v.s.fail(a.by, "%v is in epoch %d, but accepted %s from epoch %d", v, v.epoch, what, a.pos.Epoch)
	case recorded:
	case v.hasLost(p):
		v.s.fail(a.by,
			"%v accepted %s whose anchor (log checksum) is the lost entry %d of %v; its log has %d entries, and is compacted up to %d",
			v, what, p.index, p.in, len(v.log), v.disk.Compact.Index)
	case int(a.anchor.Index) > len(v.log), !a.command && a.anchor.Index != 0 && int(a.pos.Index) > len(v.log):
		v.s.fail(a.by, "%v accepted %s that has seen entries %d and %d, but its log has only %d",
			v, what, a.anchor.Index, a.pos.Index, len(v.log))
	}
}

// checkHistoryRejection checks an E_OTHER_HISTORY response, and returns how many reports to the operator it requires.
func (v *server) checkHistoryRejection(a openRequest) (reports int) {
	if a.pos.Epoch != v.epoch && a.pos.Epoch != 0 {
		return 0
	}
	p := v.anchorOrigin(a)
	if v.has(p) && max(int(a.anchor.Index), int(a.pos.Index)) <= a.committed {
		v.s.fail(a.by,
			"%v reported a rollback to a device at entry %d with an anchor at %d, but has lost neither entry",
			v, a.pos.Index, a.anchor.Index)
	}
	v.s.markIf(v.memoryRolledBack && p.index != 0 && p.index < v.disk.Compact.Index, lostWithMemory)
	if !a.wrongToken && v.machine.Sessions().Authenticate(a.by.id, a.by.token) == session.Known {
		return 1
	}
	return 0
}

// checkFeedRejection checks a server's rejection of an event feed, and returns how many rollback reports to the
// operator it requires. A server that knows its leader must report a lost position instead of just sending the feed to
// another server.
func (v *server) checkFeedRejection(a openRequest, c replica.Closing) (reports int) {
	sameEpoch := a.pos.Epoch == v.epoch
	p := v.anchorOrigin(a)
	knowsLeader := func() bool {
		return a.role.Leader != 0 && a.role == v.machine.Raft().Status().Role && v.lag < 10*time.Millisecond
	}
	switch {
	case c.WentBack != (sameEpoch && c.Why == replica.OtherHistory), !sameEpoch && c.Why != replica.OtherHistory:
		v.s.fail(a.by,
			"%v, in epoch %d, rejected a feed from epoch %d with the wrong details: reason %d, rolled back: %t",
			v, v.epoch, a.pos.Epoch, c.Why, c.WentBack)
	case c.WentBack:
		return v.checkHistoryRejection(a)
	case c.Why == replica.Resume && (v.hasLost(p) || int(a.pos.Index) > len(v.log)) && knowsLeader():
		v.s.fail(a.by, "%v left a feed waiting that has seen entries %d and %d, instead of reporting their loss",
			v, p.index, a.pos.Index)
	}
	return 0
}

func (v *server) checkReports(want int) {
	got := 0
	for _, n := range v.out.Notes {
		if n.Kind != replica.RollbackReported {
			continue
		}
		got++
		if !slices.Contains(v.s.accounts, n.Name) {
			v.s.fail(nil, "%v reported a rollback on behalf of %q, which is not an account", v, n.Name)
		}
	}
	if got != want {
		v.s.fail(nil, "%v told %d known devices about a rollback, but reported %d to the operator", v, want, got)
	}
}
