package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// -degraded starts a healthy cluster, slows down its disks or links, and measures one client's sequential writes.

// condition is a persistent fault.
type condition struct {
	title     string
	slowDisks int // number of slow disks, assigned to followers first
	sync      time.Duration
	roundTrip time.Duration
	kill      bool // kill the leader when the delays start
}

var conditions = []condition{
	{title: "One 0.5 s disk, leader killed", slowDisks: 1, sync: 500 * time.Millisecond, kill: true},
	{title: "All disks at 2 s", slowDisks: 3, sync: 2 * time.Second},
	{title: "300 ms round trip", roundTrip: 300 * time.Millisecond},
	{title: "700 ms round trip", roundTrip: 700 * time.Millisecond},
	{title: "700 ms round trip, leader killed", roundTrip: 700 * time.Millisecond, kill: true},
}

// minimum is the latency of a write that a majority syncs. In every condition, each majority includes a slow server.
func (c condition) minimum() time.Duration { return c.sync + c.roundTrip }

const degradedSystemNames = "parley,etcd,nats-default,nats"

var degradedSystems = map[string]struct{ title, peer, program string }{
	"parley":       {"Parley%s", "page", "page"},
	"etcd":         {"etcd %s", "etcd", "etcd"},
	"nats-default": {"NATS %s, default (no sync)", "nats-default", "nats"},
	"nats":         {"NATS %s, always syncing", "nats", "nats"},
}

const (
	attemptTimeout = 15 * time.Second       // several times the highest minimum
	stateTimeout   = 100 * time.Millisecond // etcd reports its state only between syncs
	writePause     = 10 * time.Millisecond
)

func (o *options) checkDegraded(hasOtherMode bool) error {
	if hasOtherMode || o.kills > 0 || o.devices > 0 || o.svg != "" {
		return errors.New("-degraded cannot be combined with -deliveries, -catch-up, -syncs, -failover, -push or -svg")
	}
	for _, name := range o.systems {
		if _, ok := degradedSystems[name]; !ok {
			return fmt.Errorf("-systems: %q is not one of %s", name, degradedSystemNames)
		}
	}
	return nil
}

// degradedTable measures each system under each condition, with a row for each round.
func (o *options) degradedTable(ctx context.Context, dir string) (string, error) {
	var b strings.Builder
	fmt.Fprintf(&b, "%s. Each row is one run of %v.\n\n", machine(), o.duration)
	b.WriteString("| Condition | System | First write | Later writes | Median | Minimum | Elections |\n")
	b.WriteString("| --- | --- | ---: | ---: | ---: | ---: | ---: |\n")
	for _, cond := range conditions {
		for _, name := range o.systems {
			system := degradedSystems[name]
			for range o.rounds {
				r, err := o.measureDegraded(ctx, system.peer, cond, filepath.Join(dir, "data"))
				if err != nil {
					return "", fmt.Errorf("%s, %s: %w", name, cond.title, err)
				}
				title := fmt.Sprintf(system.title, o.versions[system.program])
				row := fmt.Sprintf("| %s | %s | %s |\n", cond.title, title, r.cells(cond))
				fmt.Fprint(os.Stderr, row)
				b.WriteString(row)
			}
		}
	}
	return b.String(), nil
}

// degradedResult is the result of one run.
type degradedResult struct {
	// seconds holds the latency of each acknowledged write, including retries. The first write starts with the
	// condition.
	seconds   []float64
	elections uint64 // terms, including those without a winner
}

func (r degradedResult) cells(cond condition) string {
	first := "none"
	var later []float64
	if len(r.seconds) > 0 {
		first = fmt.Sprintf("%.2f s", r.seconds[0])
		later = r.seconds[1:]
	}
	middle := "–"
	if len(later) > 1 {
		middle = fmt.Sprintf("%.3f s", median(later))
	}
	return fmt.Sprintf("%s | %d | %s | %g s | %d", first, len(later), middle, cond.minimum().Seconds(), r.elections)
}

func (o *options) measureDegraded(
	ctx context.Context, peer string, cond condition, dir string,
) (r degradedResult, err error) {
	defer os.RemoveAll(dir)
	c, err := startPeer(ctx, o, peer, dir)
	if err != nil {
		return r, err
	}
	defer c.stop()
	w := &leaderWriter{cluster: c, body: []byte(strings.Repeat("m", o.size))}
	defer w.disconnect()
	if err := until(ctx, w.attempt); err != nil {
		return r, errors.Join(err, c.said())
	}
	if err := until(ctx, c.allRespond); err != nil {
		return r, errors.Join(err, c.said())
	}
	w.writeFor(ctx, o.warmup)
	if err := until(ctx, w.attempt); err != nil { // completes the write that the end of the warm-up interrupted
		return r, errors.Join(err, c.said())
	}
	if err := w.findLeader(ctx, attemptTimeout); err != nil {
		return r, err
	}
	term := w.term
	if err := c.degrade(cond); err != nil {
		return r, err
	}
	r.seconds = w.writeFor(ctx, o.duration)
	_ = w.findLeader(ctx, attemptTimeout) // updates the term, even if there is no leader
	r.elections = w.term - term
	return r, ctx.Err()
}

func (c *cluster) allRespond(ctx context.Context) error {
	for i := range c.nodes {
		if _, err := c.state(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// degrade applies a condition, which lasts until the cluster stops.
func (c *cluster) degrade(cond condition) error {
	for i := range cond.slowDisks {
		node := c.nodes[(c.leader+1+i)%len(c.nodes)]
		t, err := trace(node.Process.Pid, "-e", fmt.Sprintf("inject=fsync,fdatasync:delay_enter=%d",
			cond.sync.Microseconds()))
		if err != nil {
			return err
		}
		c.tracers = append(c.tracers, t)
	}
	for _, r := range c.relays {
		r.SetDelay(cond.roundTrip / 2)
	}
	if cond.kill {
		if err := c.nodes[c.leader].Process.Kill(); err != nil {
			return err
		}
		_ = c.nodes[c.leader].Wait() // the error only reports the kill
		c.relays[c.leader].Refuse()
	}
	return nil
}

// leaderWriter is a client without network delay that always writes directly to the leader. The results therefore
// describe the servers rather than each client library's retry policy.
type leaderWriter struct {
	*cluster
	body    []byte
	session *session // connected to cluster.leader, or nil
	term    uint64   // the highest term that any node has reported
	writes  int
}

// writeFor returns the latencies, in seconds, of the writes that were acknowledged within a period.
func (w *leaderWriter) writeFor(ctx context.Context, period time.Duration) (seconds []float64) {
	ctx, cancel := context.WithTimeout(ctx, period)
	defer cancel()
	for begin := time.Now(); ctx.Err() == nil; time.Sleep(writePause) {
		if w.attempt(ctx) == nil {
			seconds = append(seconds, time.Since(begin).Seconds())
			if s, err := w.stateWithin(ctx, w.leader, stateTimeout); err == nil && !s.leads {
				w.disconnect() // a former leader would forward the next write instead of failing it
			}
			begin = time.Now().Add(writePause)
		}
	}
	return seconds
}

func (w *leaderWriter) attempt(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if w.session == nil || w.nodes[w.leader].ProcessState != nil {
		if err := w.findLeader(ctx, stateTimeout); err != nil {
			return err
		}
		if w.session, err = w.connect(); err != nil {
			return err
		}
	}
	defer context.AfterFunc(ctx, w.session.close)() // a WebSocket write ignores ctx
	w.writes++
	if err = w.session.write(ctx, strconv.Itoa(w.writes), w.body); err != nil {
		w.disconnect()
	}
	return err
}

// findLeader asks each running node for its own state, and disconnects from a node that no longer leads.
func (w *leaderWriter) findLeader(ctx context.Context, timeout time.Duration) error {
	leader := -1
	for i, node := range w.nodes {
		if node.ProcessState != nil {
			continue
		}
		if s, err := w.stateWithin(ctx, i, timeout); err == nil && s.term >= w.term {
			w.term = s.term
			if s.leads {
				leader = i
			}
		}
	}
	if leader != w.leader {
		w.disconnect()
	}
	if leader < 0 {
		return errors.New("no leader")
	}
	w.leader = leader
	return nil
}

func (c *cluster) stateWithin(ctx context.Context, node int, timeout time.Duration) (raftState, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return c.state(ctx, node)
}

func (w *leaderWriter) disconnect() {
	if w.session != nil {
		w.session.close()
		w.session = nil
	}
}
