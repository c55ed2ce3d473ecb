package realnet

import (
	"context"
	"errors"
	"io"

	"parley/core/chat"
	"parley/realnet/internal/worker"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// Bucket is a folder in an object store, such as S3. parleyd supplies the implementation, so that other importers of
// realnet don't have to link one. Methods may be called concurrently and must time out if the store hangs. Errors are
// shown to users, so they must not contain credentials.
type Bucket interface {
	// Put stores size bytes from r under name. It returns nil only after the store has verified and acknowledged all of
	// them. It wraps any error from r.
	Put(ctx context.Context, name string, size int64, r io.Reader) error

	// Get reads an object. It returns fs.ErrNotExist only if the store is working and the object doesn't exist.
	Get(ctx context.Context, name string) (io.ReadCloser, error)

	// Remove deletes an object. Removing an object that doesn't exist is not an error.
	Remove(ctx context.Context, name string) error

	// List returns the size of every object whose name starts with prefix, keyed by name. It never returns a partial
	// list.
	List(ctx context.Context, prefix string) (map[string]int64, error)
}

// ExternalServices describes the external resources that a cluster uses. A restored cluster shares them with its ancestor (the
// cluster that it was restored from) until the operator confirms the restore: see chat.ConfirmRestore.
type ExternalServices struct {
	// Bucket is the object store for attachments. Its Since field is not filled in.
	Bucket chat.Bucket
	Domain string // empty if the cluster has no domain

	// BucketInherited and DomainInherited mean that the resource belongs to the ancestor. A bucket folder can be
	// inherited even while the bucket's URL is empty.
	BucketInherited, DomainInherited bool

	// PushInherited means that push notifications are paused, because the key and the subscriptions may be the
	// ancestor's.
	PushInherited bool
	// KeysInherited means that the restore is unconfirmed, whether or not the cluster has a domain. The cluster then
	// doesn't revoke keys, which may be the ancestor's even under another domain name, and doesn't delete the
	// ancestor's backups.
	KeysInherited bool

	// ProviderInherited means that SSO sessions aren't renewed, because that would use up the ancestor's refresh
	// tokens.
	ProviderInherited bool

	// ScheduledInherited means that scheduled messages and reminders that the ancestor may also send are held back.
	ScheduledInherited bool

	// MailInherited means that no email is sent, because the ancestor may send the same messages.
	MailInherited bool
}

// ReadExternalServices returns the cluster's external resources, as reported by the server running in dir.
func ReadExternalServices(ctx context.Context, dir string) (ExternalServices, error) {
	home, err := serverdir.LoadHome(dir)
	if err != nil {
		return ExternalServices{}, err
	}
	r, err := callAdmin(ctx, dir, wire.AdminClient.Outside, &wire.OutsideRequest{})
	b := chat.Bucket{URL: r.GetBucket(), Folder: r.GetBucketFolder(), Epoch: r.GetBucketEpoch()}
	return ExternalServices{
		b, r.GetDomain(), b.Folder != "" && b.Epoch != home.Epoch, r.GetDomainInherited(), r.GetPushInherited(),
		r.GetKeysInherited(),
		r.GetProviderInherited(), r.GetScheduledInherited(), r.GetMailInherited(),
	}, err
}

// Outside implements wire.AdminServer.
func (a *admin) Outside(ctx context.Context, _ *wire.OutsideRequest) (*wire.OutsideReply, error) {
	reply, err := readChat(ctx, a.server, func(s *chat.State) *wire.OutsideReply {
		b := s.Bucket()
		r := &wire.OutsideReply{Bucket: b.URL, BucketFolder: b.Folder, BucketEpoch: b.Epoch}
		r.PushInherited = a.server.machine.Status().WebPush.Unconfirmed
		r.ProviderInherited = s.Provider().Issuer != "" && s.Provider().Epoch != a.server.home.Epoch
		r.ScheduledInherited = s.Schedules().AwaitsConfirmation(a.server.home.Fork())
		r.MailInherited = s.Mail().IsUnconfirmed(a.server.home.Epoch)
		if d := s.Domain(); d != nil {
			r.Domain = d.Name
			r.DomainInherited = d.Inherited(a.server.home.Fork())
		}
		return r
	})
	if err == nil {
		reply.KeysInherited, err = a.server.restoreIsUnconfirmed(ctx)
	}
	return reply, err
}

// TryBucket asks the server running in dir to list a bucket with its own credentials. If write is set, the server also
// stores, reads and deletes a small object. problem is empty if every step succeeds.
func TryBucket(ctx context.Context, dir, url string, write bool) (problem string, err error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return "", err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).TryBucket(ctx, &wire.TryBucketRequest{Url: url, Write: write})
	if err != nil {
		return "", adminError(err, errors.New("the server did not finish testing the bucket"))
	}
	return reply.GetProblem(), nil
}

// TryBucket implements wire.AdminServer.
func (a *admin) TryBucket(ctx context.Context, r *wire.TryBucketRequest) (*wire.TryBucketReply, error) {
	return &wire.TryBucketReply{Problem: worker.ErrorText(a.server.files.TryBucket(ctx, r.GetUrl(), r.GetWrite()))}, nil
}
