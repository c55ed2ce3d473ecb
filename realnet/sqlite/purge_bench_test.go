package sqlite_test

import (
	"slices"
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/sqlite"
)

// A store of -messages messages loses the older half of them, 256 in a save. Then it is purged, while a small save
// comes every 2 ms. "rewrite" is a store as a released version wrote it, and "again" has no deletions since its last
// purge.
func BenchmarkPurge(b *testing.B) {
	dir := benchDir(b)
	s, l := opened(b, dir)
	defer s.Close()
	for int(l.applied) < *storedMessages {
		v := l.next(2000, 256)
		v.Effects = slices.DeleteFunc(v.Effects, func(e row.Effect) bool { return e.Row.Table != messages })
		save(b, s, v)
	}
	b.Run("delete", func(b *testing.B) {
		var took []time.Duration
		for from := raft.Index(1); from+256 < l.applied/2; from += 256 {
			v := l.next(1, 256)
			for i := range raft.Index(256) {
				v.Effects = append(v.Effects, row.Effect{Op: row.Delete, Row: message(from+i, "")})
			}
			if v.Applied != 0 {
				took = append(took, timeSave(b, s, v))
			} else {
				v.Effects = nil
				from -= 256
				save(b, s, v)
			}
		}
		reportSaves(b, took)
	})
	for _, kind := range []string{"shrink", "again", "rewrite"} {
		b.Run(kind, func(b *testing.B) {
			if kind == "rewrite" {
				s.Unwipe()
			}
			before := sqlite.DatabaseSize(dir)
			done := make(chan struct{})
			go func() {
				defer close(done)
				if err := s.Purge(b.Context(), 0); err != nil {
					b.Error(err)
				}
			}()
			var took []time.Duration
			for ; len(took) == 0 || !isClosed(done); time.Sleep(2 * time.Millisecond) {
				took = append(took, timeSave(b, s, l.next(1, 256)))
			}
			reportSaves(b, took)
			b.ReportMetric(float64(before)/1e6, "MB-before")
			b.ReportMetric(float64(sqlite.DatabaseSize(dir))/1e6, "MB-after")
		})
	}
}

func timeSave(b *testing.B, s store.Store, v store.Save) time.Duration {
	begun := time.Now()
	save(b, s, v)
	return time.Since(begun)
}

func reportSaves(b *testing.B, took []time.Duration) {
	slices.Sort(took)
	for name, percent := range map[string]int{"p50": 50, "p99": 99, "slowest": 100} {
		b.ReportMetric(took[(len(took)-1)*percent/100].Seconds()*1e3, name+"-save-ms")
	}
}
