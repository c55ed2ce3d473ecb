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

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/realnet/backup"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
)

// toBucket creates a scheduled backup in a bucket. The rows are first written and verified in the data directory.
// Attachments are uploaded directly, so they need no local space.
func (c *creation) toBucket(ctx context.Context, io cli.Stdio, home *serverdir.Home) error {
	at, err := bucket.Parse(c.file)
	if err != nil {
		return cli.Usage("%v", err)
	}
	if !c.scheduled {
		return cli.Fail(cli.ExitUsage, errors.New("backup create cannot write to a bucket"),
			"to back up to a bucket, run parleyd backup setup URL")
	}
	folder, name := at.Split()
	to := bucket.Open(folder, bucket.CredentialsOf(c.data))
	return c.inServerDirectory(func(work string) error {
		return c.create(ctx, io, home, work, func(draft string, b *backup.Backup) error {
			shared := schedule.SharedFolder(to.Store(), c.data, home, b.Head.Settings, c.base)
			return c.share(ctx, b, draft, work, shared, name, func(file string) error {
				return uploadBackup(ctx, to, name, file)
			})
		})
	})
}

func uploadBackup(ctx context.Context, to *bucket.Bucket, name, draft string) error {
	there, err := to.List(ctx, name)
	if err != nil {
		return err
	}
	if _, exists := there[name]; exists {
		return fmt.Errorf("%s already exists, and backups are never overwritten", to.Location().Join(name))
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
		return chooseBackupError(ctx, at, errors.New("the URL does not refer to a backup"))
	}
	return InScratch(ctx, ScratchRemedy, []string{TempDir(scratch)}, func(own string) error {
		kept := filepath.Join(own, "backup")
		switch err := downloadBackup(ctx, bucket.Open(folder, bucket.CredentialsOf(backupAccessFrom(ctx).credentialsDir)),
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
	hint, err := newestBackupsHint(ctx, bucket.Open(folder, bucket.CredentialsOf(backupAccessFrom(ctx).credentialsDir)).Store())
	if err != nil {
		return err
	}
	if hint == "" {
		return cli.Fail(cli.ExitNo, fmt.Errorf("there are no scheduled backups in %s", folder),
			"pass the URL that you passed to --backups, including its prefix")
	}
	return cli.Fail(cli.ExitUsage, why, hint)
}
