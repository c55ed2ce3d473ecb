package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleybench/internal/day"
)

// -deliveries finds how many deliveries per second each system sustains with a p99 below 100 ms. Package day defines
// the users, rooms and rate steps. The clients for other systems implement their protocols directly, with one goroutine
// per user, because the load generator shares the servers' cores.

// chatSystem is a system under test, and a row of the table.
type chatSystem struct {
	title   string // %s is the version
	program string // key in peers; empty if parleybench measures it

	// prepare creates the rooms and returns a function that connects a user.
	prepare func(ctx context.Context, c *cluster, people int) (join func(person int) (member, error), err error)

	// synced describes what is on disk before a delivery, and away what happens to a reader who loses the connection.
	synced, away string
}

var chatSystems = map[string]chatSystem{
	"parley": {"Parley's page%s", "", nil, "on 2 of 3 servers", "the servers keep each device's place"},
	"nats": {"NATS JetStream %s, republished", "nats", prepareRepublished, "on 2 of 3 servers",
		"nothing is sent again: the client must find and fetch what it missed"},
	"nats-consumers": {"NATS JetStream %s, a consumer each", "nats", prepareConsumers, "on 2 of 3 servers",
		"the client keeps its place, and makes a new consumer"},
	"ejabberd": {"ejabberd %s", "ejabberd", prepareRooms, "on its only server",
		"the client joins again, and asks each room's archive"},
}

// member is one user's connection to another system.
type member interface {
	io.Closer
	// post sends a message to a room without waiting for the response.
	post(room, body string) error
	// next waits for a message in any of the user's rooms, and returns the time at which it was due to be sent.
	next() (due time.Duration, err error)
}

// roomsOf returns the names of a user's rooms, one of each kind.
func roomsOf(people, person int) (names []string) {
	for kind := range day.RoomSizes {
		first, _ := day.Room(people, person, kind)
		names = append(names, fmt.Sprintf("p%d-%d", first, day.RoomSizes[kind].Members))
	}
	return names
}

const (
	stepPatience = 20 * time.Second // timeout for the last deliveries of a step
	joinPatience = 2 * time.Minute  // timeout for one user to connect
)

// deliveries measures each system in turn and returns the table.
func (o *options) deliveries(ctx context.Context, dir string) (string, error) {
	steps := map[string][]day.Step{}
	began := time.Now()
	for _, name := range o.systems {
		report := func(s day.Step) {
			steps[name] = append(steps[name], s)
			fmt.Fprintf(os.Stderr,
				"%3.0f s  %-14s %6.0f messages/s %7.0f deliveries/s  p50 %.1f ms  p99 %.1f ms  cores %.2f + %.2f  %s\n",
				time.Since(began).Seconds(), name, s.Rate, s.Deliveries, s.Latency.P50, s.Latency.P99, s.ServerCores,
				s.LoadCores, verdict(s))
		}
		var err error
		if system := chatSystems[name]; system.program == "" {
			err = o.rampParley(ctx, report)
		} else {
			err = o.rampPeer(ctx, system, filepath.Join(dir, name), report)
		}
		if err != nil {
			return o.deliveriesTable(steps, name), fmt.Errorf("%s: %w", name, err)
		}
	}
	return o.deliveriesTable(steps, ""), nil
}

func (o *options) rampParley(ctx context.Context, report func(day.Step)) error {
	cmd := o.parleybench(ctx, "people", "--ramp", "--messages-only", "--people", strconv.Itoa(o.people), "--size",
		strconv.Itoa(o.size),
		"--warmup", o.warmup.String(), "--duration", o.duration.String(), "--timeout", stepPatience.String())
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var s day.Step
		if err = errors.Join(err, json.Unmarshal(lines.Bytes(), &s)); err == nil {
			report(s)
		}
	}
	return errors.Join(err, cmd.Wait())
}

// rampPeer runs the rate ramp against another system. It fails if a connection closes, because all later steps would
// miss that user's deliveries.
func (o *options) rampPeer(ctx context.Context, system chatSystem, dir string, report func(day.Step)) error {
	defer day.ReduceGC()()
	defer os.RemoveAll(dir)
	c, err := startPeer(ctx, o, system.program, dir)
	if err != nil {
		return err
	}
	var readers sync.WaitGroup
	defer readers.Wait()
	defer c.stop()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	join, err := system.prepare(ctx, c, o.people)
	if err != nil {
		return errors.Join(err, c.said())
	}
	var phase atomic.Pointer[day.Phase]
	members := make([]member, o.people)
	err = forAll(ctx, o.people, func(person int) error {
		m, err := join(person)
		if err != nil {
			return err
		}
		members[person] = m
		context.AfterFunc(ctx, func() { _ = m.Close() })
		readers.Go(func() { fail(fmt.Errorf("person %d: %w", person, receive(m, &phase))) })
		return nil
	})
	if err != nil {
		return errors.Join(err, c.said())
	}
	b := day.Bench{People: o.people, SetPhase: phase.Store, Warmup: o.warmup, Duration: o.duration, DeliveryTimeout: stepPatience}
	b.Write = func(person, kind int, due time.Duration) {
		_, readers := day.Room(o.people, person, kind)
		phase.Load().Sent(due, readers)
		if err := members[person].post(roomsOf(o.people, person)[kind], day.Body(due, o.size)); err != nil {
			fail(err)
		}
	}
	for _, n := range c.nodes {
		b.Servers = append(b.Servers, n.Process.Pid)
	}
	if b.Ramp(ctx, report) != nil {
		return errors.Join(context.Cause(ctx), c.said())
	}
	return nil
}

// receive counts a user's deliveries until the connection closes.
func receive(m member, phase *atomic.Pointer[day.Phase]) error {
	for {
		due, err := m.next()
		if err != nil {
			return err
		}
		phase.Load().Delivered(due)
	}
}

// readStamp returns the due time at the start of a message body, without consuming it.
func readStamp(in *bufio.Reader) (time.Duration, error) {
	head, err := in.Peek(day.StampSize)
	if err != nil {
		return 0, err
	}
	due, ok := day.Stamped(string(head))
	if !ok {
		return 0, fmt.Errorf("a body begins with %q, which is no stamp", head)
	}
	return due, nil
}

// dial connects to a node and runs the protocol's handshake, with joinPatience as the timeout.
func dial(address string, greet func(net.Conn) error) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	_ = conn.SetDeadline(time.Now().Add(joinPatience)) // fails only if conn is closed
	if err := greet(conn); err != nil {
		return errors.Join(err, conn.Close())
	}
	return conn.SetDeadline(time.Time{})
}

// forAll calls do for every user, 32 at a time, and stops at the first error.
func forAll(ctx context.Context, people int, do func(person int) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var workers sync.WaitGroup
	var begun atomic.Int64
	for range 32 {
		workers.Go(func() {
			for n := int(begun.Add(1)); n <= people && ctx.Err() == nil; n = int(begun.Add(1)) {
				if err := do(n - 1); err != nil {
					fail(fmt.Errorf("person %d: %w", n-1, err))
				}
			}
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}

func verdict(s day.Step) string {
	switch {
	case s.Passed():
		return "passed"
	case s.Missing > 0:
		return gauge.Thousands(float64(s.Missing)) + " missing"
	case s.Missing < 0:
		return gauge.Thousands(float64(-s.Missing)) + " too many"
	case s.Overloaded:
		return "falls behind"
	}
	return "p99 " + gauge.Digits(s.Latency.P99) + " ms"
}

// deliveriesTable formats the results. If broken names a system that failed, only the systems before it are included.
func (o *options) deliveriesTable(steps map[string][]day.Step, broken string) string {
	var figures, promises strings.Builder
	fmt.Fprintf(&figures,
		"%s. %s people, %d-byte bodies, steps of %v. The best step with a p99 below %d ms and nothing missing:\n\n",
		machine(), gauge.Thousands(float64(o.people)), o.size, o.duration, day.LimitMs)
	fmt.Fprintf(&figures,
		"| | deliveries a second | messages a second | p50 | p99 | servers' cores | load's cores | servers' memory | "+
			"the next rate | p99 at %d messages a second |\n| --- |%s\n", day.FirstRate, strings.Repeat(" ---: |", 9))
	promises.WriteString("\n| | a delivered message is synced | after a lost connection |\n| --- | --- | --- |\n")
	for _, name := range o.systems {
		if name == broken {
			break
		}
		system := chatSystems[name]
		title := fmt.Sprintf(system.title, o.versions[system.program])
		fmt.Fprintf(&figures, "| %s | %s |\n", title, deliveriesRow(steps[name]))
		fmt.Fprintf(&promises, "| %s | %s | %s |\n", title, system.synced, system.away)
	}
	return figures.String() + promises.String()
}

// deliveriesRow formats one system's results. If a rate was tried twice, it shows the second attempt.
func deliveriesRow(steps []day.Step) string {
	best, ok := day.Best(steps)
	row := "none | – | – | – | – | – | –"
	next := "–"
	first := "–"
	if ok {
		row = fmt.Sprintf("%s | %s | %s ms | %s ms | %.2f | %.2f | %s MB",
			gauge.Thousands(best.Deliveries), gauge.Thousands(best.Rate),
			gauge.Digits(best.Latency.P50), gauge.Digits(best.Latency.P99), best.ServerCores, best.LoadCores,
			gauge.Thousands(best.ServerMB))
	}
	lowest := 0.0
	for _, s := range steps {
		if s.Rate > best.Rate && (lowest == 0 || s.Rate <= lowest) {
			lowest = s.Rate
			next = gauge.Thousands(s.Rate) + ": " + verdict(s)
		}
		if s.Rate == day.FirstRate {
			first = gauge.Digits(s.Latency.P99) + " ms"
			if s.Missing != 0 || s.Overloaded {
				first = verdict(s)
			}
		}
	}
	return row + " | " + next + " | " + first
}
