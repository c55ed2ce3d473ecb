package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/internal/testing/simnames"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// overview is the part of the HTML report's data that describes the whole run. Times are in nanoseconds.
// page/types.d.ts declares the same types for the scripts.
type overview struct {
	RunName       string         `json:"world"`
	Note          string         `json:"note"`
	FaultCount    string         `json:"struck"` // the number of faults, as in the summary
	Verdicts      []checkVerdict `json:"verdicts"`
	End           int64          `json:"end"`
	ChaosDuration int64          `json:"chaos"`
	Phases        []pagePhase    `json:"phases"`
	States        []pageState    `json:"states"`
	LinkCuts      []pageCut      `json:"cuts"`
	Faults        []pageFault    `json:"faults"`
	Calls         []pageCall     `json:"calls"`
	ClusterEvents []pageHop      `json:"cluster"`
	Porcupine     string         `json:"porcupine"` // Porcupine's own HTML visualisation, if any
	UnderLoad     bool           `json:"underLoad"` // a load run, which records no calls, packets, links or logs
	LoadEvents    []string       `json:"loadStory"` // the text events that a load run records instead
}

type interval struct {
	From  int64 `json:"from"`
	Until int64 `json:"until"`
}

type pagePhase struct {
	interval
	Name string `json:"name"`
}

type pageState struct {
	interval
	On      string     `json:"on"`
	State   tape.State `json:"state"`
	Term    uint64     `json:"term"`
	LogTerm uint64     `json:"logTerm"`
}

type pageCut struct {
	interval
	On string `json:"on"`
	To string `json:"to"`
}

type pageFault struct {
	interval
	On       string `json:"on"` // empty for the whole cluster
	Kind     string `json:"kind"`
	Text     string `json:"text"`
	IsDimmed bool   `json:"faint"` // the fault had no effect, or is a scenario

	ID string `json:"id,omitempty"` // ID in the plan; a string, because JavaScript would round it
}

// distinctTimes assigns each step a unique time. Simultaneous steps are placed a nanosecond apart, so that the HTML
// report can spread them out.
func distinctTimes(t *tape.Tape) []int64 {
	times := make([]int64, len(t.Steps))
	last := int64(-1)
	for i := range t.Steps {
		last = max(last+1, int64(t.Steps[i].At))
		times[i] = last
	}
	return times
}

func (d *picturing) overview() {
	r := &d.c.Result
	p := d.p
	o := tape.OutlineOf(d.c.Tape)
	p.RunName = fmt.Sprintf("seed %d", r.Plan.Seed)
	p.Note = r.Plan.Note
	p.Verdicts = d.c.verdicts()
	if profile := r.Plan.Profile; profile != "" && profile != plan.Lite {
		p.RunName += ", profile " + string(profile)
	}
	p.FaultCount = "none"
	if total, list := countFaults(r.Stats.Faults); total > 0 {
		p.FaultCount = fmt.Sprintf("%d (%s)", total, list)
	}
	p.UnderLoad = r.Plan.Load != nil
	p.LoadEvents = append([]string{}, r.Story...)
	p.End = max(int64(r.Stats.Virtual), d.times[len(d.times)-1])
	p.ChaosDuration = int64(r.Plan.Chaos)
	for i, phase := range o.Phases {
		if i > 0 {
			p.Phases[i-1].Until = int64(phase.At)
		}
		p.Phases = append(p.Phases, pagePhase{interval{int64(phase.At), p.End}, phase.Name})
	}
	p.Phases = slices.DeleteFunc(p.Phases, func(p pagePhase) bool { return p.Until-p.From < int64(time.Microsecond) })
	d.addStates(o.States)
	d.addLinkCuts(o.Links)
	p.ClusterEvents = d.clusterEvents(o)
	for _, s := range o.Skipped {
		p.Faults = append(p.Faults, pageFault{interval{d.times[s.Step], d.times[s.Step]}, s.By.String(), "not sent",
			cmp.Or(textIf(s.IsRead, "Nothing is read: "), "A message is not sent: ") + simnames.Replace(s.Why) + ".",
			true, ""})
	}
	d.addLateFaults()
	for _, call := range o.Calls {
		p.Calls = append(p.Calls, d.toPageCall(call))
	}
}

func (d *picturing) addStates(changes []tape.StateChange) {
	p := d.p
	last := map[tape.Who]int{}
	for _, c := range changes {
		if i, ok := last[c.On]; ok {
			p.States[i].Until = d.times[c.Step]
		}
		last[c.On] = len(p.States)
		p.States = append(p.States,
			pageState{interval{d.times[c.Step], p.End + 1}, c.On.String(), c.State, c.Term, c.LogTerm})
	}
}

func (d *picturing) addLinkCuts(changes []tape.LinkChange) {
	p := d.p
	last := map[[2]tape.Who]int{}
	for _, c := range changes {
		link := [2]tape.Who{c.From, c.To}
		if !c.Cut {
			p.LinkCuts[last[link]].Until = d.times[c.Step]
			continue
		}
		last[link] = len(p.LinkCuts)
		p.LinkCuts = append(p.LinkCuts, pageCut{interval{d.times[c.Step], p.End + 1}, c.From.String(), c.To.String()})
	}
}

func (d *picturing) toPageFault(f *tape.Fact) pageFault {
	at := d.times[f.Step]
	kind := plan.FaultKind(f.Text)
	if d.c.Tape.Steps[f.Step].Name == "epilogue" && f.N == 0 && f.M == 0 {
		return pageFault{interval: interval{at, at}, Kind: "scenario", Text: "Scenario: " + f.Text + ".", IsDimmed: true}
	}
	shown := pageFault{interval: interval{at, int64(d.c.faultEndTime(time.Duration(at), time.Duration(f.M)))},
		Kind: f.Text}
	if f.To.Kind != 0 {
		shown.On = f.To.String()
	}
	family, text := ExplainFault(kind, shown.On)
	if shown.Until < at+int64(f.M) && family != scenarios {
		text += " It ends early, with the chaos phase."
	}
	if why := whyNoEffect(d.c.Tape, f); why != "" {
		text = fmt.Sprintf("The fault %s has no effect: %s.", kind, why)
		shown.IsDimmed = true
	}
	shown.Text = simnames.Replace(describe.OneLine(text))
	shown.IsDimmed = shown.IsDimmed || family == scenarios
	if shown.IsDimmed {
		shown.Until = at
	}
	return shown
}

// addLateFaults adds the faults that were planned for after the chaos phase, and places them at the end of that phase.
func (d *picturing) addLateFaults() {
	r := &d.c.Result
	for _, f := range r.Plan.Faults {
		if outcome, _ := outcomeOf(r, f); outcome == faultTooLate && d.p.End >= d.p.ChaosDuration {
			d.p.Faults = append(d.p.Faults,
				pageFault{interval{d.p.ChaosDuration, d.p.ChaosDuration}, "", "skipped",
					"Skipped: " + whySkipped(r, f) + ".", true,
					fmt.Sprint(f.ID)})
		}
	}
}

// WhyNotDone explains why the fault or timed send with the given ID had no effect, or returns "" if it had one.
func WhyNotDone(t *tape.Tape, id uint64, isSend bool) string {
	if isSend {
		for _, s := range tape.OutlineOf(t).Skipped {
			if s.ID == id {
				return simnames.Replace(s.Why)
			}
		}
		return ""
	}
	for i := range t.Facts {
		if f := &t.Facts[i]; f.Kind == tape.FactFault && f.N == id {
			return simnames.Replace(whyNoEffect(t, f))
		}
	}
	return "that server has not joined the cluster yet"
}

func whyNoEffect(t *tape.Tape, f *tape.Fact) string {
	lacks := func(kind tape.FactKind) bool {
		return !slices.ContainsFunc(t.FactsOf(f.Step), func(g tape.Fact) bool { return g.Kind == kind })
	}
	switch kind := plan.FaultKind(f.Text); {
	case slices.Contains(tape.OutlineOf(t).SkippedCorruptions, f.Step) && lacks(tape.FactDied):
		return "the simulator corrupts a disk only if a majority of the disks stays intact"
	case (kind == plan.Crash || kind == plan.ClientCrash) && lacks(tape.FactDied):
		return f.To.String() + " is not running at that moment"
	case (kind == plan.Pause || kind == plan.PauseLeader || kind == plan.Suspend) && lacks(tape.FactPaused):
		return f.To.String() + " is down or already paused at that moment"
	case kind == plan.PowerCut && lacks(tape.FactDied):
		return "no server is running at that moment"
	case kind == plan.Rot && lacks(tape.FactNote) && lacks(tape.FactDied):
		return "the disk of " + f.To.String() + " holds no such data yet"
	}
	return ""
}
