package status

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parley/realnet/wire"
)

// Status waits for servers that are slow to reach, and not for one that the others do not hear either.
func TestStatusWaitsForSlowServers(t *testing.T) {
	const (
		hangs = time.Hour
		slow  = 5 * time.Second
	)
	for _, c := range []struct {
		name     string
		a, b     time.Duration // until each answers
		asked    []string      // before: the other
		answered int
		took     time.Duration
	}{
		{"all are slow", slow, slow, []string{"a", "b"}, 2, slow},
		{"one is slow", 0, slow, []string{"a", "b"}, 2, slow},
		{"one is slow, and was named by the other", 0, slow, []string{"b"}, 1, slow},
		{"one hangs", 0, hangs, []string{"a", "b"}, 1, quickTimeout},
		{"one hangs, and was named by the other", 0, hangs, []string{"b"}, 0, quickTimeout},
		{"all hang", hangs, hangs, []string{"a", "b"}, 0, SlowServerTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			ask := func(ctx context.Context, address string) (*wire.StatusReply, error) {
				select {
				case <-time.After(map[string]time.Duration{"a": c.a, "b": c.b}[address]):
				case <-ctx.Done():
					return nil, ctx.Err()
				}
				b := &wire.MemberStatus{Address: "b", Linked: true}
				if c.b == hangs {
					b.HeardMs = time.Since(begin).Milliseconds()
				}
				return &wire.StatusReply{Members: []*wire.MemberStatus{b}}, nil
			}
			replies, _ := askPatiently(t.Context(), ask, c.asked, []string{"a", "b"}[:2-len(c.asked)])
			if n := len(
				slices.DeleteFunc(replies, func(r *wire.StatusReply) bool { return r == nil }),
			); n != c.answered || time.Since(begin) != c.took {
				t.Errorf("%s: %d answers after %v", c.name, n, time.Since(begin))
			}
		})
	}
}
