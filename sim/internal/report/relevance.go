package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// A generated world has dozens of faults, and few of them have to do with its failure. Only shrinking can prove which.
// Until then a card goes by whom a fault struck, and when.

// aftermath is how long a fault that is over may still show: an election, and catching up.
const aftermath = time.Second

// relevantFaults returns the steps of the faults that may bear on the failure, and how many faults there were. In a
// plan that was shrunk all do. Otherwise a fault does if it struck somebody whom the failure names, and then lasted,
// was on when the failure began, or ended the life before the one that fails. If the failure names no server, a fault
// must be on and in its causal past.
func (c *Case) relevantFaults(causalPast []bool, matter matters) (steps map[int]bool, all int) {
	t := c.Tape
	failure := c.Result.Failure
	named := c.named()
	moments := c.moments(matter)
	healed := time.Duration(plan.MaxChaos)
	if i := slices.IndexFunc(t.Facts, func(f tape.Fact) bool { return f.Kind == tape.FactHealed }); i >= 0 {
		healed = t.Steps[t.Facts[i].Step].At
	}
	aboutServers := slices.ContainsFunc(named, func(w tape.Who) bool { return w.Kind == 'n' })
	aboutState := c.aboutState()
	founding := c.founding()
	steps = map[int]bool{}
	for i := range t.Facts {
		f := &t.Facts[i]
		if f.Kind != tape.FactFault {
			continue
		}
		if f.N == 0 { // a step of the epilogue
			steps[f.Step] = true
			continue
		}
		all++
		at := t.Steps[f.Step].At
		until := min(at+time.Duration(f.M), healed) + aftermath
		wasOn := slices.ContainsFunc(moments, func(m time.Duration) bool { return at <= m && m <= until })
		direct := slices.Contains(named, f.To)
		struckThem := direct || (f.To.Kind == 0 && aboutServers)
		switch kind := plan.FaultKind(f.Text); {
		case f.Step < founding:
		case c.Was != nil:
			steps[f.Step] = true
		case kind == plan.ClockJump || kind == plan.ClockFreeze:
			// a wall clock decides little, such as the end of a join token
		case c.endedLastLife(f, named):
			steps[f.Step] = true
		case aboutState:
		case f.Lasting && (direct || failure.Checker == "configuration"),
			wasOn && !f.Lasting && (struckThem || causalPast[f.Step]):
			steps[f.Step] = true
		}
	}
	return steps, all
}

// founding is the step with which the cluster began that has failed. Nothing before it bears on the failure.
func (c *Case) founding() int {
	i := slices.IndexFunc(c.Tape.Facts, func(f tape.Fact) bool {
		return f.Kind == tape.FactFault && f.Text == tape.Founded
	})
	if i < 0 || c.Result.Failure.Checker == "history" {
		return 0
	}
	return c.Tape.Facts[i].Step
}

// aboutState says that the failure lies in what committed entries come to. How they came to be committed
// does not matter then.
func (c *Case) aboutState() bool {
	f := c.Result.Failure
	return strings.Contains(f.Text, "the first row that differs") ||
		(f.Checker != "history" && len(f.Entries) > 0 && len(c.named()) == 0)
}

// endedLastLife says that a fault has crashed a server that the failure names, and that this has been
// started only once since.
func (c *Case) endedLastLife(fault *tape.Fact, named []tape.Who) bool {
	return slices.ContainsFunc(c.Tape.FactsOf(fault.Step), func(died tape.Fact) bool {
		if died.Kind != tape.FactDied || !slices.Contains(named, died.On) {
			return false
		}
		lives := 0
		for _, f := range c.Tape.Facts[c.Tape.Steps[fault.Step].Facts:] {
			if f.Kind == tape.FactBorn && f.On == died.On {
				lives++
			}
		}
		return lives < 2
	})
}

// named lists the servers and clients that the failure is about.
func (c *Case) named() (list []tape.Who) {
	head, rest := c.said()
	if c.Result.Failure.Checker == "liveness" { // it has a line for every server, also for those that are well
		rest = slices.DeleteFunc(rest, func(line string) bool {
			return !strings.Contains(line, "neither") && !strings.Contains(line, "; it ")
		})
		for i := range rest {
			rest[i], _, _ = strings.Cut(rest[i], " ")
		}
	}
	// disks that are compared
	rest = slices.DeleteFunc(rest, func(line string) bool { return strings.Contains(line, "those of [") })
	for _, word := range strings.Fields(head + " " + strings.Join(rest, " ")) {
		if who := tape.FirstNamed(word); who.Kind != 0 && !strings.ContainsAny(word, `."`) &&
			!slices.Contains(list, who) {
			list = append(list, who)
		}
	}
	return list
}

// moments are when the failure showed, and when an entry that it names was first saved.
func (c *Case) moments(matter matters) []time.Duration {
	var list []time.Duration
	for _, step := range c.crux() {
		list = append(list, c.Tape.Steps[step].At)
	}
	saved := func(f tape.Fact) bool {
		return f.Kind == tape.FactBegun && f.Last > 0 && matter.entry(uint64(f.Say.Index), f.Last)
	}
	if i := slices.IndexFunc(c.Tape.Facts, saved); i >= 0 {
		list = append(list, c.Tape.Steps[c.Tape.Facts[i].Step].At)
	}
	return list
}

// loopWindow is how far back repeats looks.
const loopWindow = 3 * time.Second

// stuck says that the world has failed for want of progress, after all had healed.
func (c *Case) stuck() bool {
	return c.Result.Failure.Checker == "liveness" && slices.ContainsFunc(c.Tape.Facts, func(f tape.Fact) bool {
		return f.Kind == tape.FactHealed
	})
}

// repeats lists what servers kept saying to each other at the end of a world that is stuck, but for what
// healthy ones say, too.
func (c *Case) repeats() (lines []string) {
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
		if f.Kind != tape.FactSent || routine || t.Steps[f.Step].At < c.Result.Failure.At-loopWindow {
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
				s.from, last[s].Packet(), strings.Join(to[s], " "), s.remark, times[s], loopWindow))
		}
	}
	return lines
}
