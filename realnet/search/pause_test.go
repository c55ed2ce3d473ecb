package search

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"

	"parley/core/row"
	"parley/core/store"
)

// A snapshot makes the log jump, as a flood does. An index that has caught up with it rests, however
// quick its last batch was.
func TestIndexRestsWhenItHasCaughtUp(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), 3*pollInterval)
		defer stop()
		reads := 0
		rows := func(ranges []row.Range) (store.Rows, error) {
			reads++
			if reads == 100 {
				t.Error("the index has read the store 100 times within three seconds")
				stop()
			}
			return store.Rows{Index: 100 * burstRate, Sets: make([][]row.Row, len(ranges))}, nil
		}
		x := New(Config{Dir: dir, Rows: rows, FreeBytes: func() int64 { return 1 << 40 },
			Log: slog.New(slog.DiscardHandler)}, false)
		x.runIndexing(ctx)
		if at := x.progress.Load(); at.unavailable != nil || at.messagesThrough != 100*burstRate {
			t.Errorf("the index is at %+v", at)
		}
		x.close()
	})
}
