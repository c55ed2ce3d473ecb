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
func (f *Service) TryBucket(ctx context.Context, url string, write bool) error {
	ctx = f.host.WithNetwork(ctx)
	b, err := f.host.OpenBucket(url)
	if err != nil {
		return err
	}
	if v, can := b.(versionedBucket); can {
		f.bucket.tried.Store(url, v)
	}
	name := "parley-probe-" + rand.Text() // it is also the object's content
	if _, err := b.List(ctx, name); err != nil || !write {
		return err
	}
	if err := b.Put(ctx, name, int64(len(name)), strings.NewReader(name)); err != nil {
		return err
	}
	return cmp.Or(readProbe(ctx, b, name), b.Remove(context.WithoutCancel(ctx), name))
}

// readProbe checks that a new object is listed and read at once. The cluster declares a file lost that a listing lacks.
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
	got, err := io.ReadAll(io.LimitReader(r, int64(len(name))+1))
	if err == nil && (string(got) != name || sizes[name] != int64(len(name))) {
		err = fmt.Errorf("the bucket has acknowledged the object %s, but does not list it or gives other bytes", name)
	}
	return err
}

// bucketWatch keeps a server's status true while it has no jobs in the bucket; only the leader has regular ones.
// Otherwise a follower without credentials would go unnoticed, and one whose last job has failed would report that for
// ever.
type bucketWatch struct {
	since   uint64           // of the bucket that was last sent; the loop owns it
	changed chan chat.Bucket // has one place, for the latest
	failed  chan struct{}    // has one place: a job has failed
	latest  atomic.Pointer[bucketTrial]
	tried   sync.Map // a versionedBucket for each URL
}

// versionedBucket is a Bucket that knows whether its last deletion has only hidden the object.
type versionedBucket interface{ KeepsDeleted() bool }

func (w *bucketWatch) keepsDeleted(b chat.Bucket) bool {
	v, tried := w.tried.Load(b.Place())
	return tried && v.(versionedBucket).KeepsDeleted()
}

type bucketTrial struct {
	since    uint64
	problem  string
	outdated bool // a job has failed since
}

const (
	tryBucketEvery = 10 * time.Minute
	tryBucketAgain = 5 * time.Second // after a trial has failed
	tryAfterJob    = time.Minute     // longer than the pauses between jobs that go on failing
)

func (w *bucketWatch) init() {
	w.changed = make(chan chat.Bucket, 1)
	w.failed = make(chan struct{}, 1)
	w.latest.Store(&bucketTrial{})
}

// NoteBucket takes the bucket in force. Only the loop calls it.
func (f *Service) NoteBucket(b chat.Bucket) {
	w := &f.bucket
	if b.Since == w.since {
		return
	}
	select {
	case <-w.changed:
	default:
	}
	w.since = b.Since
	w.changed <- b
}

func (w *bucketWatch) jobFailed() {
	select {
	case w.failed <- struct{}{}:
	default:
	}
}

// problem says why the server cannot use b, given the error of its last job there. The later of job and trial counts.
func (w *bucketWatch) problem(b chat.Bucket, ofJob string) string {
	if trial := w.latest.Load(); b.URL != "" && trial.since == b.Since && !trial.outdated {
		return trial.problem
	}
	return ofJob
}

// WatchBucket probes the bucket until ctx is done.
func (f *Service) WatchBucket(ctx context.Context) {
	var b chat.Bucket
	var again <-chan time.Time
	write := false // a job has failed, and a listing would not show that the next can work
	for {
		select {
		case b = <-f.bucket.changed:
		case <-again:
		case <-f.bucket.failed:
			write = true
			if f.bucket.problem(b, "") == "" {
				f.bucket.latest.Store(&bucketTrial{outdated: true})
				again = time.After(tryAfterJob)
			}
			continue
		case <-ctx.Done():
			return
		}
		again = nil
		if b.URL == "" {
			continue
		}
		problem := worker.ErrorText(f.TryBucket(ctx, b.Place(), write && b.Epoch == f.host.Epoch()))
		switch {
		case ctx.Err() != nil:
			return
		case problem == "":
			write = false
			again = time.After(tryBucketEvery)
		case f.bucket.problem(b, "") == "":
			f.host.Log().Warn("this server cannot use the bucket for files", "err", problem)
			fallthrough
		default:
			again = time.After(tryBucketAgain)
		}
		f.bucket.latest.Store(&bucketTrial{since: b.Since, problem: problem})
	}
}
