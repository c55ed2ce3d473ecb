package bucket

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"

	"parley/internal/backup/objstore"
	"parley/internal/sys/junkfiles"
)

// OpenStore opens a backup location, which is a bucket's URL or else a directory. The credentials come from the data
// directory, or from the environment if data is empty.
func OpenStore(location, data string) objstore.Store {
	if at, err := Parse(location); err == nil {
		return Open(at, CredentialsOf(data)).Store()
	}
	return objstore.Dir(location)
}

// Store adapts b to objstore.Store, for storing backups.
func (b *Bucket) Store() objstore.Store { return store{b} }

type store struct{ *Bucket }

func (s store) Path(name string) string {
	l := s.location.Join(name)
	l.allowUnencrypted = false // it says nothing about how to reach an object
	return l.String()
}

func (s store) Traits() objstore.Traits {
	return objstore.Traits{IsMetered: true, IsLoopback: s.location.IsLoopback(), KeepsDeleted: s.KeepsDeleted()}
}

func (s store) Rename(ctx context.Context, from objstore.Entry, to string) error {
	if err := objstore.Copy(ctx, s, from.Name, to, from.Size); err != nil {
		return err
	}
	return s.Remove(ctx, from.Name)
}

func (s store) List(ctx context.Context, folder string) ([]objstore.Entry, error) {
	return s.entries(ctx, folder, false)
}

// Size implements objstore.Sizer, with one HEAD request.
func (s store) Size(ctx context.Context, name string) (int64, error) {
	var info minio.ObjectInfo
	err := s.request(ctx, func(c *minio.Core) (err error) {
		info, err = c.StatObject(ctx, s.location.bucket, s.location.key(name), minio.StatObjectOptions{})
		return err
	})
	return info.Size, s.wrap("read from", s.confirmObjectMissing(ctx, name, err))
}

// ListTree implements objstore.TreeLister, with one request per thousand objects.
func (s store) ListTree(ctx context.Context, folder string) ([]objstore.Entry, error) {
	return s.entries(ctx, folder, true)
}

func (s store) entries(ctx context.Context, folder string, recursive bool) (entries []objstore.Entry, err error) {
	prefix := strings.TrimPrefix(folder+"/", "/")
	objects, err := s.list(ctx, prefix, recursive)
	for _, key := range slices.Sorted(maps.Keys(objects)) {
		e := objects[key]
		e.Name, e.Folder = strings.CutSuffix(strings.TrimPrefix(key, prefix), "/")
		if e.Name != "" && !junkfiles.Is(path.Base(e.Name)) {
			entries = append(entries, e)
		}
	}
	return entries, s.wrap("list", err)
}

// KeptVersionsRemedy is the advice for a bucket that keeps deleted objects. Suspending versioning would keep them too.
const KeptVersionsRemedy = "Add a lifecycle rule to the bucket that expires noncurrent versions"

// archiveClasses are the storage classes whose objects can't be read until they are restored. Other classes may be
// archived too, which shows only when an object is read.
var archiveClasses = []string{"GLACIER", "DEEP_ARCHIVE"}

// Is makes the service's error for an archived object match objstore.ErrArchived.
func (f *requestError) Is(target error) bool {
	return target == objstore.ErrArchived && f.code == "InvalidObjectState"
}
