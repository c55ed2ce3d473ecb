package virtual

import (
	"context"
	"runtime"
	"strings"
	"sync/atomic"
	"time"
)

// Watchdog detects, in real time, that a synctest bubble's clock has stopped. That happens while a goroutine is blocked
// on a mutex or a real socket, or never blocks at all. The zero value is ready for use.
type Watchdog struct {
	ticks     atomic.Int64
	skipUntil atomic.Int64 // Unix milliseconds in the bubble
}

// Tick reports the progress of the bubble's clock until ctx is done. Call it inside the bubble. Its timer prevents
// synctest from detecting deadlocks, so every wait in the bubble needs its own timeout.
func (w *Watchdog) Tick(ctx context.Context) {
	for sleep(ctx, max(time.Second, time.Until(time.UnixMilli(w.skipUntil.Load())))) == nil {
		w.ticks.Add(1)
	}
}

// Sleep waits inside the bubble while nothing else runs. It suppresses the ticks, of which a week would have 600,000.
func (w *Watchdog) Sleep(d time.Duration) {
	w.skipUntil.Store(time.Now().Add(d).UnixMilli())
	time.Sleep(d)
}

// Watch returns the stacks of all goroutines if one second in the bubble takes longer than patience in real time, or
// nil when ctx is done. Call it outside the bubble. It counts polls instead of elapsed time, so suspending the process
// does not trigger it.
func (w *Watchdog) Watch(ctx context.Context, patience time.Duration) (stacks []byte) {
	const looks = 10
	seen := w.ticks.Load()
	for unchanged := 0; unchanged < looks; {
		if sleep(ctx, patience/looks) != nil {
			return nil
		}
		unchanged++
		if ticks := w.ticks.Load(); ticks != seen {
			seen = ticks
			unchanged = 0
		}
	}
	return Stacks()
}

// Awake returns the stacks of the goroutines that keep a bubble's clock from advancing.
func Awake(stacks []byte) string {
	var awake []string
	for stack := range strings.SplitSeq(string(stacks), "\n\n") {
		head, _, _ := strings.Cut(stack, "\n")
		if strings.Contains(head, "synctest bubble") && !strings.Contains(head, "(durable)") {
			awake = append(awake, stack)
		}
	}
	return strings.Join(awake, "\n\n")
}

// Stacks returns the stacks of all goroutines.
func Stacks() []byte {
	for buffer := make([]byte, 1<<20); ; buffer = make([]byte, 2*len(buffer)) {
		if size := runtime.Stack(buffer, true); size < len(buffer) {
			return buffer[:size]
		}
	}
}
