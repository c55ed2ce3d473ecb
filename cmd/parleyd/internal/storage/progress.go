package storage

import (
	"context"
	"path/filepath"

	"parley/realnet/backup"
	"parley/realnet/progress"
	"parley/realnet/sqlite"
)

// ShowSnapshotProgress shows how the snapshot of the server in data grows, somewhere under dir.
// Its final size is not known yet; that of the database, which also holds the log, is too high an estimate.
func ShowSnapshotProgress(ctx context.Context, data, dir string) (end func()) {
	before := DirSize(dir)
	total := sqlite.DatabaseSize(filepath.Join(data, "store"))
	return progress.From(ctx).Poll("taking a snapshot", total, progress.Share, func() int64 {
		return DirSize(dir) - before
	})
}

// showRestore shows work that reads a backup of openBackup once.
func showRestore(ctx context.Context, what string, b *backup.Backup, work func() error) error {
	defer progress.From(ctx).Start(what, int64(b.Head.Size), progress.Bytes)()
	return work()
}

// showRowCopy shows the rows of a verified draft being copied into the final backup.
func showRowCopy(ctx context.Context, b *backup.Backup) (end func()) {
	return progress.From(ctx).Start("copying the rows", int64(b.Head.Size), progress.Bytes)
}

// trialRestore verifies a backup.
func trialRestore(ctx context.Context, b *backup.Backup, scratch string) error {
	return showRestore(ctx, "trying a restore", b, func() error { return b.VerifyWithProgress(ctx, scratch) })
}
