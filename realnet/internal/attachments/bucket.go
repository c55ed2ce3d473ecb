package attachments

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/realnet/internal/worker"
)

// Bucket is a folder in an object store. It has the methods of realnet.Bucket, which documents them.
type Bucket interface {
	Put(ctx context.Context, name string, size int64, r io.Reader) error
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	Remove(ctx context.Context, name string) error
	List(ctx context.Context, prefix string) (map[string]int64, error)
}

// TryBucket lists a bucket. With write, it also stores, reads and deletes a small object there.
func (s *Service) TryBucket(ctx context.Context, url string, write bool) error {
	ctx = s.host.WithNetwork(ctx)
	b, err := s.host.OpenBucket(url)
	if err != nil {
		return err
	}
	if v, can := b.(versionedBucket); can {
		s.bucket.versioned.Store(url, v)
	}
	name := "parley-probe-" + rand.Text() // also the object's content
	if _, err := b.List(ctx, name); err != nil || !write {
		return err
	}
	if err := b.Put(ctx, name, int64(len(name)), strings.NewReader(name)); err != nil {
		return err
	}
	return cmp.Or(readProbe(ctx, b, name), b.Remove(context.WithoutCancel(ctx), name))
}

// readProbe checks that a new object can be listed and read immediately. The bucket must be strongly consistent,
// because the cluster considers a file lost if a listing omits it.
func readProbe(ctx context.Context, b Bucket, name string) error {
	sizes, err := b.List(ctx, name)
	if err != nil {
		return err
	}
	r, err := b.Get(ctx, name)
	if err != nil {
		return err
	}
	defer r.Close()
	got, err := bounded.Head(r, int64(len(name))+1)
	if err == nil && (string(got) != name || sizes[name] != int64(len(name))) {
		err = fmt.Errorf("the bucket accepted the object %s, but doesn't list it or returns different contents", name)
	}
	return err
}

// bucketMonitor probes the bucket periodically, so that a server's status is accurate even if the server has no bucket
// jobs. Only the leader has them regularly. Without probes, a follower with missing credentials would go unnoticed, and
// a follower whose last job failed would report that failure indefinitely.
type bucketMonitor struct {
	configIndex uint64           // chat.Bucket.Since of the last value sent on changed; owned by the event loop
	changed     chan chat.Bucket // capacity 1; holds the latest configuration
	failed      chan struct{}    // capacity 1; signals that a job has failed
	latest      atomic.Pointer[probeResult]
	versioned   sync.Map // maps each probed URL to its versionedBucket
}

// versionedBucket is a Bucket that can report whether its last deletion only hid the object, as it does when versioning
// is enabled.
type versionedBucket interface{ KeepsDeleted() bool }

func (w *bucketMonitor) keepsDeleted(b chat.Bucket) bool {
	v, ok := w.versioned.Load(b.FolderURL())
	return ok && v.(versionedBucket).KeepsDeleted()
}

// probeResult is the result of the most recent probe.
type probeResult struct {
	configIndex uint64
	problem     string
	outdated    bool // a job has failed since the probe
}

const (
	probeInterval      = 10 * time.Minute
	probeRetryInterval = 5 * time.Second // after a failed probe
	probeDelayAfterJob = time.Minute     // longer than the retry interval of a failing job
)

func (w *bucketMonitor) init() {
	w.changed = make(chan chat.Bucket, 1)
	w.failed = make(chan struct{}, 1)
	w.latest.Store(&probeResult{})
}

// UpdateBucket passes the current bucket configuration to WatchBucket if it has changed. Only the event loop calls it.
func (s *Service) UpdateBucket(b chat.Bucket) {
	w := &s.bucket
	if b.Since == w.configIndex {
		return
	}
	select {
	case <-w.changed:
	default:
	}
	w.configIndex = b.Since
	w.changed <- b
}

func (w *bucketMonitor) jobFailed() {
	select {
	case w.failed <- struct{}{}:
	default:
	}
}

// problem returns why the server cannot use b, or "" if it can. jobError is the error of its last job there. The more
// recent of that job and the last probe decides.
func (w *bucketMonitor) problem(b chat.Bucket, jobError string) string {
	if probe := w.latest.Load(); b.URL != "" && probe.configIndex == b.Since && !probe.outdated {
		return probe.problem
	}
	return jobError
}

// WatchBucket probes the bucket until ctx is done.
func (s *Service) WatchBucket(ctx context.Context) {
	var b chat.Bucket
	var again <-chan time.Time
	write := false // set after a job fails, because a listing alone would not prove that writes work
	for {
		select {
		case b = <-s.bucket.changed:
		case <-again:
		case <-s.bucket.failed:
			write = true
			if s.bucket.problem(b, "") == "" {
				s.bucket.latest.Store(&probeResult{outdated: true})
				again = time.After(probeDelayAfterJob)
			}
			continue
		case <-ctx.Done():
			return
		}
		again = nil
		if b.URL == "" {
			continue
		}
		problem := worker.ErrorText(s.TryBucket(ctx, b.FolderURL(), write && b.Epoch == s.host.Epoch()))
		switch {
		case ctx.Err() != nil:
			return
		case problem == "":
			write = false
			again = time.After(probeInterval)
		case s.bucket.problem(b, "") == "":
			s.host.Log().Warn("this server cannot use the bucket for files", "err", problem)
			fallthrough
		default:
			again = time.After(probeRetryInterval)
		}
		s.bucket.latest.Store(&probeResult{configIndex: b.Since, problem: problem})
	}
}
