package realnet

import (
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// Commands wait for the group before them, and after a large one for its clients. Reads and few clients never linger.
func TestGroupCommit(t *testing.T) {
	commands := func(n int) []replica.Call { return slices.Repeat([]replica.Call{{Command: chat.Send{}}}, n) }
	queries := func(n int) []replica.Call { return slices.Repeat([]replica.Call{{Query: replica.Barrier{}}}, n) }
	const came, ms = 3 * time.Second, time.Millisecond
	for name, c := range map[string]struct {
		taken, early, late []replica.Call // late ones come after the commit of those taken; nil: there is none yet
		after, want        time.Duration
	}{
		"nothing is on its way":       {early: commands(1)},
		"earlier ones are":            {taken: commands(1), early: commands(2), after: ms, want: 4 * ms},
		"they take too long":          {taken: commands(1), early: commands(1), after: 5 * ms},
		"many may take longer":        {taken: commands(50), early: commands(1), after: 5 * ms, want: 5 * ms},
		"only reads are on their way": {taken: queries(50), early: commands(1)},
		"somebody reads":              {taken: commands(1), early: append(queries(1), commands(1)...)},
		"an earlier read is no hurry": {taken: append(queries(1), commands(1)...), early: commands(1), want: 5 * ms},
		"there are too many":          {taken: commands(1), early: commands(gatheredMost)},
		"few were answered":           {taken: commands(7), late: commands(1)},
		"many were answered":          {taken: commands(50), early: commands(14), late: commands(49), after: ms, want: 4 * ms},
		"all of them are back":        {taken: commands(50), early: commands(14), late: commands(50)},
		"they do not come back":       {taken: commands(50), late: commands(1), after: 5 * ms},
		"the group is full":           {taken: commands(500), late: commands(fullGroup)},
		"the longest linger":          {taken: commands(500), late: commands(1), want: 12800 * time.Microsecond},
	} {
		t.Run(name, func(t *testing.T) {
			var g gathered
			g.add(0, c.taken...)
			g.take(0)
			g.add(came, c.early...)
			if c.late != nil {
				g.settle(came)
				g.add(came, c.late...)
				g.settle(came + c.after) // the loop says so in every round
			}
			if got := g.wait(came + c.after); got != c.want {
				t.Errorf("they wait %v, want %v", got, c.want)
			}
			if list := g.take(7); len(list) != len(c.early)+len(c.late) || list[0].Date != 7 {
				t.Errorf("%d were taken, with date %d", len(list), list[0].Date)
			}
		})
	}
}
