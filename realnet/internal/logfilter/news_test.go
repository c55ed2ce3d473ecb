package logfilter

import (
	"testing"
	"time"
)

// The same is said once a minute, and something else at once.
func TestNews(t *testing.T) {
	var n News
	for i, c := range []struct {
		text string
		at   time.Duration
		want bool
	}{
		{"a", 0, true}, {"a", time.Second, false}, {"b", time.Second, true}, {"a", Age - 1, false}, {"a", Age, true},
	} {
		if got := n.IsNews(c.text, c.at); got != c.want {
			t.Errorf("%d: %s at %v is news: %v", i, c.text, c.at, got)
		}
	}
}
