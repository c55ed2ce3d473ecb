package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/progress"
)

// toBucket creates a scheduled backup in a bucket. The rows are first written and verified in the data directory.
// Attachments are uploaded directly, so they need no local space.
func (c *creation) toBucket(ctx context.Context, io cli.Stdio, home *realnet.Home) error {
	at, err := bucket.Parse(c.file)
	if err != nil {
		return cli.Usage("%v", err)
	}
	if !c.scheduled {
		return cli.Fail(cli.ExitUsage, errors.New("backup create writes a file"),
			"only a schedule writes to a bucket: start the server once with --backups URL")
	}
	folder, name := at.Split()
	to := bucket.Open(folder, bucket.CredentialsOf(c.data))
	shared := c.sharedBucket(to, home)
	return c.inServerDirectory(func(work string) error {
		return c.create(ctx, io, home, work, func(draft string, b *backup.Backup) error {
			return c.share(ctx, b, draft, work, shared, name, func(file string) error {
				return uploadBackup(ctx, to, name, file)
			})
		})
	})
}

// sharedBucket returns the shared attachment folder in a bucket. Only a backup without a base rechecks copies.
func (c *creation) sharedBucket(in *bucket.Bucket, home *realnet.Home) backupfiles.Folder {
	shared := backupfiles.Folder{Store: in.Store(), Prefix: backupPrefix(home), Base: c.base}
	if c.base == "" {
		shared.Recheck = sampleForRecheck
	}
	return shared
}

const keptBackupsWarning = "the bucket keeps deleted objects as old versions, so pruned backups stay there. " +
	status.KeptVersionsRemedy

// probeDeletion writes and deletes a small object to find out whether the bucket keeps deleted versions, long before
// the first backup is pruned.
func (f *backupFolder) probeDeletion(ctx context.Context) {
	if name := "parley-probe-" + f.prefix + "delete"; f.inBucket() &&
		f.Store().Put(ctx, name, 1, strings.NewReader("x")) == nil {
		_ = f.Store().Remove(ctx, name) // pruning will report a missing delete permission
	}
}

func (f *backupFolder) keepsDeleted() bool {
	b, is := f.backupStorage.(backupBucket)
	return is && b.KeepsDeleted()
}

func uploadBackup(ctx context.Context, to *bucket.Bucket, name, draft string) error {
	there, err := to.List(ctx, name)
	if err != nil {
		return err
	}
	if _, exists := there[name]; exists {
		return fmt.Errorf("%s exists, and backups are never written over", to.Location().Join(name))
	}
	f, err := os.Open(draft)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return to.Put(ctx, name, info.Size(), f)
}

// withBucketBackup implements withBackup for a URL, by downloading the backup to scratch.
func withBucketBackup(ctx context.Context, url, scratch string, do func(*backup.Backup) error) error {
	at, err := bucket.Parse(url)
	if err != nil {
		return cli.Usage("%v", err)
	}
	folder, name := at.Split()
	if !strings.HasSuffix(name, ".backup") {
		return chooseBackupError(ctx, at, errors.New("the URL names no backup"))
	}
	return InScratch(ctx, ScratchRemedy, []string{TempDir(scratch)}, func(own string) error {
		kept := filepath.Join(own, "backup")
		switch err := downloadBackup(ctx, bucket.Open(folder, bucket.CredentialsOf(accessOf(ctx).credentialsDir)),
			name, kept); {
		case errors.Is(err, fs.ErrNotExist):
			return chooseBackupError(ctx, folder, fmt.Errorf("there is no backup %s", at))
		case err != nil:
			return err
		}
		b, done, err := openBackup(ctx, kept, at.String())
		if err != nil {
			return err
		}
		defer done()
		return do(b)
	})
}

func downloadBackup(ctx context.Context, from *bucket.Bucket, name, file string) error {
	sizes, err := from.List(ctx, name)
	if err != nil {
		return err
	}
	r, err := from.Get(ctx, name)
	if err != nil {
		return err
	}
	defer r.Close()
	line := progress.From(ctx)
	defer line.Start("downloading the backup", sizes[name], progress.Bytes)()
	err = WriteSynced(file, func(w io.Writer) error {
		_, err := io.Copy(w, line.Reader(r))
		return err
	})
	return scratchError(err, filepath.Dir(file), sizes[name]+roomToRestore(sizes[name]))
}

// chooseBackupError returns an error that lists a folder's newest backups. It doesn't pick one automatically, because
// all servers of the new cluster must restore the same backup.
func chooseBackupError(ctx context.Context, folder bucket.Location, why error) error {
	hint, err := newestBackups(ctx, backupBucket{bucket.Open(folder, bucket.CredentialsOf(accessOf(ctx).credentialsDir))})
	if err != nil {
		return err
	}
	if hint == "" {
		return cli.Fail(cli.ExitNo, fmt.Errorf("there are no scheduled backups in %s", folder),
			"give the URL that --backups had, with its prefix")
	}
	return cli.Fail(cli.ExitUsage, why, hint)
}

// backupBucket is a backupStorage in a bucket.
type backupBucket struct{ *bucket.Bucket }

func (b backupBucket) path(name string) string { return b.Location().Join(name).String() }

func (b backupBucket) entries(ctx context.Context) (list []fs.FileInfo, err error) {
	entries, err := b.Store().List(ctx, "")
	for _, e := range entries {
		if !e.Folder || e.Name == backuplog.FolderName {
			list = append(list, objectInfo{e})
		}
	}
	return list, err
}

// bucketReadError means that a backup could not be downloaded. It doesn't imply that the backup is corrupt.
type bucketReadError struct{ error }

func (b backupBucket) readHead(ctx context.Context, info fs.FileInfo) (backup.Head, error) {
	r := &objectReader{open: func() (io.ReadCloser, error) { return b.Get(ctx, info.Name()) }}
	defer r.close()
	return backup.ReadHead(r, info.Size())
}

func (b backupBucket) rename(ctx context.Context, info fs.FileInfo, to string) error {
	if err := copyWithin(ctx, b.Store(), info.Name(), to, info.Size()); err != nil {
		return err
	}
	return b.Remove(ctx, info.Name())
}

// objectInfo adapts a bucket object to fs.FileInfo, as a regular file.
type objectInfo struct{ entry objstore.Entry }

func (o objectInfo) Name() string     { return o.entry.Name }
func (o objectInfo) Size() int64      { return o.entry.Size }
func (objectInfo) Mode() fs.FileMode  { return 0o600 }
func (objectInfo) ModTime() time.Time { return time.Time{} }
func (objectInfo) IsDir() bool        { return false }
func (objectInfo) Sys() any           { return nil }

// objectReader is an io.ReaderAt over a download, for a single goroutine that mostly reads forwards. Reading backwards
// restarts the download.
type objectReader struct {
	open   func() (io.ReadCloser, error)
	body   io.ReadCloser // nil if no download is open
	offset int64         // offset of the next byte of body
}

func (r *objectReader) ReadAt(p []byte, offset int64) (n int, err error) {
	if r.body == nil || offset < r.offset {
		r.close()
		if r.body, err = r.open(); err != nil {
			return 0, bucketReadError{err}
		}
	}
	if _, err = io.CopyN(io.Discard, r.body, offset-r.offset); err == nil {
		n, err = io.ReadFull(r.body, p)
		r.offset = offset + int64(n)
	}
	if err == nil {
		return n, nil
	}
	r.close()
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // a dropped connection returns neither error
		return n, io.EOF
	}
	return n, bucketReadError{err}
}

func (r *objectReader) close() {
	if r.body != nil {
		_ = r.body.Close() // opened read-only
	}
	r.body = nil
	r.offset = 0
}
