package virtual

import (
	"context"
	"runtime"
	"strings"
	"sync/atomic"
	"time"
)

// Watchdog notices, in real time, that the clock of a bubble has stopped. That happens while one goroutine waits for a
// mutex or a real socket, or never waits at all. The zero value is ready.
type Watchdog struct {
	ticks     atomic.Int64
	skipUntil atomic.Int64 // Unix milliseconds in the bubble
}

// Tick shows the bubble's clock to the watchdog until ctx ends. Call it inside the bubble.
// Its timer keeps synctest from seeing a deadlock, so every wait in the bubble needs a time limit of its own.
func (w *Watchdog) Tick(ctx context.Context) {
	for sleep(ctx, max(time.Second, time.Until(time.UnixMilli(w.skipUntil.Load())))) == nil {
		w.ticks.Add(1)
	}
}

// Sleep waits inside the bubble while nothing else runs. It saves the ticks, of which a week has 600,000.
func (w *Watchdog) Sleep(d time.Duration) {
	w.skipUntil.Store(time.Now().Add(d).UnixMilli())
	time.Sleep(d)
}

// Watch returns the stacks of all goroutines when a second of the bubble has taken longer than patience, or nil when
// ctx ends. Call it outside the bubble. It counts its own looks, so a process that was suspended blames nobody.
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

// Awake returns those of the stacks that keep a bubble's clock from moving.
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
