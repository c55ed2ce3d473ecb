package sim

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
)

// BackupRestore has a replica give a backup. At the end of the world all disks are lost, and a new cluster begins with the
// last backup, in the next epoch. The clients come back with what they have: most have seen more than it holds.
//
// The checker "restore": the new cluster holds just what the log had come to at the backup, and tells whoever shows a position
// of the old one. From there on it is held to all that any cluster is.
const BackupRestore FaultKind = "backup-restore"

// opsAfterRestore is about how much all clients together do in the new cluster.
const opsAfterRestore = 40

func restoreFaults() []family {
	return []family{{kind: BackupRestore, aim: aServer, chance: 200_000, once: true, strike: func(w *world, f Fault) {
		d := w.serverOf(f).disk
		if d.applied == 0 || d.trouble.spoiled || slices.ContainsFunc(w.astray, d.holds) {
			return
		}
		if backup, err := d.export(); err == nil {
			w.backup = backup
		}
	}}}
}

// restore makes the new cluster, and lets it live: one founder comes late, and a leader dies.
func (w *world) restore() {
	w.shutDown()
	w.keepFounders()
	w.announce("a new cluster begins with the backup of entry %d", w.backup.Of.Mark.Index)
	chain := w.chain
	chain[len(chain)-1]++
	w.checks.rewind(w.backup.Of.Mark.Index, chain)
	w.chain, w.epoch, w.astray, w.digests = chain, w.epoch+1, nil, digests{}
	for i := range w.own {
		w.own[i].Watch = w.own[i].Begin()
	}
	r := w.dice.roll(diceLife, hashText("restore"))
	late := r.upTo(len(w.servers))
	for i, s := range w.servers {
		*s = server{w: w, id: s.id, name: s.name, life: s.life, disk: w.restoredDisk()}
		w.after(time.Duration(bit(i == late))*r.between(0, time.Second), "birth", uint64(s.id), s.start)
	}
	w.checks.restored(w.servers[0])
	if w.upgrades() {
		w.demand(0)
	}
	w.clients = w.clients[:w.plan.Clients]
	for _, c := range w.clients {
		c.box.Lines = nil
		if c.follows() && c.member && r.upTo(4) > 0 {
			c.unsettle()
		}
		c.comeBack(r, 0)
	}
	w.run(w.now + r.between(300*time.Millisecond, time.Second))
	if s := w.leader(); s != nil && w.failure == nil {
		w.kill(s, 50*time.Millisecond)
	}
	w.run(w.now + time.Second)
	w.recover()
}

// restoredDisk is that of a founder.
func (w *world) restoredDisk() *disk {
	d, begin := newDisk(w.chain, nil), replica.Restored(w.backup.Of, w.chain)
	d.hard, d.compact, d.applied = begin.Hard, begin.Compact, begin.Applied
	if err := replica.ReadSnapshot(w.backup.Of, w.backup.Load, d.tables, func(r row.Row) error { d.put(r, nil); return nil }); err != nil {
		w.checks.fail(ofRestore, "the backup cannot be read: %v", err)
	}
	return d
}

// comeBack starts a client with the files that it had, and more to do. It stays away for a while first.
func (c *client) comeBack(r *roll, away time.Duration) {
	c.script = slices.Clip(c.script[:c.item])
	for _, op := range script(r, c.n, 1+opsAfterRestore/len(c.w.clients), len(c.w.clients), pace{rest: 30 * time.Millisecond}, longWeights) {
		op.ID |= 1<<31 | c.returns<<28
		c.script = append(c.script, op)
	}
	first := Op{ID: 1<<30 | c.returns<<28}
	c.returns++
	c.persona = persona{account: c.n, member: c.member && c.box.Pos.Epoch != 0, takeover: true, repeats: c.repeats}
	c.begin()
	c.later(away, "back", c.reattach)
	c.rest(away+r.between(0, 500*time.Millisecond), func() {
		if c.member {
			first.Kind = []OpKind{DoSend, DoList}[r.upTo(2)]
			c.do(first)
		}
		c.next()
	})
}

// startOver is what a person does who is told that the cluster is another one: log in on a new device.
func (c *client) startOver() {
	if c.w.epoch == 1 && !c.w.wentBack {
		c.w.fail("client", "c%d is told that it has seen another history, and nothing was restored", c.n)
	}
	if c.follows() {
		c.w.checks.fail(ofRestore, "c%d has to log in again after the restore", c.n)
	}
	c.w.mark(ToldOfRestore, c.name)
	c.member, c.relogin = false, false
}

// rewind makes the checkers forget all behind an entry, from which the log goes on with another chain.
func (k *checks) rewind(to raft.Index, chain raft.Chain) {
	old := *k
	if m := k.replay(k.w.servers[0], k.ghost[:to]); m != nil {
		old.digest.states[to] = stateOf(m)
	}
	*k = newChecks(k.w)
	k.attempts, k.feed.shown, k.digest.states[to] = old.attempts, old.feed.shown, old.digest.states[to]
	k.once.messages = old.once.messages
	k.since, k.when = old.since[:to], old.when[:to]
	for i := range to {
		k.ghost, k.since[i] = old.ghost[:i+1], 0
		k.leveled(&k.ghost[i])
		k.decide(&k.ghost[i])
	}
	k.ghost[to-1].Chain = chain
}

// restored compares what a founder begins with to what the log had come to.
func (k *checks) restored(s *server) {
	k.looked(ofRestore)
	at := raft.Index(len(k.ghost))
	if m, err := k.revived(s, s.disk); err != nil {
		k.fail(ofRestore, "n%d cannot begin with the backup: %v", s.id, err)
	} else if stateOf(m) != k.digest.states[at] {
		k.fail(ofRestore, "n%d begins with another state than the log had come to at the backup, with entry %d", s.id, at)
	}
}

// outdated says that a position is from before the restore.
func (k *checks) outdated(p replica.Pos) bool { return p.Epoch != 0 && p.Epoch != k.w.epoch }

// attaching demands that a feed from before the restore is told so at once.
func (k *checks) attaching(s *server, in *replica.Attach) {
	told := func(c replica.Closing) bool {
		return c.Conn == in.Conn && c.Sub == in.Sub && c.Why == replica.OtherHistory
	}
	if k.outdated(in.Pos) && !slices.ContainsFunc(s.out.Closings, told) {
		k.fail(ofRestore, "n%d does not tell device %s that its feed is of the cluster before the restore", s.id, device(in.Device))
	}
}
