package schedule

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"time"

	"parley/realnet/serverdir"
)

// Erasure doesn't apply to the old files that parleyd recover sets aside. If the new cluster has all of their data,
// they are equivalent to a backup taken at the recovery, and expire like one. Otherwise only parleyd recover clean
// deletes them.

// retention returns how long the plan keeps a backup. A server without backups uses the default.
func (p Plan) retention() time.Duration {
	if p.Dir == "" {
		p = DefaultPlan
	}
	const forever = 100 * 365 * 24 * time.Hour // keeps the product from overflowing
	every := time.Duration(p.Every)
	return every * min(time.Duration(p.Keep), forever/every)
}

// expireOldDirectories deletes the expired directories that parleyd recover has set aside. Call it after a new backup
// and its pruning. It waits until the backups from before the recovery are gone, because the scheduler needs the old
// files to recognise those backups.
func (s *scheduler) expireOldDirectories() {
	spared := s.folder.protectedPrefixes()
	awaitsPruning := func(b *backupFile) bool { return b.prefix != s.folder.prefix && !spared[b.prefix] }
	if !slices.ContainsFunc(s.folder.ownBackups, awaitsPruning) {
		deleteOldDirectories(expiredDirectories(s.data.Path, s.plan, s.now()), s.log)
	}
}

// expireWithoutBackups deletes the expired directories of a server that takes no backups, until ctx is done.
func expireWithoutBackups(ctx context.Context, data string, plan Plan, log *slog.Logger) {
	for {
		if expired := expiredDirectories(data, plan, time.Now()); len(expired) > 0 {
			if awaitSettings(ctx, data) == nil { // first make sure that the new cluster works
				deleteOldDirectories(expired, log)
			}
		}
		select {
		case <-time.After(time.Minute):
		case <-ctx.Done():
			return
		}
	}
}

func expiredDirectories(data string, plan Plan, now time.Time) []serverdir.OldDirectory {
	dirs, _ := serverdir.OldDirectories(data) // on error, nothing expires
	l, _ := loadLedger(data)
	period := max(plan.retention(), l.longestPeriod()) // the schedule may have been shortened since the recovery
	return slices.DeleteFunc(dirs, func(d serverdir.OldDirectory) bool {
		return !d.Expires || now.Sub(d.CreatedAt) < period
	})
}

func deleteOldDirectories(dirs []serverdir.OldDirectory, log *slog.Logger) {
	for _, d := range dirs {
		if err := os.RemoveAll(d.Path); err != nil {
			log.Error("cannot delete the expired files from before a recovery or an upgrade", "directory", d.Path, "err", err)
		} else {
			log.Info("deleted the expired files from before a recovery or an upgrade", "directory", d.Path)
		}
	}
}
