package storage

import (
	"context"

	"parley/internal/backup/backupfiles"
	"parley/realnet/backup"
)

// WithBackup opens and validates a backup from any location, and calls do with it and its attachment sources: the
// backup itself or the folder next to it, and the named sources.
func WithBackup(
	ctx context.Context, file, scratch string, named []string, do func(*backup.Backup, backupfiles.Sources) error,
) error {
	ctx, file = locateBackup(ctx, file)
	return withBackup(ctx, file, scratch, func(b *backup.Backup) error {
		from, err := backupSources(ctx, file, b, named)
		defer from.close()
		if err != nil {
			return err
		}
		return do(b, from.list)
	})
}
