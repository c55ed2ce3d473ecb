package world

import (
	"maps"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// Rollbacks returns the feature that rolls the whole cluster back to older disk images.
func Rollbacks() Feature {
	return Feature{Name: "rollbacks", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.ClusterRollback, Aim: idleOrBusy, Chance: 100_000, Once: true},
			func(*World, plan.Fault) {}},
	}}
}

// idleOrBusy has half of the rollbacks copy the disks under load.
func idleOrBusy(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimRandomServer(r, p, f)
	f.Arg = f.ID % 2
}

// machineImage is a server's persistent state, as captured by a virtual machine snapshot.
type machineImage struct {
	disk  disk.Image
	boot  uint64
	lives []replica.Life
	known known
	files disk.Folder
}

func (s *Server) snapshot() machineImage {
	m := machineImage{disk: s.Disk.Copy(), boot: s.Disk.Boot, lives: slices.Clone(s.Disk.Lives),
		known: known{}, files: s.Files}
	for _, id := range slices.Sorted(maps.Keys(s.known)) {
		k := *s.known[id]
		k.refused = slices.Clone(k.refused)
		m.known[id] = &k
	}
	return m
}

func (s *Server) restoreImage(m machineImage) {
	d := s.Disk
	d.Image = m.disk
	d.Boot = m.boot
	d.Lives = m.lives
	d.Unsynced = nil
	d.Staged = store.Held{}
	s.known = m.known
	s.Files = m.files
}

// rollBackAll copies all disks, runs the cluster for a while, and then restores the copies.
func (w *World) rollBackAll() {
	w.requestNewestLevel(0)
	stored := func() bool {
		return w.describeOldLevel() == "" && w.allCaughtUp() &&
			!slices.ContainsFunc(w.standing(), func(s *Server) bool { return int(s.Disk.Last()) != len(w.Checks.Log) })
	}
	if !w.runUntil(time.Minute, stored) {
		if !w.atlas.excused() {
			w.fail("liveness",
				"the healed cluster did not save its log at the newest feature level within a minute\n%s",
				w.describeOldLevel())
		}
		return
	}
	r := w.Roll("rollback", 0)
	w.Clients = w.Clients[:w.Plan.Clients]
	for _, c := range w.Clients {
		c.reconnect(r, 0)
	}
	busy := slices.ContainsFunc(w.Plan.Faults, func(f plan.Fault) bool {
		return f.Kind == plan.ClusterRollback && f.Arg == 1
	})
	if busy {
		w.run(w.now + r.Between(0, 500*time.Millisecond))
		w.runUntil(time.Second, func() bool {
			return slices.ContainsFunc(w.standing(), func(s *Server) bool {
				return int(s.Disk.Last()) > len(w.Checks.Log)
			})
		})
	}
	at := raft.Index(len(w.Checks.Log))
	w.announce("all disks are copied at entry %d", at)
	var images []machineImage
	for _, s := range w.Servers {
		images = append(images, s.snapshot())
	}
	w.run(w.now + r.Between(200*time.Millisecond, 2*time.Second))
	if w.failure != nil {
		return
	}

	w.stopClients()
	w.shutDown()
	w.announce("all servers are put back to their copies: entries %d to %d are lost", at+1, len(w.Checks.Log))
	abandoned := slices.Clone(w.Checks.Log)
	w.replaceLog(func() { w.Checks.RolledBack(at) })
	w.files.forgetHistory()
	w.astray = nil
	w.digests = digestTracker{}
	w.wentBack = true
	for i := range w.customChecks {
		w.customChecks[i].Watch = w.customChecks[i].Begin()
	}
	for i, s := range w.Servers {
		s.restoreImage(images[i])
	}
	w.restartAll()
	if busy { // the election decides which of the uncommitted entries survive
		if !w.waitUntilCaughtUp() {
			return
		}
		for int(at) < min(len(abandoned), len(w.Checks.Log)) && abandoned[at].Chain == w.Checks.Log[at].Chain {
			at++
		}
	}
	for _, c := range w.Clients {
		c.ofLostHistory = lostKnowledge{outbox: c.box.History.Anchor.Index > uint64(at),
			feed: c.Placed && c.seen.Index > uint64(at),
			any:  max(c.box.Pos.Index, c.feedAnchor.Index) > uint64(at)}
		if c.keepsFeed() && c.watcher.Pos().Index > at {
			c.ofLostHistory.any = true
		}
		c.box.Lines = slices.DeleteFunc(c.box.Lines, func(l session.Line) bool { return l.Secret || l.First })
		c.reconnect(r, time.Duration(r.UpTo(2))*r.Between(0, 3*time.Second))
	}
	w.run(w.now + 4*time.Second)
	w.recover()
}

// lostKnowledge records which of a client's files refer to rolled-back history. It is cleared as the client is
// notified.
type lostKnowledge struct {
	outbox, feed bool
	any          bool // the client may legitimately be notified, now or after a crash
}

// checkRollbackNotice checks that a client that is notified of a rollback has actually seen lost history.
func (c *Client) checkRollbackNotice(s *Server, shown session.Anchor) {
	c.World.Checks.Looked("restore")
	if !c.ofLostHistory.any {
		c.World.fail("restore",
			"n%d reported a rollback to c%d, although that client has seen nothing that was lost", s.ID, c.Number)
	}
	c.World.Mark(coverage.NoticedRollback, c.Name)
	c.World.MarkIf(s.Status.Applied >= raft.Index(shown.Index), coverage.RollbackWasPassed, c.Name)
	c.World.MarkIf(s.Status.Raft.Compact.Index > raft.Index(shown.Index), coverage.RollbackWasCompact, c.Name)
}

// shownHistory is the epoch and log checksum that a request presented to the server.
type shownHistory struct {
	epoch  uint64
	anchor session.Anchor
}

// judgeReply checks a response for rollback handling, before the session machine sees it.
func (c *Client) judgeReply(s *Server, r *replica.Reply) {
	sent := c.shown[r.ID]
	switch anchor := sent.anchor; {
	case r.Code == string(replica.WrongEpoch) && r.Pos.Epoch == sent.epoch:
		c.checkRollbackNotice(s, anchor)
	case c.ofLostHistory.outbox && anchor == c.box.History.Anchor && r.Check != 0 && !r.Replayed:
		c.World.fail("restore", "n%d served c%d, which has seen the lost entry %d, without reporting the rollback",
			s.ID, c.Number, anchor.Index)
	}
}

// checkGrant checks that a feed resumes only if nothing in the client's files would get it rejected after a crash.
// Otherwise the reader would start again and see events twice.
func (c *Client) checkGrant(s *Server, a *replica.Attached) {
	switch saved := c.box.Pos; {
	case c.ofLostHistory.feed:
		c.World.fail("restore",
			"n%d continued the feed of c%d after the lost event %d, so the client skips the new events with those numbers",
			s.ID, c.Number, c.cursor)
	case c.ofLostHistory.outbox && saved.Epoch == a.Pos.Epoch && saved.Index > uint64(len(c.World.Checks.Log)):
		c.World.fail("restore",
			"the feed of c%d started while its outbox had the lost position %d, so a crash would repeat events",
			c.Number, saved.Index)
	}
}
