package backuplog

import (
	"fmt"
	"io"
	"runtime"
	"testing"
	"time"

	"parley/internal/server/logtap"
)

func liveHeapMiB() float64 {
	runtime.GC()
	runtime.GC() // empties sync.Pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}

// BenchmarkReplay times everything from the listing to the finished backup file, for 100,000 messages. The second case
// is a day of segments in a distant bucket.
func BenchmarkReplay(b *testing.B) {
	r := record(b, 100, 100_000)
	for _, c := range []struct {
		segments int
		latency  time.Duration
	}{{16, 0}, {8640, 50 * time.Millisecond}} {
		b.Run(fmt.Sprintf("segments=%d/latency=%v", c.segments, c.latency), func(b *testing.B) {
			dest := r.store(b, c.segments)
			dest.latency = c.latency
			for b.Loop() {
				_, err := r.replay(b, dest, io.Discard)
				must(b, err)
			}
		})
	}
}

// heapSampler measures the heap when a replay begins to write its result, by which time it has read every segment.
type heapSampler struct{ mib float64 }

func (h *heapSampler) Write(p []byte) (int, error) {
	if h.mib == 0 {
		h.mib = liveHeapMiB()
	}
	return len(p), nil
}

// BenchmarkMemoryBySegments reports the memory of a replay and of a server's survey, for the same 60,000 messages in
// more and more segments.
func BenchmarkMemoryBySegments(b *testing.B) {
	r := record(b, 100, 60_000)
	for _, segments := range []int{600, 6000, 60_000} {
		b.Run(fmt.Sprint("segments=", segments), func(b *testing.B) {
			dest := r.store(b, segments)
			for b.Loop() {
				before := liveHeapMiB()
				survey, err := SummarizeFolder(b.Context(), dest, testServer, Head{})
				must(b, err)
				b.ReportMetric(max(liveHeapMiB()-before, 0), "survey-MiB")
				runtime.KeepAlive(survey)
				var heap heapSampler
				_, err = r.replay(b, dest, &heap)
				must(b, err)
				b.ReportMetric(heap.mib-before, "replay-MiB")
			}
		})
	}
}

// BenchmarkMemoryInOutage reports how much the heap has grown after a server has committed more and more data while its
// bucket is down. The spool is full after 256 MiB.
func BenchmarkMemoryInOutage(b *testing.B) {
	for b.Loop() {
		f := newFakeServer(b)
		f.isDown.Store(true)
		before := liveHeapMiB()
		for mib := 1; mib <= 512; mib++ {
			if len(f.batches) < 4 { // the tap leaves further entries in the log
				f.commit(make([]byte, logtap.BatchBytes))
			}
			_ = f.sealer.step(time.Now(), false)
			_ = f.uploadSegments(b.Context())
			if mib == 16 || mib == 128 || mib == 300 || mib == 512 {
				b.ReportMetric(max(liveHeapMiB()-before, 0), fmt.Sprintf("heap-MiB-at-%d", mib))
			}
		}
		status, _ := f.Status(time.Now())
		b.ReportMetric(float64(status.SpoolBytes)/(1<<20), "spool-MiB")
	}
}
