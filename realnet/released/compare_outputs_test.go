package released

// The comparison of a release's outputs with today's. The readings and the story both use it.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley/core/chat"
	"parley/internal/proctest"
)

// output is what a script sees of a reading, or of a step of the story.
type output struct {
	reading reading
	chapter string // of the story
	step    int    // in that chapter
	asJSON  bool

	code   int
	text   string
	stderr string // is for people, so it must only stay empty if it was
}

func (o output) name() string {
	name := string(o.reading)
	if o.asJSON && !o.reading.isRequest() {
		name += " --json"
	}
	if o.chapter != "" {
		name += fmt.Sprintf(" (%s, step %d)", o.chapter, o.step)
	}
	return name
}

// isOf reports whether a list with commas has the output's command or its reading. An empty list has all.
func (o output) isOf(commands string) bool {
	list := strings.Split(commands, ", ")
	return commands == "" || slices.Contains(list, o.reading.command()) || slices.Contains(list, string(o.reading))
}

// A mask hides what differs between two runs of the same programs. A masked field must still be there, with its type.
//
// To keep the identity of a value, write it as ‹KIND VALUE›. The two versions may then have different values, but those
// of one kind must be equal in the same places: the message that is pinned is still the one that was sent.
type mask struct{ commands, pattern, with string }

// notesOfDelays are what parley says on standard error if a busy machine holds up a server.
const notesOfDelays = `^parley: (.*; trying for \w+|the index is at position .*|the servers could not note yet .*)\n`

// errorHint matches the hint of a JSON error. Its wording may change in any release.
const errorHint = `("hint":")([^"\\]|\\.)*`

func masked(outputs []output, masks []mask) (list []output) {
	for _, o := range outputs {
		o.stderr = rewrite(o.stderr, notesOfDelays, "")
		o.text = rewrite(o.text, errorHint, "$1")
		for _, m := range masks {
			if o.isOf(m.commands) {
				o.text = rewrite(o.text, m.pattern, m.with)
			}
		}
		list = append(list, o)
	}
	return list
}

var compiledPatterns sync.Map

// rewrite replaces what a regular expression matches, unless that is empty. ^ and $ match at each line.
func rewrite(text, pattern, with string) string {
	if pattern == "" {
		return text
	}
	compiled, known := compiledPatterns.Load(pattern)
	if !known {
		compiled = regexp.MustCompile("(?m)" + pattern)
		compiledPatterns.Store(pattern, compiled)
	}
	return compiled.(*regexp.Regexp).ReplaceAllString(text, with)
}

// An allowance is an intended difference between some releases and today. It rewrites a part of an output, after
// the masks, and the rest must still agree. Each of its commands must need it with each of its releases.
type allowance struct {
	releases      string // with spaces
	commands      string // or single readings, with commas
	was, is, both string // one regular expression: for the release's output, for today's, or for both
	with          string // replaces what it matches
	stderr        string // in place of those: a regular expression for what today's standard error may have
}

// allowanceTable has each allowance beside its reason.
type allowanceTable []struct {
	reason string
	list   []allowance
}

func (table allowanceTable) of(release string) (list []allowance) {
	for _, group := range table {
		for _, a := range group.list {
			if slices.Contains(strings.Fields(a.releases), release) {
				list = append(list, a)
			}
		}
	}
	return list
}

// No allowance escapes the check that it is needed by naming no release, or one that does not exist. None
// is for all commands.
func TestAllowancesNameReleases(t *testing.T) {
	for _, group := range slices.Concat(allowances, storyAllowances) {
		for _, a := range group.list {
			for _, name := range without(strings.Split(a.releases, " "), releaseNames()) {
				t.Errorf("%s: %q is no release", group.reason, name)
			}
			if a.commands == "" {
				t.Errorf("%s: an allowance names no command", group.reason)
			}
		}
	}
}

// releaseNames has the oldest first.
func releaseNames() (names []string) {
	for _, r := range proctest.Releases(chat.FirstLevel) {
		names = append(names, r.Name)
	}
	return names
}

// compareOutputs returns the differences of masked outputs that are not allowed, and the allowances that
// are not needed.
func compareOutputs(was, is []output, allowed []allowance) []string {
	found := differingOutputs(was, is, allowed)
	for i, a := range allowed {
		others := slices.Delete(slices.Clone(allowed), i, i+1)
		for command := range strings.SplitSeq(a.commands, ", ") {
			own := slices.DeleteFunc(slices.Clone(was), func(o output) bool { return !o.isOf(command) })
			if slices.Equal(differingOutputs(own, is, others), differingOutputs(own, is, allowed)) {
				found = append(found, command+" does not need the allowance "+cmp.Or(a.was, a.is, a.both, a.stderr))
			}
		}
	}
	return found
}

// differingOutputs has one entry for each output of was that is has changed.
func differingOutputs(was, is []output, allowed []allowance) (found []string) {
	known := identities{}
	for _, old := range was {
		i := slices.IndexFunc(is, func(o output) bool {
			return o.step == old.step && o.asJSON == old.asJSON && o.chapter == old.chapter && o.reading == old.reading
		})
		if i < 0 {
			found = append(found, old.name()+"\nthe flag is gone")
			continue
		}
		now := is[i]
		for _, a := range allowed {
			if old.isOf(a.commands) {
				old.text = rewrite(old.text, cmp.Or(a.was, a.both), a.with)
				now.text = rewrite(now.text, cmp.Or(a.is, a.both), a.with)
				now.stderr = rewrite(now.stderr, a.stderr, "")
			}
		}
		changes := now.changesSince(old)
		if len(changes) == 0 {
			changes = known.match(old, now)
		}
		if old.stderr == "" && now.stderr != "" {
			changes = append(changes, fmt.Sprintf("standard error was silent, and has %q", now.stderr))
		}
		if len(changes) > 0 {
			found = append(found, old.name()+"\n"+strings.Join(changes, "\n"))
		}
	}
	return found
}

var identifiedValue = regexp.MustCompile(`‹(\S+) ([^›]*)›`)

// changesSince compares all but standard error, and the values that masks have identified.
func (o output) changesSince(old output) (changes []string) {
	if o.code != old.code {
		return []string{fmt.Sprintf("exit code %d, want %d", o.code, old.code)}
	}
	was := slices.Collect(strings.Lines(identifiedValue.ReplaceAllString(old.text, "‹$1›")))
	is := slices.Collect(strings.Lines(identifiedValue.ReplaceAllString(o.text, "‹$1›")))
	if slices.Equal(was, is) {
		return nil
	}
	if o.asJSON && len(was) == len(is) {
		for i := range was {
			changes = append(changes,
				differences(fmt.Sprintf("line %d: ", i+1), valueOfLine(is[i]), valueOfLine(was[i]))...)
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

// valueOfLine returns the line itself unless it is JSON.
func valueOfLine(line string) (value any) {
	if json.Unmarshal([]byte(line), &value) != nil {
		return line
	}
	return value
}

// identities has the other version's value for each identified value of either version.
type identities map[identity]string

type identity struct {
	chapter     string // each runs on a cluster of its own, once in a pipe and once with --json
	asJSON      bool
	ofToday     bool
	kind, value string
}

// match pairs the identified values of two outputs that agree otherwise. It says which ones had another partner before.
func (known identities) match(old, now output) (changes []string) {
	pair := func(was, is string) {
		values := identifiedValue.FindAllStringSubmatch(is, -1)
		for i, m := range identifiedValue.FindAllStringSubmatch(was, -1) {
			then := identity{old.chapter, old.asJSON, false, m[1], m[2]}
			today := identity{old.chapter, old.asJSON, true, m[1], values[i][2]}
			if known[then] == "" && known[today] == "" {
				known[then] = today.value
				known[today] = then.value
			} else if known[then] != today.value {
				changes = append(changes, fmt.Sprintf("the %s is %s, want %s",
					m[1], today.value, cmp.Or(known[then], "a new one")))
			}
		}
	}
	lines := slices.Collect(strings.Lines(now.text))
	for i, line := range slices.Collect(strings.Lines(old.text)) {
		eachPairOfStrings(valueOfLine(line), valueOfLine(lines[i]), pair)
	}
	return changes
}

// eachPairOfStrings visits the strings of a JSON value, each with the one at its place in a value that
// may have more fields.
func eachPairOfStrings(was, is any, visit func(was, is string)) {
	switch was := was.(type) {
	case string:
		visit(was, is.(string))
	case []any:
		for i := range was {
			eachPairOfStrings(was[i], is.([]any)[i], visit)
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(was)) {
			eachPairOfStrings(was[name], is.(map[string]any)[name], visit)
		}
	}
}

// Each change that is planted in an output is found, unless it is a new field or is allowed.
func TestPlantedChangesOfOutputs(t *testing.T) {
	text := func(s string) output { return output{reading: membersWithGuest, text: s} }
	object := func(s string) output { return output{reading: membersWithGuest, text: s, asJSON: true} }
	noise := func(s string) output { return output{reading: membersWithGuest, stderr: s} }
	unmark := []allowance{{commands: "parley room members", was: ` \(guest\)`}}
	elsewhere := []allowance{{commands: "parley people", was: ` \(guest\)`}}
	warn := []allowance{{commands: "parley room members", stderr: `^warning: .*\n`}}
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
		"text for JSON":         {object(`{}`), object(`done`), nil, `is "done"`},
		"no JSON":               {object(`{}`), text(""), nil, "the flag is gone"},
		"allowed":               {text("gil (guest)"), text("gil"), unmark, ""},
		"allowed the other way": {text("gil"), text("gil (guest)"), unmark, `+ "gil (guest)"`},
		"allowed elsewhere":     {text("gil (guest)"), text("gil"), elsewhere, `- "gil (guest)"`},
		"allowed in vain":       {text("gil"), text("gil"), unmark, "does not need the allowance"},

		"noise":                 {noise(""), noise("done\n"), nil, "standard error was silent"},
		"other words":           {noise("done\n"), noise("finished\n"), nil, ""},
		"allowed noise":         {noise(""), noise("warning: full\n"), warn, ""},
		"more than is allowed":  {noise(""), noise("warning: full\ndone\n"), warn, `has "done\n"`},
		"noise allowed in vain": {noise(""), noise(""), warn, "does not need the allowance"},

		"other ids":        {text("‹id 1› ‹id 2› ‹id 1›"), text("‹id 5› ‹id 7› ‹id 5›"), nil, ""},
		"the wrong id":     {text("‹id 1› ‹id 2› ‹id 1›"), text("‹id 5› ‹id 7› ‹id 7›"), nil, "is 7, want 5"},
		"one id for two":   {text("‹id 1›\n‹id 2›"), text("‹id 5›\n‹id 5›"), nil, "is 5, want a new one"},
		"another kind":     {text("‹id 1›"), text("‹token 1›"), nil, `+ "‹token›"`},
		"a field with one": {object(`{"b":"‹id 1›"}`), object(`{"a":"‹id 4›","b":"‹id 5›"}`), nil, ""},
		"wrong in JSON":    {object(`["‹id 1›","‹id 1›"]`), object(`["‹id 5›","‹id 6›"]`), nil, "is 6, want 5"},
	} {
		got := strings.Join(compareOutputs([]output{c.was}, []output{c.is}, c.allowed), "\n")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}
