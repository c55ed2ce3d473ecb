package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// A failure report lists the last steps before the failure, and its "related" lines cover the entries about the
// accounts and rooms in the failure. The cause may be in neither: a client may have crashed, a server may have been
// upgraded, or another command may have used the same address. This file finds such events for the "earlier" lines.

// earlierEvent is one "earlier" line of a failure report.
type earlierEvent struct {
	at   time.Duration
	text string
}

// The maximum number of lines for each kind of earlier event.
const (
	maxRelatedLines = 3
	maxCrashLines   = 2
	maxVersionLines = 1
)

// earlierEventLines returns the lines for earlier events that are related to the failure, oldest first.
func (c *Case) earlierEventLines() (lines []string) {
	if c.Tape == nil || len(c.Tape.Steps) == 0 {
		return nil
	}
	crux := c.crux()
	last := crux[len(crux)-1]
	involved := c.involvedActors(crux)
	events := slices.Concat(c.relatedEntries(), lastEvents(c.clientCrashes(involved, last), maxCrashLines),
		lastEvents(c.versionChanges(involved, last), maxVersionLines))
	slices.SortStableFunc(events, func(a, b earlierEvent) int { return cmp.Compare(a.at, b.at) })
	for _, e := range events {
		lines = append(lines, describe.Seconds(e.at)+"  "+e.text)
	}
	return lines
}

func lastEvents(events []earlierEvent, n int) []earlierEvent { return events[max(0, len(events)-n):] }

// involvedActors returns the servers and clients that take the steps in which the failure appears, and those that its
// text and entries mention, directly or through a device or an account.
func (c *Case) involvedActors(crux []int) (list []tape.Who) {
	head, rest := c.rawHeadline()
	list = tape.MentionedActors(c.Tape, strings.Join(slices.Concat([]string{head}, rest, c.Result.Failure.Entries), "\n"))
	for _, step := range crux {
		list = append(list, c.Tape.WhoOf(step))
		for _, f := range c.Tape.FactsOf(step) {
			if f.Kind == tape.FactReply {
				list = append(list, f.To)
			}
		}
	}
	return list
}

// relatedEntries returns the most relevant entries that share a value with the failure, and the entries of upgrades.
func (c *Case) relatedEntries() (events []earlierEvent) {
	o := tape.OutlineOf(c.Tape)
	for _, r := range slices.Concat(o.Related[:min(len(o.Related), maxRelatedLines)], o.Upgrades) {
		events = append(events, earlierEvent{r.At, fmt.Sprintf("entry %d, %s: %s", r.Index, r.Why, r.Text)})
	}
	return events
}

func (c *Case) factsUpTo(step int) []tape.Fact {
	t := c.Tape
	return t.Facts[t.Steps[min(c.clusterCreationStep(), step)].Facts : t.Steps[step].Facts+len(t.FactsOf(step))]
}

// clientCrashes describes when the involved clients crashed, what they had last requested, and when they restarted.
func (c *Case) clientCrashes(involved []tape.Who, last int) (events []earlierEvent) {
	asked := map[tape.Who]string{}
	down := map[tape.Who]int{} // index in events, plus 1
	for _, f := range c.factsUpTo(last) {
		if f.On.Kind != 'c' || !slices.Contains(involved, f.On) {
			continue
		}
		switch at := c.Tape.Steps[f.Step].At; {
		case f.Kind == tape.FactAsked:
			asked[f.On] = ", after its request to " + describe.CutTo(f.Text, 100)
		case f.Kind == tape.FactDied:
			events = append(events, earlierEvent{at, fmt.Sprintf("%v's client crashes%s", f.On, asked[f.On])})
			down[f.On] = len(events)
		case f.Kind == tape.FactBorn && down[f.On] > 0:
			events[down[f.On]-1].text += "; it restarts at " + describe.Seconds(at)
			down[f.On] = 0
		}
	}
	return events
}

// versionChanges describes when an involved server restarted with a different version.
func (c *Case) versionChanges(involved []tape.Who, last int) (events []earlierEvent) {
	level := map[tape.Who]int{}
	for _, v := range tape.OutlineOf(c.Tape).Versions {
		if was := level[v.On]; was != 0 && was != v.Level && v.Step <= last && slices.Contains(involved, v.On) {
			text := fmt.Sprintf("%v restarts with another version, which supports feature level %d instead of %d",
				v.On, v.Level, was)
			events = append(events, earlierEvent{c.Tape.Steps[v.Step].At, text})
		}
		level[v.On] = v.Level
	}
	return events
}
