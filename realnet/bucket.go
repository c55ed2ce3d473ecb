package realnet

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// Bucket is a folder in an object store, such as S3. Package realnet has no client for one, so that programs which need
// none do not contain it: parleyd supplies its own. Calls may be concurrent. Each ends by itself if the store hangs,
// and its error is shown to people, so it must hold no credentials.
type Bucket interface {
	// Put stores the size bytes of r under a name. It returns nil only when the store has verified and acknowledged all
	// of them. An error of r is wrapped.
	Put(ctx context.Context, name string, size int64, r io.Reader) error

	// Get reads an object. The error is fs.ErrNotExist only if the store works and lacks the object.
	Get(ctx context.Context, name string) (io.ReadCloser, error)

	// Remove deletes an object. One that is not there is no error.
	Remove(ctx context.Context, name string) error

	// List gives the sizes of all objects whose names begin with prefix, by name. It never gives only some of them.
	List(ctx context.Context, prefix string) (map[string]int64, error)
}

// Outside is what a cluster uses outside its servers. A restored cluster shares it with its ancestor: see
// chat.ConfirmRestore.
type Outside struct {
	Bucket chat.Bucket // without Since
	Domain string      // empty: there is none

	// These say that it is the ancestor's. A bucket's folder is so even while its URL is empty.
	BucketInherited, DomainInherited bool

	PushInherited bool // it sends no notifications: its key and its subscriptions may be the ancestor's
	// KeysInherited says that the restore is not confirmed, with or without a domain. The cluster then revokes no keys,
	// which may be the ancestor's even under another name, and deletes none of the ancestor's backups. It is false
	// below level Teams.
	KeysInherited bool

	ProviderInherited bool // it renews no company sign-ins: that would spend the ancestor's refresh tokens

	ScheduledInherited bool // it holds the scheduled messages and reminders that the ancestor may send

	MailInherited bool // it sends no email, because the ancestor may send the same
}

// ReadOutside asks the server that runs in dir.
func ReadOutside(ctx context.Context, dir string) (Outside, error) {
	home, err := LoadHome(dir)
	if err != nil {
		return Outside{}, err
	}
	r, err := askPage(ctx, dir, wire.AdminClient.Outside, &wire.OutsideRequest{})
	b := chat.Bucket{URL: r.GetBucket(), Folder: r.GetBucketFolder(), Epoch: r.GetBucketEpoch()}
	return Outside{
		b, r.GetDomain(), b.Folder != "" && b.Epoch != home.Epoch, r.GetDomainInherited(), r.GetPushInherited(),
		r.GetKeysInherited(),
		r.GetProviderInherited(), r.GetScheduledInherited(), r.GetMailInherited(),
	}, err
}

// Outside implements the wire's Admin.
func (a *admin) Outside(ctx context.Context, _ *wire.OutsideRequest) (*wire.OutsideReply, error) {
	canConfirm := false
	reply, err := readChat(ctx, a.server, func(s *chat.State) *wire.OutsideReply {
		canConfirm = s.Level() >= chat.Teams
		b := s.Bucket()
		r := &wire.OutsideReply{Bucket: b.URL, BucketFolder: b.Folder, BucketEpoch: b.Epoch}
		r.PushInherited = a.server.machine.Status().WebPush.Unconfirmed
		r.ProviderInherited = s.Provider().Issuer != "" && s.Provider().Epoch != a.server.home.Epoch
		r.ScheduledInherited = s.Schedules().AwaitsConfirmation(a.server.home.fork())
		r.MailInherited = s.Mail().IsUnconfirmed(a.server.home.Epoch)
		if d := s.Domain(); d != nil {
			r.Domain = d.Name
			r.DomainInherited = d.Inherited(a.server.home.fork())
		}
		return r
	})
	if err == nil && canConfirm {
		reply.KeysInherited, err = a.server.restoreIsUnconfirmed(ctx)
	}
	return reply, err
}

// TryBucket has the server that runs in dir list a bucket, with its own credentials. With write it also stores, reads
// and deletes a small object there. The problem is empty if all of that works.
func TryBucket(ctx context.Context, dir, url string, write bool) (problem string, err error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return "", err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).TryBucket(ctx, &wire.TryBucketRequest{Url: url, Write: write})
	if err != nil {
		return "", adminError(err, errors.New("the server has not finished trying the bucket"))
	}
	return reply.GetProblem(), nil
}

// TryBucket implements the wire's Admin.
func (a *admin) TryBucket(ctx context.Context, r *wire.TryBucketRequest) (*wire.TryBucketReply, error) {
	return &wire.TryBucketReply{Problem: worker.ErrorText(a.server.tryBucket(ctx, r.GetUrl(), r.GetWrite()))}, nil
}

func (s *Server) tryBucket(ctx context.Context, url string, write bool) error {
	ctx = s.onHost(ctx)
	b, err := s.openBucket(url)
	if err != nil {
		return err
	}
	if v, can := b.(versionedBucket); can {
		s.bucket.tried.Store(url, v)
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

// note takes the bucket in force. Only the loop calls it.
func (w *bucketWatch) note(b chat.Bucket) {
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

func (s *Server) watchBucket(ctx context.Context) {
	var b chat.Bucket
	var again <-chan time.Time
	write := false // a job has failed, and a listing would not show that the next can work
	for {
		select {
		case b = <-s.bucket.changed:
		case <-again:
		case <-s.bucket.failed:
			write = true
			if s.bucket.problem(b, "") == "" {
				s.bucket.latest.Store(&bucketTrial{outdated: true})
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
		problem := worker.ErrorText(s.tryBucket(ctx, b.Place(), write && b.Epoch == s.home.Epoch))
		switch {
		case ctx.Err() != nil:
			return
		case problem == "":
			write = false
			again = time.After(tryBucketEvery)
		case s.bucket.problem(b, "") == "":
			s.log.Warn("this server cannot use the bucket for files", "err", problem)
			fallthrough
		default:
			again = time.After(tryBucketAgain)
		}
		s.bucket.latest.Store(&bucketTrial{since: b.Since, problem: problem})
	}
}
