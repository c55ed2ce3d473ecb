package watchdog

import (
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func repro() string { return "run -seed=7" }

func spinUntil(done *atomic.Bool, started chan<- struct{}) {
	close(started)
	for !done.Load() {
		runtime.Gosched()
	}
}

// The report names the stuck run and shows its stack, even while another run makes progress.
func TestStuckRunIsReported(t *testing.T) {
	var w Watchdog
	var done atomic.Bool
	defer done.Store(true)
	healthy, end := w.Watch("seed 6", repro)
	defer end()
	started := make(chan struct{})
	go func() {
		progress, end := w.Watch("seed 7", repro)
		defer end()
		progress(432)
		spinUntil(&done, started)
	}()
	<-started
	report := ""
	for event := uint64(1); report == "" && event < 100; event++ {
		healthy(event)
		report = w.check(2 * interval)
	}
	for _, want := range []string{"seed 7 has spent 15s of CPU time in event 432", "run -seed=7", "watchdog.spinUntil\n"} {
		if !strings.Contains(report, want) || !strings.Contains(w.Stalled(), want) {
			t.Errorf("%q is missing from:\n%s", want, report)
		}
	}
}

// A run that is long, starved of CPU time, suspended, checking its history or finished raises no alarm.
func TestNoFalseAlarms(t *testing.T) {
	for _, c := range []struct {
		name   string
		checks uint64
		used   time.Duration
		event  func(check uint64) uint64
	}{
		{"long", 10_000, interval, func(n uint64) uint64 { return 1 + n/10 }},
		{"starved", 1000, interval / 100, func(uint64) uint64 { return 1 }},
		{"suspended", 5, time.Hour, func(uint64) uint64 { return 1 }},
		{"checking", 200, interval, func(uint64) uint64 { return 0 }},
	} {
		var w Watchdog
		progress, end := w.Watch(c.name, repro)
		for n := range c.checks {
			progress(c.event(n))
			if report := w.check(c.used); report != "" {
				t.Fatal(report)
			}
		}
		end()
		for range 1000 {
			if report := w.check(interval); report != "" {
				t.Fatal(report)
			}
		}
	}
}
