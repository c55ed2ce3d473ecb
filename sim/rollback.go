package sim

import (
	"maps"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// clusterRollback has all disks copied at the end of the world, as a snapshot of virtual machines does. The clients go on for a
// while. Then all servers are put back to their copies, and the clients come back with what they have seen, some of them late.
//
// The checker "restore" knows which devices have seen a lost entry. Such a device is served nothing until it was told, and its feed
// never goes on behind a lost event: it would skip the new events that have those numbers. No other device is told.
const clusterRollback FaultKind = "cluster-rollback"

// The marks of a rollback.
const (
	noticedRollback    Mark = "device notices that the cluster went back in time"
	rollbackWasPassed  Mark = "device notices a rollback, though the cluster has passed its position again"
	rollbackWasCompact Mark = "device notices a rollback, though the cluster has compacted that position"
)

func rollbackFaults() []family {
	return []family{{kind: clusterRollback, aim: aServer, chance: 100_000, once: true, strike: func(*world, Fault) {}}}
}

// machineImage is what a snapshot has of a server.
type machineImage struct {
	disk  image
	boot  uint64
	lives []replica.Life
	known known
}

func (s *server) snapshot() machineImage {
	m := machineImage{disk: s.disk.picture(), boot: s.disk.boot, lives: slices.Clone(s.disk.lives), known: known{}}
	for _, id := range slices.Sorted(maps.Keys(s.known)) {
		k := *s.known[id]
		k.refused = slices.Clone(k.refused)
		m.known[id] = &k
	}
	return m
}

func (s *server) putBack(m machineImage) {
	d := s.disk
	d.image, d.boot, d.lives, d.unsynced, d.stage = m.disk, m.boot, m.lives, nil, replica.Held{}
	s.known = m.known
}

// rollBackAll makes the copies, lets the future happen that will be lost, and puts the copies back.
func (w *world) rollBackAll() {
	w.demand(0) // stretches need the newest level
	stored := func() bool {
		return w.lagging() == "" && w.agreed() &&
			!slices.ContainsFunc(w.standing(), func(s *server) bool { return int(s.disk.last()) != len(w.checks.ghost) })
	}
	if !w.runUntil(time.Minute, stored) {
		return
	}
	at := raft.Index(len(w.checks.ghost))
	w.announce("all disks are copied at entry %d", at)
	var images []machineImage
	for _, s := range w.servers {
		images = append(images, s.snapshot())
	}
	r := w.dice.roll(diceLife, hashText("rollback"))
	w.clients = w.clients[:w.plan.Clients]
	for _, c := range w.clients {
		c.comeBack(r, 0)
	}
	w.run(w.now + r.between(200*time.Millisecond, 2*time.Second))
	if w.failure != nil {
		return
	}

	w.dismiss()
	w.shutDown()
	w.announce("all servers are put back to their copies: entries %d to %d are lost", at+1, len(w.checks.ghost))
	configs := w.checks.configs
	w.checks.rewind(at, w.checks.ghost[at-1].Chain)
	maps.DeleteFunc(w.checks.once.messages, func(_ string, key int64) bool { return key>>16 > int64(at) }) // they may be sent again
	w.checks.configs, w.astray, w.digests, w.wentBack = configs, nil, digests{}, true
	for i := range w.own {
		w.own[i].Watch = w.own[i].Begin()
	}
	for i, s := range w.servers {
		s.putBack(images[i])
	}
	w.restartAll()
	for _, c := range w.clients {
		c.ofLostHistory = lostKnowledge{outbox: c.box.History.Anchor.Index > uint64(at), feed: c.placed && c.seen.Index > uint64(at),
			any: max(c.box.Pos.Index, c.feedAnchor.Index) > uint64(at)}
		c.box.Lines = slices.DeleteFunc(c.box.Lines, func(l session.Line) bool { return l.Secret || l.First })
		c.comeBack(r, time.Duration(r.upTo(2))*r.between(0, 3*time.Second))
	}
	w.run(w.now + 4*time.Second)
	w.recover()
}

// lostKnowledge says where a client has something of the lost history, until it is told.
type lostKnowledge struct {
	outbox, feed bool
	any          bool // it may be told, now or after a crash
}

// toldOfRollback is called when a server tells a client that the cluster went back in time.
func (c *client) toldOfRollback(s *server, shown session.Anchor) {
	c.w.checks.looked(ofRestore)
	if !c.ofLostHistory.any {
		c.w.checks.fail(ofRestore, "n%d tells c%d that the cluster went back in time, and it has seen nothing that is lost", s.id, c.n)
	}
	c.w.mark(noticedRollback, c.name)
	c.w.markIf(s.status.Applied >= raft.Index(shown.Index), rollbackWasPassed, c.name)
	c.w.markIf(s.status.Raft.Compact.Index > raft.Index(shown.Index), rollbackWasCompact, c.name)
}

// shownHistory is what an attempt has shown.
type shownHistory struct {
	epoch  uint64
	anchor session.Anchor
}

// judgeReply looks at an answer before the client's machine does.
func (c *client) judgeReply(s *server, r *replica.Reply) {
	sent := c.shown[r.ID]
	switch anchor := sent.anchor; {
	case r.Code == string(replica.WrongEpoch) && r.Pos.Epoch == sent.epoch:
		c.toldOfRollback(s, anchor)
	case c.ofLostHistory.outbox && anchor == c.box.History.Anchor && r.Check != 0 && !r.Replayed:
		c.w.checks.fail(ofRestore, "n%d serves c%d, which has seen the lost entry %d, and does not tell it", s.id, c.n, anchor.Index)
	}
}

// anchorOfFeed is what an Attach shows.
func (c *client) anchorOfFeed() session.Anchor {
	if c.placed && c.feedAnchor.Index != 0 {
		return c.feedAnchor
	}
	if pos, anchor := c.machine.Shown(); !c.seen.After(pos) || c.seen.Epoch == pos.Epoch {
		return anchor
	}
	return session.Anchor{}
}

// anchorFeed takes in the check that came with a grant or an event.
func (c *client) anchorFeed(s *server, pos replica.Pos, check uint64) {
	if c.ofLostHistory.feed {
		c.w.checks.fail(ofRestore, "n%d lets the feed of c%d go on behind event %d, which is lost: it skips what has those numbers now", s.id, c.n, c.cursor)
	}
	if uint64(pos.Index) > c.feedAnchor.Index && check != 0 {
		c.feedAnchor = session.Anchor{Index: uint64(pos.Index), Check: check}
	}
}

// rewindFeed has the feed begin again at the cluster's cursor.
func (c *client) rewindFeed() {
	c.seen, c.cursor, c.placed, c.feedAnchor, c.ofLostHistory.feed = session.Pos{}, 0, false, session.Anchor{}, false
}
