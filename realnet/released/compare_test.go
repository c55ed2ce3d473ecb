package released

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/tier"
)

// On a release's data, each command that only reads gives a script the same with today's programs as with the
// release's: the same exit code, the same lines in a pipe, JSON with at least the same fields, and nothing on standard
// error where there was nothing.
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
		for _, fault := range compareOutputs(was, is, allowances.of(r.Name)) {
			t.Error(fault)
		}
		t.Logf("compared %d outputs", len(was))
	})
}

// The comparison would have stopped 0.4, which added marks to the list of members.
func TestComparisonFindsMarksOfMembers(t *testing.T) {
	tier.Nightly(t, "promises")
	t.Parallel()
	r := named("0.3")
	list := []reading{membersWithGuest}
	was := r.read(t, "released", r.commands(t), nil, list)
	is := r.read(t, "next", named("0.4").commands(t), nil, list)
	got := differingOutputs(was, is, allowances.of(r.Name))
	want := []string{"gil room members: client\n- \"gil\\n\"\n+ \"gil (guest)\\n\""}
	if !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
	t.Log(strings.Join(got, "\n"))
}
