package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"parley/cmd/internal/bucket"
	"parley/cmd/parleyd/internal/cli"
	"parley/realnet/backup"
	"parley/realnet/progress"
)

// openBackup opens a backup, which people know by name, and checks it. What is returned with it closes the file.
func openBackup(ctx context.Context, file, name string) (*backup.Backup, func(), error) {
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		hint, _ := newestBackups(ctx, backupDirectory(file)) // the error is clear without them
		return nil, nil, cli.Fail(cli.ExitNo, fmt.Errorf("%s is a directory, and not a backup: nothing was changed",
			name), cmp.Or(hint, "name the backup's file"))
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, nil, explainUnopened(file, err)
	}
	return readBackup(ctx, f, name)
}

// openAnyBackup is openBackup for what a person has named, which may be a stream. That is kept in scratch meanwhile.
func openAnyBackup(ctx context.Context, file, scratch string) (*backup.Backup, func(), error) {
	if !cli.IsStandardInput(file) && !cli.IsPipe(file) {
		return openBackup(ctx, file, file)
	}
	a := accessOf(ctx)
	f, err := Spool{Places: []string{TempDir(scratch)}, Data: a.server}.Keep(ctx, file, a.stdin)
	if err != nil {
		return nil, nil, err
	}
	return readBackup(ctx, f, StreamName(file))
}

// readBackup is openBackup for a file that is open. It closes that if it fails.
func readBackup(ctx context.Context, f *os.File, name string) (*backup.Backup, func(), error) {
	plain, f, err := openDecrypted(ctx, f, name)
	if err != nil {
		return nil, nil, err
	}
	// their sum, then each row
	defer progress.From(ctx).Start("checking the backup", 2*backup.RowsSize(plain, plain.Size()), progress.Share)()
	b, err := backup.Read(interruptible{ctx, plain}, plain.Size())
	if err != nil {
		return nil, nil,
			errors.Join(cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", name, err), "nothing was changed"), f.Close())
	}
	return b, func() { _ = f.Close() }, nil
}

// withBackup has do work with a backup that was found good. What comes from standard input is kept in
// scratch meanwhile.
func withBackup(ctx context.Context, file, scratch string, do func(*backup.Backup) error) error {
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
