package report

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"parley/core/raft"
	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// A failure report lists events from the causal past of the violation, which consists of the steps that led to it. Not
// all of those steps help the reader. This file prefers steps that involve the entries, terms and numbers in the
// failure message, as well as crashes, elections and lost messages.

// crux returns the steps in which a failure appears, in order. The last one is the step in which it was detected.
func (c *Case) crux() []int {
	t := c.Tape
	r := &c.Result
	if len(r.Report.Findings) > 0 && r.Failure.Rule == r.Report.Findings[0].Rule {
		var steps []int
		for i, e := range r.History.Events {
			if slices.Contains(r.Report.Findings[0].Ops, e.ID) {
				steps = append(steps, t.StepOfLine(i+2)) // lines are numbered from 1, and the first is the header
			}
		}
		slices.Sort(steps)
		if steps = slices.Compact(slices.DeleteFunc(steps, func(s int) bool { return s < 0 })); len(steps) > 0 {
			return steps
		}
	}
	for i := range t.Facts {
		if t.Facts[i].Kind == tape.FactBroken {
			return []int{t.Facts[i].Step}
		}
	}
	return []int{len(t.Steps) - 1}
}

// Line describes one step that led to a failure. Here marks the step in which the failure was detected.
type Line struct {
	Step int
	Text string
	Here bool
}

// storyLines is the maximum number of steps that a failure report lists.
const storyLines = 8

// Story returns the most relevant steps that led to the failure, in chronological order.
func (c *Case) Story() []Line {
	if c.Tape == nil {
		return nil
	}
	t := c.Tape
	crux := c.crux()
	in := t.CausalPast(crux)
	matter := parseMentionedNumbers(c.Result.Failure.Text)
	listed := map[plan.Deviation]bool{}
	for _, d := range c.Result.Plan.Deviations {
		listed[plan.Deviation{Do: d.Do, Saying: d.Saying, Nth: d.Nth}] = true
	}
	firstActor := tape.FirstNamed(c.Result.Failure.Text)
	faults, _ := c.relevantFaults(in, matter)
	aboutState := c.isStateFailure()
	quoted := failureWordsOf(c.Result.Failure.Text)
	quotedStep := c.lastStepAbout(quoted, crux[len(crux)-1])
	type candidate struct {
		step, score int
	}
	var all []candidate
	for i := c.clusterCreationStep(); i <= crux[len(crux)-1]; i++ {
		if first := t.FactsOf(i); len(first) > 0 && first[0].Kind == tape.FactFault && !faults[i] &&
			!slices.Contains(crux, i) {
			continue
		}
		score := 0
		for k := range t.FactsOf(i) {
			f := &t.FactsOf(i)[k]
			n := factScore(f, matter, in[i])

			if aboutState && !changesState(f, matter, firstActor) {
				n = 0
			}
			if n > 0 && f.On == firstActor && firstActor.Kind != 0 {
				n += 30
			}
			score = max(score, n)
			if listed[plan.Deviation{Do: deviationKindOf(f), Saying: f.Say, Nth: f.Nth}] {
				score = max(score, 120)
			}
		}
		switch {
		case slices.Contains(crux, i):
			score += 200
		case i == quotedStep:
			score += 300
		case i == t.Cause(crux[len(crux)-1]) && !t.Dull(i) && !aboutState && !c.isStuck():
			score += 150
		}
		if score > 0 {
			all = append(all, candidate{i, score*len(t.Steps)*4 + i})
		}
	}
	slices.SortFunc(all, func(a, b candidate) int { return cmp.Compare(b.score, a.score) })
	var lines []Line
	told := map[string]int{}
	toldFaults := 0
	for _, a := range all {
		line := Line{Step: a.step, Text: describeStep(t, a.step, matter, quoted), Here: a.step == crux[len(crux)-1]}
		if line.Here && (line.Text == "" || t.Steps[a.step].Name == "heal" || c.isStuck()) {
			line.Text, _ = c.explainedHeadline()
		}
		shape := result.RuleOf("", line.Text)
		if told[shape]++; !line.Here && (told[shape] > 2 || line.Text == "") {
			continue
		}
		if faults[a.step] && c.Was == nil && !line.Here {
			// Keep only the highest-ranked faults, to leave room for their consequences.
			if toldFaults++; toldFaults > storyLines/2 {
				continue
			}
		}
		if lines = append(lines, line); len(lines) == storyLines {
			break
		}
	}
	slices.SortFunc(lines, func(a, b Line) int { return cmp.Compare(a.Step, b.Step) })
	for i := range lines {
		lines[i].Text = c.withNames(lines[i].Text)
	}
	return lines
}

// failureWords holds the words of a failure message, which quotes the request, response or job that broke the rule.
type failureWords map[string]bool

func failureWordsOf(text string) failureWords {
	quoted := failureWords{}
	for _, word := range wordsOf(text) {
		quoted[word] = true
	}
	return quoted
}

func wordsOf(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,;:()[]\n", r) })
}

// describes reports whether a recorded event is a response, a push or a note that the failure quotes. At least three of
// the event's words, and two thirds of them, must occur in the failure.
func (q failureWords) describes(f *tape.Fact) bool {
	if f.Kind != tape.FactReply && f.Kind != tape.FactPush && f.Kind != tape.FactNote {
		return false
	}
	words := wordsOf(f.Text)
	shared := 0
	for _, word := range words {
		if q[word] {
			shared++
		}
	}
	return shared >= 3 && 3*shared >= 2*len(words)
}

// lastStepAbout returns the last step up to the given one with an event that a failure quotes, or -1. A checker often
// fails only when a client or a disk receives the result of that step.
func (c *Case) lastStepAbout(quoted failureWords, upTo int) int {
	for _, f := range slices.Backward(c.factsUpTo(upTo)) {
		if quoted.describes(&f) {
			return f.Step
		}
	}
	return -1
}

// changesState reports whether a recorded event is a fault, a note, the response for an entry that the failure
// mentions, or a start of the first server or client that the failure mentions.
func changesState(f *tape.Fact, m mentionedNumbers, firstActor tape.Who) bool {
	switch f.Kind {
	case tape.FactFault, tape.FactNote:
		return true
	case tape.FactReply:
		return m.hasEntry(f.N, f.N)
	case tape.FactBorn:
		return f.On == firstActor
	}
	return false
}

// mentionedNumbers holds the numbers in a failure message, keyed by the preceding word, such as "entry" or "term".
type mentionedNumbers map[string]map[uint64]bool

func parseMentionedNumbers(text string) mentionedNumbers {
	m := mentionedNumbers{}
	words := wordsOf(text)
	for i, w := range words {
		if n, err := strconv.ParseUint(w, 10, 64); err == nil && i > 0 {
			if m[words[i-1]] == nil {
				m[words[i-1]] = map[uint64]bool{}
			}
			m[words[i-1]][n] = true
		}
	}
	return m
}

func (m mentionedNumbers) hasEntry(from, to uint64) bool {
	for _, word := range []string{"entry", "commit", "position", "at", "applied", "append", "after"} {
		for i := from; i <= to && i < from+1000; i++ {
			if m[word][i] {
				return true
			}
		}
	}
	return false
}

// factScore rates how much a recorded event helps to explain the failure. inCausalPast means that its step is in the
// failure's causal past.
func factScore(f *tape.Fact, m mentionedNumbers, inCausalPast bool) int {
	score := 0
	switch f.Kind {
	case tape.FactBroken:
		return 1000
	case tape.FactFault:
		return 110
	case tape.FactNote:
		score = noteScore(f, m)
	case tape.FactMembers:
		score = 45
		if m.hasEntry(f.N, f.N) {
			score = 95
		}
	case tape.FactGone:
		score = 50
	case tape.FactDied:
		score = 40
	case tape.FactBorn:
		if f.N > 1 && f.On.Kind == 'n' {
			score = 30
		}
	case tape.FactRole:
		score = roleScore(f, m)
	case tape.FactBegun, tape.FactArrived, tape.FactSent:
		score = messageScore(f, m)
	case tape.FactLost:
		if f.N == 0 {
			score = 20
		}
	case tape.FactCommit:
		if m.hasEntry(f.M+1, f.N) {
			score = 45
		}
	case tape.FactAsked, tape.FactReply:
		score = 5
		if f.Kind == tape.FactReply && m.hasEntry(f.N, f.N) {
			score = 25
		}
	case tape.FactPush:
		score = 1
	case tape.FactHeard:
		score = 3
	}
	if inCausalPast && score > 0 {
		score += 25
	}
	return score
}

// noteScore rates a free-text event. It prefers I/O on a file or conversation that the failure mentions, and stages of
// background jobs that were delayed or resumed.
func noteScore(f *tape.Fact, m mentionedNumbers) int {
	words := strings.Fields(f.Text)
	for i := 1; i < len(words); i++ {
		if n, _ := strconv.ParseUint(
			strings.TrimRight(words[i], ",:"), 10, 64,
		); (words[i-1] == "file" || words[i-1] == "conversation") && m[words[i-1]][n] {
			return 85
		}
	}
	if strings.HasPrefix(f.Text, tape.Delayed) || strings.HasPrefix(f.Text, tape.Resumed) {
		return 60
	}
	return 0
}

func roleScore(f *tape.Fact, m mentionedNumbers) int {
	switch raft.RoleKind(f.M) {
	case raft.Leader:
		if m["term"][f.N] {
			return 90
		}
		return 50
	case raft.Candidate:
		return 8
	}
	return 0
}

func messageScore(f *tape.Fact, m mentionedNumbers) (score int) {
	inTerm := m["term"][uint64(f.Say.Term)]
	switch {
	case strings.HasPrefix(f.Say.Kind, "vote") && inTerm:
		return 5
	case f.Say.Kind == raft.TimeoutNow.String():
		return 45
	case f.Last > 0 && m.hasEntry(uint64(f.Say.Index), f.Last):
		score = 30
		if f.Kind == tape.FactBegun && inTerm {
			score += 25
		}
	}
	if f.N > 0 && f.Kind != tape.FactBegun {
		score += 15
	}
	return score
}

// deviationKindOf returns the kind of planned packet or disk deviation that a recorded event may correspond to, or "".
func deviationKindOf(f *tape.Fact) plan.Accident {
	switch f.Kind {
	case tape.FactLost:
		return plan.Lose
	case tape.FactKept:
		return plan.Keep
	case tape.FactSent:
		return [...]plan.Accident{plan.Slow, plan.Double, plan.Late}[f.N]
	case tape.FactBegun:
		return plan.Slow
	}
	return ""
}

// describeStep describes a step in one sentence, using its three most relevant facts.
func describeStep(t *tape.Tape, step int, m mentionedNumbers, quoted failureWords) string {
	type part struct {
		text  string
		score int
		place int
	}
	var parts []part
	facts := factsToDescribe(t, step)
	who := t.WhoOf(step)
	if len(facts) > 0 && facts[0].On.Kind != 0 {
		who = facts[0].On
	}
	if len(facts) > 0 && (facts[0].Kind == tape.FactFault || facts[0].Kind == tape.FactHealed) {
		who = tape.Who{}
	}
	fails := slices.ContainsFunc(t.FactsOf(step), func(f tape.Fact) bool { return f.Kind == tape.FactBroken })
	for i := range facts {
		f := &facts[i]
		text := f.Words() + describeVoters(t, f, step) + explainFaultFact(f)
		if f.On.Kind != 0 && f.On != who {
			text = f.On.String() + " " + text
		}
		score := factScore(f, m, false)
		if i == 0 && f.Kind == tape.FactArrived { // this arrival triggered the step
			score += 100
		}
		if quoted.describes(f) {
			score += 200
		}
		if fails && isAckOfMentionedEntry(f, m) {
			score += 50
		}
		parts = append(parts, part{text, score, i})
	}
	slices.SortStableFunc(parts, func(a, b part) int { return cmp.Compare(b.score, a.score) })
	parts = parts[:min(len(parts), 3)]
	slices.SortFunc(parts, func(a, b part) int { return cmp.Compare(a.place, b.place) })
	var texts []string
	for _, p := range parts {
		if !slices.Contains(texts, p.text) {
			texts = append(texts, p.text)
		}
	}
	if len(texts) == 0 {
		return ""
	}
	text := strings.Join(texts, "; ")
	if who.Kind != 0 {
		text = who.String() + " " + text
	}
	return describe.OneLine(text)
}

// isAckOfMentionedEntry reports whether a recorded event is a follower's response about an entry that the failure
// mentions.
func isAckOfMentionedEntry(f *tape.Fact, m mentionedNumbers) bool {
	leaves := f.Kind == tape.FactSent || f.Kind == tape.FactLost
	return leaves && f.Say.Kind == raft.AppendReply.String() && m["entry"][uint64(f.Say.Index)]
}

// factsToDescribe returns the recorded events of a step that belong in its description. It merges a packet that was
// sent to several recipients into one event, and omits events that others imply.
func factsToDescribe(t *tape.Tape, step int) []tape.Fact {
	var out []tape.Fact
	leads := false
	asks := false
	for _, f := range t.FactsOf(step) {
		leads = leads || (f.Kind == tape.FactRole && raft.RoleKind(f.M) == raft.Leader)
		asks = asks || f.Kind == tape.FactCall
	}
	for _, f := range t.FactsOf(step) {
		switch {
		case f.Words() == "", f.Kind == tape.FactTook, f.Kind == tape.FactBroken, f.Kind == tape.FactApplied,
			f.Kind == tape.FactMark:
			continue
		case leads && (f.Kind == tape.FactArrived || f.Kind == tape.FactNote), asks && f.Kind == tape.FactAsked:
			continue
		}
		n := len(out)
		bothSent := n > 0 && f.Kind == tape.FactSent && out[n-1].Kind == tape.FactSent
		if bothSent && out[n-1].Packet() == f.Packet() && f.N == 0 {
			// Insert the recipient before any trailing remark.
			out[n-1].Text = strings.TrimSuffix(out[n-1].Text, f.Text) + ", " + f.To.String() + f.Text
			continue
		}
		out = append(out, f)
	}
	return out
}

// explainFaultFact explains a fault whose name may not be obvious. It returns "" for other recorded events.
func explainFaultFact(f *tape.Fact) string {
	if f.Kind != tape.FactFault || f.Text == string(plan.Crash) {
		return ""
	}
	family, sentence := ExplainFault(plan.FaultKind(f.Text), f.To.String())
	return textIf(family != "", " ("+strings.TrimSuffix(sentence, ".")+")")
}

// describeVoters returns a phrase that lists the servers which elected a new leader. It returns "" for other recorded
// events.
func describeVoters(t *tape.Tape, f *tape.Fact, step int) string {
	if f.Kind != tape.FactRole || raft.RoleKind(f.M) != raft.Leader {
		return ""
	}
	return " with votes from " + joinNames(votersInElection(t, f, step))
}

func votersInElection(t *tape.Tape, f *tape.Fact, step int) []string {
	by := []string{f.On.String()}
	for i := t.Steps[step].Facts; i >= 0; i-- {
		g := &t.Facts[i]
		if g.Kind == tape.FactRole && g.On == f.On && g.N < f.N {
			break
		}
		if g.Kind == tape.FactArrived && g.On == f.On && g.Say.Kind == raft.VoteReply.String() &&
			uint64(g.Say.Term) == f.N {
			if name := g.To.String(); !slices.Contains(by, name) {
				by = append(by, name)
			}
		}
	}
	slices.Sort(by)
	return by
}
