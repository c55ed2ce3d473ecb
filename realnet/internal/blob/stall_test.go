package blob

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A caller waits for a slow disk but not for a stalled one. The limit grows after it has expired, and shrinks again.
func TestStallLimitAdapts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m DiskMonitor
		for i, c := range []struct{ idle, takes, waits time.Duration }{
			{0, 5, 5}, {61, 12, 7}, {0, 12, 12}, {0, 600, 24}, {0, 600, 30}, {61, 12, 7},
		} {
			<-time.After(c.idle * time.Second)
			discarded := make(chan int)
			began := time.Now()
			_, err := Await(&m, func() (int, error) {
				defer m.Begin()()
				<-time.After(c.takes * time.Second)
				return i, nil
			}, func(result int) { discarded <- result })
			stalls := c.waits < c.takes
			waited := time.Since(began)
			if waited != c.waits*time.Second || errors.Is(err, ErrStalled) != stalls || m.Stalled() != stalls {
				t.Fatalf("operation %d: %v after %v", i, err, waited)
			}
			if stalls && (<-discarded != i || m.Stalled()) {
				t.Fatalf("operation %d: wrong result, or still stalled after its end", i)
			}
		}
	})
}
