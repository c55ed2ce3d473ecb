package sqlite_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica/storagetest"
	"parley/core/row"
	"parley/core/store"
)

var storedMessages = flag.Int("messages", 50_000, "BenchmarkOpen opens a store of so many")

// benchDir is on a disk: PARLEY_BENCH_DIR, or where temporary files are.
func benchDir(b *testing.B) string {
	dir, err := os.MkdirTemp(os.Getenv("PARLEY_BENCH_DIR"), "parley-bench-*")
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { os.RemoveAll(dir) })
	return filepath.Join(dir, "data")
}

func cpu() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// One Save of so many entries of 256-byte messages: the log alone, with the effects of the same
// number of entries, and with the effects gathered over up to 1,024 entries or sixteen saves. A
// message is its row, two feed rows, and puts of two mailboxes and a session.
func BenchmarkSave(b *testing.B) {
	for _, entries := range []int{1, 8, 64, 512} {
		for _, c := range []struct {
			name  string
			every int
		}{{"log", 0}, {"effects", 1}, {"gathered", min(16, 1024/entries)}} {
			b.Run(fmt.Sprintf("%s/%d", c.name, entries), func(b *testing.B) { benchmarkSave(b, entries, c.every) })
		}
	}
}

func benchmarkSave(b *testing.B, entries, every int) {
	s, l := opened(b, benchDir(b))
	defer s.Close()
	var held []row.Effect
	var applied = l.applied
	saves := make([]store.Save, 64) // made ahead, so that making them is not measured
	refill := func() {
		b.StopTimer()
		defer b.StartTimer()
		for i := range saves {
			v := l.next(entries, 256)
			held, applied = append(held, v.Effects...), max(applied, v.Applied)
			v.Applied, v.Effects, v.Compact = 0, nil, 0
			if every > 0 && i%every == every-1 && applied > 0 {
				v.Applied, v.Effects, held = applied, held, nil
				v.Compact = applied - min(applied, 20_000)
			}
			if every == 0 {
				held = nil
			}
			saves[i] = v
		}
	}
	var used time.Duration
	i := 0
	b.ReportAllocs()
	for b.Loop() {
		if i%len(saves) == 0 {
			refill()
		}
		v := saves[i%len(saves)]
		i++
		before := cpu()
		save(b, s, v)
		used += cpu() - before
	}
	n := float64(b.N * entries)
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/1e3/n, "µs/entry")
	b.ReportMetric(float64(used.Nanoseconds())/1e3/n, "cpu-µs/entry")
}

// An answer of 50 messages that stand apart, as those of a conversation do.
func BenchmarkRows(b *testing.B) {
	s, l := opened(b, filepath.Join(scratch(b), "data"))
	defer s.Close()
	for range 100 {
		save(b, s, l.next(500, 256))
	}
	var ranges []row.Range
	for i := range int64(50) {
		id := (i + 1) * 900 << 16
		ranges = append(ranges, row.Range{Table: messages, From: id, To: id})
	}
	b.ReportAllocs()
	for b.Loop() {
		got, err := s.Rows(ranges)
		if err != nil || slices.ContainsFunc(got.Sets, func(set []row.Row) bool { return len(set) != 1 }) {
			b.Fatal(got.Sets, err)
		}
	}
}

// Opening a store of 50,000 messages, some 160,000 rows, all of which are read.
func BenchmarkOpen(b *testing.B) {
	dir := filepath.Join(scratch(b), "data")
	s, l := opened(b, dir)
	for range *storedMessages / 500 {
		save(b, s, l.next(500, 256))
	}
	if err := s.Close(); err != nil {
		b.Fatal(err)
	}
	info, err := os.Stat(filepath.Join(dir, "node.db"))
	if err != nil {
		b.Fatal(err)
	}
	var used time.Duration
	for b.Loop() {
		before := cpu()
		s, _ := reopened(b, dir)
		used += cpu() - before
		b.StopTimer()
		if err := s.Close(); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
	}
	b.ReportMetric(float64(info.Size()>>20), "MiB")
	b.ReportMetric(used.Seconds()*1000/float64(b.N), "cpu-ms/open")
}

// Dropping 65,536 old entries, so many in a Save. The longest of these is how long everybody waits.
func BenchmarkCompact(b *testing.B) {
	for _, step := range []int{1024, 4096, 65536} {
		b.Run(fmt.Sprint(step), func(b *testing.B) {
			var longest, all time.Duration
			for b.Loop() {
				s, l := opened(b, benchDir(b))
				for range 140 {
					v := l.next(512, 256)
					v.Effects, v.Compact = nil, 0
					save(b, s, v)
				}
				for to := step; to <= 65536; to += step {
					v := l.next(1, 256)
					v.Effects, v.Compact = nil, raft.Index(to)
					begin := cpu()
					save(b, s, v)
					took := cpu() - begin
					longest, all = max(longest, took), all+took
				}
				if err := s.Close(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(longest.Seconds()*1000, "longest-cpu-ms")
			b.ReportMetric(all.Seconds()*1000/float64(b.N), "all-cpu-ms")
		})
	}
}

// Saves of one message while another store, on the same disk, installs a snapshot, and then copies it
// into its database. The longest is how long everybody waits.
func BenchmarkBesideASnapshot(b *testing.B) {
	from, l := opened(b, filepath.Join(scratch(b), "data"))
	for range *storedMessages / 500 {
		save(b, from, l.next(500, 256))
	}
	held, err := storagetest.Export(from)
	if err := errors.Join(err, from.Close()); err != nil {
		b.Fatal(err)
	}
	took := map[string][]time.Duration{}
	for b.Loop() {
		to, _ := opened(b, benchDir(b))
		small, m := opened(b, benchDir(b))
		beside := func(what string, do func() error) {
			done := make(chan error, 1)
			go func() { done <- do() }()
			for {
				select {
				case err := <-done:
					if err != nil {
						b.Fatal(err)
					}
					return
				default:
				}
				v := m.next(1, 250)
				begin := time.Now()
				save(b, small, v)
				took[what] = append(took[what], time.Since(begin))
			}
		}
		if err := storagetest.Stage(to, held, store.SnapshotPiece); err != nil {
			b.Fatal(err)
		}
		beside("install", func() error {
			at := held.Of.Mark
			_, err := to.Save(store.Save{Seq: 1, Install: &held.Of, CutFrom: at.Index + 1, Hard: &raft.Hard{Term: at.Term, Commit: at.Index}})
			return err
		})
		beside("copy", func() error {
			_, err := to.Save(store.Save{Seq: 2})
			return errors.Join(err, to.Close())
		})
		if err := small.Close(); err != nil {
			b.Fatal(err)
		}
	}
	for what, all := range took {
		slices.Sort(all)
		b.ReportMetric(all[len(all)*99/100].Seconds()*1000, what+"-p99-ms")
		b.ReportMetric(all[len(all)-1].Seconds()*1000, what+"-longest-ms")
	}
}
