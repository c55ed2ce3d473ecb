package check

import (
	"maps"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// The checker "restore": a restored cluster holds just what the log had come to at the backup, and tells whoever shows
// a position of the old one. What clients make of that is checked where their files are: see epilogue_restore.go in
// package world.

const ofRestore = "restore"

func restoreChecker() Checker {
	return Checker{
		Name:   ofRestore,
		Demand: "a restored cluster holds what its backup held, and tells whoever has seen the old one",
		Begin: func(k *Checks) Hooks {
			return Hooks{Replying: k.attaching}
		},
	}
}

// Rewind makes the checkers forget all behind an entry, from which the log goes on with another chain.
func (k *Checks) Rewind(to raft.Index, chain raft.Chain) {
	old := *k
	if m := k.replay(k.w.Servers()[0], k.Log[:to]); m != nil {
		old.digest.states[to] = stateOf(m)
	}
	k.reset()
	k.attempts = old.attempts
	k.intended = old.intended
	k.feed.shown = old.feed.shown
	k.digest.states[to] = old.digest.states[to]
	k.once.messages = old.once.messages
	k.since = old.since[:to]
	k.CommittedAt = old.CommittedAt[:to]
	k.rewinding = true
	for i := range to {
		k.Log = old.Log[:i+1]
		k.since[i] = 0
		k.LeasesEnded[i+1] = old.LeasesEnded[i+1]
		k.commit(&k.Log[i])
	}
	k.Log[to-1].Chain = chain
	k.operatedTaken = len(k.operated)
	k.rewinding = false
}

// Founded makes the checkers forget everything, because a new cluster begins.
func (k *Checks) Founded() {
	k.workspaces = nil
	k.posts = nil
	k.reset()
}

// RolledBack makes the checkers forget all behind an entry, because every server was put back to a copy
// that ends there.
func (k *Checks) RolledBack(to raft.Index) {
	configs := k.Configs
	contact := k.contact
	book := k.book // the copies may contain uncommitted entries
	k.Rewind(to, k.Log[to-1].Chain)
	k.book = book
	k.Configs = configs
	k.contact = contact
	// they may be sent again
	maps.DeleteFunc(k.once.messages, func(_ string, key int64) bool { return key>>16 > int64(to) })
}

// Restored compares what a founder begins with to what the log had come to.
func (k *Checks) Restored(s *view.Server) {
	k.Looked(ofRestore)
	at := raft.Index(len(k.Log))
	if m, err := k.revived(s, s.Disk); err != nil {
		k.fail(ofRestore, "n%d cannot begin with the backup: %v", s.ID, err)
	} else if stateOf(m) != k.digest.states[at] {
		k.fail(ofRestore, "n%d begins with another state than the log had come to at the backup, with entry %d",
			s.ID, at)
	}
}

// outdated says that a position is from before the restore.
func (k *Checks) outdated(p replica.Pos) bool { return p.Epoch != 0 && p.Epoch != k.w.Epoch() }

// attaching demands that a feed from before the restore is told so at once.
func (k *Checks) attaching(step view.Step) {
	s := step.Server
	in, ok := step.In.(replica.Attach)
	if !ok {
		return
	}
	told := func(c replica.Closing) bool {
		return c.Conn == in.Conn && c.Sub == in.Sub && c.Why == replica.OtherHistory
	}
	if k.outdated(in.Pos) && !slices.ContainsFunc(s.Out.Closings, told) {
		k.fail(ofRestore, "n%d does not tell device %s that its feed is of the cluster before the restore",
			s.ID, describe.Device(in.Device))
	}
}
