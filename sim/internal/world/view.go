package world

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

// checkerView implements view.World, the read-only view of a run that checkers use.
type checkerView struct{ w *World }

func (o checkerView) server(s *view.Server) *Server { return o.w.server(s.ID) }

func (o checkerView) Now() time.Duration                     { return o.w.now }
func (o checkerView) Plan() *plan.Plan                       { return &o.w.Plan }
func (o checkerView) Clients() int                           { return len(o.w.Clients) }
func (o checkerView) Healed() bool                           { return o.w.healed }
func (o checkerView) Epoch() uint64                          { return o.w.epoch }
func (o checkerView) Servers() []*view.Server                { return o.w.views[:len(o.w.Servers)] }
func (o checkerView) MembersMayChange() bool                 { return o.w.operators.active }
func (o checkerView) StaysFaulty(id raft.ID) bool            { return o.w.exiles.holds(id) }
func (o checkerView) Broken(s *view.Server) bool             { return o.w.atlas.broken(o.server(s)) }
func (o checkerView) Damaged(s *view.Server) bool            { return o.w.atlas.damaged(o.server(s)) }
func (o checkerView) MayHalt(s *view.Server) bool            { return o.w.atlas.excuses(o.server(s)) }
func (o checkerView) LivenessWaived() bool                   { return o.w.atlas.excused() }
func (o checkerView) WrongRows() []row.Row                   { return o.w.astray }
func (o checkerView) Config(s *view.Server) replica.Config   { return o.w.config(o.server(s)) }
func (o checkerView) LocalTime(s *view.Server) time.Duration { return o.server(s).clock.local(o.w.now) }

func (o checkerView) TimeSkipped() time.Duration { return o.w.totalClockLeaps }
func (o checkerView) Fork() uint64               { return o.w.forkIndex() }
func (o checkerView) Date(s *view.Server) int64  { return o.server(s).date() }

func (o checkerView) Exports(s *view.Server) (list []*store.Held) {
	spools := o.server(s).spools
	for _, id := range slices.Sorted(maps.Keys(spools)) {
		list = append(list, spools[id])
	}
	return list
}

func (o checkerView) Bucket(place string) *disk.Folder { return o.w.files.folderAt(place) }

func (o checkerView) Members() (list []*view.Server) {
	for _, s := range o.w.members() {
		list = append(list, &s.Server)
	}
	return list
}

func (o checkerView) Leader() *view.Server {
	if s := o.w.leader(); s != nil {
		return &s.Server
	}
	return nil
}

func (o checkerView) LivenessPhase() (nth int, settled bool) {
	return len(o.w.exilesByPhase), o.w.living != nil && o.w.living.leader != 0
}

func (o checkerView) LinkClear(from, to raft.ID, since time.Duration) bool {
	return o.w.clear(from, to, since)
}

func (o checkerView) HasUnreadResponses(v *view.Server, since time.Duration) bool {
	s := o.server(v)
	return o.w.now < o.w.greedyUntil || s.untaken >= since ||
		slices.ContainsFunc(s.conns, func(t *stream) bool { return t.untaken > 0 })
}

func (o checkerView) HoldsEntry(s *view.Server, i raft.Index, chain raft.Chain) bool {
	return o.w.atlas.holds(o.server(s), i, chain)
}

func (o checkerView) FirstDisk() *disk.Disk {
	if o.w.epoch > 1 {
		return o.w.restoredDisk()
	}
	return disk.New(o.w.chain, store.Genesis(o.w.Plan.Settings()))
}

func (o checkerView) Password(s *view.Server, c *replica.Call) string {
	return o.server(s).passwords[call{c.Conn, c.ID}].old
}

// findingsSink implements check.Reporter, which receives the checkers' results.
type findingsSink struct{ w *World }

func (f findingsSink) Fail(checker, text string)        { f.w.fail(checker, "%s", text) }
func (f findingsSink) Failed() bool                     { return f.w.failure != nil }
func (f findingsSink) Mark(m plan.Mark, on plan.Target) { f.w.Mark(m, on) }
func (f findingsSink) Tell(fact tape.Fact)              { f.w.tape.Tell(fact) }
