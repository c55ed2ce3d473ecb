package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleybench/internal/day"
	"parley/realnet/wire"
)

// This file measures what users notice when a server fails. One cluster goes through all faults, one per round. Between
// rounds, the failed server restarts and its users reconnect to it. people_faults_table.go prints the results.

// fault is one of the failures that --fault can select.
type fault struct {
	name            string
	targetRole      wire.Role // unset if no server is affected
	inject          func(*process) error
	staysDown       bool // the server stays down after the fault
	dropsFeeds      bool // its feeds stop immediately, even if clients notice later
	needsServerDown bool // injected while another server is already down
}

var faults = []fault{
	{name: "kill", targetRole: wire.Role_ROLE_LEADER, inject: (*process).kill, staysDown: true, dropsFeeds: true},
	{name: "stop", targetRole: wire.Role_ROLE_LEADER, inject: (*process).stop, staysDown: true},
	{name: "freeze", targetRole: wire.Role_ROLE_LEADER, inject: (*process).freeze, staysDown: true, dropsFeeds: true},
	{name: "stall", targetRole: wire.Role_ROLE_FOLLOWER, inject: (*process).stall, needsServerDown: true},
	{name: "none"},
}

const (
	stallDuration = 900 * time.Millisecond
	// timeoutResetDelay is the wait after an earlier fault. Servers lengthen their timeouts for some seconds after a
	// delay, which would mask a stall.
	timeoutResetDelay = 9 * time.Second
	recoveryTimeout   = 40 * time.Second // for all users to catch up
	minRecoveryWindow = 2 * time.Second  // minimum period for measuring unaffected users' latency
)

func (p *process) freeze() error {
	err := p.child.Freeze()
	if errors.Is(err, errors.ErrUnsupported) {
		return errors.New("this system cannot freeze a process: use --fault kill or stop")
	}
	return err
}

func (p *process) stall() error {
	if err := p.freeze(); err != nil {
		return err
	}
	time.Sleep(stallDuration)
	return p.child.Thaw()
}

// faultNamed returns the named fault, or the zero value if there is none.
func faultNamed(name string) (f fault) {
	if i := slices.IndexFunc(faults, func(f fault) bool { return f.name == name }); i >= 0 {
		return faults[i]
	}
	return f
}

// setFaults parses the value of --fault.
func (o *options) setFaults(list string) error {
	o.faults = nil
	for name := range strings.SplitSeq(list, ",") {
		f := faultNamed(name)
		if f.name == "" {
			return fmt.Errorf("%q is not one of kill, stop, freeze, stall and none", name)
		}
		o.faults = append(o.faults, f)
	}
	return nil
}

// faultDefaults holds the default flags for --fault. The warm-up is long because a server's cost per reader changes
// after 128 events, and each user receives about two per second.
const faultDefaults = "--rounds 1 --warmup 70s --settle 3s --duration 10s"

// useFaultDefaults parses faultDefaults followed by the user's flags, so that the user's flags take precedence.
func useFaultDefaults(f *flag.FlagSet, typed []string) error {
	return f.Parse(append(strings.Fields(faultDefaults), typed...))
}

// runRounds runs every round and calls tell with each result as it finishes.
func (d *workday) runRounds(ctx context.Context, own *cluster, tell func(faultResult)) error {
	d.startBackgroundActions(ctx)
	warmup := d.bench(own)
	warmup.Warmup = 0
	warmup.Duration = d.o.warmup
	warmup.Measure(ctx, d.rate())
	if err := d.checkNoErrors(); err != nil {
		return err
	}
	for range d.o.rounds {
		for _, f := range d.o.faults {
			before, err := d.prepareFor(ctx, own, f)
			if err != nil {
				return fmt.Errorf("prepare for %s: %w", f.name, err)
			}
			result, err := d.runRound(ctx, own, f, roundSchedule{before, minRecoveryWindow, d.o.duration})
			if err != nil {
				return fmt.Errorf("%s: %w", f.name, err)
			}
			tell(result)
		}
	}
	return nil
}

// prepareFor starts or stops a server as the fault requires, and returns how long the load must run before the fault.
func (d *workday) prepareFor(ctx context.Context, own *cluster, f fault) (before time.Duration, err error) {
	if !f.needsServerDown {
		if err := d.restartDownServer(ctx, own); err != nil {
			return 0, err
		}
		return d.o.settle, d.connectToHomeServers(ctx)
	}
	if d.downServer == nil {
		if _, err := d.runRound(ctx, own, faultNamed("kill"), roundSchedule{}); err != nil {
			return 0, err
		}
	}
	return max(d.o.settle, d.round.Load().endedAt()+timeoutResetDelay-clock()), nil
}

// restartDownServer restarts the failed server and waits until it has caught up. A frozen server is killed first.
func (d *workday) restartDownServer(ctx context.Context, own *cluster) error {
	p := d.downServer
	if p == nil {
		return nil
	}
	if !p.down {
		if err := p.kill(); err != nil {
			return err
		}
	}
	if err := p.start(); err != nil {
		return err
	}
	_, leader, err := d.findServerWithRole(ctx, own, wire.Role_ROLE_LEADER)
	if err != nil {
		return err
	}
	d.downServer = nil
	return pollSlowly(ctx, "the server to catch up", func() bool {
		s := p.status(ctx)
		return s.GetApplied() >= leader.GetApplied() && s.GetPage() != ""
	})
}

// findServerWithRole waits until a running server has the given role, and returns its index and status.
func (d *workday) findServerWithRole(ctx context.Context, own *cluster,
	role wire.Role) (place int, s *wire.StatusReply, err error) {
	err = until(ctx, "a server with "+role.String(), func() bool {
		place = slices.IndexFunc(own.replicas, func(p *process) bool {
			if p == d.downServer {
				return false
			}
			s = p.status(ctx)
			return s.GetRole() == role
		})
		return place >= 0
	})
	return place, s, err
}

// roundSchedule specifies how long users keep posting in each phase of a round.
type roundSchedule struct {
	before time.Duration // before the fault
	during time.Duration // minimum after the fault; extended until everyone has caught up
	after  time.Duration // after everyone has caught up
}

// faultRound tracks the deliveries around one fault.
type faultRound struct {
	deliveries day.DeliveryTracker
	// affected records, by user, whether their feed was on the failed server. It is written before the recovery window
	// opens.
	affected                                    []bool
	recovery                                    window
	unaffectedLatencies, latenciesAfterRecovery *gauge.Latencies
}

func (r *faultRound) beganAt() time.Duration { return time.Duration(r.recovery.from.Load()) }
func (r *faultRound) endedAt() time.Duration { return time.Duration(r.recovery.to.Load()) }

// isReconnecting reports whether a user may still be failing over to another server. It returns false for a nil round.
func (r *faultRound) isReconnecting(person int) bool {
	return r != nil && r.recovery.has(clock()) && r.affected[person]
}

func (r *faultRound) delivered(to *person, due time.Duration) {
	now := clock()
	r.deliveries.Delivered(due, now)
	if r.recovery.has(due) && !r.affected[to.number] {
		r.unaffectedLatencies.Add(now - due)
	} else if over := r.endedAt(); over != 0 && due >= over {
		r.latenciesAfterRecovery.Add(now - due)
	}
}

// runRound injects one fault while users post, and measures its effect on them.
func (d *workday) runRound(ctx context.Context, own *cluster, f fault, s roundSchedule) (faultResult, error) {
	result := faultResult{People: len(d.people), Fault: f.name}
	r := &faultRound{affected: make([]bool, len(d.people)), unaffectedLatencies: gauge.NewLatencies(),
		latenciesAfterRecovery: gauge.NewLatencies()}
	d.round.Store(r)
	stopWriting := d.keepWriting(ctx)
	defer stopWriting()
	wait(ctx, s.before, nil)

	victim, before, err := d.findServerWithRole(ctx, own, cmp.Or(f.targetRole, wire.Role_ROLE_LEADER))
	if err != nil {
		return result, err
	}
	if err := d.injectFault(own, f, victim); err != nil {
		return result, err
	}
	result.Takes = (clock() - r.beganAt()).Seconds()
	result.CaughtUp = (d.awaitCatchUp(ctx) - r.beganAt()).Seconds()
	wait(ctx, r.beganAt()+s.during-clock(), nil)
	r.recovery.close()

	result.Cores = coresDuring(own, func() { wait(ctx, s.after, nil) })
	stopWriting()
	_, missing := r.deliveries.Await(ctx, math.MaxInt64, clock()+d.o.timeout)
	result.Missing = float64(missing)
	result.OthersP99 = r.unaffectedLatencies.Summary().P99
	result.AfterP99 = r.latenciesAfterRecovery.Summary().P99
	d.summarizeOutages(&result)
	_, after, err := d.findServerWithRole(ctx, own, wire.Role_ROLE_LEADER)
	result.Elections = float64(after.GetTerm() - before.GetTerm())
	return result, errors.Join(err, ctx.Err())
}

// keepWriting makes users post until stop is called. Each round uses a different random seed for authors and rooms.
func (d *workday) keepWriting(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var writer sync.WaitGroup
	writer.Go(func() { d.runAtRate(ctx, int(clock()), d.rate(), d.write) })
	return func() {
		cancel()
		writer.Wait()
	}
}

// injectFault records which users are affected and then injects the fault.
func (d *workday) injectFault(own *cluster, f fault, victim int) error {
	r := d.round.Load()
	now := clock()
	for i, p := range d.people {
		p.feed.takeDowntime(now)
		r.affected[i] = f.inject != nil && p.feed.currentServer() == victim
		if r.affected[i] && f.dropsFeeds {
			p.feed.recordLost(now)
		}
	}
	r.recovery.open()
	if f.inject == nil {
		return nil
	}
	if f.staysDown {
		d.downServer = own.replicas[victim]
	}
	return f.inject(own.replicas[victim])
}

// awaitCatchUp returns the time at which all users had all messages, or at which it gave up waiting.
func (d *workday) awaitCatchUp(ctx context.Context) time.Duration {
	r := d.round.Load()
	at, ok := r.deliveries.CaughtUp(ctx, len(d.people), d.write, r.beganAt()+recoveryTimeout)
	if !ok {
		return clock()
	}
	return at
}

// coresDuring returns the average number of cores that the servers and the load generator use while do runs.
func coresDuring(own *cluster, do func()) float64 {
	used := func() float64 { return own.cpu() + gauge.CPU(os.Getpid()) }
	before := used()
	begin := clock()
	do()
	return (used() - before) / (clock() - begin).Seconds()
}

func (d *workday) summarizeOutages(result *faultResult) {
	r := d.round.Load()
	now := clock()
	for i, p := range d.people {
		away := p.feed.takeDowntime(now).Seconds()
		if p.visible {
			result.Visible = max(result.Visible, away)
		} else {
			result.Hidden = max(result.Hidden, away)
		}
		if away > 0 && !r.affected[i] {
			result.CutOff++
		}
		if p.feed.currentServer() == noServer {
			result.Away++
		}
	}
}
