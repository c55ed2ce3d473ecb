package released

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/tier"
)

// On a release's data, each command that only reads gives a script the same with today's programs as with the
// release's: the same exit code, the same lines in a pipe, and JSON with at least the same fields.
//
// compare_commands_test.go lists the commands, compare_run_test.go runs them, and compare_allowed_test.go says
// what may differ.
func TestReleasedReadingCommands(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		old := r.commands(t)
		stopped, running := readingsOf(r)
		for _, command := range without(commandsOf(allReadings()), commandsOf(slices.Concat(stopped, running))) {
			if old.has(t, command) {
				t.Errorf("%s has %s, but only later releases have a reading of it", r.Name, command)
			}
		}
		day := time.Now().UTC().Day()
		was := r.read(t, "released", old, stopped, running)
		r.promised(t, programsWork)
		is := r.read(t, "today", today, stopped, running)
		if time.Now().UTC().Day() != day { // how a date is printed depends on the present day
			was = r.read(t, "released after midnight", old, stopped, running)
			is = r.read(t, "today after midnight", today, stopped, running)
		}
		for _, fault := range compareOutputs(t, was, is, allowedFor(r.Name)) {
			t.Error(fault)
		}
		t.Logf("compared %d outputs", len(was))
	})
}

// The comparison would have stopped 0.4, which added marks to the list of members.
func TestComparisonFindsMarksOfMembers(t *testing.T) {
	tier.Nightly(t, "promises")
	t.Parallel()
	r, list := named("0.3"), []reading{membersWithGuest}
	was := r.read(t, "released", r.commands(t), nil, list)
	is := r.read(t, "next", named("0.4").commands(t), nil, list)
	got := differingOutputs(t, masked(was), masked(is), allowedFor(r.Name))
	want := []string{"gil room members: client\n- \"gil\\n\"\n+ \"gil (guest)\\n\""}
	if !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
	t.Log(strings.Join(got, "\n"))
}

// compareOutputs returns the differences that are not allowed, and the allowances that are not needed.
func compareOutputs(t *testing.T, was, is []output, allowed []allowance) []string {
	was, is = masked(was), masked(is)
	found := differingOutputs(t, was, is, allowed)
	var needless []string
	for i, a := range allowed {
		others := slices.Delete(slices.Clone(allowed), i, i+1)
		for command := range strings.SplitSeq(a.commands, ", ") {
			own := slices.DeleteFunc(slices.Clone(was), func(o output) bool { return !o.isOf(command) })
			if slices.Equal(differingOutputs(t, own, is, others), differingOutputs(t, own, is, allowed)) {
				needless = append(needless, command+" does not need the allowance "+cmp.Or(a.was, a.is, a.both))
			}
		}
	}
	return append(found, needless...)
}

// differingOutputs has one entry for each output of was that is has changed.
func differingOutputs(t *testing.T, was, is []output, allowed []allowance) (found []string) {
	for _, old := range was {
		i := slices.IndexFunc(is, func(o output) bool { return o.reading == old.reading && o.asJSON == old.asJSON })
		name := string(old.reading)
		if old.asJSON {
			name += " --json"
		}
		if i < 0 {
			found = append(found, name+"\nthe flag is gone")
			continue
		}
		now := is[i]
		for _, a := range allowed {
			old = old.replace(a.commands, cmp.Or(a.was, a.both), a.with)
			now = now.replace(a.commands, cmp.Or(a.is, a.both), a.with)
		}
		if changes := now.changesSince(t, old); len(changes) > 0 {
			found = append(found, name+"\n"+strings.Join(changes, "\n"))
		}
	}
	return found
}

func (o output) changesSince(t *testing.T, old output) (changes []string) {
	if o.code != old.code {
		return []string{fmt.Sprintf("exit code %d, want %d", o.code, old.code)}
	}
	if o.text == old.text {
		return nil
	}
	was, is := slices.Collect(strings.Lines(old.text)), slices.Collect(strings.Lines(o.text))
	if o.asJSON && len(was) == len(is) {
		for i := range was {
			got, want := objectsOf(t, is[i])[0], objectsOf(t, was[i])[0]
			changes = append(changes, differences(fmt.Sprintf("line %d: ", i+1), got, want)...)
		}
		return changes
	}
	for _, line := range without(was, is) {
		changes = append(changes, fmt.Sprintf("- %q", line))
	}
	for _, line := range without(is, was) {
		changes = append(changes, fmt.Sprintf("+ %q", line))
	}
	if len(changes) == 0 {
		return []string{fmt.Sprintf("the lines are %q, want %q", is, was)}
	}
	return changes
}

// Each change that is planted in an output is found, unless it is a new field or is allowed.
func TestPlantedChangesOfOutputs(t *testing.T) {
	text := func(s string) output { return output{reading: membersWithGuest, text: s} }
	object := func(s string) output { return output{reading: membersWithGuest, text: s, asJSON: true} }
	unmark := []allowance{{commands: "parley room members", was: ` \(guest\)`}}
	elsewhere := []allowance{{commands: "parley people", was: ` \(guest\)`}}
	for name, c := range map[string]struct {
		was, is output
		allowed []allowance
		want    string
	}{
		"a mark":                {text("gil"), text("gil (guest)"), nil, `+ "gil (guest)"`},
		"a lost line":           {text("ada\ngil"), text("gil"), nil, `- "ada\n"`},
		"another order":         {text("ada\ngil\n"), text("gil\nada\n"), nil, "the lines are"},
		"an exit code":          {text(""), output{reading: membersWithGuest, code: 1}, nil, "exit code 1, want 0"},
		"a new field":           {object(`{"uid":1}`), object(`{"uid":1,"guest":true}`), nil, ""},
		"a lost field":          {object(`{"uid":1}`), object(`{}`), nil, ".uid is missing"},
		"another value":         {object(`{"pos":1}`), object(`{"pos":2}`), nil, ".pos is 2, want 1"},
		"a new object":          {object("{}\n"), object("{}\n{}\n"), nil, "the lines are"},
		"no JSON":               {object(`{}`), text(""), nil, "the flag is gone"},
		"allowed":               {text("gil (guest)"), text("gil"), unmark, ""},
		"allowed the other way": {text("gil"), text("gil (guest)"), unmark, `+ "gil (guest)"`},
		"allowed elsewhere":     {text("gil (guest)"), text("gil"), elsewhere, `- "gil (guest)"`},
		"allowed in vain":       {text("gil"), text("gil"), unmark, "does not need the allowance"},
	} {
		got := strings.Join(compareOutputs(t, []output{c.was}, []output{c.is}, c.allowed), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}
