package world

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/sim/plan"
)

// A machine and its clone, given one input, do the same, and neither touches the other.
func TestACloneGoesItsOwnWay(t *testing.T) {
	w := start(calm(5))
	for range 40 {
		w.run(w.now + 50*time.Millisecond)
		s := w.leader()
		if s == nil {
			continue
		}
		hash := s.Machine.Hash()
		c := s.Machine.Clone()
		if c.Hash() != hash {
			t.Fatalf("at %v a clone differs from its original", w.now)
		}
		var a, b replica.Output
		now := s.clock.local(w.now) + time.Second
		c.Step(now, replica.Tick{}, &a)
		d := s.Machine.Clone()
		d.Step(now, replica.Tick{}, &b)
		if c.Hash() != d.Hash() || len(a.Sends) != len(b.Sends) || (a.Save == nil) != (b.Save == nil) {
			t.Fatalf("at %v two clones given the same input differ", w.now)
		}
		if s.Machine.Hash() != hash {
			t.Fatalf("at %v a step of a clone changed the original", w.now)
		}
	}
	w.recover()
	if w.failure != nil {
		t.Error(w.failure)
	}
}

// After a crash in a healthy network the lowest live id leads: counted, not demanded of each run.
func TestTheLowestLiveIDUsuallyLeads(t *testing.T) {
	tier.Slow(t)
	lowest := 0
	const runs = 40
	for seed := range uint64(runs) {
		p := calm(seed)
		p.Voters = 5
		p.Knobs.SaveMax = plan.Span(time.Millisecond)
		w := start(p)
		w.run(2 * time.Second)
		dead := w.leader()
		dead.crash()
		if !w.runUntil(2*time.Second, func() bool { l := w.leader(); return l != nil && l != dead }) {
			t.Fatalf("seed %d: nobody leads two seconds after n%d died", seed, dead.ID)
		}
		want := raft.ID(1)
		if dead.ID == 1 {
			want = 2
		}
		if w.leader().ID == want {
			lowest++
		}
	}
	t.Logf("the lowest live id led %d times in %d", lowest, runs)
	if lowest < runs*9/10 {
		t.Errorf("the lowest live id led only %d times in %d", lowest, runs)
	}
}

// T8: an exclusive account whose client died can be logged into again within 35 s, on its own clock
// of the cluster; a takeover works at once.
func TestT8ALeaseOutlivesItsClientByHalfAMinute(t *testing.T) {
	p := calm(1)
	p.Clients = 2
	p.Knobs.Lease = plan.Span(30 * time.Second)
	p.Ops = []plan.Op{{ID: 1, Kind: plan.DoRest, Rest: plan.Span(time.Second)}}
	w := start(p)
	w.run(3 * time.Second)
	dead := w.Clients[0]
	other := w.Clients[1]
	if !dead.member || !other.finished {
		t.Fatalf("not under way: %s; %s", dead.state(), other.state())
	}
	dead.crash()
	died := w.now
	login := func(takeover bool) string {
		other.newDevice()
		code := ""
		answered := false
		other.Submit(chat.Login{Name: AccountName(0), Token: chat.Token(other.dev.token), Takeover: takeover}, false,
			func(_ *replica.Reply, c string) {
				code = c
				answered = true
			})
		if !w.runUntil(10*time.Second, func() bool { return answered }) {
			t.Fatalf("no answer to a login: %s", other.state())
		}
		return code
	}
	if code := login(false); code != string(chat.LoggedInElsewhere) {
		t.Errorf("a login %v after the crash: %q, want E_LOGGED_IN_ELSEWHERE", w.now-died, code)
	}
	w.run(died + 35*time.Second)
	if code := login(false); code != "" {
		t.Errorf("a login %v after the crash: %q, want success", w.now-died, code)
	}
	if code := login(true); code != "" {
		t.Errorf("a takeover at once: %q, want success", code)
	}
	if w.failure != nil {
		t.Error(w.failure)
	}
}

// A violated invariant fails the run as "invariant", and a runtime error as "crash".
func TestABrokenInvariantIsAFailure(t *testing.T) {
	w := start(calm(1))
	w.After(time.Second, "test", 0, func() { panic("raft: invariant broken: planted") })
	w.Live()
	if r := w.Result(); r.Failure == nil || r.Failure.Checker != "invariant" ||
		!strings.Contains(r.Failure.Text, "planted") {
		t.Errorf("%v", r.Failure)
	}
	w = start(calm(1))
	w.After(time.Second, "test", 0, func() { w.Servers[len(w.Clients)+100].start() })
	w.Live()
	if f := w.Result().Failure; f == nil || f.Checker != "crash" || !strings.Contains(f.Stack[0], "world_test.go:") {
		t.Errorf("%+v", f)
	}
}

func follower(w *World) *Server {
	for _, s := range w.Servers {
		if s != w.leader() {
			return s
		}
	}
	return nil
}

// underWay is a calm world of three in which people have been talking for a while.
func underWay(t *testing.T, seed uint64, change func(p *plan.Plan)) *World {
	t.Helper()
	p := calm(seed)
	if change != nil {
		change(&p)
	}
	w := start(p)
	w.run(1500 * time.Millisecond)
	if w.failure != nil || w.leader() == nil {
		t.Fatalf("before the fault: %v", w.failure)
	}
	return w
}

// struck is a calm world of so many voters in which one fault strikes after two seconds, a moment
// after it has.
func struck(t *testing.T, voters int, f plan.Fault) *World {
	t.Helper()
	p := calm(3)
	p.Voters = voters
	f.ID = 1
	f.At = plan.Span(2 * time.Second)
	p.Faults = []plan.Fault{f}
	if err := p.Check(); err != nil {
		t.Fatal(err)
	}
	w := start(p)
	w.run(2*time.Second + time.Microsecond)
	if w.failure != nil || w.stats.Faults[f.Kind] != 1 {
		t.Fatalf("%v: it struck %v, %v", f, w.stats.Faults, w.failure)
	}
	return w
}

// finish lets a world come to its end and expects that nothing was found.
func (w *World) finish(t *testing.T) {
	t.Helper()
	w.run(time.Duration(w.Plan.Chaos))
	w.recover()
	if w.failure != nil {
		t.Error(w.failure)
	}
}
