package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// A generated run has dozens of faults, and few of them are related to its failure. Only shrinking can prove which.
// Until then, the failure report guesses from each fault's target and time.

// faultRecoveryTime is how long a fault can have effects after it has ended, which allows for an election and for
// catching up.
const faultRecoveryTime = time.Second

// relevantFaults returns the steps of the faults that may be relevant to the failure, and the total number of faults.
// In a shrunk plan, all faults are relevant. Otherwise a fault is relevant if it hit a server or client that the
// failure mentions, and had a lasting effect, was active when the failure began, or caused the last restart. A
// temporary fault is also relevant if it was active then and is in the failure's causal past.
func (c *Case) relevantFaults(causalPast []bool, matter mentionedNumbers) (steps map[int]bool, all int) {
	t := c.Tape
	failure := c.Result.Failure
	named := c.mentionedActors()
	moments := c.failureTimes(matter)
	healed := time.Duration(plan.MaxChaos)
	if i := slices.IndexFunc(t.Facts, func(f tape.Fact) bool { return f.Kind == tape.FactHealed }); i >= 0 {
		healed = t.Steps[t.Facts[i].Step].At
	}
	aboutServers := slices.ContainsFunc(named, func(w tape.Who) bool { return w.Kind == 'n' })
	aboutState := c.isStateFailure()
	founding := c.clusterCreationStep()
	steps = map[int]bool{}
	for i := range t.Facts {
		f := &t.Facts[i]
		if f.Kind != tape.FactFault {
			continue
		}
		if f.N == 0 { // a step of the run's final phase
			steps[f.Step] = true
			continue
		}
		all++
		at := t.Steps[f.Step].At
		until := min(at+time.Duration(f.M), healed) + faultRecoveryTime
		wasOn := slices.ContainsFunc(moments, func(m time.Duration) bool { return at <= m && m <= until })
		direct := slices.Contains(named, f.To)
		struckThem := direct || (f.To.Kind == 0 && aboutServers)
		switch kind := plan.FaultKind(f.Text); {
		case f.Step < founding:
		case c.Was != nil:
			steps[f.Step] = true
		case kind == plan.ClockJump || kind == plan.ClockFreeze:
			// Wall clocks affect little, apart from things like the expiry of a join token.
		case c.causedLastRestart(f, named):
			steps[f.Step] = true
		case aboutState:
		case f.Lasting && (direct || failure.Checker == "configuration"),
			wasOn && !f.Lasting && (struckThem || causalPast[f.Step]):
			steps[f.Step] = true
		}
	}
	return steps, all
}

// clusterCreationStep returns the step that created the cluster which has failed. Nothing before it is relevant to the
// failure.
func (c *Case) clusterCreationStep() int {
	i := slices.IndexFunc(c.Tape.Facts, func(f tape.Fact) bool {
		return f.Kind == tape.FactFault && f.Text == tape.Founded
	})
	if i < 0 || failedInHistory(&c.Result) {
		return 0
	}
	return c.Tape.Facts[i].Step
}

// isStateFailure reports whether the failure is in the state that results from the committed entries. It is then
// irrelevant how they were committed.
func (c *Case) isStateFailure() bool {
	f := c.Result.Failure
	return strings.Contains(f.Text, "the first row that differs") ||
		(!failedInHistory(&c.Result) && len(f.Entries) > 0 && len(c.mentionedActors()) == 0)
}

// causedLastRestart reports whether a fault has crashed a server that the failure mentions, and that server has
// restarted at most once since.
func (c *Case) causedLastRestart(fault *tape.Fact, named []tape.Who) bool {
	return slices.ContainsFunc(c.Tape.FactsOf(fault.Step), func(died tape.Fact) bool {
		if died.Kind != tape.FactDied || !slices.Contains(named, died.On) {
			return false
		}
		starts := 0
		for _, f := range c.Tape.Facts[c.Tape.Steps[fault.Step].Facts:] {
			if f.Kind == tape.FactBorn && f.On == died.On {
				starts++
			}
		}
		return starts < 2
	})
}

// mentionedActors returns the servers and clients that the failure mentions.
func (c *Case) mentionedActors() (list []tape.Who) {
	head, rest := c.rawHeadline()
	// A liveness failure has a line for every server, including the healthy ones.
	if c.Result.Failure.Checker == "liveness" {
		rest = slices.DeleteFunc(rest, func(line string) bool {
			return !strings.Contains(line, "neither") && !strings.Contains(line, "; it ")
		})
		for i := range rest {
			rest[i], _, _ = strings.Cut(rest[i], " ")
		}
	}
	// Ignore the lines that only list disks for comparison.
	rest = slices.DeleteFunc(rest, func(line string) bool { return strings.Contains(line, "those of [") })
	for _, word := range strings.Fields(head + " " + strings.Join(rest, " ")) {
		if who := tape.FirstNamed(word); who.Kind != 0 && !strings.ContainsAny(word, `."`) &&
			!slices.Contains(list, who) {
			list = append(list, who)
		}
	}
	return list
}

// failureTimes returns the times at which the failure appeared, and at which an entry that it mentions was first saved.
func (c *Case) failureTimes(matter mentionedNumbers) []time.Duration {
	var list []time.Duration
	for _, step := range c.crux() {
		list = append(list, c.Tape.Steps[step].At)
	}
	saved := func(f tape.Fact) bool {
		return f.Kind == tape.FactBegun && f.Last > 0 && matter.hasEntry(uint64(f.Say.Index), f.Last)
	}
	if i := slices.IndexFunc(c.Tape.Facts, saved); i >= 0 {
		list = append(list, c.Tape.Steps[c.Tape.Facts[i].Step].At)
	}
	return list
}

// repeatedMessageWindow is how far back repeatedMessages looks.
const repeatedMessageWindow = 3 * time.Second

// isStuck reports whether the run failed for lack of progress after all faults had healed.
func (c *Case) isStuck() bool {
	return c.Result.Failure.Checker == "liveness" && slices.ContainsFunc(c.Tape.Facts, func(f tape.Fact) bool {
		return f.Kind == tape.FactHealed
	})
}

// repeatedMessages describes the messages that servers kept sending to each other at the end of a stuck run, except for
// the kinds that healthy servers also repeat.
func (c *Case) repeatedMessages() (lines []string) {
	type said struct {
		from         tape.Who
		kind, remark string
	}
	var order []said
	times := map[said]int{}
	to := map[said][]string{}
	last := map[said]*tape.Fact{}
	t := c.Tape
	for i := range t.Facts {
		f := &t.Facts[i]
		routine := slices.Contains([]string{"heartbeat", "presence", "append", "append-reply", "read-index",
			"read-index-reply"}, f.Say.Kind) ||
			(f.Say.Kind == "files" && f.Text == "")
		if f.Kind != tape.FactSent || routine || t.Steps[f.Step].At < c.Result.Failure.At-repeatedMessageWindow {
			continue
		}
		s := said{f.On, f.Say.Kind, f.Text}
		if times[s]++; times[s] == 1 {
			order = append(order, s)
		}
		last[s] = f
		if !slices.Contains(to[s], f.To.String()) {
			to[s] = append(to[s], f.To.String())
		}
	}
	for _, s := range order {
		if times[s] >= 3*len(to[s]) && len(lines) < 6 {
			slices.Sort(to[s])
			lines = append(lines, fmt.Sprintf("%v sends %s to %s%s, %d times in the last %v",
				s.from, last[s].Packet(), strings.Join(to[s], ", "), s.remark, times[s], repeatedMessageWindow))
		}
	}
	return lines
}
