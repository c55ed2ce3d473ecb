package storage

import (
	"context"
	"path/filepath"

	"parley/internal/backup/localdisk"
	"parley/realnet/backup"
	"parley/realnet/progress"
	"parley/realnet/sqlite"
)

// ShowSnapshotProgress shows the progress of a snapshot by polling the growth of dir. The final size is unknown, so it
// uses the database size, which is an overestimate because it includes the log.
func ShowSnapshotProgress(ctx context.Context, data, dir string) (end func()) {
	before := localdisk.DirSize(dir)
	total := sqlite.DatabaseSize(filepath.Join(data, "store"))
	return progress.From(ctx).Poll("taking a snapshot", total, progress.Percent, func() int64 {
		return localdisk.DirSize(dir) - before
	})
}

// showRestore shows progress for work, which must read a backup from openBackup exactly once.
func showRestore(ctx context.Context, what string, b *backup.Backup, work func() error) error {
	defer progress.From(ctx).Start(what, int64(b.Head.Size), progress.Bytes)()
	return work()
}

// showRowCopy shows the rows of a verified draft being copied into the final backup.
func showRowCopy(ctx context.Context, b *backup.Backup) (end func()) {
	return progress.From(ctx).Start("copying the rows", int64(b.Head.Size), progress.Bytes)
}

// trialRestore verifies a backup by restoring it into scratch.
func trialRestore(ctx context.Context, b *backup.Backup, scratch string) error {
	return showRestore(ctx, "trying a restore", b, func() error { return b.VerifyWithProgress(ctx, scratch) })
}
