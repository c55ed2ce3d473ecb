package sim

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/internal/report"
	"parley/sim/plan"
)

// played is the part of a picture that these tests read.
type played struct {
	Passed     bool
	Plan, Card string
	States     []struct{ On, State string }
	Cuts       []struct{ On, To string }
	Outages    []struct{ On string }
	Cluster    []playedHop
	Entries    []playedEntry
	LogChanges map[string][]struct {
		T       int64
		L, D, C int
	}
	Faults, Unstruck []struct {
		From     int64
		ID, Text string
	}
	Calls []struct {
		Text, Body, Outcome string
		Hops                []playedHop
	}
	Lesson struct {
		Title, Conclusion string
		Text              []string
		Changed           bool
	}
}

type playedHop struct {
	At   int64
	Text string
}

// playedEntry has an index, a term, the places of the entry before it and of its call, and a text.
type playedEntry struct {
	I, M, P, C int
	X          string
}

func lesson(name string) string {
	text, _ := lessonFiles.ReadFile("lessons/" + name + ".json") // an empty plan is refused
	return string(text)
}

func requestOf(plan, edit string) []byte {
	text, _ := json.Marshal(plan)
	return fmt.Appendf(nil, `{"plan":%s,"edit":%s}`, text, edit)
}

// click makes the edits one after the other, as the page does.
func click(plan string, edits ...string) (p played, err error) {
	for _, e := range edits {
		answer, err := Play(requestOf(plan, e))
		if err != nil {
			return p, err
		}
		p = played{}
		if err := json.Unmarshal(answer, &p); err != nil {
			return p, err
		}
		plan = p.Plan
	}
	return p, nil
}

// wayOf tells all that happened to the messages that begin with this text.
func (p *played) wayOf(body string) (way string) {
	for _, c := range p.Calls {
		if strings.HasPrefix(c.Body, body) {
			way += c.Text + fmt.Sprintln(c.Hops, c.Outcome)
		}
	}
	return way
}

// The picture of a world that passes finds acknowledged messages in the logs of new leaders, and calls none lost.
// Its steps agree with its logs, also with snapshots, damage and restores.
func TestPictureLosesNoMessage(t *testing.T) {
	tier.Nightly(t, "play")
	found := 0
	for seed := range uint64(12) {
		c := NewCase(Generate(seed, plan.Lite))
		picture, err := report.Picture(&c)
		if err != nil || strings.Contains(string(picture), "although it was acknowledged") {
			t.Errorf("seed %d: the picture tells of a lost message, or fails: %v", seed, err)
		}
		found += strings.Count(string(picture), "has it, as entry")
		var p played
		if err := json.Unmarshal(picture, &p); err != nil {
			t.Fatal(err)
		}
		checkSteps(t, fmt.Sprint("seed ", seed), &p)
	}
	if found == 0 {
		t.Error("no new leader has had a message")
	}
}

// The flag -plan takes a path from the folder sim, or from the top of the repository.
func TestPlanIsFoundFromTheTop(t *testing.T) {
	readPlan(t, findPlan("lessons/calm.json"))
	readPlan(t, findPlan("sim/lessons/calm.json"))
}

// Each click does what it says, to whom it says.
func TestClicksTakeEffect(t *testing.T) {
	tier.Slow(t)
	for edit, want := range map[string]string{
		`{"do":"crash","at":"2s","for":"1s","on":"n2"}`:                 "{n2 down}",
		`{"do":"pause","at":"2s","for":"1s","on":"n3"}`:                 "{n3 paused}",
		`{"do":"rot","at":"2s","on":"n2"}`:                              "{n2 repairing}",
		`{"do":"power-cut","at":"2s","for":"1s"}`:                       "{n1 down} {n2 down} {n3 down}",
		`{"do":"cut-link","at":"2s","for":"1s","on":"n3","to":"n2"}`:    "[{n2 n3} {n3 n2}]",
		`{"do":"cut-link","at":"2s","for":"1s","on":"n1","to":"n2"}`:    "[{n1 n2} {n2 n1}]",
		`{"do":"isolate","at":"2s","for":"1s","on":"n1"}`:               "[{n1 n2} {n1 n3} {n2 n1} {n3 n1}]",
		`{"do":"send","at":"5.999s","on":"c1","to":"c0","text":"Hi"}`:   "feed of ada",
		`{"do":"send","at":"1.5s","on":"c0","to":"c1","text":"Lunch?"}`: "2 lunches",

		`{"do":"read","at":"1s","on":"c1","to":"c0"}`:                                   "It shows no message",
		`{"do":"read","at":"1.505s","on":"c0","to":"c1"}`:                               "read the conversation of bob and ada after 0[",
		`{"do":"read","at":"4s","on":"c0","to":"c1"}`:                                   `It shows 2 messages, up to "Yes, at noon"`,
		`{"do":"client-crash","at":"1.505s","for":"1s","on":"c0"}`:                      "lunches[{c0}]",
		`{"do":"client-cut","at":"1s","for":"1s","on":"c0","to":"n1"}`:                  "to n1, as its request 2. It does not arrive",
		`{"do":"cut-link","at":"1s","for":"1s","on":"n3","to":"n1"}`:                    "The link between n3 and n1 is cut",
		`{"do":"one-way","at":"2s","for":"1s","on":"n1"}`:                               "[{n1 n2} {n1 n3}]",
		`{"do":"deaf","at":"2s","for":"1s","on":"n1"}`:                                  "[{n2 n1} {n3 n1}]",
		`{"do":"suspend","at":"2s","for":"1s","on":"n3"}`:                               "{n3 paused}",
		`{"do":"stall","at":"1.4s","for":"1s","on":"n2"}`:                               "on disk at n1 and n3",
		`{"do":"pause","at":"2s","for":"1s","on":"that one","when":"command proposed"}`: "{n1 paused}",
	} {
		p, err := click(lesson("calm"), edit)
		got := fmt.Sprint(p.States, p.Cuts, p.wayOf("Hi"), strings.Count(p.wayOf("Lunch?"), "feed of bob"), " lunches",
			p.Outages, p.Faults, p.wayOf(""))
		if err != nil || !p.Passed || !strings.Contains(got, want) {
			t.Errorf("%s: %v, want %s in %s\n%s", edit, err, want, got, p.Card)
		}
	}
}

// Removing a fault leaves the others, and gives the run without it. So does removing one that never strikes.
func TestRemovingAFault(t *testing.T) {
	p, err := click(lesson("next-leader"), `{"do":"remove","fault":"2"}`)
	if err != nil || len(p.Faults) != 1 || p.Faults[0].ID != "1" || strings.Contains(fmt.Sprint(p.States), "down") {
		t.Errorf("%v, faults %v, states %v", err, p.Faults, p.States)
	}
	for _, fault := range []string{`"at":"5s"`, `"at":"0.9s","when":"election won","nth":9`} {
		idle := `{"chaos":"1s","faults":[{"id":18446744073709551615,"kind":"crash","on":"n1",` + fault + `}]}`
		p, err = click(idle, "null")
		listed := append(p.Faults, p.Unstruck...)
		if err != nil || len(listed) != 1 || !strings.Contains(listed[0].Text, "Skipped") {
			t.Fatalf("%s: %v, %v", fault, err, listed)
		}
		p, err = click(idle, fmt.Sprintf(`{"do":"remove","fault":%q}`, listed[0].ID))
		if err != nil || strings.Contains(p.Plan, "crash") {
			t.Errorf("%v, %s", err, p.Plan)
		}
	}
}

// A click that cannot be carried out, and a plan that is wrong or too large, are refused with the reason.
func TestPlayExplainsRefusals(t *testing.T) {
	calm := lesson("calm")
	crash := `{"do":"crash","at":"2s","for":"1s","on":"n1"} `
	for _, c := range []struct{ plan, edits, want string }{
		{calm, crash + crash, "n1 is not running"},
		{calm, crash + `{"do":"pause","at":"2.5s","for":"1s","on":"n1"}`, "n1 is down"},
		{calm, `{"do":"rot","at":"2s","on":"n1"} {"do":"rot","at":"2s","on":"n2"}`, "majority of the disks"},
		{calm, `{"do":"power-cut","at":"0s","for":"1s"}`, "no server is running"},
		{calm, `{"do":"send","at":"0s","on":"c0","to":"c1","text":"Hi"}`, "ada is not running"},
		{calm, `{"do":"send","at":"2s","on":"c0","to":"c1"}`, "needs a text"},
		{calm, `{"do":"send","at":"2s","on":"c0","to":"c9","text":"Hi"}`, "no account 9"},
		{calm, `{"do":"crash","at":"6s","for":"1s","on":"n1"}`, "earlier moment"},
		{calm, `{"do":"crash","at":"2s","for":"1s","on":"n4"}`, "want a replica"},
		{calm, `{"do":"cut-link","at":"2s","for":"1s","on":"n1","to":"n1"}`, "two different servers"},
		{calm, `{"do":"read","at":"0s","on":"c0","to":"c1"}`, "ada is not running"},
		{calm, `{"do":"read","at":"2s","on":"n1","to":"c1"}`, "two clients"},
		{calm, `{"do":"client-crash","at":"0s","for":"1s","on":"c1"}`, "bob is not running"},
		{calm, `{"do":"client-cut","at":"2s","for":"1s","on":"c1","to":"n9"}`, "a client and a server"},
		{calm, `{"do":"crash","at":"2s","for":"1s","on":"that\u0020one","when":"election\u0020won"}`,
			"does not happen"},
		{calm, `{"do":"crash","at":"2s","for":"1s","on":"n1","when":"never"}`, "no mark"},
		{calm, `{"do":"remove","fault":"7"}`, "no fault 7"},
		{`{"faults":[{"id":1,"kind":"power-cut"},{"id":1,"kind":"power-cut"}]}`,
			`{"do":"remove","fault":"1"}`, "id of its own"},
		{calm, `{"do":"add-server"}`, "no action"},
		{`{"spares":1,"chaos":"1s"}`, `{"do":"crash","for":"1s","on":"n4"}`, "has not joined"},
		{`{"faults":[{"kind":"lying-disk","on":"n2","at":"300ms"}]}`, crash, "fails before that moment"},
		{`{"load":{"pages":10,"processors":1}}`, "null", "profile load"},
		{`{"chaos":"1h"}`, "null", "too large"},
		{`{"faults":[{"kind":"old-image","on":"n1","arg":100000}]}`, "null", "too large"},
		{`{"ops":[` + strings.Repeat(`{"op":"send"},`, maxPlayItems) + `{"op":"send"}]}`, "null", "too large"},
		{`{"ops":[{"op":"list","text":"Hi"}]}`, "null", "only a send"},
		{`{"ops":[{"op":"send","at":"1s"}]}`, "null", "or a send with a text, can have a time"},
		{`{"ops":[{"op":"send","text":"Hi"},{"op":"send","text":"Hi"}]}`, "null", "another send has the text"},
		{`{"servers":3}`, "null", `unknown field "servers"`},
	} {
		if _, err := click(c.plan, strings.Fields(c.edits)...); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.40q, %s: got %v, want %q", c.plan, c.edits, err, c.want)
		}
	}
}

// samePast says whether two runs have the same steps, facts and trace before a time.
func samePast(a, b *Case, at Span) bool {
	past := func(c *Case) []any {
		n := slices.IndexFunc(c.Tape.Steps, func(s Step) bool { return s.At >= time.Duration(at) })
		trace := RunWith(c.Result.Plan, Options{Until: c.Tape.Steps[n-1].Event}).Trace // it covers the machines' states
		return []any{c.Tape.Steps[:n], c.Tape.Facts[:c.Tape.Steps[n].Facts], trace}
	}
	return reflect.DeepEqual(past(a), past(b))
}

// Whatever the world and the click, all that came before the click stays the same, and the world still passes.
func TestEditKeepsThePast(t *testing.T) {
	tier.Again(t, "sweeps")
	t.Parallel()
	actions := []string{"send", "crash", "pause", "cut-link", "send", "isolate", "rot", "power-cut",
		"read", "client-crash", "suspend", "stall", "client-cut", "one-way", "deaf"}
	from, to := seedRange(t, tier.Size[uint64](0, 24))
	plans := []Plan{readPlan(t, "lessons/leader-dies.json"), readPlan(t, "lessons/calm.json"), Short(1), Short(2)}
	for seed := from; seed <= to; seed++ {
		plans = append(plans, Generate(seed, plan.Lite))
	}
	for i, p := range plans {
		r := plan.Dice(p.Seed).Roll(0, uint64(i))
		before := NewCase(p)
		for k := range 3 {
			e := randomEdit(r, &p, actions[(3*i+k)%len(actions)])
			text, _ := json.Marshal(e)
			edited, _, err := readPlayRequest(requestOf(string(before.Result.Plan.Encode()), string(text)))
			if err != nil && p.Machines() == 1 {
				continue // it has no links
			} else if err != nil {
				t.Fatal(err)
			}
			after := NewCase(edited)
			if after.Result.Failure != nil {
				t.Fatalf("seed %d, %s:\n%s", p.Seed, text, Card(&after))
			}
			if !samePast(&before, &after, e.At) || before.Result.Trace == after.Result.Trace {
				t.Errorf("seed %d, %s: the past has changed, or the future has not", p.Seed, text)
			}
			before = after
		}
	}
}

func randomEdit(r *plan.Roll, p *Plan, action string) playgroundEdit {
	n := r.UpTo(p.Voters)
	e := playgroundEdit{Do: action, At: Span(r.Between(time.Second/2, time.Duration(p.Chaos)-1)),
		For: Span(r.Between(1, 2*time.Second)),
		On:  Target(fmt.Sprint("n", n+1)), To: Target(fmt.Sprint("n", (n+1)%p.Machines()+1)), Text: "Hello"}
	if e.isClientOperation() {
		e.On = Target(fmt.Sprint("c", r.UpTo(p.Clients)))
		e.To = Target(fmt.Sprint("c", r.UpTo(p.Clients)))
	}
	if strings.HasPrefix(action, "client-") {
		e.On = Target(fmt.Sprint("c", r.UpTo(p.Clients)))
	}
	return e
}

// The comparison of two pasts notices an edit that changes an id.
func TestRenumberingChangesThePast(t *testing.T) {
	p := readPlan(t, "lessons/calm.json")
	renumbered := readPlan(t, "lessons/calm.json")
	renumbered.Ops[0].ID = 99
	if a, b := NewCase(p), NewCase(renumbered); samePast(&a, &b, Span(2*time.Second)) {
		t.Error("the pasts count as the same")
	}
}

// A drill of notifications gives orders as a crowd does, but draws nothing. Its world can be recorded all the same.
func TestTapeRecordsANotificationDrill(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for seed := range uint64(60) {
		p := Generate(seed, plan.Lite)
		if !p.HasNotifications() {
			continue
		}
		c := NewCase(p)
		if c.Result.Trace != runSeed(seed, plan.Lite).Trace {
			t.Errorf("seed %d runs differently with a tape", seed)
		}
		if slices.ContainsFunc(c.Tape.Facts, func(f Fact) bool { return f.Text == "the leader oversleeps" }) {
			return
		}
	}
	t.Error("no world has had a drill")
}

// The picture has a plain sentence for each kind of fault.
func TestEveryFaultIsExplained(t *testing.T) {
	p := Generate(1, plan.Lite)
	for _, spec := range (Options{}).catalog().Faults {
		family, text := report.ExplainFault(spec.Kind, "@")
		if family == "" || (strings.Contains(text, "@") && spec.SampleTarget(&p) == "") {
			t.Errorf("%s needs a sentence in sim/internal/report/fault_descriptions.go, with @ only for a victim", spec.Kind)
		}
	}
}

// The summary gives both verdicts, also when there was nothing to judge.
func TestSummaryGivesBothVerdicts(t *testing.T) {
	p := readPlan(t, "lessons/power-cut.json")
	nobody := p
	nobody.Clients = 0
	nobody.Ops = nil
	for word, p := range map[string]Plan{"Pass": p, "Unknown": nobody} {
		r := Run(p)
		text := PassReport(&r, "how")
		for _, want := range []string{
			"3 servers", "2.5 s    All servers lose power", "audits       Pass", "Porcupine    " + word,
		} {
			if !strings.Contains(text, want) {
				t.Errorf("nothing says %q:\n%s", want, text)
			}
		}
	}
}

// The summary says how much of the epilogue was checked, and how much was not.
func TestSummaryCountsTheEpilogue(t *testing.T) {
	r := Result{Stats: Stats{EpilogueCalls: 30}}
	r.Stats.EpiloguePorcupine.Unknown = 10
	want := "30 more operations in a closing scenario; no violation, but the search gave up on 10"
	if text := PassReport(&r, "how"); !strings.Contains(text, want) {
		t.Errorf("nothing says %q:\n%s", want, text)
	}
}

// A request that is taken gives a plan that can be saved and read again.
func FuzzPlayRequest(f *testing.F) {
	f.Add(requestOf("{}", `{"do":"cut-link","at":"2s","for":"1s","on":"n1","to":"n2"}`))
	f.Add(requestOf(lesson("leader-dies"), `{"do":"send","at":"2s","on":"c0","to":"c1","text":"Hi"}`))
	f.Fuzz(func(t *testing.T, request []byte) {
		if p, _, err := readPlayRequest(request); err == nil {
			if _, err := ReadPlan(strings.NewReader(string(p.Encode()))); err != nil {
				t.Error(err)
			}
		}
	})
}

// How long a calm world takes to follow a click, from the request to the picture's data.
func BenchmarkClick(b *testing.B) {
	request := requestOf(lesson("calm"), `{"do":"power-cut","at":"2s","for":"1s"}`)
	for b.Loop() {
		if _, err := Play(request); err != nil {
			b.Fatal(err)
		}
	}
	if each := b.Elapsed() / time.Duration(b.N); each > time.Second/2 {
		b.Errorf("a click takes %v, want at most half a second", each)
	}
}
