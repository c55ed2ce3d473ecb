package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/testing/tier"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// panicInLeader dereferences nil once a leader has applied a few entries.
func panicInLeader() Watch {
	return Watch{Stepped: func(m Moment) string {
		var missing *Failure
		if m.Machine.Role().Kind == raft.Leader && m.Machine.Status().Applied > 2 {
			return missing.Text
		}
		return ""
	}}
}

func panickingOptions() Options {
	return Options{Checks: []Check{{Name: "panics", Begin: panicInLeader}}}
}

// A panic is reported with its seed, event, stack and timeline.
func TestPanicIsAnOrdinaryFailure(t *testing.T) {
	t.Parallel()
	c := panickingOptions().Case(smallPlan(t, `"ops": [`+lunch+`]`))
	f := c.Result.Failure
	if f == nil || f.Checker != "crash" || f.Event == 0 || !strings.HasPrefix(f.Stack[0], "sim/failures_test.go:") {
		t.Fatalf("%#v", f)
	}
	wantAll(t, Card(&c), "nil pointer dereference", "seed 1", f.Stack[0], "<- here", fmt.Sprint("event ", f.Event))
}

// A panic during set-up is a failure too, and Options.Panics lets a panic propagate.
func TestPanicOutsideAnEvent(t *testing.T) {
	t.Parallel()
	p := smallPlan(t, `"ops": []`)
	p.Voters = -1
	if c := NewCase(p); c.Result.Failure == nil || !strings.Contains(Card(&c), "world.New") {
		t.Errorf("%#v", c.Result.Failure)
	}
	defer func() {
		if recover() == nil {
			t.Error("the panic was caught despite Options.Panics")
		}
	}()
	o := panickingOptions()
	o.Panics = true
	RunWith(smallPlan(t, `"ops": [`+lunch+`]`), o)
}

// A panic and a checker's failure both shrink to a run that has the same seed and a shorter report.
func TestShrunkRunKeepsItsSeedAndHasAShorterReport(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, c := range []struct {
		options Options
		plan    Plan
	}{{panickingOptions(), Generate(4711, plan.Lite)}, {Options{}, Canary(4711)}} {
		s := Shrink(ShrinkOptions{Plan: c.plan, Options: c.options})
		original := c.options.Case(c.plan)
		shrunk := c.options.Case(s.Now.Plan)
		shrunk.Was = &s
		if s.Now.Plan.Seed != 4711 || s.Now.Plan.Items() > 5 || shrunk.Result.Signature() != original.Result.Signature() {
			t.Errorf("%s:\n%s", shrunk.Result.Signature(), s.Now.Plan.Encode())
		}
		if was, now := Card(&original), Card(&shrunk); strings.Count(now, "\n") >= strings.Count(was, "\n") {
			t.Errorf("the shrunk report is not shorter:\n%s\n%s", was, now)
		}
	}
}

// A report names the file of the rule that failed, rather than a function that forwards failures.
func TestReportNamesTheCheckersFile(t *testing.T) {
	t.Parallel()
	c := NewCase(Canary(1))
	wantAll(t, Card(&c), "sim/internal/check/durable_ack.go:")
}

// A report names a duplicate key, and the entry that writes its row.
func TestReportNamesADuplicateKey(t *testing.T) {
	t.Parallel()
	doubleRows := func(m Moment) string {
		if save := m.Out.Save; save != nil {
			save.Effects = slices.Concat(save.Effects, save.Effects)
		}
		return ""
	}
	o := Options{Checks: []Check{{Name: "doubles-rows", Begin: func() Watch { return Watch{Stepped: doubleRows} }}}}
	c := o.Case(smallPlan(t, `"ops": [`+lunch+`]`))
	wantAll(t, Card(&c), "duplicate key into ", "the key is ", "writes that row")
}

// The timeline of a report includes the response that a failure quotes, even if it was sent long before.
func TestTimelineHasTheEventThatBrokeTheRule(t *testing.T) {
	t.Parallel()
	failLater := func() Watch {
		response := ""
		steps := 0
		return Watch{Stepped: func(m Moment) string {
			for i := range m.Out.Replies {
				if r := &m.Out.Replies[i]; r.Result.Seq != 0 && response == "" {
					response = describe.Command(chat.Send{To: "u1", Body: "Lunch?"}) + ": " + describe.Reply(r)
				}
			}
			if response == "" {
				return ""
			}
			if steps++; steps < 100 {
				return ""
			}
			return "a response was wrong\n" + response
		}}
	}
	c := Options{Checks: []Check{{Name: "late", Begin: failLater}}}.Case(smallPlan(t, `"ops": [`+lunch+`]`))
	if _, events, _ := strings.Cut(Card(&c), "\nevents "); !strings.Contains(events, "Lunch?") {
		t.Errorf("the timeline lacks the response:\n%s", Card(&c))
	}
}

// Stopping at the failing event returns the failure and the state after the previous event.
func TestUntilTheFailingEventShowsTheStateBeforeIt(t *testing.T) {
	t.Parallel()
	for _, o := range []Options{{}, panickingOptions(), {Events: 100}} {
		p := Canary(1)
		event := RunWith(p, o).Failure.Event
		o.Until = event - 1
		before := RunWith(p, o)
		o.Until = event
		r := RunWith(p, o)
		if r.Failure == nil || before.Stopped == "" || !strings.HasSuffix(r.Stopped, before.Stopped) {
			t.Errorf("%v\n%s\nwant\n%s", r.Failure, r.Stopped, before.Stopped)
		}
	}
}

// A monitor sees every event and the end of the run, and doesn't change the run.
func TestMonitorSeesEveryEvent(t *testing.T) {
	t.Parallel()
	var events []uint64
	hasEnded := false
	p := smallPlan(t, `"ops": [`+lunch+`]`)
	r := RunWith(p, Options{Monitor: func(Plan) (func(uint64), func()) {
		return func(event uint64) { events = append(events, event) }, func() { hasEnded = true }
	}})
	if uint64(len(events)) != r.Stats.Events+1 || events[len(events)-1] != 0 || !hasEnded || r.Trace != Run(p).Trace {
		t.Errorf("%d calls for %d events, ended: %t", len(events), r.Stats.Events, hasEnded)
	}
}
