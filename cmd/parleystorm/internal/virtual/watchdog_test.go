package virtual

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func waitForMutex(mu *sync.Mutex) {
	mu.Lock()
	defer mu.Unlock()
}

// A goroutine that waits for a mutex stops the bubble's clock. The watchdog reports that, and Awake names
// only this goroutine.
func TestWatchdogReportsAStoppedClock(t *testing.T) {
	var w Watchdog
	var mu sync.Mutex
	var awake string
	var outside sync.WaitGroup
	mu.Lock()
	outside.Go(func() {
		defer mu.Unlock()
		// On a busy machine, a report can come before the bubble has settled. The limit only ends a test
		// that has failed.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for ctx.Err() == nil && !namesOnlyTheWaiter(awake) {
			awake = Awake(w.Watch(ctx, 10*time.Millisecond))
		}
	})
	synctest.Test(t, func(t *testing.T) {
		go w.Tick(t.Context())
		time.Sleep(time.Minute)
		go waitForMutex(&mu)
		time.Sleep(time.Minute)
	})
	outside.Wait()
	if !namesOnlyTheWaiter(awake) {
		t.Errorf("awake are:\n%s", awake)
	}
}

func namesOnlyTheWaiter(awake string) bool {
	return strings.Contains(awake, "[sync.Mutex.Lock") && strings.Contains(awake, "waitForMutex") &&
		!strings.Contains(awake, "\n\n")
}

// The watchdog is silent while the clock moves, and reports once the ticks have ended for its whole patience.
// Watch runs inside the bubble here, so that no real time matters.
func TestWatchdogIsSilentForAHealthyBubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watchdog
		const patience = 2500 * time.Millisecond
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		go w.Tick(ctx)
		if stacks := w.Watch(ctx, patience); stacks != nil {
			t.Errorf("got a report:\n%s", stacks)
		}
		synctest.Wait()
		began := time.Now()
		stacks := w.Watch(t.Context(), patience)
		if stacks == nil || time.Since(began) != patience {
			t.Errorf("got %d bytes of stacks after %v", len(stacks), time.Since(began))
		}
	})
}

// Whoever waits for the virtual network is durably blocked, so the clock goes on.
func TestWaitingForTheNetworkIsNotAwake(t *testing.T) {
	play(t, func(s *scene) {
		near, _ := s.connect(0)
		go readFull(near, make([]byte, 1))
		go writeError(near, 2*window, "")
		go writeError(near, 2*window, "")
		go s.listener.Accept()
		go s.dialError(s.client, "10.9.9.9:80")
		pass(time.Second)
		if awake := Awake(Stacks()); strings.Contains(awake, "\n\n") || !strings.Contains(awake, "virtual.Stacks") {
			s.Errorf("awake are:\n%s", awake)
		}
	})
}
