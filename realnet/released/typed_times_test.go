package released

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/proctest"
	"parley/internal/tier"
)

// The generated lines are each of these times, followed by each of these texts. Times of day are whole hours.
var (
	typedTimes = []string{"tomorrow", "friday", "tomorrow 2pm", "at 23", "in 2 hours", "3 days", "every day 9:00",
		"every week day", "every month on the 3rd", "this friday"}
	typedTexts = []string{"call Bob", "EOD report", "end of day report", "PT call", "ET sync", "ET", "EOD",
		"Tokyo time call", "Berlin time capsule", "from now on use it", "from now stretch", "later call Bob",
		"from monday use it", "before 5pm pay", "daily to call Bob", "weekends only", "until friday pay",
		"except holidays pay", "at nine call", "oclock news", "@4pm call", "morning call", "tmrw plan", "3 eggs",
		"a second look", "-- PT call", "EOD -"}
)

// scriptedCommand is one way for a script to pass a time and a text.
type scriptedCommand struct {
	prefix string // a leading backslash means line mode
	quotes quoting
	stride int // it gets every so many lines, because each single command is a process
}

type quoting uint8

const (
	quoteNothing quoting = iota
	quoteTime
	quoteLine
)

var scriptedCommands = []scriptedCommand{
	{`\remind`, quoteNothing, 1},
	{`\remind-about @bob 1`, quoteNothing, 2},
	{`\schedule @bob`, quoteNothing, 1},
	{`\status-until`, quoteNothing, 2},
	{"remind", quoteNothing, 2},
	{"remind", quoteLine, 7},
	{"remind --at", quoteTime, 5},
	{"send bob --at", quoteTime, 4},
}

// scheduledResult is what a line has scheduled. It is zero if the line was rejected.
type scheduledResult struct {
	Due    time.Time
	Repeat json.RawMessage
	Body   string
}

func (r scheduledResult) isAccepted() bool { return !r.Due.IsZero() }

// hasTimeOf allows for delays, which count from the moment when each program reads them.
func (r scheduledResult) hasTimeOf(other scheduledResult, within time.Duration) bool {
	return r.Due.Sub(other.Due).Abs() <= within && slices.Equal(r.Repeat, other.Repeat)
}

func (r scheduledResult) String() string {
	if !r.isAccepted() {
		return "rejected"
	}
	return fmt.Sprintf("%s %s %q", r.Due.Format(time.RFC3339), r.Repeat, r.Body)
}

// Without a terminal, a line means what it meant in 0.7, or else what it meant in 0.6, or else is rejected. Words that
// 0.7 dropped from the text without using them for the time are kept.
func TestScriptsKeepTheirTimes(t *testing.T) {
	tier.Nightly(t, "promises")
	t.Parallel()
	s := found(t, today, 1, "init", "--auth", "open", "--send-rate", "0").serve(today)
	s.person(today, "bob").parley("signup", "bob")
	versions := []binaries{named("0.6").commands(t), named("0.7").commands(t), today}
	accounts := 0
	for _, c := range scriptedCommands {
		lines := c.lines()
		var results [][]scheduledResult
		var began time.Time
		for began.Unix()/3600 != time.Now().Unix()/3600 { // a time may pass with the hour
			began = time.Now()
			results = nil
			for _, version := range versions {
				accounts++
				name := fmt.Sprint("user", accounts)
				p := s.person(version, name)
				p.parley("signup", name)
				p.parley("send", "bob", "hello")
				results = append(results, c.run(t, p, lines))
			}
		}
		compareScheduled(t, c, lines, results, time.Since(began))
	}
}

// compareScheduled checks today's results against those of 0.6 and 0.7.
func compareScheduled(
	t *testing.T, c scriptedCommand, lines []typedLine, results [][]scheduledResult, within time.Duration,
) {
	fallbacks := 0
	for i, line := range lines {
		of06 := results[0][i]
		of07 := results[1][i]
		got := results[2][i]
		want := of07
		switch {
		case !of07.isAccepted() && of06.isAccepted():
			want = of06
			fallbacks++
		case of06.hasTimeOf(of07, within) && line.hasIdleWords() && of07.Body != "":
			want = of06
		}
		if !got.hasTimeOf(want, within) || got.Body != want.Body {
			t.Errorf("%s %s %s:\n  0.6: %v\n  0.7: %v\ntoday: %v", c.prefix, line.at, line.text, of06, of07, got)
		}
	}
	if fallbacks == 0 {
		t.Errorf("%s: none of %d lines needs the legacy grammar", c.prefix, len(lines))
	}
	t.Logf("%s: compared %d lines, of which 0.7 rejects %d that 0.6 accepts", c.prefix, len(lines), fallbacks)
}

type typedLine struct{ at, text string }

// hasIdleWords reports whether the text begins with words that can repeat what its time already says.
func (l typedLine) hasIdleWords() bool {
	first, _, _ := strings.Cut(l.text, " ")
	return strings.HasPrefix(l.text, "from now") || slices.Contains([]string{"later", "oclock", "weekends"}, first)
}

func (c scriptedCommand) lines() (lines []typedLine) {
	for i, at := range typedTimes {
		for j, text := range typedTexts {
			keepsStatus := c.prefix == `\status-until` && text == "ET" // its result would depend on earlier lines
			if (i+j)%c.stride == 0 && !keepsStatus {
				lines = append(lines, typedLine{at, text})
			}
		}
	}
	return lines
}

// run returns one result for each line.
func (c scriptedCommand) run(t *testing.T, p person, lines []typedLine) (results []scheduledResult) {
	var script, output strings.Builder
	for _, line := range lines {
		if strings.HasPrefix(c.prefix, `\`) {
			fmt.Fprintln(&script, c.prefix, line.at, line.text)
		} else if r := p.try(c.arguments(line)...); r.Code == 0 {
			output.WriteString(r.Stdout)
		} else {
			output.WriteString("{}\n")
		}
	}
	if script.Len() > 0 {
		cmd := p.command("--json")
		cmd.Stdin = strings.NewReader(script.String())
		output.WriteString(proctest.Run(t, cmd).Stdout)
	}
	for object := range strings.Lines(output.String()) {
		var r scheduledResult
		check(t, json.Unmarshal([]byte(object), &r))
		if !strings.Contains(object, `"t":"msg"`) {
			results = append(results, r)
		}
	}
	if len(results) != len(lines) {
		t.Fatalf("%s: got %d results for %d lines:\n%s", c.prefix, len(results), len(lines), &output)
	}
	return results
}

func (c scriptedCommand) arguments(line typedLine) []string {
	args := strings.Fields("--json " + c.prefix)
	switch c.quotes {
	case quoteTime:
		return slices.Concat(args, []string{line.at}, strings.Fields(line.text))
	case quoteLine:
		return append(args, line.at+" "+line.text)
	}
	return append(args, strings.Fields(line.at+" "+line.text)...)
}
