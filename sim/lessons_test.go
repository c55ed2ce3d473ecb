package sim

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// logView is a server's log at one moment, as the picture has it.
type logView struct {
	entries         []playedEntry // oldest first
	durable, commit int
	until           int64 // the next change of its entries
}

func (p *played) logAt(server string, at int64) (l logView) {
	place := -1
	for _, c := range p.LogChanges[server] {
		if c.T <= at {
			place = c.L
			l = logView{durable: c.D, commit: c.C}
		} else if c.L != place {
			l.until = c.T
			break
		}
	}
	for ; place >= 0; place = p.Entries[place].P {
		l.entries = append(l.entries, p.Entries[place])
	}
	slices.Reverse(l.entries)
	return l
}

func (l logView) last() (e playedEntry) {
	if n := len(l.entries); n > 0 {
		e = l.entries[n-1]
	}
	return e
}

func (l logView) has(index, term int) bool {
	return slices.ContainsFunc(l.entries, func(e playedEntry) bool { return e.I == index && e.M == term })
}

// copies says for each server how it holds a message: "-" not at all, in "memory", on "disk", or "committed".
func (p *played) copies(body string, at int64) string {
	var all []string
	for _, server := range []string{"n1", "n2", "n3"} {
		l := p.logAt(server, at)
		switch i := slices.IndexFunc(l.entries, func(e playedEntry) bool {
			return e.C >= 0 && p.Calls[e.C].Body == body
		}); {
		case i < 0:
			all = append(all, "-")
		case l.entries[i].I > l.durable:
			all = append(all, "memory")
		case l.entries[i].I > l.commit:
			all = append(all, "disk")
		default:
			all = append(all, "committed")
		}
	}
	return strings.Join(all, " ")
}

// stepsOf returns what the page tells of a message, with the faults and the cluster's events, in the order of time.
func (p *played) stepsOf(body string) []playedHop {
	steps := slices.Clone(p.Cluster)
	for _, f := range p.Faults {
		steps = append(steps, playedHop{At: f.From, Text: f.Text})
	}
	for _, c := range p.Calls {
		if c.Body == body {
			steps = append(steps, c.Hops...)
		}
	}
	slices.SortStableFunc(steps, func(a, b playedHop) int { return int(a.At - b.At) })
	return steps
}

// whyNot says what speaks against some evidence, or returns "". Each part of it is the piece of a step that follows the
// one before, and may end with " => " and the copies of the message at that step.
func (p *played) whyNot(body string, evidence []string) string {
	steps := p.stepsOf(body)
	for _, part := range evidence {
		text, copies, _ := strings.Cut(part, " => ")
		i := slices.IndexFunc(steps, func(h playedHop) bool { return strings.Contains(h.Text, text) })
		if i < 0 {
			return fmt.Sprintf("no later step says %q", text)
		}
		if got := p.copies(body, steps[i].At); copies != "" && got != copies {
			return fmt.Sprintf("at %q the copies are %q, want %q", text, got, copies)
		}
		steps = steps[i+1:]
	}
	return ""
}

// lessonEvidence has a row for each sentence of each lesson. A row without evidence is for an
// instruction, or a rule of Raft.
var lessonEvidence = map[string][]struct {
	sentence string // its beginning
	evidence []string
}{
	"calm": {
		{"Three servers elect a leader", []string{"n1 is elected for term 1", "ada sends it", "feed of bob"}},
		{"Press Play", []string{"n1, as leader => memory - -", "n1 commits entry 6 => committed disk disk"}},
		{"Then choose a moment", nil},
		{"The leader acknowledges a message only", []string{"on disk at n1, n2 and n3", "acknowledgement from n1"}},
		{"The lessons show", nil},
	},
	"next-leader": {
		{"n1 is cut off for a moment",
			[]string{"n1 is cut off", "ada sends it", "work again => - committed committed"}},
		{"The leader responds once two",
			[]string{"on disk at n2 and n3 => - committed disk", "acknowledgement from n2", "n2 crashes"}},
		{"A new leader needs two", []string{"n1 asks for votes in a pre-vote, and n3 refuses => - disk committed"}},
		{"As a result, n1 cannot win", []string{"n2 crashes", "n3 is elected for term 2", "The log of n3 has it"}},
		{"The majority that stores", []string{"on disk at n2 and n3", "by n1 and n3"}},
		{"Every later leader", []string{"n3 is elected => - disk committed"}},
	},
	"leader-dies": {
		{"The leader replicates", []string{"n2, as leader", "n2 crashes", "n3 has got entry 5", "n1 has got entry 5"}},
		{"The next leader has the message, but", []string{"n1 is elected for term 2 => disk disk disk",
			"n1 adds an empty entry of its own, entry 6 of term 2",
			"n1 commits its own entry 6 of term 2 => committed disk disk"}},
		{"ada cannot know", []string{"as its request 2", "n2 crashes", "again, to n1, still as its request 2",
			"acknowledgement"}},
		{"The new leader recognizes", []string{"from n1, which recognizes the retry by its number", "feed of bob"}},
		{"An entry from an earlier term", []string{"That commits all before it, and so entry 5 of term 1"}},
		{"A retry keeps its number", []string{"still as its request 2", "repeats the recorded answer"}},
	},
	"minority-cut-off": {
		{"The leader is cut off", []string{"n2 is elected for term 1", "n2 is cut off from the other servers"}},
		{"It still writes", []string{"n2 is cut off", "n2, as leader", "is elected for term 2 => - disk -"}},
		{"The majority elects",
			[]string{"n1 is elected for term 2, by n1 and n3", "again, to n1", "acknowledgement from n1"}},
		{"When the network recovers", []string{"work again", "n2 drops its uncommitted entry 5 of term 1"}},
		{"A leader without a majority", []string{"work again => committed disk committed"}},
		{"It acknowledges nothing",
			[]string{"lacks it, but it was not acknowledged", "ada hears that n2 is not the leader"}},
	},
	"power-cut": {
		{`"Lunch?" is acknowledged`,
			[]string{"acknowledgement", "lose power => disk disk disk", "The log of n1 has it"}},
		{`"Yes, at noon" is still in transit`, []string{"It does not arrive", "lose power => - - -"}},
		{"It waits in bob's outbox",
			[]string{"lose power", "more attempts", "restarts", "still as its request 2", "acknowledgement"}},
		{"After the acknowledgement",
			[]string{"n1 commits entry 8, which is on disk at n1 and n2", "acknowledgement"}},
		{"Until then", []string{"bob sends it again => - - -", "is elected for term 2"}},
	},
	"slow-disks": {
		{"All three servers have",
			[]string{"n1's disk hangs", "n3's disk hangs", "n1 has got entry 5 => memory disk memory",
				"n1 crashes => - disk memory", "acknowledgement"}},
		{"Then all servers crash",
			[]string{"n1 crashes", "n3 crashes", "n2 crashes", "n1 restarts",
				"n3 restarts => - disk -", "n2 restarts"}},
		{"Nothing was acknowledged", []string{"n2 crashes", "more attempts, and none has arrived", "ada sends it again",
			"it was not acknowledged", "acknowledgement from n1"}},
		{"Only copies on disk count", []string{"n3 crashes => - disk -"}},
		{"Had the leader counted", []string{"The log of n1 lacks it", "n2 drops its uncommitted entry 5 of term 1"}},
	},
}

var (
	sentenceEnd = regexp.MustCompile(`\.( |$)`)
	quotedBody  = regexp.MustCompile(`"([^"]+)"`)
)

// The run of each lesson bears out each sentence of its text and its conclusion, and both people get each message once.
func TestLessonsShowWhatTheySay(t *testing.T) {
	for name := range strings.FieldsSeq(lessonNames) {
		p, err := click(lesson(name), "null")
		if err != nil || !p.Passed || p.Lesson.Conclusion == "" || p.Lesson.Changed {
			t.Fatalf("%s: %v, %+v\n%s", name, err, p.Lesson, p.Card)
		}
		text := strings.Join(append(p.Lesson.Text, p.Lesson.Conclusion), " ")
		sentences := sentenceEnd.Split(strings.TrimSuffix(text, "."), -1)
		rows := lessonEvidence[name]
		if len(rows) != len(sentences) {
			t.Fatalf("%s has %d sentences, and lessonEvidence has %d rows for it", name, len(sentences), len(rows))
		}
		body := "Lunch?" // a sentence is about the message that was quoted last
		for i, row := range rows {
			if quoted := quotedBody.FindStringSubmatch(sentences[i]); quoted != nil {
				body = quoted[1]
			}
			if !strings.HasPrefix(sentences[i], row.sentence) {
				t.Errorf("%s: lessonEvidence has %q in the place of %q", name, row.sentence, sentences[i])
			}
			if why := p.whyNot(body, row.evidence); why != "" {
				t.Errorf("%s says %q, but %s:\n%v", name, sentences[i], why, p.stepsOf(body))
			}
		}
		for _, c := range p.Calls {
			way := fmt.Sprint(c.Hops)
			once := strings.Count(way, "feed of ada") == 1 && strings.Count(way, "feed of bob") == 1
			if c.Body != "" && (!once || c.Outcome != "acknowledged") {
				t.Errorf("%s: %q is %s: %s", name, c.Body, c.Outcome, way)
			}
		}
		checkSteps(t, name, &p)
	}
}

// stepRules say what the logs must hold when a step says something. n has the numbers of its match, and log is that of
// server n[1] after the step.
var stepRules = []struct {
	says  *regexp.Regexp
	holds func(before, log, next logView, n []int) bool
}{
	// Counting copies commits only an entry of the leader's term.
	{regexp.MustCompile(`n(\d+) commits entry (\d+), which`), func(_, log, _ logView, n []int) bool {
		// 0: it has crashed in the same step
		return log.commit == 0 || (log.commit >= n[2] && log.has(n[2], log.last().M))
	}},
	{regexp.MustCompile(`n(\d+) commits its own entry (\d+) of term (\d+), .* so entry (\d+) of term (\d+)`),
		func(_, log, _ logView, n []int) bool {
			hasBoth := log.has(n[2], n[3]) && log.has(n[4], n[5])
			return log.commit == 0 || (log.commit == n[2] && hasBoth && n[5] < n[3])
		}},
	{regexp.MustCompile(`n(\d+) adds an empty entry of its own, entry (\d+) of term (\d+)`),
		func(_, log, _ logView, n []int) bool {
			return log.has(n[2], n[3]) && strings.Contains(log.last().X, "begins its term")
		}},
	{regexp.MustCompile(`The log of n(\d+) has it, as entry (\d+) of term (\d+)`),
		func(_, log, _ logView, n []int) bool { return log.has(n[2], n[3]) }},
	{regexp.MustCompile(`n(\d+) (?:drops its uncommitted|loses) entry (\d+) of term (\d+)`),
		func(_, log, next logView, n []int) bool { // a snapshot replaces the log in memory only when it is on disk
			return !log.has(n[2], n[3]) || !next.has(n[2], n[3])
		}},
	{regexp.MustCompile(`n(\d+) refuses: .* its own at entry (\d+) of term (\d+)`),
		func(before, log, _ logView, n []int) bool { // a server that wakes takes many packets in one step
			endsThere := func(l logView) bool { return l.last().I == n[2] && l.last().M == n[3] }
			isAddedAndReplaced := before.last().M == n[3] && before.last().I < n[2] && log.last().M > n[3]
			return endsThere(before) || endsThere(log) || isAddedAndReplaced
		}},
}

var disksOfCommit = regexp.MustCompile(`entry (\d+)(?: of term \d+)?, which is on disk at ([^.]+)\.`)

// checkSteps compares the words of all steps with the logs that stand beside them.
func checkSteps(t *testing.T, name string, p *played) {
	steps := slices.Clone(p.Cluster)
	for _, c := range p.Calls {
		steps = append(steps, c.Hops...)
	}
	for _, h := range steps {
		for _, rule := range stepRules {
			n := numbersOf(rule.says.FindStringSubmatch(h.Text))
			if n == nil {
				continue
			}
			server := fmt.Sprint("n", n[1])
			log := p.logAt(server, h.At)
			if !rule.holds(p.logAt(server, h.At-1), log, p.logAt(server, max(log.until, h.At)), n) {
				t.Errorf("%s: at %d a step says %q, but that log ends at %+v, commit %d",
					name, h.At, h.Text, log.last(), log.commit)
			}
		}
		if m := disksOfCommit.FindStringSubmatch(h.Text); m != nil {
			for _, server := range regexp.MustCompile(`n\d+`).FindAllString(m[2], -1) {
				if durable := p.logAt(server, h.At).durable; durable < numbersOf(m)[1] {
					t.Errorf("%s: at %d a step says %q, but %s has only %d entries on disk",
						name, h.At, h.Text, server, durable)
				}
			}
		}
		if strings.Contains(h.Text, "Raft forbids") {
			t.Errorf("%s: %s", name, h.Text)
		}
	}
}

func numbersOf(match []string) (numbers []int) {
	for _, text := range match {
		n, _ := strconv.Atoi(text) // the whole match gives 0
		numbers = append(numbers, n)
	}
	return numbers
}

// Evidence is refused if it is out of order, or if the logs hold something else.
func TestWrongEvidenceIsRefused(t *testing.T) {
	p, err := click(lesson("leader-dies"), "null")
	if err != nil {
		t.Fatal(err)
	}
	for _, evidence := range [][]string{
		{"acknowledgement", "n2 crashes"}, {"is elected for term 2 => committed disk disk"},
	} {
		if p.whyNot("Lunch?", evidence) == "" {
			t.Errorf("%q is accepted", evidence)
		}
	}
}

// A log shows what its disk still holds: nothing after a wipe.
func TestWipedLogIsEmpty(t *testing.T) {
	p, err := click(`{"chaos":"2s","faults":[{"kind":"wipe","on":"n1","at":"1s","for":"500ms"}]}`, "null")
	if err != nil {
		t.Fatal(err)
	}
	at := p.Faults[0].From
	if before, after := p.logAt("n1", at-1).entries, p.logAt("n1", at).entries; len(before) == 0 || len(after) > 0 {
		t.Errorf("the log goes from %v to %v", before, after)
	}
}

// Any edit takes a lesson's text and conclusion out of its plan, so a saved plan does not tell them
// either. Other notes stay.
func TestEditedLessonLosesItsText(t *testing.T) {
	for _, edit := range []string{`{"do":"crash","at":"1s","for":"1s","on":"n2"}`, `{"do":"remove","fault":"2"}`,
		`{"do":"send","at":"1s","on":"c0","to":"c1","text":"Hi"}`} {
		p, err := click(lesson("next-leader"), edit, "null")
		l := p.Lesson
		keepsText := l.Conclusion != "" || strings.Contains(p.Plan, "cannot win")
		if err != nil || !l.Changed || l.Title != "The next leader has the message" || keepsText {
			t.Errorf("%s: %v, %+v", edit, err, l)
		}
	}
	p, err := click(`{"note":"my world","chaos":"1s"}`, `{"do":"crash","at":"0.5s","for":"1s","on":"n2"}`)
	if err != nil || p.Lesson.Changed || !strings.Contains(p.Plan, `"my world"`) {
		t.Errorf("%v, %+v", err, p.Lesson)
	}
}
