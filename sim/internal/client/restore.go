package client

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// This file simulates and checks a client whose cluster is restored or rolled back.
//
// Most devices continue after a restore, following the protocol in package session. The rest behave like older clients,
// which stop and sign in again.

// ReturnAfterRestore reconnects the client to a restored cluster, with an outbox that is empty or has one old command.
func (c *Client) ReturnAfterRestore(r *plan.Roll) {
	c.box.Lines = nil
	if c.follows() && c.member && r.UpTo(4) > 0 {
		c.requeueLastSend()
	}
	c.Reconnect(r, 0)
}

// ReturnAfterRollback reconnects the client to a cluster that has lost the entries after at.
func (c *Client) ReturnAfterRollback(r *plan.Roll, at raft.Index) {
	c.ofLostHistory = lostKnowledge{outbox: c.box.History.Anchor.Index > uint64(at),
		feed: c.Placed && c.seen.Index > uint64(at),
		any:  max(c.box.Pos.Index, c.feedAnchor.Index) > uint64(at)}
	if c.keepsFeed() && c.watcher.Pos().Index > at {
		c.ofLostHistory.any = true
	}
	c.box.Lines = slices.DeleteFunc(c.box.Lines, func(l session.Line) bool { return l.Secret || l.First })
	c.Reconnect(r, time.Duration(r.UpTo(2))*r.Between(0, 3*time.Second))
}

// opsAfterRestore is the approximate total number of client operations in the restored cluster.
const opsAfterRestore = 40

// Reconnect restarts a client with its existing files and some new operations. It stays offline for away first.
func (c *Client) Reconnect(r *plan.Roll, away time.Duration) {
	c.script = slices.Clip(c.script[:c.item])
	for _, op := range plan.DrawOps(r, c.Number, 1+opsAfterRestore/len(c.Pool.Clients), len(c.Pool.Clients)) {
		op.ID |= 1<<31 | c.returns<<28
		c.script = append(c.script, c.Pool.mixInScheduledOp(c.Pool.Push.MixInNotificationOp(c.Pool.Files.MixInFileOp(op))))
	}
	first := plan.Op{ID: 1<<30 | c.returns<<28}
	c.returns++
	c.user = user{Account: c.Number, member: c.member && c.box.Pos.Epoch != 0, takeover: true, repeats: c.repeats}
	if c.keepsFeed() {
		c.beginWithFeed(away)
	} else {
		c.begin()
	}
	c.Later(away, "back", c.startFeed)
	c.pauseThen(away+r.Between(0, 500*time.Millisecond), func() {
		if c.member {
			first.Kind = []plan.OpKind{plan.DoSend, plan.DoList}[r.UpTo(2)]
			c.Do(first)
		}
		c.next()
	})
}

// signInAfterHistoryChange makes a user sign in on a new device, after being told that the cluster's history has changed.
func (c *Client) signInAfterHistoryChange() {
	if c.Cluster.Epoch() == 1 && !c.Cluster.WentBack() {
		c.Cluster.Fail("client", "c%d was told that it has seen a different cluster history, but nothing was restored",
			c.Number)
	}
	if c.follows() {
		c.Cluster.Fail("restore", "c%d should have stayed signed in after the restore, but has to sign in again",
			c.Number)
	}
	c.Cluster.Mark(coverage.ClientNotifiedOfRestore, c.Name)
	c.member = false
	c.needsRelogin = false
}

// follows reports whether the cluster was restored or rolled back and this client continues with it.
func (c *Client) follows() bool {
	return (c.Cluster.Epoch() > 1 || c.Cluster.WentBack()) && c.mayContinueAfterRestore()
}

func (c *Client) mayContinueAfterRestore() bool { return c.Number%4 != 1 }

// requeueLastSend puts the device's last message in the backup back into the outbox, as if the device had crashed
// before saving the response. The "exactly-once" checker fails if it is resent with another sequence number.
func (c *Client) requeueLastSend() {
	d := c.Cluster.Checks.Ledger.Devices[c.dev.id]
	for _, s := range c.settled {
		if _, send := s.cmd.(chat.Send); !send || s.dev != c.dev {
			continue
		}
		isLastInBackup := d.Decided(s.dseq) != nil && d.Decided(s.dseq+1) == nil
		if isLastInBackup && d.SignedOutAt == 0 {
			c.box.Lines = []session.Line{{DSeq: s.dseq, Command: chat.EncodeCommand(s.cmd)}}
			c.box.Through = s.dseq - 1
		}
	}
}

// enteredNewEpoch is called when the session machine moves to the new epoch. It sometimes crashes the client, before or
// after the outbox has recorded the move.
func (c *Client) enteredNewEpoch() {
	c.Cluster.Mark(coverage.FollowedRestore, c.Name)
	if r := c.Roll("crossed", uint64(c.life)); r.UpTo(3) == 0 {
		c.Later(r.Between(0, 10*time.Millisecond), "crash", func() {
			c.Crash()
			c.Restart()
		})
	}
}

// feedEnteredNewEpoch is called when a feed is granted in a different epoch than the reader's cursor.
func (c *Client) feedEnteredNewEpoch() {
	c.Cluster.Checks.Looked("restore")
	if !c.follows() || !c.feed.lastAttach.FromCursor {
		c.Cluster.Fail("restore", "the feed of c%d continued in the restored cluster with cursor %d from the old cluster",
			c.Number, c.cursor)
	}
	c.forgetCursor()
}

// crossOutbox checks the Save that moves an outbox to the new epoch. Its sequence numbers must continue from the end of
// the backup.
func (c *Client) crossOutbox(s *session.Save) {
	if c.box.Pos.Epoch == 0 || (s.Pos.Epoch == c.box.Pos.Epoch && s.History.Crossings == c.box.History.Crossings) {
		return
	}
	c.ofLostHistory.outbox = false
	k := c.Cluster.Checks
	k.Looked("restore")
	first := s.Next
	if len(s.Add) > 0 {
		first = s.Add[0].DSeq
	}
	if d := k.Ledger.Devices[c.dev.id]; d.Decided(first) != nil || (first > 1 && d.Decided(first-1) == nil) {
		c.Cluster.Fail("restore",
			"c%d continued with sequence number %d, which is not the first free number of device %s",
			c.Number, first, describe.Device(c.dev.id))
	}
	for _, l := range c.box.Lines {
		if l.DSeq >= first && !slices.Contains(s.Settle, l.DSeq) {
			c.Cluster.Fail("restore",
				"c%d kept a command under sequence number %d of the old epoch, so a crash would send it twice",
				c.Number, l.DSeq)
		}
	}
	for _, e := range c.ops {
		if slices.Contains(s.Settle, e.dseq) {
			e.dseq = 0
		}
	}
}

// lostKnowledge records which of a client's files refer to rolled-back history. It is cleared as the client is
// notified.
type lostKnowledge struct {
	outbox, feed bool
	any          bool // the client may legitimately be notified, now or after a crash
}

// checkRollbackNotice checks that a client that is notified of a rollback has actually seen lost history.
func (c *Client) checkRollbackNotice(s *cluster.Server, shown session.Anchor) {
	c.Cluster.Checks.Looked("restore")
	if !c.ofLostHistory.any {
		c.Cluster.Fail("restore",
			"n%d reported a rollback to c%d, although that client has seen nothing that was lost", s.ID, c.Number)
	}
	c.Cluster.Mark(coverage.NoticedRollback, c.Name)
	c.Cluster.MarkIf(s.Status.Applied >= raft.Index(shown.Index), coverage.RollbackWasPassed, c.Name)
	c.Cluster.MarkIf(s.Status.Raft.Compact.Index > raft.Index(shown.Index), coverage.RollbackWasCompact, c.Name)
}

// shownHistory is the epoch and log checksum that a request presented to the server.
type shownHistory struct {
	epoch  uint64
	anchor session.Anchor
}

// judgeReply checks a response for rollback handling, before the session machine sees it.
func (c *Client) judgeReply(s *cluster.Server, r *replica.Reply) {
	sent := c.shown[r.ID]
	switch anchor := sent.anchor; {
	case r.Code == string(replica.WrongEpoch) && r.Pos.Epoch == sent.epoch:
		c.checkRollbackNotice(s, anchor)
	case c.ofLostHistory.outbox && anchor == c.box.History.Anchor && r.Check != 0 && !r.Replayed:
		c.Cluster.Fail("restore", "n%d served c%d, which has seen the lost entry %d, without reporting the rollback",
			s.ID, c.Number, anchor.Index)
	}
}

// checkGrant checks that a feed resumes only if nothing in the client's files would get it rejected after a crash.
// Otherwise the reader would start again and see events twice.
func (c *Client) checkGrant(s *cluster.Server, a *replica.Attached) {
	switch saved := c.box.Pos; {
	case c.ofLostHistory.feed:
		c.Cluster.Fail("restore",
			"n%d continued the feed of c%d after the lost event %d, so the client skips the new events with those numbers",
			s.ID, c.Number, c.cursor)
	case c.ofLostHistory.outbox && saved.Epoch == a.Pos.Epoch && saved.Index > uint64(len(c.Cluster.Checks.Log)):
		c.Cluster.Fail("restore",
			"the feed of c%d started while its outbox had the lost position %d, so a crash would repeat events",
			c.Number, saved.Index)
	}
}

// mixInScheduledOp replaces a third of an epilogue's operations with operations on scheduled items, if the run has
// any.
func (pool *Pool) mixInScheduledOp(op plan.Op) plan.Op {
	if r := pool.Roll("with later", op.ID<<8|uint64(op.Client)); HasScheduledItems(&pool.Plan) && r.UpTo(3) == 0 {
		op.Kind = []plan.OpKind{DoSchedule, DoRemind, DoRevisit, DoRevisit}[r.UpTo(4)]
	}
	return op
}
