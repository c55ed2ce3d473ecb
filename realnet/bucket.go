package realnet

import (
	"context"
	"io"

	"parley/core/chat"
	"parley/realnet/internal/worker"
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

// TryBucket implements wire.AdminServer.
func (a *admin) TryBucket(ctx context.Context, r *wire.TryBucketRequest) (*wire.TryBucketReply, error) {
	return &wire.TryBucketReply{Problem: worker.ErrorText(a.server.files.TryBucket(ctx, r.GetUrl(), r.GetWrite()))}, nil
}
