package realnet_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// startWatcher is an input log that keeps only the configuration of the latest start.
type startWatcher struct{ cfg replica.Config }

func (w *startWatcher) Begin(cfg replica.Config, _ store.Recovered, _ time.Duration) error {
	w.cfg = cfg
	return nil
}

func (*startWatcher) Told(time.Duration, replica.Input) {}

func (*startWatcher) Did(*replica.Output) error { return nil }

// A server that has lost its list of absent voters behaves as if it had made a pledge, until all voters have responded.
// A new server and an ordinary restart are not affected.
func TestMissingListOfAbsentVotersCountsAsAPledge(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	var watchers [3]startWatcher
	c := realnettest.Start(t, realnettest.Options{NoSearch: true, Diary: func(i int) realnet.Diary { return &watchers[i] }})
	inherits := func(when string, want ...raft.ID) {
		t.Helper()
		if got := watchers[1].cfg.Absent; !slices.Equal(got, want) {
			t.Errorf("%s: the server starts with the absent voters %v, want %v", when, got, want)
		}
	}
	inherits("at the first start")
	c.Upgraded().Level()
	c.Abort(1)
	c.Restart(1)
	inherits("after a crash")

	c.Abort(1)
	file := filepath.Join(c.Dir(1), "absent.json")
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	c.Restart(1)
	inherits("without the file", replica.UnknownAbsent)
	c.Until("an empty list", func() bool {
		text, _ := os.ReadFile(file)
		return string(text) == "[]\n"
	})
}
