package realnet

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"parley/internal/latency"
	"parley/realnet/wire"
)

// recentSaves has the times of the last syncs, for the 99th percentile in a server's status. That says how the disk is
// at present: old times do not count, and a server whose last sync was slow tests its disk until one is quick.
// Otherwise an idle server could not tell whether its disk is still slow.
type recentSaves struct {
	now func() time.Duration

	n        int  // saves since the start
	installs bool // the save that is out installs a snapshot, which is long on any disk
	probing  bool // probeDisk runs

	probeAt time.Duration // when the latest probeDisk begins its sync

	ring    [1024]timedSync
	samples int // that were ever put into ring
}

type timedSync struct{ ended, took time.Duration }

const (
	syncCountsFor = time.Minute
	probeEvery    = 5 * time.Second
	probeFile     = "disk-probe" // in the server's directory, for a moment
)

func (r *recentSaves) add(took time.Duration) {
	r.ring[r.samples%len(r.ring)] = timedSync{r.now(), took}
	r.samples++
}

// p99 always counts the last sync, however old it is.
func (r *recentSaves) p99() time.Duration {
	if r.samples == 0 {
		return 0
	}
	now := r.now()
	last := (r.samples - 1) % len(r.ring)
	var times []time.Duration
	for i, s := range r.ring[:min(r.samples, len(r.ring))] {
		if i == last || now-s.ended < syncCountsFor {
			times = append(times, s.took)
		}
	}
	slices.Sort(times)
	return times[len(times)*99/100]
}

// describeSyncs also starts a probe if the last sync is too old to count, because the disk of an idle server may have
// become slow or stalled since.
func (l *loop) describeSyncs(reply *wire.StatusReply) {
	r := &l.saveTimes
	now := r.now()
	var times []time.Duration
	for _, s := range r.ring[:min(r.samples, len(r.ring))] {
		if now-s.ended < syncCountsFor {
			times = append(times, s.took)
		}
	}
	reply.MedianSyncUs = uint64(max(1, median(times).Microseconds()))
	if r.probing && now-r.probeAt >= l.stallAfter() {
		reply.ProbeStalledMs = (now - r.probeAt).Milliseconds()
	}
	if len(times) == 0 && now >= syncCountsFor {
		l.startProbe()
	}
}

// noteSave takes the time of the save that was out.
func (l *loop) noteSave(took time.Duration) {
	l.saveTimes.n++
	if !l.saveTimes.installs {
		l.cfg.Latencies.Saves.Observe(took)
		l.noteSync(took)
	}
}

func (l *loop) noteSync(took time.Duration) {
	l.saveTimes.add(took)
	l.lastSync.Store(int64(took))
	if took >= latency.SlowMedianSync {
		l.startProbe()
	}
}

func (l *loop) startProbe() {
	if r := &l.saveTimes; !r.probing {
		r.probing = true
		r.probeAt = l.now() + probeEvery
		l.streams.Go(l.probeDisk)
	}
}

// probeDisk runs beside the loop. After a pause it times one small write with its sync, and tells the loop.
func (l *loop) probeDisk() {
	select {
	case <-time.After(probeEvery):
	case <-l.over:
		return
	}
	begin := l.now()
	l.syncProbeFile()
	took := l.now() - begin
	l.post(happening{reached: func() {
		l.saveTimes.probing = false
		l.noteSync(took)
	}})
}

// diskTest is the sync that a request for the status can ask for. An idle server saves nothing, so nothing else would
// tell it that its disk has stalled. Anybody may ask, so callers share a test while it runs, and for diskTestCountsFor
// after it.
type diskTest struct {
	mu    sync.Mutex
	done  chan struct{} // of the newest test, and closed at its end; nil: there was none
	due   time.Time     // when that test is overdue
	ended time.Time     // zero while it runs

	wasSlow bool // the last test that has ended was overdue
}

const diskTestCountsFor = time.Second

// testDisk returns when the test has ended or is overdue.
func (s *Server) testDisk(ctx context.Context) {
	t := &s.diskTest
	t.mu.Lock()
	isOutdated := !t.ended.IsZero() && time.Since(t.ended) >= diskTestCountsFor
	if t.done == nil || isOutdated {
		t.done = make(chan struct{})
		t.due = time.Now().Add(latency.SlowSync)
		t.ended = time.Time{}
		s.streams.Go(func() {
			s.syncProbeFile()
			t.end()
		})
	}
	done := t.done
	due := t.due
	t.mu.Unlock()
	select {
	case <-done:
	case <-time.After(time.Until(due)):
	case <-ctx.Done():
	}
}

func (t *diskTest) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = time.Now()
	t.wasSlow = t.ended.After(t.due)
	close(t.done)
}

// isOverdue stays true until a test is quick. Otherwise a caller who asks again and again would find the
// moment after a slow sync.
func (t *diskTest) isOverdue() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	isRunning := t.done != nil && t.ended.IsZero()
	return t.wasSlow || (isRunning && !time.Now().Before(t.due))
}

// syncProbeFile ignores errors: only the time matters here, and the store notices a disk that fails or is full.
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
