package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/internal/testing/simnames"
	"parley/sim"
)

// voice is how a fleet tells what it sees: in text, or as JSON lines.
type voice struct {
	out     io.Writer
	json    bool
	each    bool
	details bool
	of      uint64 // seeds
	tally   *tally
	start   time.Time
	last    time.Time // of the progress
}

func (c *fleet) voice(t *tally) *voice {
	now := time.Now()
	return &voice{out: c.stdio.out, json: c.json, each: c.each, details: c.details, of: c.seeds.count(),
		tally: t, start: now, last: now}
}

// line writes a JSON object.
func (v *voice) line(what any) {
	text, err := json.Marshal(what)
	if err != nil {
		panic(fmt.Sprintf("encode a line of the fleet's output: %v", err))
	}
	v.out.Write(append(text, '\n')) // whoever closes the pipe does not want to know
}

// seedLine is one world, for --each.
type seedLine struct {
	V         int                   `json:"v"`
	T         string                `json:"t"`
	Seed      uint64                `json:"seed"`
	Profile   sim.Profile           `json:"profile"`
	Events    uint64                `json:"events"`
	Virtual   float64               `json:"virtual_s"`
	Asked     int                   `json:"asked"`
	Answered  uint64                `json:"answered"`
	Entries   uint64                `json:"entries"`
	Faults    map[sim.FaultKind]int `json:"faults"`
	Packets   map[string]uint64     `json:"packets"` // lost, dup, slow, late
	Trace     string                `json:"trace"`
	Checker   string                `json:"checker,omitempty"` // that found something
	Text      string                `json:"text,omitempty"`
	Signature string                `json:"signature,omitempty"`
	Heat      map[string]int        `json:"heat"` // how near it came to the limits of liveness, in percent
}

func newSeedLine(o *outcome) seedLine {
	s := &o.stats
	l := seedLine{V: 1, T: "seed", Seed: o.seed, Profile: o.profile, Events: s.Events, Virtual: s.Virtual.Seconds(), Asked: o.asked,
		Answered: s.Acknowledged, Entries: s.Committed, Faults: s.Faults, Packets: map[string]uint64{"loss": s.Lost, "dup": s.Doubled, "late": s.Late},
		Trace: fmt.Sprintf("%016x", o.trace), Heat: map[string]int{}}
	s.EachHeat(func(debt string, percent int) { l.Heat[debt] = percent })
	if o.failure != nil {
		l.Checker, l.Text, l.Signature = o.failure.Checker, o.failure.Text, o.sign
	}
	return l
}

// outcome tells of a world.
func (v *voice) outcome(o *outcome, isNew bool) {
	if v.each && v.json {
		v.line(newSeedLine(o))
	}
	if isNew {
		f := v.tally.Failures[len(v.tally.Failures)-1]
		if v.json {
			v.line(struct {
				V int    `json:"v"`
				T string `json:"t"`
				*failure
			}{1, "failure", f})
		} else {
			fmt.Fprint(v.out, f.card())
		}
	}
	if v.each && !v.json {
		fmt.Fprintf(v.out, "seed %d %s: %d events, %d responses to %d operations, trace %016x%s\n", o.seed, o.profile, o.stats.Events, o.stats.Acknowledged,
			o.asked, o.trace, found(o.failure))
	}
	v.progress()
}

func found(f *sim.Failure) string {
	if f == nil {
		return ""
	}
	return ", FAIL " + f.Checker
}

func (f *failure) card() string {
	plan := ""
	if f.Plan != "" {
		plan = "\nplan   " + f.Plan
	}
	return fmt.Sprintf("FAIL %s: %s (seed %d, at %s, event %d)\nrepro  %s%s\n", f.Checker, simnames.Replace(f.Text), f.Seed, f.At, f.Event, f.Again, plan)
}

// shrunk tells of a failure that was made small.
func (v *voice) shrunk(f *failure, s *sim.Shrunk) {
	if v.json {
		v.line(struct {
			V int    `json:"v"`
			T string `json:"t"`
			*failure
		}{1, "shrunk", f})
		return
	}
	repro := f.Again
	if f.SmallPlan != "" {
		repro = self() + " run --plan=" + f.SmallPlan
	}
	told := sim.Case{Tape: &sim.Tape{}, Was: s, Repro: repro, Build: build()}
	told.Result = guarded(s.Now.Plan, sim.Options{Tape: told.Tape})
	askPorcupine(&told)
	fmt.Fprint(v.out, sim.Card(&told))
}

// progress tells in JSON how far the fleet is, every half minute.
func (v *voice) progress() {
	if now := time.Now(); v.json && now.Sub(v.last) >= 30*time.Second {
		v.line(map[string]any{"v": 1, "t": "progress", "seeds": v.tally.Seeds, "of": v.of, "failures": len(v.tally.Failures), "s": int(now.Sub(v.start).Seconds())})
		v.last = now
	}
}

func (v *voice) summary() {
	if v.json {
		v.line(v.tally)
		return
	}
	io.WriteString(v.out, v.tally.report(v.details))
}

// curve is novelty over seeds.
func (t *tally) curve() string {
	var out strings.Builder
	for i, n := range t.Novelty {
		if i == len(t.Novelty)-1 || i%2 == 0 && n.Seeds > 1 {
			fmt.Fprintf(&out, " %d:%d", n.Seeds, n.Pairs)
		}
	}
	return out.String()
}

func counts[K ~string, N any](m map[K]N) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, fmt.Sprintf("%s %v", k, m[k]))
	}
	if len(parts) == 0 {
		return "none"
	}
	return strings.Join(parts, ", ")
}

// keep writes the plan of a new failure, as it struck, into the directory for that.
func (c *fleet) keep(t *tally, o *outcome) error {
	if c.out == "" {
		return nil
	}
	f := t.Failures[len(t.Failures)-1]
	name := filepath.Join(c.out, fmt.Sprintf("%s-%s-%d.json", o.failure.Checker, o.profile, o.seed))
	if err := os.WriteFile(name, o.pinned.Encode(), 0o666); err != nil {
		return fmt.Errorf("save the plan of seed %d: %w", o.seed, err)
	}
	f.Plan = name
	return nil
}

// decode reads back what Encode wrote.
func decode(plan []byte) (sim.Plan, error) { return sim.ReadPlan(bytes.NewReader(plan)) }
