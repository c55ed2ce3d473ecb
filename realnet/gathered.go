package realnet

import (
	"slices"
	"time"

	"parley/core/replica"
)

// gathered are calls that the machine has not been given yet: group commit. A round of replication costs each server a sync,
// however many commands it carries. So commands wait here while earlier ones are on their way to
// the disks. After a large group they also wait a moment for the clients that have just been answered. On a server with many
// sessions, groups also keep a distance, which leaves the processors time for deliveries. Queries need no disk, so they overtake
// the commands of other sessions.
//
// To the machine this is only a slower network.
type gathered struct {
	queries []replica.Call // go on at the end of the loop's round

	group uint64        // counts those that were taken
	taken time.Duration // when the last one was
	list  []replica.Call
	since time.Duration // when the first of them came
	reads bool          // one of them is a query that stands behind a command of its session

	open int           // commands that were proposed since the log was last settled …
	last int           // … and in the last group
	next time.Duration // no group is proposed before this time

	// When the log settles, the next group waits until it has so many calls, or until then.
	expected int
	until    time.Duration
	doubt    int // groups that do not linger, because one did in vain
}

const (
	gatheredMost = 512                  // calls wait no longer when there are so many …
	gatheredAge  = 5 * time.Millisecond // … or after this time and the linger of the group before them

	smallGroup    = 8   // nobody lingers for fewer commands
	fullGroup     = 128 // a larger group saves little more, and leaves the processors idle meanwhile
	doubtFor      = 2   // groups. Else, if clients send at their own pace, each linger would make the next one longer
	lingerPerCall = 100 * time.Microsecond

	spacingPerSession = 15 * time.Microsecond
	mostSpacing       = 25 * time.Millisecond
)

// linger is about how long it takes to answer a group, and to read as many new calls.
func linger(commands int) time.Duration {
	if commands < smallGroup {
		return 0
	}
	return time.Duration(min(commands, fullGroup)) * lingerPerCall
}

// isRead is false for a command, also for that of a bot inside a post.
func isRead(c *replica.Call) bool {
	post, _ := c.Query.(replica.Post)
	return c.Query != nil && post.Command == nil
}

func (g *gathered) add(now time.Duration, calls ...replica.Call) {
	if len(g.list) == 0 {
		g.since = now
	}
	g.list = append(g.list, calls...)
	for i := range calls {
		g.reads = g.reads || isRead(&calls[i])
	}
}

// proposed notes how many of the calls just taken went into the log.
func (g *gathered) proposed(commands int) {
	if commands > 0 {
		g.open, g.last = g.open+commands, commands
	}
}

// space keeps the next group at a distance from one that has just been proposed. A single command is followed by none, so a
// lone script runs at full speed.
func (g *gathered) space(now time.Duration, commands, sessions int) {
	if commands > 1 {
		g.next = now + min(time.Duration(sessions)*spacingPerSession, mostSpacing)
	}
}

// settle notes that nothing waits for its commit any more.
func (g *gathered) settle(now time.Duration) {
	switch {
	case g.open == 0:
	case g.doubt > 0:
		g.doubt--
	case g.open >= smallGroup:
		g.expected, g.until = min(len(g.list)+g.open, fullGroup), now+linger(g.open)
	}
	g.open = 0
}

// latest is when the first of the calls has waited long enough.
func (g *gathered) latest() time.Duration { return g.since + gatheredAge + linger(g.last) }

// wait is how long to wait for more; 0: it is time to go on with what there is.
func (g *gathered) wait(now time.Duration) time.Duration {
	switch {
	case g.reads || len(g.list) >= gatheredMost:
		return 0
	case now < g.next:
		return g.next - now
	case g.open > 0:
		return max(g.taken+gatheredAge+linger(g.last)-now, 0) // between distant servers some group is always on its way
	case len(g.list) < g.expected:
		return max(min(g.until, g.latest())-now, 0)
	}
	return 0
}

// take gives them all, with a date for people to read.
func (g *gathered) take(now time.Duration, date int64) []replica.Call {
	list := drain(&g.list, date)
	if len(list) < g.expected && now >= g.until {
		g.doubt = doubtFor
	}
	g.group, g.taken, g.reads, g.expected = g.group+1, now, false, 0
	return list
}

func drain(calls *[]replica.Call, date int64) []replica.Call {
	list := slices.Clone(*calls) // the machine may keep it
	for i := range list {
		list[i].Date = date
	}
	clear(*calls)
	*calls = (*calls)[:0]
	return list
}
