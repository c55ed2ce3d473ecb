package released

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// Every command and flag in the latest release's manual still exists, and each flag has its short form and its default.
func TestReleasedCommandsAndFlags(t *testing.T) {
	tier.Slow(t)
	r := latest(t)
	old := r.commands(t)
	m := r.manual(t)
	var differences []string
	flags := 0
	for queue := []string{"parley", "parleyd", "parleysim", "parleybench"}; len(queue) > 0; queue = queue[1:] {
		was := old.help(t, queue[0]).shownIn(m)
		is := today.help(t, queue[0])
		flags += len(was.flags)
		for name, o := range was.flags {
			if _, isListed := is.flags[name]; !isListed && !o.takesValue && today.accepts(t, queue[0], name) {
				is.flags[name] = option{byDefault: o.byDefault}
			}
		}
		for _, loss := range is.lacks(was) {
			differences = append(differences, queue[0]+": "+loss)
		}
		for _, command := range was.commands {
			if slices.Contains(is.commands, command) {
				queue = append(queue, queue[0]+" "+command)
			}
		}
	}
	if flags < 1000 {
		t.Errorf("only %d flags were compared: check that parseHelp understands the release's help", flags)
	}
	reportBreaks(t, differences)
}

// help returns the help of a command such as "parley room members".
func (b binaries) help(t *testing.T, command string) help {
	words := strings.Fields(command + " --help")
	result := proctest.Run(t, b.command(t, words[0], words[1:]...))
	if more := moreHelp.FindString(result.Stdout); more != "" && !strings.Contains(result.Stdout, "Usage:\n") {
		result = proctest.Run(t, b.command(t, words[0], strings.Fields(more)...))
	}
	return parseHelp(result.Stdout + result.Stderr)
}

// accepts reports whether a command accepts a flag without a value, which its help may hide.
func (b binaries) accepts(t *testing.T, command, flag string) bool {
	words := append(strings.Fields(command), flag, "--help")
	return proctest.Run(t, b.command(t, words[0], words[1:]...)).Code == 0
}

// shownIn removes the commands and flags that the manual doesn't show.
func (h help) shownIn(m manual) help {
	isHidden := func(name string) bool { return !m.shows(name) }
	h.commands = slices.DeleteFunc(h.commands, isHidden)
	h.topics = slices.DeleteFunc(h.topics, isHidden)
	maps.DeleteFunc(h.flags, func(name string, _ option) bool { return isHidden(name) })
	return h
}

// help is what a script relies on in the help of one command.
type help struct {
	commands []string // each has a help of its own
	topics   []string // of parley help, and the command of parleybench
	flags    map[string]option
}

type option struct {
	short      string
	takesValue bool
	byDefault  string // empty: zero, or described in words
}

var (
	moreHelp    = regexp.MustCompile(`help --all( [a-z]+)*`) // as a short help recommends it
	commandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]+) `)
	topicLine   = regexp.MustCompile(`(?m)^(?:  parleyd?|parleybench) ([a-z][a-z-]+) `)
	// A flag as cobra prints it, or as package flag does, with its description on the next line.
	flagLine     = regexp.MustCompile(`(?m)^ +(?:(-[a-z]), )?(--?[a-z][a-z0-9-]*)( \S)?.*(?:\n +\t.*)?`)
	defaultValue = regexp.MustCompile(`\(default (".*"|\S+)\)$`)
)

func parseHelp(text string) help {
	h := help{flags: map[string]option{}}
	if _, rest, ok := strings.Cut(text, "Usage:\n"); ok {
		_, text, _ = strings.Cut(rest, "\n\n")
	}
	for section := range strings.SplitSeq(text, "\n\n") {
		if strings.HasPrefix(section, "Examples:") {
			continue
		}
		list := &h.commands
		line := commandLine
		if topicLine.MatchString(section) {
			list = &h.topics
			line = topicLine
		}
		for _, m := range line.FindAllStringSubmatch(section, -1) {
			*list = append(*list, m[1])
		}
		for _, m := range flagLine.FindAllStringSubmatch(section, -1) {
			o := option{short: m[1], takesValue: m[3] != ""}
			if d := defaultValue.FindStringSubmatch(m[0]); d != nil {
				o.byDefault = strings.Trim(d[1], `"`)
			}
			h.flags[m[2]] = o
		}
	}
	return h
}

// lacks says what an earlier help had and h has not.
func (h help) lacks(earlier help) (list []string) {
	for _, command := range slices.Concat(earlier.commands, earlier.topics) {
		if !slices.Contains(h.commands, command) && !slices.Contains(h.topics, command) {
			list = append(list, "no command "+command)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(earlier.flags)) {
		was := earlier.flags[name]
		switch is, ok := h.flags[name]; {
		case !ok:
			list = append(list, "no flag "+name)
		case was.short != "" && is.short != was.short:
			list = append(list, "no flag "+was.short)
		case is.takesValue != was.takesValue:
			list = append(list, fmt.Sprintf("%s takes a value: %t, want %t", name, is.takesValue, was.takesValue))
		case is.byDefault != was.byDefault:
			list = append(list, fmt.Sprintf("%s has the default %q, want %q", name, is.byDefault, was.byDefault))
		}
	}
	return list
}

// Each change that is planted in a help text is found.
func TestPlantedChangesOfHelp(t *testing.T) {
	const text = "Usage:\n  parley [command]\n\nMessages:\n  send   Send a message\n\nFlags:\n" +
		"  -q, --quiet              print less\n" +
		"      --timeout duration   how long to wait (default 10s)\n" +
		"  -size int\n    \tbytes of a body (default 256)\n"
	for _, c := range []struct{ from, to, want string }{
		{"how long to wait", "the time to wait", ""},
		{"  send ", "  post ", "no command send"},
		{"--timeout", "--time", "no flag --timeout"},
		{"-q, ", "    ", "no flag -q"},
		{"--quiet ", "--quiet int", "--quiet takes a value: true, want false"},
		{"print less", "print less (default true)", `--quiet has the default "true", want ""`},
		{"10s", "5s", `--timeout has the default "5s", want "10s"`},
		{"256", "512", `-size has the default "512", want "256"`},
	} {
		if got := strings.Join(
			parseHelp(strings.Replace(text, c.from, c.to, 1)).lacks(parseHelp(text)), "; ",
		); got != c.want {
			t.Errorf("%q for %q: found %q, want %q", c.to, c.from, got, c.want)
		}
	}
}
