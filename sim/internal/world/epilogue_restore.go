package world

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/disk"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// opsAfterRestore is the approximate total number of client operations in the restored cluster.
const opsAfterRestore = 40

// Restores returns the feature that takes a backup and later founds a new cluster from it.
func Restores() Feature {
	return Feature{Name: "restores", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.BackupRestore, Aim: aimRandomServer, Chance: 200_000,
			Once: true}, func(w *World, f plan.Fault) {
			d := w.serverOf(f).Disk
			if d.Applied == 0 || slices.ContainsFunc(w.astray, d.Holds) {
				return
			}
			corrupt := d.Trouble.Spoiled
			switch backup, err := d.Snapshot(); {
			case err != nil:
			case corrupt:
				if _, err := disk.FromBackup(backup, w.chain); err == nil {
					w.fail("restore", "a corrupt backup was restored without an error")
				}
			default:
				w.backup = backup
				w.backUpFiles(f)
			}
		}},
	}}
}

// restore founds a new cluster from the backup and runs it. One founder starts late, and a leader crashes.
func (w *World) restore() {
	w.shutDown()
	w.keepFounders()
	w.announce("a new cluster begins with the backup of entry %d", w.backup.Of.Mark.Index)
	chain := w.chain
	chain[len(chain)-1]++
	w.replaceLog(func() { w.Checks.Rewind(w.backup.Of.Mark.Index, chain) })
	w.chain = chain
	w.epoch++
	w.astray = nil
	w.digests = digestTracker{}
	w.watcher = coverage.NewWatcher(w.Mark)
	for i := range w.customChecks {
		w.customChecks[i].Watch = w.customChecks[i].Begin()
	}
	r := w.Roll("restore", 0)
	w.files.forgetHistory()
	late := r.UpTo(len(w.Servers))
	for i, s := range w.Servers {
		*s = Server{w: w, Server: view.Server{ID: s.ID, Name: s.Name, Life: s.Life, Disk: w.restoredDisk(),
			Files: w.restoredFolder(s)}}
		w.After(time.Duration(bit(i == late))*r.Between(0, time.Second), "birth", uint64(s.ID), s.start)
	}
	w.Checks.Restored(w.views[0])
	if w.hasMixedVersions() {
		w.requestNewestLevel(0)
	}
	w.Clients = w.Clients[:w.Plan.Clients]
	for _, c := range w.Clients {
		c.box.Lines = nil
		if c.follows() && c.member && r.UpTo(4) > 0 {
			c.requeueLastSend()
		}
		c.reconnect(r, 0)
	}
	w.run(w.now + r.Between(300*time.Millisecond, time.Second))
	if s := w.leader(); s != nil && w.failure == nil {
		w.kill(s, 50*time.Millisecond)
	}
	w.run(w.now + time.Second)
	w.recover()
	w.confirmBucket()
	w.confirmNotifications()
	w.confirmProvider()
	w.runItemsAfterRestore()
}

// restoredDisk returns a founder's disk, initialised from the backup.
func (w *World) restoredDisk() *disk.Disk {
	d := disk.New(w.chain, nil)
	begin := store.Restored(w.backup.Of, w.chain)
	d.Hard = begin.Hard
	d.Compact = begin.Compact
	d.Applied = begin.Applied
	if err := store.ReadSnapshot(
		w.backup.Of, w.backup.Load, d.Tables, func(r row.Row) error { d.Put(r, nil); return nil },
	); err != nil {
		w.fail("restore", "the backup cannot be read: %v", err)
	}
	return d
}

// reconnect restarts a client with its existing files and some new operations. It stays offline for away first.
func (c *Client) reconnect(r *plan.Roll, away time.Duration) {
	c.script = slices.Clip(c.script[:c.item])
	for _, op := range plan.DrawOps(r, c.Number, 1+opsAfterRestore/len(c.World.Clients), len(c.World.Clients)) {
		op.ID |= 1<<31 | c.returns<<28
		c.script = append(c.script, c.World.withScheduledItems(c.World.withNotifications(c.World.withFiles(op))))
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
	c.rest(away+r.Between(0, 500*time.Millisecond), func() {
		if c.member {
			first.Kind = []plan.OpKind{plan.DoSend, plan.DoList}[r.UpTo(2)]
			c.Do(first)
		}
		c.next()
	})
}

// startOver makes a user sign in on a new device, after being told that the cluster's history has changed.
func (c *Client) startOver() {
	if c.World.epoch == 1 && !c.World.wentBack {
		c.World.fail("client", "c%d was told that it has seen a different cluster history, but nothing was restored",
			c.Number)
	}
	if c.follows() {
		c.World.fail("restore", "c%d should have stayed signed in after the restore, but has to sign in again",
			c.Number)
	}
	c.World.Mark(coverage.ClientNotifiedOfRestore, c.Name)
	c.member = false
	c.relogin = false
}

// Most devices continue after a restore, following the protocol in package session. The rest behave like older clients,
// which stop and sign in again.

// follows reports whether the cluster was restored or rolled back and this client continues with it.
func (c *Client) follows() bool {
	return (c.World.epoch > 1 || c.World.wentBack) && c.mayContinueAfterRestore()
}

func (c *Client) mayContinueAfterRestore() bool { return c.Number%4 != 1 }

// requeueLastSend puts the device's last message in the backup back into the outbox, as if the device had crashed
// before saving the response. The "exactly-once" checker fails if it is resent with another sequence number.
func (c *Client) requeueLastSend() {
	d := c.World.Checks.Ledger.Devices[c.dev.id]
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
	c.World.Mark(coverage.FollowedRestore, c.Name)
	if r := c.Roll("crossed", uint64(c.life)); r.UpTo(3) == 0 {
		c.Later(r.Between(0, 10*time.Millisecond), "crash", func() {
			c.crash()
			c.restart()
		})
	}
}

// feedEnteredNewEpoch is called when a feed is granted in a different epoch than the reader's cursor.
func (c *Client) feedEnteredNewEpoch() {
	c.World.Checks.Looked("restore")
	if !c.follows() || !c.feed.lastAttach.FromCursor {
		c.World.fail("restore", "the feed of c%d continued in the restored cluster with cursor %d from the old cluster",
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
	k := c.World.Checks
	k.Looked("restore")
	first := s.Next
	if len(s.Add) > 0 {
		first = s.Add[0].DSeq
	}
	if d := k.Ledger.Devices[c.dev.id]; d.Decided(first) != nil || (first > 1 && d.Decided(first-1) == nil) {
		c.World.fail("restore",
			"c%d continued with sequence number %d, which is not the first free number of device %s",
			c.Number, first, describe.Device(c.dev.id))
	}
	for _, l := range c.box.Lines {
		if l.DSeq >= first && !slices.Contains(s.Settle, l.DSeq) {
			c.World.fail("restore",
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
