package realnet

import (
	"context"
	"errors"
	"io"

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
	return &wire.TryBucketReply{Problem: worker.ErrorText(a.server.files.TryBucket(ctx, r.GetUrl(), r.GetWrite()))}, nil
}
