package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/realnet/backup"
	"parley/realnet/progress"
)

// openBackup opens and validates a backup file, and returns a function that closes it. name is used in error messages.
func openBackup(ctx context.Context, file, name string) (*backup.Backup, func(), error) {
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		hint, _ := newestBackupsHint(ctx, objstore.Dir(file)) // the hint is optional
		return nil, nil, cli.Fail(cli.ExitNo, fmt.Errorf("%s is a directory, not a backup file; nothing was changed",
			name), cmp.Or(hint, "name the backup's file"))
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, nil, addNotFoundHint(file, err)
	}
	return readBackup(ctx, f, name)
}

// openAnyBackup is like openBackup, but also accepts standard input or a pipe, which it spools to scratch.
func openAnyBackup(ctx context.Context, file, scratch string) (*backup.Backup, func(), error) {
	if !cli.IsStandardInput(file) && !cli.IsPipe(file) {
		return openBackup(ctx, file, file)
	}
	a := backupAccessFrom(ctx)
	f, err := StreamBuffer{Dirs: []string{TempDir(scratch)}, Data: a.dataDir}.Save(ctx, file, a.stdin)
	if err != nil {
		return nil, nil, err
	}
	return readBackup(ctx, f, StreamName(file))
}

// readBackup is like openBackup, but for an open file. It closes the file on failure.
func readBackup(ctx context.Context, f *os.File, name string) (*backup.Backup, func(), error) {
	plain, f, err := openDecrypted(ctx, f, name)
	if err != nil {
		return nil, nil, err
	}
	// The rows are read twice: once for the checksum and once to decode them.
	defer progress.From(ctx).Start("checking the backup", 2*backup.RowsSize(plain, plain.Size()), progress.Percent)()
	b, err := backup.Read(interruptibleReader{ctx, plain}, plain.Size())
	if err != nil {
		return nil, nil,
			errors.Join(cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", name, err), "nothing was changed"), f.Close())
	}
	return b, func() { _ = f.Close() }, nil
}

// withBackup opens and validates a backup from a file, stream or URL, and calls do with it. Streams and downloads are
// spooled to scratch. With --at, file is a backup location, and the backup is replayed from it.
func withBackup(ctx context.Context, file, scratch string, do func(*backup.Backup) error) error {
	if backupAccessFrom(ctx).point != nil {
		return withPointInTime(ctx, file, scratch, do)
	}
	return withOneBackup(ctx, file, scratch, do)
}

func withOneBackup(ctx context.Context, file, scratch string, do func(*backup.Backup) error) error {
	if bucket.IsURL(file) {
		return withBucketBackup(ctx, file, scratch, do)
	}
	b, done, err := openAnyBackup(ctx, file, scratch)
	if err != nil {
		return err
	}
	defer done()
	return do(b)
}
