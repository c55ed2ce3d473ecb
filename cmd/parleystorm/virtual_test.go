//go:build linux && (slow || nightly)

package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"parley/cmd/parleystorm/internal/virtual"
)

// The storm in virtual time: docs/internals/virtual-storm.md. This file runs seeds and reports on them.

var (
	seedFlag   = flag.String("seed", "", "run the storm of this seed in virtual time")
	seedsFlag  = flag.String("seeds", "", "run one storm for each seed of a range, such as 1-100")
	faultsFlag = flag.String("faults", "",
		"draw only these kinds, with commas. A leading + adds to the defaults, and - removes")
	keepFlag  = flag.Bool("keep", false, "keep history, logs and data even if a storm passes")
	stallFlag = flag.Duration("stopped-after", 2*time.Minute,
		"fail if a second of virtual time takes so long in real time")
)

// fixedSeeds are those of a run without -seed. They are short, and have many kinds between them.
var fixedSeeds = []uint64{1012, 1019, 3035}

const unitFile = "../../tools/package/files/parleyd.service"

func init() { prepareProcess = prepareForSeeds }

// prepareForSeeds does what must be done once for the process, and outside of any bubble.
func prepareForSeeds() {
	flag.Parse()
	if chosen := flag.Lookup("test.run").Value; *seedFlag+*seedsFlag != "" && chosen.String() == "" {
		_ = chosen.Set("^TestSeeds$") // any text is taken
	}
	// The first Notify starts a goroutine that waits for the system. In a bubble it would stop the clock.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	slog.SetLogLoggerLevel(slog.LevelError) // the Go bot warns about each outage
	// Servers are known by their names. So code that goes past its host's network fails here, and asks no resolver.
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		panic("a name was looked up past the virtual network")
	}}
}

// TestSeeds runs the storm in virtual time.
//
//	go test -tags slow ./cmd/parleystorm -seed=N
func TestSeeds(t *testing.T) {
	seeds, err := chosenSeeds(*seedFlag, *seedsFlag)
	if err != nil {
		t.Fatal(err)
	}
	kinds, err := chooseKinds(*faultsFlag)
	if err != nil {
		t.Fatal(err)
	}
	all := newTally()
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			all.seeds++
			for _, p := range drawPlans(seed, kinds) {
				result := runVirtual(t, seed, p)
				all.add(result)
				result.report(t, len(seeds) == 1)
				if t.Failed() {
					return
				}
			}
		})
	}
	if len(seeds) > 1 {
		tell(t, all.String())
	}
	if err := all.lacks(kinds); err != nil && len(seeds) >= enoughSeeds && !t.Failed() {
		t.Error(err)
	}
}

func chosenSeeds(one, span string) (seeds []uint64, err error) {
	if one+span == "" {
		return fixedSeeds, nil
	}
	if one != "" && span != "" {
		return nil, errors.New("give -seed or -seeds, not both")
	}
	from, to, isRange := strings.Cut(span, "-")
	if !isRange {
		from = one + span
		to = from
	}
	first, badFirst := strconv.ParseUint(from, 10, 63)
	last, badLast := strconv.ParseUint(to, 10, 63)
	if badFirst != nil || badLast != nil || last < first || last-first >= 1e6 {
		return nil, fmt.Errorf(
			"%q is no seed and no range: want a number for -seed, or up to a million for -seeds, such as 1-100",
			one+span,
		)
	}
	for seed := first; seed <= last; seed++ {
		seeds = append(seeds, seed)
	}
	return seeds, nil
}

// outcome is what one storm in virtual time has left.
type outcome struct {
	*storm
	story       strings.Builder
	watchdog    virtual.Watchdog
	err         error
	virtualTime time.Duration
	realTime    time.Duration
}

// firstDate is when each storm begins. A bubble's clock begins in 2000.
var firstDate = time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC)

// runVirtual runs a storm in a bubble, and then has its history judged.
func runVirtual(t *testing.T, seed uint64, p plan) *outcome {
	began := time.Now()
	text, err := os.ReadFile(unitFile)
	if err != nil {
		t.Fatal(err)
	}
	unit, err := virtual.ParseUnit(string(text))
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", fmt.Sprintf("parleystorm-%d-", seed))
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(dir, "storm.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	o := &outcome{}
	fmt.Fprintln(log, virtualCommand(seed))
	if os.Getenv("GOGC") == "" {
		defer debug.SetGCPercent(debug.SetGCPercent(400))
	}
	forgetCrashes := noteCrashesIn(dir, seed)
	o.runBubble(t, dir, seed, cmp.Or(p.begins, firstDate), func() {
		o.storm = newStorm(context.Background(), options{seed: seed}, dir, io.MultiWriter(log, &o.story))
		o.err = o.runOn(p, unit, &o.watchdog)
	}, p.length()+time.Hour)
	forgetCrashes()
	if o.err == nil {
		o.err = o.checkHistory(t.Context())
	}
	if o.err != nil {
		fmt.Fprintln(log, o.err)
	}
	o.realTime = time.Since(began)
	return o
}

// runBubble abandons the storm if it stops the clock, takes longer than limit, or leaves a goroutine behind.
func (o *outcome) runBubble(
	t *testing.T, dir string, seed uint64, begins time.Time, storm func(), limit time.Duration,
) {
	defer watchClock(&o.watchdog, dir, seed)()
	defer func() {
		if deadlock := recover(); deadlock != nil {
			leak := checkError{nothingLeaks, fmt.Errorf("after all servers have ended: %v", deadlock)}
			abandon(errors.Join(o.err, leak), virtual.Stacks(), dir, seed)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(begins))
		go o.watchdog.Tick(t.Context())
		overdue := time.AfterFunc(limit, func() {
			abandon(fmt.Errorf("the storm itself still waits after %v", limit), virtual.Stacks(), dir, seed)
		})
		storm()
		o.virtualTime = time.Since(begins)
		overdue.Stop()
		time.Sleep(time.Hour) // the last timers of dead processes ring
	})
}

// runOn is the part inside the bubble. Its first failure leaves the stacks of all goroutines.
func (s *storm) runOn(p plan, unit virtual.Unit, watchdog *virtual.Watchdog) error {
	cancel := s.fail
	defer cancel(nil)
	keepStacks := sync.OnceFunc(func() {
		_ = os.WriteFile(filepath.Join(s.dir, stacksName), virtual.Stacks(), 0o600) // the failure matters more
	})
	s.fail = func(err error) {
		keepStacks()
		cancel(err)
	}
	c, err := newMachines(s, p, unit)
	if err != nil {
		return notRunError{err}
	}
	c.watchdog = watchdog
	run := p.script
	if run == nil {
		run = (*machines).run
	}
	err = run(c)
	if err != nil {
		s.fail(err)
	}
	if first := context.Cause(s.ctx); !errors.Is(err, first) && first != nil { // err is then only its consequence
		err = errors.Join(first, err)
	}
	closed := c.close()
	return s.withLoggedErrors(cmp.Or(err, closed))
}

const stacksName = "stacks.txt"

func virtualCommand(seed uint64) string {
	command := fmt.Sprint("go test -tags slow -timeout=0 ./cmd/parleystorm -seed=", seed)
	if *faultsFlag != "" {
		command += " -faults=" + *faultsFlag
	}
	if *backupRoundsFlag != "" {
		command += " -backup-rounds='" + *backupRoundsFlag + "'"
	}
	return command
}

// noteCrashesIn has a panic leave its stacks with the logs. A server's panic ends the whole process, so the report
// cannot come later.
func noteCrashesIn(dir string, seed uint64) (stop func()) {
	path := filepath.Join(dir, "crash.txt")
	if file, err := os.Create(path); err == nil {
		_ = debug.SetCrashOutput(file, debug.CrashOptions{}) // standard error gets them anyway
		_ = file.Close()
	}
	fmt.Printf("%s runs in %s\n", virtualCommand(seed), dir)
	return func() { _ = os.Remove(path) }
}

// watchClock ends the process if the bubble's clock stops before stop is called.
func watchClock(watchdog *virtual.Watchdog, dir string, seed uint64) (stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	go func() { // ends with ctx
		if stacks := watchdog.Watch(ctx, *stallFlag); stacks != nil {
			const text = "the clock has stood still for %v. These goroutines are not durably blocked:\n\n%s"
			abandon(fmt.Errorf(text, *stallFlag, virtual.Awake(stacks)), stacks, dir, seed)
		}
	}()
	return stop
}

// abandon reports a storm that nothing can end, and ends the process.
func abandon(why error, stacks []byte, dir string, seed uint64) {
	story, _ := os.ReadFile(filepath.Join(dir, "storm.log")) // the report is useful without it
	_ = os.WriteFile(filepath.Join(dir, stacksName), stacks, 0o600)
	fmt.Println(describeFailure(why, string(story), seed, dir))
	os.Exit(exitFailed)
}

var stepLine = regexp.MustCompile(`(?m)^\d\d:\d\d:\d\d\.\d+ .*\n`)

func describeFailure(err error, story string, seed uint64, dir string) string {
	return fmt.Sprintf("FAIL  %v\n\nThe faults before it:\n%s\nThe same faults again: %s\nThe history (%s), the logs and the data are in %s",
		err, strings.Join(stepLine.FindAllString(story, -1), ""), virtualCommand(seed), historyName, dir)
}

// report tells a storm's story, or only one line of it among many seeds.
func (o *outcome) report(t *testing.T, whole bool) {
	if o.err != nil {
		t.Error("\n" + describeFailure(o.err, o.story.String(), o.seed, o.dir))
		return
	}
	text := fmt.Sprintf("PASS  seed %d: %s; %v of virtual time in %v", o.seed, formatCounts(o.effectiveFaults),
		o.virtualTime.Round(time.Second), o.realTime.Round(100*time.Millisecond))
	if whole {
		text = o.story.String() + text
	}
	if *keepFlag {
		text += "\nThe history, the logs and the data are in " + o.dir
	} else if err := os.RemoveAll(o.dir); err != nil {
		t.Error(err)
	}
	tell(t, text)
}

// tell prints what a person should see although the test passes. go test hides that without -v, so a
// terminal gets it directly.
func tell(t *testing.T, text string) {
	if !testing.Verbose() && *seedFlag+*seedsFlag != "" {
		if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
			defer terminal.Close()
			fmt.Fprintln(terminal, text)
			return
		}
	}
	fmt.Fprintln(t.Output(), text)
}

// enoughSeeds is how many must have every fault, operation and event between them.
const enoughSeeds = 100

// tally adds up the storms of one run.
type tally struct {
	seeds                       int
	virtualTime, realTime       time.Duration
	happened, succeeded, events map[string]int
}

func newTally() *tally {
	return &tally{happened: map[string]int{}, succeeded: map[string]int{}, events: map[string]int{}}
}

func (a *tally) add(o *outcome) {
	a.virtualTime += o.virtualTime
	a.realTime += o.realTime
	if o.err == nil {
		addCounts(a.happened, o.effectiveFaults)
		addCounts(a.succeeded, o.team.succeeded)
		addCounts(a.events, o.team.events)
	}
}

func addCounts(sums, more map[string]int) {
	for name, n := range more {
		sums[name] += n
	}
}

func (a *tally) String() string {
	return fmt.Sprintf("%d seeds: %v of virtual time in %v\nfaults: %s", a.seeds, a.virtualTime.Round(time.Minute),
		a.realTime.Round(time.Second), formatCounts(a.happened))
}

// lacks names what no storm has reached.
func (a *tally) lacks(kinds []kind) error {
	for _, k := range kinds {
		if a.happened[k.name] == 0 {
			return fmt.Errorf("the storms did too little: the fault %s had no effect in %d seeds", k.name, a.seeds)
		}
	}
	operations := operationNames(chatWorkload(), erasingWorkload, fileWorkload,
		moderatorWorkload, senderWorkload,
		pageWorkload, fetchWorkload, plannerWorkload, groupAdminWorkload)
	return coverageError(slices.Concat(operations, botOperations(), auditOperations()), a.succeeded,
		slices.Concat(expectedEvents, []string{pagePush}), a.events)
}
