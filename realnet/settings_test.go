package realnet

import (
	"testing"
	"time"
)

// Of many changes in a row, clients hear at once of the first, and after a pause of the last.
func TestEmojiVersionFollowsWithAPause(t *testing.T) {
	var v emojiVersion
	for _, step := range []struct {
		now           time.Duration
		version, want uint64
	}{{0, 0, 0}, {1, 5, 5}, {2, 6, 5}, {emojiVersionInterval, 7, 5}, {emojiVersionInterval + 1, 7, 7}, {time.Hour, 0, 0}} {
		v.update(step.version, step.now)
		if got := v.published.Load(); got != step.want || (v.bytes() == nil) != (got == 0) {
			t.Errorf("%+v: told %d as %x", step, got, v.bytes())
		}
	}
}
