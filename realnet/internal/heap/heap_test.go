package heap

import "testing"

// A heap may grow by a quarter only while little is collected. As soon as it is busy again it may double.
func TestAQuietServerIsThriftyWithMemory(t *testing.T) {
	s := thrift{percent: 100}
	cycles := uint64(0)
	for _, c := range []struct {
		what           string
		seconds, every int // a collection every so many seconds; 0: none
		want           int
	}{
		{"started", 19, 0, 100}, {"quiet", 1, 0, 50}, {"and for long", 300, 0, 25},
		{"now and then a collection", 300, 10, 25}, {"one a second", 1, 1, 50}, {"and on", 1, 1, 100}, {"for long", 100, 1, 100},
		{"quiet again", 100, 0, 25},
	} {
		for i := range c.seconds {
			if c.every != 0 && i%c.every == c.every-1 {
				cycles++
			}
			s.second(cycles)
		}
		if s.percent != c.want {
			t.Errorf("%s: %d %%, want %d", c.what, s.percent, c.want)
		}
	}
}

// A heap keeps to its budget as long as it can, and always has room to grow.
func TestHeapBudget(t *testing.T) {
	for _, c := range []struct {
		liveMiB, sessions int64
		want              int
	}{
		{0, 0, 100}, {42, 0, 100}, {64, 0, 31}, {80, 0, 12}, {88, 0, 12}, {74, 1024, 100}, {168, 0, 50}, {512, 0, 50}, {4096, 0, 25},
	} {
		if got := mostPercent(c.liveMiB<<20, c.sessions); got != c.want {
			t.Errorf("%d MiB and %d sessions: %d %%, want %d", c.liveMiB, c.sessions, got, c.want)
		}
	}
}

// Only a crowd of sessions lets a heap more than double, and by a bounded amount.
func TestHeapOfACrowd(t *testing.T) {
	for sessions, want := range map[int64]int{0: 0, crowd: 0, 1256: 100, 1667: 200, 16000: 200} {
		if got := crowdPercent(80<<20, sessions); got != want {
			t.Errorf("80 MiB and %d sessions: %d %%, want %d", sessions, got, want)
		}
	}
}
