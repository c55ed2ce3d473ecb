package realnet

import "testing"

// The limits leave descriptors for the store, other servers and tools, however few there are.
func TestLimitsFollowDescriptors(t *testing.T) {
	for _, c := range []struct {
		name         string
		want         Limits
		files        int
		conns, ofOne int
	}{
		{"plenty", Limits{}, 1 << 20, 16384, 12288},
		{"nobody knows", Limits{}, 0, 16384, 12288},
		{"the usual limit", Limits{}, 1024, 784, 588},
		{"few", Limits{}, 64, 8, 6},
		{"by flag", Limits{Connections: 100, OfOne: 7}, 1024, 100, 7},
		{"more than there are", Limits{Connections: 5000, OfOne: 5000}, 1024, 784, 784},
	} {
		got, knocks := c.want.withDefaults(c.files, 2)
		// A server at rest has 27 descriptors.
		leavesTooFew := c.files > 0 && got.Connections+knocks+got.Uploads+got.Downloads > c.files-40
		if got.Connections != c.conns || got.OfOne != c.ofOne ||
			min(knocks, got.Uploads, got.Downloads) < 1 || leavesTooFew {
			t.Errorf("%s: %d connections, %d of one address, %d knock", c.name, got.Connections, got.OfOne, knocks)
		}
	}
}
