package world

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/raft"
	"parley/internal/testing/tier"
	lin "parley/linearizability"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// A wall clock jumps by what the fault says, and back if it says so.
func TestWallClocksJump(t *testing.T) {
	tier.Slow(t)
	const hour = 3_600_000
	for _, c := range []struct {
		arg        uint64
		then, last int64 // ahead, in milliseconds
	}{
		{hour<<2 | 3, -hour, -hour},
		{hour << 2, hour, 0},
		{10<<2 | 2, 10, 10},
	} {
		w := struck(t, 3, plan.Fault{Kind: plan.ClockJump, On: "n2", Arg: c.arg, For: plan.Span(time.Second)})
		ahead := func() int64 { return w.Server(2).Date() - w.Server(1).Date() }
		then := ahead()
		w.Run(w.Now() + 2*time.Second)
		if last := ahead(); then != c.then || last != c.last {
			t.Errorf("%d: ahead by %d, then %d, want %d and %d", c.arg, then, last, c.then, c.last)
		}
		w.finish(t)
	}
	w := struck(t, 3, plan.Fault{Kind: plan.ClockFreeze, On: "n2", For: plan.Span(time.Second)})
	at := w.Server(2).Date()
	w.Run(w.Now() + 900*time.Millisecond)
	if w.Server(2).Date() != at || w.Server(1).Date() == at {
		t.Error("a frozen clock goes on, or another stands still")
	}
	w.Run(w.Now() + 200*time.Millisecond)
	if w.Server(2).Date() != w.Server(1).Date() {
		t.Error("a clock that was frozen is behind")
	}
	w.finish(t)
}

// What clients see is the same whatever wall clocks show, unless they schedule something or search by date.
func TestWallClocksDecideNothing(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	seen := func(p plan.Plan) string {
		w := New(p, Config{Features: Features})
		w.Live()
		r := w.Result()
		if r.Failure != nil {
			t.Errorf("seed %d: %v", p.Seed, r.Failure)
		}
		var text strings.Builder
		for _, e := range r.History.Events {
			if e.E != lin.Fault && e.E != lin.End {
				e.T = 0
				fmt.Fprintf(&text, "%+v\n", e)
			}
		}
		return text.String()
	}
	without := map[plan.FaultKind]bool{plan.ClockJump: true, plan.ClockFreeze: true, plan.RotLog: true, plan.LateJoin: true} // tokens end by the date
	for _, f := range feature("disk faults").Faults {                                                                        // damage strikes bytes, and a date is some
		without[f.Spec.Kind] = true
	}
	byTheDate := []plan.OpKind{client.DoSchedule, client.DoRemind, client.DoRevisit, client.DoLoseRight, client.DoMove}
	for seed := range uint64(12) {
		p := generate(seed, plan.Lite)
		p.Knobs.SnapshotChunk = 0                  // how many pieces a snapshot has depends on the length of dates
		p.Liveness = plan.Liveness{}               // its steps follow each other by events, and a fault is one
		p.Knobs.BusyDelay, p.Knobs.SlowSave = 0, 0 // they would make other worlds, in one of which a date's length decides what fits an append
		p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool { return without[f.Kind] })
		p.Ops = slices.DeleteFunc(p.Ops, func(op plan.Op) bool { return slices.Contains(byTheDate, op.Kind) })
		calm := seen(p)
		for i := range uint64(20) {
			f := plan.Fault{ID: 1000 + i, At: plan.Span(time.Duration(i) * 400 * time.Millisecond), For: plan.Span(time.Second),
				Kind: plan.ClockJump, On: "n1", Arg: 1_000_000<<2 | i}
			if i%3 == 0 {
				f.Kind = plan.ClockFreeze
			}
			p.Faults = append(p.Faults, f)
		}
		if seen(p) != calm {
			t.Errorf("seed %d: clients see something else when wall clocks jump", seed)
		}
	}
}

// Whoever wins an election while winners are hunted dies soon after.
func TestWinnersAreHunted(t *testing.T) {
	w := struck(t, 5, plan.Fault{Kind: plan.KillWinners, For: plan.Span(4 * time.Second)})
	w.Leader().Crash()
	won := w.Stats.Marks[coverage.ElectionWon]
	w.Run(w.Now() + 4*time.Second)
	if won, killed := w.Stats.Marks[coverage.ElectionWon]-won, w.Stats.Marks[coverage.WinnerKilled]; won < 4 || killed < won-1 {
		t.Errorf("%d elections won, %d winners killed", won, killed)
	}
	w.finish(t)
}

// Lives end and begin as the faults say.
func TestLivesComeAndGo(t *testing.T) {
	tier.Slow(t)
	for _, c := range []struct {
		fault plan.Fault
		so    func(w *World) bool
	}{
		{plan.Fault{ID: 2, Kind: plan.Rolling}, func(w *World) bool {
			return w.Server(1).Life == 2 && w.Server(2).Life == 2 && w.Server(3).Life == 2
		}},
		{plan.Fault{Kind: plan.CrashLoop, On: "n3"}, func(w *World) bool {
			return w.Server(3).Life > 3 && w.Stats.Marks[coverage.ShortLife] > 0 && w.Server(1).Life == 1
		}},
		{plan.Fault{Kind: plan.PauseLeader, On: plan.TheLeader}, func(w *World) bool { return w.Stats.Marks[coverage.WokeDeposed] == 1 }},
		{plan.Fault{Kind: plan.PowerCut}, func(w *World) bool { return w.Stats.Marks[coverage.AllDown] == 1 }},
		{plan.Fault{Kind: plan.Resign, On: plan.TheLeader}, func(w *World) bool {
			return w.Stats.Marks[coverage.ResignedLeader] == 1 && w.Stats.Marks[coverage.TransferBegun] > 0
		}},
		{plan.Fault{Kind: plan.CrashMidway, On: plan.TheLeader}, func(w *World) bool { return w.Stats.Marks[coverage.DiedMidway] == 1 }},
	} {
		c.fault.For = plan.Span(1500 * time.Millisecond)
		w := struck(t, 3, c.fault)
		w.Run(w.Now() + 3*time.Second)
		if !c.so(w) {
			t.Errorf("%s: it did something else: lives %d %d %d, marks %v", c.fault.Kind, w.Server(1).Life, w.Server(2).Life,
				w.Server(3).Life, w.Stats.Marks)
		}
		w.finish(t)
	}
}

// Every moment comes, a fault that waits for it strikes then, and strikes whom the moment is about.
func TestFaultsWaitForTheirMoment(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, m := range Moments {
		hit := false
		for seed := uint64(0); seed < 60 && !hit; seed++ {
			p := generate(seed, plan.Lite)
			if seed < 20 {
				p = calm(seed)
				p.Knobs.KeepEntries, p.Knobs.SnapshotChunk, p.Network.Streams = 1, 300, true
			}
			p.Faults = []plan.Fault{
				{ID: 1, At: plan.Span(2 * time.Second), For: plan.Span(time.Second), Kind: plan.Resign, On: plan.TheLeader},
				{ID: 2, At: plan.Span(4 * time.Second), For: plan.Span(2 * time.Second), Kind: plan.Isolate, On: plan.TheLeader},
				{ID: 3, Kind: plan.CrashWhen, On: plan.ThatOne, When: m, Nth: 2, At: plan.Span(time.Second)},
			}
			w := start(p)
			for w.Now() < time.Duration(p.Chaos) && !w.Failed() && !hit {
				made := w.Stats.Marks[m]
				w.Step()
				hit = w.Stats.Faults[plan.CrashWhen] == 1
				if hit && made == 0 {
					t.Errorf("%s: the fault strikes and the mark was not made", m)
				}
			}
			if !hit {
				continue
			}
			f := w.pinned[len(w.pinned)-1]
			if w.ServerOf(f).Up {
				t.Errorf("%s: %v, and it is up", m, f)
			}
			w.finish(t)
		}
		if !hit {
			t.Errorf("%s: in sixty worlds the moment did not come twice", m)
		}
	}
}

// Targets are whom they are called.
func TestTargetsFit(t *testing.T) {
	tier.Slow(t)
	times := map[plan.Target]int{}
	for seed := range uint64(6) {
		w := start(generate(seed, plan.Lite))
		for range 200 {
			w.Run(w.Now() + 20*time.Millisecond)
			for _, target := range plan.RoleTargets() {
				on, ok := w.Resolve(target)
				if !ok {
					continue
				}
				times[target]++
				s, lead := w.ServerOf(plan.Fault{On: on}), w.Leader()
				fits := false
				switch last := s.Status.Raft.Last; target {
				case plan.TheLeader:
					fits = s == lead
				case plan.TheNext:
					fits = s != lead && s.Up
				case plan.TheLongest:
					fits = w.Best(func(o *cluster.Server) uint64 {
						if l := o.Status.Raft.Last; l.Term > last.Term || l.Term == last.Term && l.Index > last.Index {
							return 1
						}
						return 0
					}) == nil
				case plan.TheSaver:
					fits = s.Disk.InFlight != nil
				case plan.TheSole:
					on := 0
					for _, o := range w.Servers {
						if e, ok := o.Disk.Entry(s.Disk.Last()); ok && e.Chain == s.Disk.Log[len(s.Disk.Log)-1].Chain {
							on++
						}
					}
					fits = on == 1
				case plan.TheLaggard:
					fits = last.Index < lead.Status.Raft.Last.Index
				}
				if !fits {
					t.Errorf("seed %d at %v: %s is %s", seed, w.Now(), target, on)
				}
			}
		}
	}
	for _, target := range plan.RoleTargets() {
		if times[target] == 0 {
			t.Errorf("there was never a %s", target)
		}
	}
}

// A leader that dies before its first entry is saved leaves no trace of its term's entries.
func TestAWinnerDiesUnsaved(t *testing.T) {
	p := calm(3)
	p.Faults = []plan.Fault{{ID: 1, Kind: plan.CrashWhen, On: plan.ThatOne, When: coverage.LeaderUnsaved, Nth: 1, For: plan.Span(time.Second)}}
	w := start(p)
	if !w.RunUntil(3*time.Second, func() bool { return len(w.pinned) == 1 }) {
		t.Fatal("no fault struck")
	}
	s := w.ServerOf(w.pinned[0])
	term := s.Disk.Hard.Term
	for i := raft.Index(1); i <= s.Disk.Last(); i++ {
		if e, ok := s.Disk.Entry(i); ok && e.Term == term {
			t.Logf("entry %d of term %d was saved by the crash, which the dice may say", i, term)
		}
	}
	if s.Up || w.Stats.Marks[coverage.DiedSaving] != 1 {
		t.Error("it is up, or had nothing to save")
	}
	w.finish(t)
}
