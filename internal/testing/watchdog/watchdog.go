// Package watchdog detects simulation runs that are stuck in an endless loop. It is outside package sim because it
// needs a clock and a goroutine.
//
// A run is stuck if it uses too much CPU time without reaching its next event. Neither a long run nor a busy or
// suspended machine therefore causes a false alarm.
package watchdog

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	interval   = time.Second      // how often progress is checked
	eventLimit = 15 * time.Second // CPU time for one event, which normally takes microseconds
	checkLimit = 5 * time.Minute  // CPU time for checking the history, which may need a long search
	stackCalls = 12               // the number of calls in a report
)

// Watchdog watches any number of concurrent runs. Its zero value is ready to use, but raises no alarm before Start.
type Watchdog struct {
	mu   sync.Mutex
	runs []*run
}

// run is a simulation run in progress.
type run struct {
	name      string
	repro     func() string
	goroutine string        // the start of its stack trace, such as "goroutine 7 "
	event     atomic.Uint64 // the current event, or 0 outside the event loop; written by the run

	seen    uint64        // event at the last check
	stalled time.Duration // the CPU time used since event last changed
}

// Start checks the runs until stop is called. If a run is stuck, Start prints a report to standard error and exits with
// code 1, because Go can't stop a goroutine.
func (w *Watchdog) Start() (stop func()) {
	// A fatal error, such as a stack overflow, can't be caught. With this setting, Go's own trace names the run.
	_ = os.Setenv("GODEBUG", strings.TrimSuffix("tracebacklabels=1,"+os.Getenv("GODEBUG"), ",")) // the name is valid
	ctx, cancel := context.WithCancel(context.Background())
	var checker sync.WaitGroup
	checker.Go(func() {
		for last := cpuTime(); ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(interval):
			}
			now := cpuTime()
			if report := w.check(now - last); report != "" {
				fmt.Fprint(os.Stderr, report)
				os.Exit(1)
			}
			last = now
		}
	})
	return func() {
		cancel()
		checker.Wait()
	}
}

// Watch registers a run on the calling goroutine. The results are those of sim.Options.Monitor. name identifies the run,
// as in "seed 7", and repro is called only for a report.
func (w *Watchdog) Watch(name string, repro func() string) (progress func(event uint64), end func()) {
	header := make([]byte, 64)
	goroutine, _, _ := strings.Cut(string(header[:runtime.Stack(header, false)]), "[")
	r := &run{name: name, repro: repro, goroutine: goroutine}
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("simulation", name)))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.runs = append(w.runs, r)
	return r.event.Store, func() {
		pprof.SetGoroutineLabels(context.Background())
		w.mu.Lock()
		defer w.mu.Unlock()
		w.runs = slices.DeleteFunc(w.runs, func(other *run) bool { return other == r })
	}
}

// check divides the CPU time used since the last check among the runs. It returns a report if a run is stuck.
func (w *Watchdog) check(used time.Duration) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.runs {
		if event := r.event.Load(); event != r.seen {
			r.seen = event
			r.stalled = 0
			continue
		}
		r.stalled += min(interval, used/time.Duration(len(w.runs)))
		limit := eventLimit
		if r.seen == 0 {
			limit = checkLimit
		}
		if r.stalled >= limit {
			return "FAIL endless loop: " + r.report()
		}
	}
	return ""
}

// Stalled describes a run that has been in one event for suspiciously long, or returns "". It explains an interrupted
// program that seemed to hang.
func (w *Watchdog) Stalled() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.runs {
		if r.seen != 0 && r.seen == r.event.Load() && r.stalled >= interval {
			return "possible endless loop: " + r.report()
		}
	}
	return ""
}

func (r *run) report() string {
	where := fmt.Sprint("in event ", r.seen)
	if r.seen == 0 {
		where = "starting or checking its history"
	}
	var text strings.Builder
	text.WriteString(fmt.Sprintf("%s has spent %v of CPU time %s\nrepro   %s\n",
		r.name, r.stalled.Round(time.Second), where, r.repro()))
	for _, call := range r.stack() {
		text.WriteString("stack   " + call + "\n")
	}
	return text.String()
}

// stack returns the position and function of the run's innermost calls.
func (r *run) stack() (calls []string) {
	all := make([]byte, 16<<20)
	for trace := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if !strings.HasPrefix(trace, r.goroutine) {
			continue
		}
		lines := strings.Split(trace, "\n")
		for i := 1; i < len(lines) && len(calls) < stackCalls; i++ {
			if position, ok := strings.CutPrefix(lines[i], "\t"); ok {
				position, _, _ = strings.Cut(position, " +0x")
				function, _, _ := strings.CutLast(lines[i-1], "(")
				calls = append(calls, position+" "+function[strings.LastIndex(function, "/")+1:])
			}
		}
	}
	return calls
}
