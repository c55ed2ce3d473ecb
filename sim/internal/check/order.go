package check

import (
	"parley/core/raft"
	"parley/core/store"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The checker "order": what only grows does not go back, within a life, and where it was on the disk
// not across lives either; and nobody votes twice in a term.

const ofOrder = "order"

func orderChecker() Checker {
	return Checker{
		Name:   ofOrder,
		Demand: "a server's term, commit index and applied index never decrease, and it votes once per term",
		Begin: func(k *Checks) Hooks {
			return Hooks{
				Stepped: func(step view.Step) {
					s := step.Server
					k.ordered(s, &s.Status.Raft)
					if s.Out.Save != nil {
						k.replacing(s, s.Out.Save.Install)
					}
				},
				Saved: func(s *view.Server, _ store.Saved) { k.durable(s) },
			}
		},
	}
}

type orderCheck struct {
	seen  []sight            // by server
	votes map[ballot]raft.ID // that were told to anybody

	// forgotten are votes that a rollback erased. Casting one again is wrong only if it elects a second leader.
	forgotten map[ballot]bool
}

func newOrderCheck(p *plan.Plan) orderCheck {
	return orderCheck{seen: make([]sight, p.Machines()), votes: map[ballot]raft.ID{}, forgotten: map[ballot]bool{}}
}

// sight is what was last seen of a server.
type sight struct {
	life                            int
	term                            raft.Term
	led                             raft.Term // it led this term
	commit, applied, durable, saved raft.Index
	match                           [plan.MaxMachines + 1]raft.Index // of its peers by id, while it leads
	looked                          raft.Index                       // its log was compared with what is committed up to here, in this life
	last                            raft.Mark
	members                         *raft.Members // in force

	// What its disk has held, in any life.
	hard raft.Hard
	kept raft.Index // applied
}

type ballot struct {
	voter raft.ID
	term  raft.Term
}

// ordered compares a server with what was last seen of it.
func (k *Checks) ordered(s *view.Server, st *raft.Status) {
	k.Looked(ofOrder)
	was := &k.order.seen[s.ID-1]
	if was.life != s.Life {
		*was = sight{life: s.Life, term: was.hard.Term, commit: was.hard.Commit, applied: was.kept, durable: was.kept, hard: was.hard, kept: was.kept}
		was.saved = was.commit // an uncommitted end may have been cut by the save that a crash left whole
	}
	now := &s.Status
	if st.Role.Term < was.term || st.Commit < was.commit || now.Applied < was.applied || now.Durable < was.durable {
		k.fail(ofOrder,
			"n%d moved backwards, but none of these may decrease: term %d to %d, commit %d to %d, applied %d to %d, durable %d to %d",
			s.ID,
			was.term, st.Role.Term, was.commit, st.Commit, was.applied, now.Applied, was.durable, now.Durable)
	}
	if st.Saved < min(was.saved, was.commit) {
		k.fail(ofOrder,
			"n%d lost committed entries: its log was saved up to %d and committed up to %d, but is now saved only up to %d",
			s.ID, was.saved, was.commit, st.Saved)
	}
	if st.Role.Kind != raft.Leader || was.led != st.Role.Term {
		return
	}
	for i := range st.Progress {
		if p := &st.Progress[i]; p.Match < was.match[p.Peer] {
			k.fail(ofOrder, "n%d, the leader of term %d, decreased the match index of n%d from %d to %d",
				s.ID, st.Role.Term, p.Peer, was.match[p.Peer], p.Match)
		}
	}
}

// look keeps what is seen of a server after a step.
func (k *sight) look(s *view.Server) {
	st := &s.Status.Raft
	k.term, k.commit, k.looked, k.saved = st.Role.Term, st.Commit, st.Commit, st.Saved
	k.applied, k.durable = s.Status.Applied, s.Status.Durable
	k.led, k.last, k.members = 0, st.Last, s.InForce()
	if st.Role.Kind == raft.Leader {
		k.led = st.Role.Term
		clear(k.match[:])
		for _, p := range st.Progress {
			k.match[p.Peer] = p.Match
		}
	}
}

// durable compares a disk with what it held before.
func (k *Checks) durable(s *view.Server) {
	k.Looked(ofOrder)
	was, d := &k.order.seen[s.ID-1], s.Disk.Durable()
	if d.Hard.Term < was.hard.Term || d.Hard.Commit < was.hard.Commit || d.Applied < was.kept ||
		d.Hard.Term == was.hard.Term && was.hard.Vote != 0 && d.Hard.Vote != was.hard.Vote {
		k.fail(ofOrder, "the disk of n%d moved backwards: hard state %s to %s, applied %d to %d",
			s.ID, describe.Value(was.hard), describe.Value(d.Hard), was.kept, d.Applied)
	}
	was.hard, was.kept = d.Hard, d.Applied
}

// DiskPutBack takes a disk for what it is now: it was put back there.
func (k *Checks) DiskPutBack(s *view.Server) {
	d := s.Disk.Durable()
	was := &k.order.seen[s.ID-1]
	for term := d.Hard.Term; term <= max(was.term, was.hard.Term); term++ {
		k.order.forgotten[ballot{s.ID, term}] = term > d.Hard.Term || d.Hard.Vote == 0
	}
	*was = sight{life: was.life, hard: d.Hard, kept: d.Applied}
}

// replacing: a snapshot takes nobody back.
func (k *Checks) replacing(s *view.Server, snap *store.Snapshot) {
	if snap == nil {
		return
	}
	k.Looked(ofOrder)
	if has := s.Disk.Applied; snap.Mark.Index < has {
		k.fail(ofOrder, "n%d moved backwards: it had the state of %d entries, but installed a snapshot of only %d",
			s.ID, has, snap.Mark.Index)
	}
}
