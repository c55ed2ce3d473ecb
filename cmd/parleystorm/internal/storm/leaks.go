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

// This file implements the check nothingLeaks. Some time after all clients have left, no server may hold more resources
// than before the first client connected. The leader may have changed by then, so the baseline is the maximum over all
// servers.

// leakSettleTime is long enough for idle connections to time out. The slowest is a follower's connection to the leader:
// its stream ends after an idle minute, and the leader closes the connection two minutes later.
const leakSettleTime = 5 * time.Minute

// processLabel is the pprof label that marks the goroutines of one server process. New goroutines inherit it.
const processLabel = "process"

func (v *server) processName() string { return fmt.Sprint(v, "/", v.startCount.Load()) }

// resourceCounts counts a server's resources, such as goroutines, sockets and files, by description.
type resourceCounts map[string]int64

// baselineResources returns, for each resource, the highest count on any member of the idle cluster.
func (c *virtualCluster) baselineResources() (resourceCounts, error) {
	if err := c.pause(2 * time.Second); err != nil { // new servers finish their first jobs
		return nil, err
	}
	most := resourceCounts{}
	for _, v := range c.members() {
		held, err := c.resourcesOf(v)
		if err == nil {
			err = c.addDiskResources(v, held)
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

func (c *virtualCluster) resourcesOf(v *server) (resourceCounts, error) {
	held := goroutinesOf(v.processName())
	if len(held) == 0 {
		return nil, notRunError{fmt.Errorf("no goroutine has the label of %v, so leaks cannot be seen", v)}
	}
	for name, n := range c.machineByServer[v].Connections() {
		if !strings.HasSuffix(name, domain) {
			held["sockets of clients"] += int64(n)
		}
	}
	maps.Copy(held, c.machineByServer[v].memoryResources())
	status, err := c.statusOf(v)
	held["sessions"] = int64(status.GetSessions())
	held["feeds"] = int64(status.GetFeeds())
	held["connections that count as clients"] = int64(status.GetConnections())
	held["bytes for clients"] = status.GetHeldBytes()
	time.Sleep(time.Second) // let the status request's own connection close
	return held, err
}

// checkLeaks waits until no server holds more resources than before, and fails if that takes too long. All clients must
// have left.
func (c *virtualCluster) checkLeaks(before resourceCounts) error {
	calm := time.Now()
	c.watchers.Wait()
	onDisk := func(v *server) (resourceCounts, error) {
		held := resourceCounts{}
		return held, c.addDiskResources(v, held)
	}
	for _, count := range []func(*server) (resourceCounts, error){c.resourcesOf, onDisk} {
		if err := c.awaitBaseline(before, calm.Add(leakSettleTime), count); err != nil {
			return err
		}
	}
	return nil
}

func (c *virtualCluster) awaitBaseline(before resourceCounts, deadline time.Time,
	count func(*server) (resourceCounts, error)) error {
	for {
		var excess []string
		for _, v := range c.members() {
			held, err := count(v)
			if err != nil {
				return err
			}
			excess = append(excess, held.describeExcess(before, v.String())...)
		}
		if len(excess) == 0 {
			return c.check()
		}
		if time.Now().After(deadline) {
			return checkError{nothingLeaks, fmt.Errorf("%v after the last client has left,\n  %s",
				leakSettleTime, strings.Join(excess, "\n  "))}
		}
		if err := c.pause(10 * time.Second); err != nil {
			return err
		}
	}
}

// describeExcess describes each resource whose count is higher than before.
func (h resourceCounts) describeExcess(before resourceCounts, holder string) (excess []string) {
	for _, what := range slices.Sorted(maps.Keys(h)) {
		allowed := before[what]
		if strings.HasPrefix(what, "goroutines in google.golang.org/grpc") {
			// In addition to its two links to a peer, a server may keep one connection for files and one for
			// forwarding.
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
func goroutinesOf(process string) resourceCounts {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // writing to a Builder can't fail
	_, stacks, _ := strings.Cut(profile.String(), "\n")
	label := fmt.Sprintf("%q:%q", processLabel, process)
	count := resourceCounts{}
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
