//go:build linux && (slow || nightly)

package storm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parley/cmd/parleystorm/internal/virtual"
	"parley/internal/sys/bounded"
)

// VirtualOptions configures runs in virtual time, which docs/internals/virtual-storm.md describes.
type VirtualOptions struct {
	UnitFile     string        // the path of the systemd unit that the servers' supervisors follow
	StoppedAfter time.Duration // how much real time one second of virtual time may take
	Command      string        // the command line that repeats the run, for the failure report
}

// FixedSeeds are the seeds that run if -seed is not passed. They are short, and together cover many kinds of fault.
var FixedSeeds = []uint64{1012, 1019, 3035}

// Outcome is the result of one run in virtual time.
type Outcome struct {
	Err error  // nil if the run passed
	Dir string // contains the history, the logs and the data. The caller removes it.

	storm       *storm
	options     VirtualOptions
	stepLog     strings.Builder
	watchdog    virtual.Watchdog
	virtualTime time.Duration
	realTime    time.Duration
}

// firstDate is the virtual time at which each run begins. A synctest bubble's clock would otherwise start in 2000.
var firstDate = time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC)

// RunVirtual runs the chaos test in a synctest bubble, and then checks its history for linearizability.
func RunVirtual(t *testing.T, seed uint64, p Plan, options VirtualOptions) *Outcome {
	began := time.Now()
	text, err := bounded.ReadFile(options.UnitFile, bounded.Journal)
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
	o := &Outcome{Dir: dir, options: options}
	fmt.Fprintln(log, options.Command)
	if os.Getenv("GOGC") == "" {
		defer debug.SetGCPercent(debug.SetGCPercent(400))
	}
	forgetCrashes := o.saveCrashOutput()
	o.runBubble(t, cmp.Or(p.startTime, firstDate), func() {
		o.storm = newStorm(context.Background(), Options{Seed: seed}, dir, io.MultiWriter(log, &o.stepLog))
		o.Err = o.storm.runOn(p, unit, &o.watchdog)
	}, p.totalDuration()+time.Hour)
	forgetCrashes()
	if o.Err == nil {
		o.Err = o.storm.checkHistory(t.Context())
	}
	if o.Err != nil {
		fmt.Fprintln(log, o.Err)
	}
	o.realTime = time.Since(began)
	return o
}

// runBubble runs storm in a synctest bubble. It aborts the process if the virtual clock gets stuck, the run takes
// longer than limit, or a goroutine leaks.
func (o *Outcome) runBubble(t *testing.T, begins time.Time, storm func(), limit time.Duration) {
	defer o.watchClock()()
	defer func() {
		if deadlock := recover(); deadlock != nil {
			leak := checkError{nothingLeaks, fmt.Errorf("after all servers have ended: %v", deadlock)}
			o.abortProcess(errors.Join(o.Err, leak), virtual.Stacks())
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(begins))
		go o.watchdog.Tick(t.Context())
		overdue := time.AfterFunc(limit, func() {
			o.abortProcess(fmt.Errorf("the storm itself still waits after %v", limit), virtual.Stacks())
		})
		storm()
		o.virtualTime = time.Since(begins)
		overdue.Stop()
		time.Sleep(time.Hour) // let the remaining timers of dead processes fire
	})
}

// runOn is the part of a run that executes inside the synctest bubble. At the first failure, it saves the stacks of all
// goroutines.
func (s *storm) runOn(p Plan, unit virtual.Unit, watchdog *virtual.Watchdog) error {
	cancel := s.fail
	defer cancel(nil)
	keepStacks := sync.OnceFunc(func() {
		_ = os.WriteFile(filepath.Join(s.dir, stacksName), virtual.Stacks(), 0o600) // best effort
	})
	s.fail = func(err error) {
		keepStacks()
		cancel(err)
	}
	c, err := newVirtualCluster(s, p, unit)
	if err != nil {
		return notRunError{err}
	}
	c.watchdog = watchdog
	run := p.script
	if run == nil {
		run = (*virtualCluster).run
	}
	err = run(c)
	if err != nil {
		s.fail(err)
	}
	if first := context.Cause(s.ctx); !errors.Is(err, first) && first != nil { // err is only a consequence of first
		err = errors.Join(first, err)
	}
	closed := c.close()
	return s.withLoggedErrors(cmp.Or(err, closed))
}

const stacksName = "stacks.txt"

// saveCrashOutput makes a panic write its stacks next to the logs. It also prints the directory in advance, because a
// server's panic ends the whole test process before any report.
func (o *Outcome) saveCrashOutput() (stop func()) {
	path := filepath.Join(o.Dir, "crash.txt")
	if file, err := os.Create(path); err == nil {
		_ = debug.SetCrashOutput(file, debug.CrashOptions{}) // on error, the stacks still go to standard error
		_ = file.Close()
	}
	fmt.Printf("%s runs in %s\n", o.options.Command, o.Dir)
	return func() { _ = os.Remove(path) }
}

// watchClock ends the process if the bubble's clock stops before stop is called.
func (o *Outcome) watchClock() (stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	go func() { // ends with ctx
		if stacks := o.watchdog.Watch(ctx, o.options.StoppedAfter); stacks != nil {
			const text = "the clock has stood still for %v. These goroutines are not durably blocked:\n\n%s"
			o.abortProcess(fmt.Errorf(text, o.options.StoppedAfter, virtual.Awake(stacks)), stacks)
		}
	}()
	return stop
}

// abortProcess prints the failure report of a run that can't be stopped, and exits the process.
func (o *Outcome) abortProcess(why error, stacks []byte) {
	story, _ := bounded.ReadFile(filepath.Join(o.Dir, "storm.log"), bounded.Journal) // the report is useful without it
	_ = os.WriteFile(filepath.Join(o.Dir, stacksName), stacks, 0o600)
	fmt.Println(o.describeFailure(why, string(story)))
	os.Exit(1) // the exit code of a failed test
}

var stepLine = regexp.MustCompile(`(?m)^\d\d:\d\d:\d\d\.\d+ .*\n`)

func (o *Outcome) describeFailure(err error, story string) string {
	return fmt.Sprintf("FAIL  %v\n\nThe faults before it:\n%s\nThe same faults again: %s\nThe history (%s), the logs and the data are in %s",
		err, strings.Join(stepLine.FindAllString(story, -1), ""), o.options.Command, HistoryName, o.Dir)
}

// Story returns the run's steps and statistics.
func (o *Outcome) Story() string { return o.stepLog.String() }

// Summary returns one line for a run that passed, and otherwise the failure report.
func (o *Outcome) Summary() string {
	if o.Err != nil {
		return o.describeFailure(o.Err, o.Story())
	}
	return fmt.Sprintf("PASS  seed %d: %s; %v of virtual time in %v", o.storm.Seed, formatCounts(o.storm.effectiveFaults),
		o.virtualTime.Round(time.Second), o.realTime.Round(100*time.Millisecond))
}
