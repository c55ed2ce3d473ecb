package transfer

import (
	"context"
	"testing"
	"time"

	"parley/core/chat"
)

// A transfer at the slowest rate goes on for ever. One that trickles ends, and a fast start buys no longer pause.
func TestPaceEndsSlowTransfers(t *testing.T) {
	for _, c := range []struct{ first, rate, lasts int }{
		{0, MinRate, 1000}, {0, MinRate / 2, 60}, {0, 1, 31}, {1 << 30, 0, 30},
	} {
		p := TimeBudget{MaxStall: 30 * time.Second}
		seconds := 0
		for p.Record(c.first, 0); p.Remaining() > 0 && seconds < 1000; seconds++ {
			p.Record(c.rate, time.Second)
		}
		if seconds != c.lasts {
			t.Errorf("%d bytes and then %d a second last for %d s, want %d", c.first, c.rate, seconds, c.lasts)
		}
	}
}

// One person cannot take all slots, and nobody keeps one after a refusal or a release.
func TestSlots(t *testing.T) {
	ended, end := context.WithCancel(t.Context())
	end()
	s := NewSlots(3, 2)
	var releases []func()
	for i, c := range []struct {
		who  chat.UID
		want error
	}{{1, nil}, {1, nil}, {1, ErrUserBusy}, {2, nil}, {2, ErrAllBusy}} {
		release, err := s.Acquire(ended, c.who)
		if err != c.want {
			t.Fatalf("request %d: got %v, want %v", i, err, c.want)
		} else if err == nil {
			releases = append(releases, release, release)
		}
	}
	for _, release := range releases {
		release()
	}
	if len(s.global) != 0 || len(s.byUser) != 0 {
		t.Errorf("%d slots of %d people are left", len(s.global), len(s.byUser))
	}
}
