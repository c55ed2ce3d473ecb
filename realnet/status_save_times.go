package realnet

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"parley/internal/server/latency"
	"parley/realnet/wire"
)

// recentSaves records the durations of recent syncs, for the percentiles in the server's status. These should reflect
// the disk's current speed, so old samples expire, and after a slow sync the server probes its disk until a sync is
// fast. Otherwise an idle server couldn't tell whether its disk is still slow. Only the event loop accesses it.
type recentSaves struct {
	now func() time.Duration

	n int // number of saves since the server started
	// installs is set if the save in flight installs a snapshot, which is slow on any disk and so isn't sampled.
	installs  bool
	isProbing bool // whether probeDisk is running

	probeStartsAt time.Duration // when the latest probeDisk starts its sync

	samples    [1024]timedSync
	numSamples int // total number of samples ever recorded
}

type timedSync struct{ endedAt, duration time.Duration }

const (
	syncWindow     = time.Minute
	diskProbeDelay = 5 * time.Second
	probeFile      = "disk-probe" // temporary file in the data directory
)

func (r *recentSaves) add(took time.Duration) {
	r.samples[r.numSamples%len(r.samples)] = timedSync{r.now(), took}
	r.numSamples++
}

// p99 returns the 99th percentile of the syncs within syncWindow. It always includes the most recent sync, however old.
func (r *recentSaves) p99() time.Duration {
	if r.numSamples == 0 {
		return 0
	}
	now := r.now()
	last := (r.numSamples - 1) % len(r.samples)
	var times []time.Duration
	for i, s := range r.samples[:min(r.numSamples, len(r.samples))] {
		if i == last || now-s.endedAt < syncWindow {
			times = append(times, s.duration)
		}
	}
	slices.Sort(times)
	return times[len(times)*99/100]
}

// describeSyncs adds sync times to a status. It also starts a probe if all samples have expired, because the disk of an
// idle server may have become slow or stalled since.
func (l *loop) describeSyncs(reply *wire.StatusReply) {
	r := &l.saveTimes
	now := r.now()
	var times []time.Duration
	for _, s := range r.samples[:min(r.numSamples, len(r.samples))] {
		if now-s.endedAt < syncWindow {
			times = append(times, s.duration)
		}
	}
	reply.MedianSyncUs = uint64(max(1, lowerMedian(times).Microseconds()))
	if r.isProbing && now-r.probeStartsAt >= l.stallAfter() {
		reply.ProbeStalledMs = (now - r.probeStartsAt).Milliseconds()
	}
	if len(times) == 0 && now >= syncWindow {
		l.startDiskProbe()
	}
}

// noteSave records the duration of the save that has just completed.
func (l *loop) noteSave(took time.Duration) {
	l.saveTimes.n++
	if !l.saveTimes.installs {
		l.cfg.Latencies.Saves.Observe(took)
		l.recordSync(took)
	}
}

func (l *loop) recordSync(took time.Duration) {
	l.saveTimes.add(took)
	l.lastSync.Store(int64(took))
	if took >= latency.SlowMedianSync {
		l.startDiskProbe()
	}
}

func (l *loop) startDiskProbe() {
	if r := &l.saveTimes; !r.isProbing {
		r.isProbing = true
		r.probeStartsAt = l.now() + diskProbeDelay
		l.streams.Go(l.probeDisk)
	}
}

// probeDisk waits for diskProbeDelay, times one small write and sync, and reports the result to the event loop. It runs
// on its own goroutine.
func (l *loop) probeDisk() {
	select {
	case <-time.After(diskProbeDelay):
	case <-l.over:
		return
	}
	begin := l.now()
	l.syncProbeFile()
	took := l.now() - begin
	l.post(happening{reached: func() {
		l.saveTimes.isProbing = false
		l.recordSync(took)
	}})
}

// diskTest is a test sync that a status request can ask for. An idle server saves nothing, so it wouldn't otherwise
// notice that its disk has stalled. Any client can request a test, so callers share one while it runs and for
// diskTestCacheTime afterwards.
type diskTest struct {
	mu        sync.Mutex
	done      chan struct{} // closed when the latest test ends; nil before the first test
	overdueAt time.Time     // when the latest test becomes overdue
	endedAt   time.Time     // zero while the test is running

	wasSlow bool // whether the last completed test was overdue
}

const diskTestCacheTime = time.Second

// testDisk starts or joins a disk test, and returns when it has finished or is overdue, or when ctx is done. A new test
// calls syncFile on a goroutine that running tracks.
func (t *diskTest) testDisk(ctx context.Context, running *sync.WaitGroup, syncFile func()) {
	t.mu.Lock()
	isOutdated := !t.endedAt.IsZero() && time.Since(t.endedAt) >= diskTestCacheTime
	if t.done == nil || isOutdated {
		t.done = make(chan struct{})
		t.overdueAt = time.Now().Add(latency.SlowSync)
		t.endedAt = time.Time{}
		running.Go(func() {
			syncFile()
			t.finish()
		})
	}
	done := t.done
	due := t.overdueAt
	t.mu.Unlock()
	select {
	case <-done:
	case <-time.After(time.Until(due)):
	case <-ctx.Done():
	}
}

func (t *diskTest) finish() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.endedAt = time.Now()
	t.wasSlow = t.endedAt.After(t.overdueAt)
	close(t.done)
}

// isOverdue reports whether the running test or the last completed test is overdue. It stays true until a test is fast.
// Otherwise a polling caller could see a healthy disk just after a slow sync.
func (t *diskTest) isOverdue() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	isRunning := t.done != nil && t.endedAt.IsZero()
	return t.wasSlow || (isRunning && !time.Now().Before(t.overdueAt))
}

// syncProbeFile writes, syncs and removes a small file. It ignores errors, because only the duration matters here and
// the store detects a failing or full disk.
func (s *Server) syncProbeFile() {
	disk := s.cfg.host().Store()
	path := filepath.Join(s.cfg.Dir, probeFile)
	f, err := disk.Open(path, os.O_WRONLY|os.O_CREATE)
	if err != nil {
		return
	}
	_, _ = f.WriteAt(make([]byte, 4096), 0)
	_ = f.Sync()
	_ = f.Close()
	_ = disk.Remove(path)
}
