package sim

import (
	"bytes"
	"cmp"
	"fmt"

	"parley/core/raft"
	"parley/core/replica"
)

// The checkers "snapshots" and "replay": a state is the same whether it came by entries, from its rows or
// from a snapshot of them, and a snapshot read and written again is the same bytes. A run looks at its
// first export and then at every sixteenth, and every other run replays its whole log at the end.

const (
	exportEvery = 16
	replayEvery = 2
)

// exported looks at a snapshot that a disk has just made.
func (k *checks) exported(s *server, snap *replica.Held) {
	if k.w.stats.Snapshots%exportEvery != 1 || k.w.atlas.damaged(s) {
		return
	}
	k.looked(ofSnapshots)
	if err := k.restores(s, snap); err != nil {
		k.fail(ofSnapshots, "n%d's snapshot at %d: %v", s.id, snap.Of.Mark.Index, err)
	}
}

// unlike: a disk on which nothing is damaged could not make a snapshot that is its state.
func (k *checks) unlike(s *server, err error) {
	k.looked(ofSnapshots)
	k.fail(ofSnapshots, "n%d has an intact disk, and its snapshot is not its state: %v", s.id, err)
}

// installable: what a replica has its disk install is a snapshot.
func (k *checks) installable(s *server, save *replica.Save, err error) {
	if save.Install == nil || isTrouble(err) || isDamage(err) {
		return
	}
	k.looked(ofSnapshots)
	k.fail(ofSnapshots, "n%d installs what is no snapshot: %v", s.id, err)
}

func (k *checks) restores(s *server, snap *replica.Held) error {
	d := &disk{tables: s.disk.tables, stage: *snap}
	d.compact.Chain = k.w.chain
	mark := snap.Of.Mark
	if err := d.apply(&replica.Save{Seq: 1, Hard: &raft.Hard{Term: mark.Term, Commit: mark.Index}, Install: &snap.Of}, nil); err != nil {
		return err
	}
	again, err := d.export()
	switch {
	case err != nil:
		return err
	case d.digest != s.disk.digest:
		return fmt.Errorf("restored it has digest %v, before %v", d.digest, s.disk.digest)
	case !bytes.Equal(again.Data, snap.Data):
		return fmt.Errorf("read and written again it is other bytes")
	}
	one, err := k.revived(s, s.disk)
	if err != nil {
		return err
	}
	two, err := k.revived(s, d)
	if err != nil {
		return err
	}
	if a, b := stateOf(one), stateOf(two); a != b {
		return fmt.Errorf("restored its state is %x, from the rows it is %x", b, a)
	}
	if was, ok := k.digest.states[mark.Index]; ok && was != stateOf(two) {
		return fmt.Errorf("restored its state is %x, in memory it was %x", stateOf(two), was)
	}
	return nil
}

// revived is what a replica would be that began with this disk now.
func (k *checks) revived(s *server, d *disk) (*replica.Machine, error) {
	rec, err := d.Recover()
	if err != nil {
		return nil, err
	}
	cfg := k.w.config(s)
	if k.w.operators.active { // as a founder of today's version, which can apply the log from its beginning
		cfg.Raft.ID, cfg.Raft.Joined, cfg.Older = 1, false, 0
	}
	return replica.New(cfg, rec, 0)
}

// replayed: the log from its beginning comes to the state that the replicas have.
func (k *checks) replayed() {
	if k.w.failure != nil || k.w.plan.Seed%replayEvery != 0 || len(k.ghost) == 0 {
		return
	}
	s := k.w.standing()[0]
	if m := k.replay(s, k.ghost); m != nil && stateOf(m) != stateOf(s.machine) {
		k.fail(ofReplay, "the committed log comes to state %x, n%d has %x", stateOf(m), s.id, stateOf(s.machine))
	}
}

// replay gives a replica that has applied a committed log from the cluster's birth on, or nil after a failure.
func (k *checks) replay(s *server, log []raft.Entry) *replica.Machine {
	k.looked(ofReplay)
	d := newDisk(k.w.chain, replica.Genesis(k.w.plan.settings()))
	if k.w.epoch > 1 {
		d = k.w.restoredDisk()
	}
	last := log[len(log)-1]
	d.log, d.hard = log[d.applied:], raft.Hard{Term: last.Term, Commit: last.Index}
	m, err := k.revived(s, d)
	if err != nil {
		k.fail(ofReplay, "the committed log is no log: %v", err)
		return nil
	}
	var out replica.Output
	m.Step(0, replica.Tick{}, &out)
	if m.Status().Applied != last.Index || out.Fatal != "" {
		k.fail(ofReplay, "%d of %d committed entries can be applied: %s", m.Status().Applied, last.Index, cmp.Or(out.Fatal, "the replica stops there and gives no reason"))
		return nil
	}
	return m
}
