package cluster

import (
	"maps"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// View implements the cluster's part of view.World, the read-only view of a run that checkers use.
type View struct{ cluster *Cluster }

func (o View) server(s *view.Server) *Server { return o.cluster.Server(s.ID) }

func (o View) Now() time.Duration { return o.cluster.now }

func (o View) Plan() *plan.Plan { return &o.cluster.Plan }

func (o View) Healed() bool { return o.cluster.healed }

func (o View) Epoch() uint64 { return o.cluster.epoch }

func (o View) Servers() []*view.Server { return o.cluster.views[:len(o.cluster.Servers)] }

func (o View) MembersMayChange() bool { return o.cluster.Operators.active }

func (o View) StaysFaulty(id raft.ID) bool { return o.cluster.Exiles.Holds(id) }

func (o View) Broken(s *view.Server) bool { return o.cluster.Atlas.broken(o.server(s)) }

func (o View) Damaged(s *view.Server) bool { return o.cluster.Atlas.Damaged(o.server(s)) }

func (o View) MayHalt(s *view.Server) bool { return o.cluster.Atlas.Excuses(o.server(s)) }

func (o View) LivenessWaived() bool { return o.cluster.Atlas.Excused() }

func (o View) WrongRows() []row.Row { return o.cluster.astray }

func (o View) Config(s *view.Server) replica.Config { return o.cluster.config(o.server(s)) }

func (o View) LocalTime(s *view.Server) time.Duration { return o.server(s).clock.Local(o.cluster.now) }

func (o View) TimeSkipped() time.Duration { return o.cluster.totalClockLeaps }

func (o View) Fork() uint64 { return o.cluster.forkIndex() }

func (o View) Date(s *view.Server) int64 { return o.server(s).Date() }

func (o View) Exports(s *view.Server) (list []*store.Held) {
	spools := o.server(s).spools
	for _, id := range slices.Sorted(maps.Keys(spools)) {
		list = append(list, spools[id])
	}
	return list
}

func (o View) Members() (list []*view.Server) {
	for _, s := range o.cluster.Members() {
		list = append(list, &s.Server)
	}
	return list
}

func (o View) Leader() *view.Server {
	if s := o.cluster.Leader(); s != nil {
		return &s.Server
	}
	return nil
}

func (o View) LinkClear(from, to raft.ID, since time.Duration) bool {
	return o.cluster.clear(from, to, since)
}

func (o View) HoldsEntry(s *view.Server, i raft.Index, chain raft.Chain) bool {
	return o.cluster.Atlas.Holds(o.server(s), i, chain)
}

func (o View) FirstDisk() *disk.Disk {
	if o.cluster.epoch > 1 {
		return o.cluster.RestoredDisk()
	}
	return disk.New(o.cluster.chain, store.Genesis(o.cluster.Plan.Settings()))
}

func (o View) Password(s *view.Server, c *replica.Call) string {
	return o.server(s).passwords[call{c.Conn, c.ID}].Old
}

// findingsSink implements check.Reporter, which receives the checkers' results.
type findingsSink struct{ cluster *Cluster }

func (f findingsSink) Fail(checker, text string) { f.cluster.Fail(checker, "%s", text) }

func (f findingsSink) Failed() bool { return f.cluster.failure != nil }

func (f findingsSink) Mark(m plan.Mark, on plan.Target) { f.cluster.Mark(m, on) }

func (f findingsSink) Tell(fact tape.Fact) { f.cluster.Tape.Tell(fact) }

// View returns the cluster's part of the checkers' view.
func (cl *Cluster) View() View { return View{cl} }
