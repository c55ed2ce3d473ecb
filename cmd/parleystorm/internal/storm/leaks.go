//go:build linux && (slow || nightly)

package storm

import (
	"fmt"
	"maps"
	"regexp"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The check nothingLeaks. When all clients have left and a calm time has passed, no server may hold more than one did
// before the first client came. Which server leads has changed by then, so each is compared with the most that any had.

// calmFor lets the timeouts of connections pass. The longest is that of a follower to the leader: its stream ends after
// an idle minute, and the leader closes the connection two minutes later.
const calmFor = 5 * time.Minute

// processLabel marks the goroutines of one run of a server. Those that they start inherit it.
const processLabel = "process"

func (v *server) processName() string { return fmt.Sprint(v, "/", v.starts.Load()) }

// holdings counts what a server holds, by what it is.
type holdings map[string]int64

// calmHoldings returns the most of each thing that a member holds.
func (c *machines) calmHoldings() (holdings, error) {
	if err := c.pause(2 * time.Second); err != nil { // new servers finish their first jobs
		return nil, err
	}
	most := holdings{}
	for _, v := range c.members() {
		held, err := c.holdingsOf(v)
		if err == nil {
			err = c.addDiskHoldings(v, held)
		}
		if err != nil {
			return nil, err
		}
		for what, n := range held {
			most[what] = max(most[what], n)
		}
	}
	return most, nil
}

func (c *machines) holdingsOf(v *server) (holdings, error) {
	held := goroutinesOf(v.processName())
	if len(held) == 0 {
		return nil, notRunError{fmt.Errorf("no goroutine has the label of %v, so leaks cannot be seen", v)}
	}
	for name, n := range c.byServer[v].Connections() {
		if !strings.HasSuffix(name, domain) {
			held["sockets of clients"] += int64(n)
		}
	}
	maps.Copy(held, c.byServer[v].memoryHoldings())
	status, err := c.statusOf(v)
	held["sessions"] = int64(status.GetSessions())
	held["feeds"] = int64(status.GetFeeds())
	held["connections that count as clients"] = int64(status.GetConnections())
	held["bytes for clients"] = status.GetHeldBytes()
	time.Sleep(time.Second) // the question's own connection ends
	return held, err
}

// checkLeaks is for a cluster whose clients have all left.
func (c *machines) checkLeaks(before holdings) error {
	calm := time.Now()
	c.watchers.Wait()
	onDisk := func(v *server) (holdings, error) {
		held := holdings{}
		return held, c.addDiskHoldings(v, held)
	}
	for _, count := range []func(*server) (holdings, error){c.holdingsOf, onDisk} {
		if err := c.awaitBaseline(before, calm.Add(calmFor), count); err != nil {
			return err
		}
	}
	return nil
}

func (c *machines) awaitBaseline(before holdings, deadline time.Time, count func(*server) (holdings, error)) error {
	for {
		var excess []string
		for _, v := range c.members() {
			held, err := count(v)
			if err != nil {
				return err
			}
			excess = append(excess, held.beyond(before, v.String())...)
		}
		if len(excess) == 0 {
			return c.check()
		}
		if time.Now().After(deadline) {
			return checkError{nothingLeaks, fmt.Errorf("%v after the last client has left,\n  %s",
				calmFor, strings.Join(excess, "\n  "))}
		}
		if err := c.pause(10 * time.Second); err != nil {
			return err
		}
	}
}

// beyond describes each thing of which there is more than before.
func (h holdings) beyond(before holdings, holder string) (excess []string) {
	for _, what := range slices.Sorted(maps.Keys(h)) {
		allowed := before[what]
		if strings.HasPrefix(what, "goroutines in google.golang.org/grpc") {
			// beside its two links to a peer, a server may keep a connection for files and one for forwarding
			allowed *= 2
		}
		if h[what] > allowed {
			excess = append(excess, fmt.Sprintf("%s has %d %s, and had %d", holder, h[what], what, before[what]))
		}
	}
	return excess
}

var stackFrame = regexp.MustCompile(`(?m)^#\t0x\w+\t(\S+)\+0x`)

// goroutinesOf counts the goroutines of a process, by the function that each was started for.
func goroutinesOf(process string) holdings {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder takes everything
	_, stacks, _ := strings.Cut(profile.String(), "\n")
	label := fmt.Sprintf("%q:%q", processLabel, process)
	count := holdings{}
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		if !strings.Contains(stack, label) {
			continue
		}
		digits, _, _ := strings.Cut(stack, " ")
		n, _ := strconv.ParseInt(digits, 10, 64) // a profile begins each stack with its count
		function := ""
		for _, frame := range stackFrame.FindAllStringSubmatch(stack, -1) {
			if !strings.HasPrefix(frame[1], "sync.(*WaitGroup).Go") {
				function = frame[1]
			}
		}
		count["goroutines in "+function] += n
	}
	return count
}
