package world

import (
	"maps"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// checkerView implements view.World, the read-only view of a run that checkers use.
type observed struct{ w *World }

func (o observed) server(s *view.Server) *Server { return o.w.server(s.ID) }

func (o observed) Now() time.Duration                     { return o.w.now }
func (o observed) Plan() *plan.Plan                       { return &o.w.Plan }
func (o observed) Clients() int                           { return len(o.w.Clients) }
func (o observed) Healed() bool                           { return o.w.healed }
func (o observed) Epoch() uint64                          { return o.w.epoch }
func (o observed) Servers() []*view.Server                { return o.w.views[:len(o.w.Servers)] }
func (o observed) MembersMayChange() bool                 { return o.w.operators.active }
func (o observed) KeptBroken(id raft.ID) bool             { return o.w.exiles.holds(id) }
func (o observed) Broken(s *view.Server) bool             { return o.w.atlas.broken(o.server(s)) }
func (o observed) Damaged(s *view.Server) bool            { return o.w.atlas.damaged(o.server(s)) }
func (o observed) MayHalt(s *view.Server) bool            { return o.w.atlas.excuses(o.server(s)) }
func (o observed) Excused() bool                          { return o.w.atlas.excused() }
func (o observed) WrongRows() []row.Row                   { return o.w.astray }
func (o observed) Config(s *view.Server) replica.Config   { return o.w.config(o.server(s)) }
func (o observed) LocalTime(s *view.Server) time.Duration { return o.server(s).clock.local(o.w.now) }

func (o observed) Leapt() time.Duration      { return o.w.leapt }
func (o observed) Fork() uint64              { return o.w.fork() }
func (o observed) Date(s *view.Server) int64 { return o.server(s).date() }

func (o observed) Exports(s *view.Server) (list []*replica.Held) {
	spools := o.server(s).spools
	for _, id := range slices.Sorted(maps.Keys(spools)) {
		list = append(list, spools[id])
	}
	return list
}

func (o observed) Bucket(place string) *disk.Folder { return o.w.files.at(place) }

func (o observed) Members() (list []*view.Server) {
	for _, s := range o.w.members() {
		list = append(list, &s.Server)
	}
	return list
}

func (o observed) Leader() *view.Server {
	if s := o.w.leader(); s != nil {
		return &s.Server
	}
	return nil
}

func (o observed) Leaving(id raft.ID) bool {
	return slices.Contains(o.w.operators.removing, id) || slices.Contains(o.w.operators.replacing, id)
}

func (o observed) LivenessPhase() (nth int, settled bool) {
	return len(o.w.banished), o.w.living != nil && o.w.living.leader != 0
}

func (o observed) LinkClear(from, to raft.ID, since time.Duration) bool {
	return o.w.clear(from, to, since)
}

func (o observed) AnswersUntaken(v *view.Server, since time.Duration) bool {
	s := o.server(v)
	return o.w.now < o.w.greedyUntil || s.untaken >= since ||
		slices.ContainsFunc(s.conns, func(t *stream) bool { return t.untaken > 0 })
}

func (o observed) HoldsEntry(s *view.Server, i raft.Index, chain raft.Chain) bool {
	return o.w.atlas.holds(o.server(s), i, chain)
}

func (o observed) FirstDisk() *disk.Disk {
	if o.w.epoch > 1 {
		return o.w.restoredDisk()
	}
	return disk.New(o.w.chain, replica.Genesis(o.w.Plan.Settings()))
}

func (o observed) Password(s *view.Server, c *replica.Call) string {
	return o.server(s).passwords[call{c.Conn, c.ID}].old
}

// findingsSink implements check.Findings, which receives the checkers' results.
type findings struct{ w *World }

func (f findings) Fail(checker, text string)        { f.w.fail(checker, "%s", text) }
func (f findings) Failed() bool                     { return f.w.failure != nil }
func (f findings) Mark(m plan.Mark, on plan.Target) { f.w.Mark(m, on) }
func (f findings) Tell(fact tape.Fact)              { f.w.tape.Tell(fact) }
