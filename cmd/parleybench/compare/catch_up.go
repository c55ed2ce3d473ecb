package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleybench/internal/day"
)

// -catch-up kills the leader during a simulated working day and measures the time until all users have all messages.
// day.DeliveryTracker.CaughtUp defines that moment for both systems.

const (
	catchUpSystems  = "parley,nats-consumers"
	catchUpPatience = 2 * time.Minute
)

func (o *options) checkCatchUp(deliveries bool) error {
	if deliveries {
		return errors.New("-catch-up or -deliveries, not both")
	}
	for _, name := range o.systems {
		if !slices.Contains(strings.Split(catchUpSystems, ","), name) {
			return fmt.Errorf("-systems: %q is not one of %s", name, catchUpSystems)
		}
	}
	return nil
}

// catchUps measures each system in turn, with a fresh cluster for every kill, and returns the table.
func (o *options) catchUps(ctx context.Context, dir string) (string, error) {
	seconds := map[string][]float64{}
	for range o.rounds {
		for _, name := range o.systems {
			measure := o.catchUpNATS
			if name == "parley" {
				measure = o.catchUpParley
			}
			s, err := measure(ctx, filepath.Join(dir, name))
			if err != nil {
				return "", fmt.Errorf("%s: %w", name, err)
			}
			seconds[name] = append(seconds[name], s)
			fmt.Fprintf(os.Stderr, "%s: all have all messages after %.2f s\n", name, s)
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s. From the kill until all of %s people have all messages:\n\n",
		machine(), gauge.Thousands(float64(o.people)))
	b.WriteString("| | kills | median | worst |\n| --- | ---: | ---: | ---: |\n")
	for _, name := range o.systems {
		system := chatSystems[name]
		all := seconds[name]
		title := fmt.Sprintf(system.title, o.versions[system.program])
		fmt.Fprintf(&b, "| %s | %d | %.1f s | %.1f s |\n", title, len(all), median(all), slices.Max(all))
	}
	return b.String(), nil
}

func (o *options) catchUpParley(ctx context.Context, _ string) (seconds float64, err error) {
	text, err := o.parleybench(ctx, "people", "--fault", "kill", "--json", "--messages-only",
		"--people", strconv.Itoa(o.people), "--size", strconv.Itoa(o.size),
		"--warmup", "0s", "--settle", o.warmup.String(), "--duration", "1ms").Output()
	if err != nil {
		return 0, err
	}
	var r struct {
		CaughtUp float64 `json:"caught_up_s"`
		Missing  float64 `json:"missing"`
	}
	if json.Unmarshal(text, &r) != nil || r.CaughtUp == 0 || r.Missing != 0 {
		return 0, fmt.Errorf("not everybody has caught up: %s", bytes.TrimSpace(text))
	}
	return r.CaughtUp, nil
}

func (o *options) catchUpNATS(ctx context.Context, dir string) (seconds float64, err error) {
	defer day.ReduceGC()()
	defer os.RemoveAll(dir)
	c, err := startPeer(ctx, o, "nats", dir)
	if err != nil {
		return 0, err
	}
	defer c.stop()
	d := &natsDay{o: o, cluster: c, people: make([]*natsPerson, o.people)}
	defer d.running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := d.gather(ctx); err != nil {
		return 0, errors.Join(err, c.said())
	}
	return d.killLeader(ctx)
}

// natsDay is a simulated working day on NATS, which ends after one kill.
type natsDay struct {
	o       *options
	cluster *cluster
	people  []*natsPerson
	leader  int // index of the stream's leader
	ledger  day.DeliveryTracker
	running sync.WaitGroup

	alive    map[string]context.Context // by node name; cancelled when the node is killed
	died     []context.CancelFunc       // cancels the contexts in alive, by node index
	creating chan struct{}              // semaphore that limits concurrent consumer creation
}

// killLeader kills the stream's leader and returns the time until all users have caught up. Only users on the other
// nodes post, as in parleybench during recovery.
func (d *natsDay) killLeader(ctx context.Context) (seconds float64, err error) {
	people := len(d.people)
	write := func(person, kind int, due time.Duration) {
		person = day.Author(people, person, func(person int) bool { return d.people[person].home != d.leader })
		_, readers := day.Room(people, person, kind)
		d.ledger.Sent(due, readers)
		d.running.Go(func() { d.people[person].post(ctx, kind, day.Body(due, d.o.size)) })
	}
	habit := day.OpenLoopLoad{People: people, PerSecond: day.Rate(people), Do: write}
	d.running.Go(func() { habit.Run(ctx, day.Clock(), math.MaxInt64) })
	time.Sleep(d.o.warmup)
	if _, missing := d.ledger.Await(ctx, day.Clock(), day.Clock()+stepPatience); missing > 0 {
		return 0, fmt.Errorf("%d deliveries are missing before the kill", missing)
	}
	begin := day.Clock()
	node := d.cluster.nodes[d.leader]
	if err := node.Process.Kill(); err != nil {
		return 0, err
	}
	_ = node.Wait() // the error only reports the kill
	d.died[d.leader]()
	d.running.Go(func() { d.tellFirstWrite(ctx, begin) })
	at, ok := d.ledger.CaughtUp(ctx, people, write, begin+catchUpPatience)
	if !ok {
		return 0, errors.Join(fmt.Errorf("not everybody has caught up in %v", catchUpPatience), ctx.Err())
	}
	return (at - begin).Seconds(), nil
}

// tellFirstWrite prints the time until the stream accepts writes again. That part is due to the election, and no client
// could shorten it.
func (d *natsDay) tellFirstWrite(ctx context.Context, killedAt time.Duration) {
	d.people[d.leader+1].post(ctx, 0, "no stamp")
	if ctx.Err() == nil {
		fmt.Fprintf(os.Stderr, "nats-consumers: the stream takes writes after %.2f s\n",
			(day.Clock() - killedAt).Seconds())
	}
}
