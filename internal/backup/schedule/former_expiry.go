package schedule

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
	"parley/internal/server/remembered"
)

// A server's backups in a former location would keep erased data for ever, often unencrypted. They therefore expire
// once the new location has backup-keep good regular backups and their own retention periods have passed. Anything that
// pruning would keep, such as the backups and segments from before a rollback, remains as a leftover.
//
// The new location may have enough backups from the start, for example after an upgrade. The operator still needs time
// to test the key, so nothing is deleted until parleyd status has announced the expiry for a grace period.

// announcedPrefix, followed by a former location, is the key under which the server remembers when parleyd status first
// announced that the backups there will expire.
const announcedPrefix = "expiry-announced:"

// gracePeriod returns how long an expiry is announced before it happens: the time that the plan's regular backups
// cover, up to a week.
func (p Plan) gracePeriod() time.Duration {
	const week = 7 * 24 * time.Hour
	if time.Duration(p.Every) > week/time.Duration(p.Keep) {
		return week
	}
	return time.Duration(p.Every) * time.Duration(p.Keep)
}

// expiryAnnouncedAt returns when status first announced the expiry of a former location, or now if it hasn't.
func expiryAnnouncedAt(data, dir string, now time.Time) time.Time {
	known, _ := remembered.Load(data) // the scheduler reports the error
	if at, err := time.Parse(time.RFC3339Nano, known[announcedPrefix+dir]); err == nil && at.Before(now) {
		return at
	}
	return now
}

// forgetExpiryAnnouncements restarts all grace periods, which must happen when the server changes its location.
func forgetExpiryAnnouncements(data string) error {
	known, err := remembered.Load(data)
	if err != nil {
		return err
	}
	changes := remembered.Settings{}
	for key := range known {
		if strings.HasPrefix(key, announcedPrefix) {
			changes[key] = ""
		}
	}
	return remembered.Update(data, changes)
}

// expiryAttempt is the last call of Folder.expireFormerBackups for a folder.
type expiryAttempt struct {
	latestBackup string // the value of Plan.lastBackup
	wasDue       bool
	at           time.Time
	err          error
}

// expireFormerFolder deletes the expired backups in a former folder. If they will expire later, it removes them from
// the folder's leftovers and returns a note that announces it.
func (s *Service) expireFormerFolder(
	ctx context.Context, f *Folder, plan Plan, now time.Time, tried map[string]expiryAttempt, log *slog.Logger,
) (notes []string) {
	dir := f.Path("")
	isOwn := func(l Leftover) bool { return l.Kind == LeftoverFormerFolder && !f.isOfEarlierCluster(l.Name) }
	r := s.report.Load()
	isReplaced := r != nil && r.dir == plan.Dir && f.data.isAtLeastAsSafe(plan.Dir, dir)
	// A backup that the server only found in the new location may be older than those in the former folder, which would
	// then look like a rollback.
	knowsLogEnd := plan.lastBackupIndex != 0 && !plan.isLastBackupAdopted
	if !isReplaced || !knowsLogEnd || !slices.ContainsFunc(f.Leftovers, isOwn) {
		return nil
	}
	announced := expiryAnnouncedAt(f.data.Path, dir, now)
	earliest := announced.Add(plan.gracePeriod())
	l, _ := loadLedger(f.data.Path)
	var remaining time.Duration
	for _, b := range f.ownBackups {
		if b.prefix == f.prefix {
			remaining = max(remaining, l.remainingPeriod(b.name))
		}
	}
	if end := l.ClockAt.Add(remaining); remaining > 0 && end.After(earliest) {
		earliest = end
	}
	isHealthy := len(r.problems) == 0 && r.lossProblem == ""
	isDue := r.goodRegularBackups >= plan.Keep && isHealthy && remaining == 0 && !now.Before(earliest)
	a := tried[dir]
	if a.latestBackup != plan.lastBackup || a.wasDue != isDue || (a.err != nil && now.Sub(a.at) > maxRetryDelay) {
		a = expiryAttempt{latestBackup: plan.lastBackup, wasDue: isDue, at: now, err: errProvisional}
		if !s.isProvisional(ctx) {
			a.err = f.expireFormerBackups(ctx, plan, isDue, log)
		}
		tried[dir] = a
		if f.list(ctx) == nil {
			f.findLeftovers(ctx, plan.recipient != "")
		}
	}
	switch {
	case errors.Is(a.err, errProvisional) || !slices.ContainsFunc(f.Leftovers, isOwn):
		return nil
	case a.err != nil:
		return []string{fmt.Sprintf("cannot expire the backups in %s: %v", dir, a.err)}
	case isDue:
		return nil
	}
	// If this fails, the grace period begins at a later call.
	_ = remembered.Update(f.data.Path, remembered.Settings{announcedPrefix + dir: announced.UTC().Format(time.RFC3339Nano)})
	f.Leftovers = slices.DeleteFunc(f.Leftovers, isOwn)
	verify := "parleyd backup verify " + plan.lastBackup
	if plan.recipient != "" {
		verify += " --identity KEY_FILE"
	}
	return []string{fmt.Sprintf("the backups in the former location %s will be deleted once %s has %d good regular backups "+
		"(it has %d), but not before %s. Until then, check that you can restore the new ones:  %s  To list and delete the old ones now:  %s --%s",
		dir, plan.Dir, plan.Keep, r.goodRegularBackups, earliest.UTC().Format(time.RFC3339), f.data.Command(verify),
		f.data.Command("parleyd backup delete"), LeftoverFormerFolder.Flag)}
}

var errProvisional = errors.New("this server may be a copy or a test restore")

func (f *Folder) isOfEarlierCluster(name string) bool {
	b := f.find(name)
	return b != nil && b.prefix != f.prefix
}

// expireFormerBackups marks the backups and segments that a rollback has abandoned in a former folder. That must happen
// before the log grows past their index again. If isDue is set, it then deletes the server's other backups, with their
// segments and attachments.
func (f *Folder) expireFormerBackups(ctx context.Context, plan Plan, isDue bool, log *slog.Logger) error {
	own := slices.DeleteFunc(slices.Clone(f.ownBackups), func(b *backupFile) bool { return b.prefix != f.prefix })
	for _, b := range own {
		if err := f.readLogIndex(ctx, b, isDue); err != nil {
			return err
		}
		if f.hasComparableIndex(b) && b.head.Index > plan.lastBackupIndex {
			if err := f.forgetUnlessFailed(b, f.keepAsLeftover(ctx, b)); err != nil {
				return err
			}
		}
	}
	if _, err := f.pruneFormerSegments(ctx, plan); err != nil || !isDue {
		return err
	}
	for _, b := range own {
		if b.mayBelongToOtherServer || f.find(b.name) == nil {
			continue
		}
		if err := f.forgetUnlessFailed(b, f.expire(ctx, b)); err != nil {
			return err
		}
		log.Info("a backup in a former location has expired", "file", f.Path(b.name))
	}
	survey, err := f.pruneFormerSegments(ctx, plan)
	if err == nil && !survey.HasAbandoned() && len(f.baseBackups(ctx)) == 0 {
		err = backuplog.DeleteAll(ctx, f.store, f.shipperID())
	}
	if err != nil {
		return err
	}
	return f.deleteUnusedFiles(ctx, f.prefix)
}

// readLogIndex reads a backup's log index. It downloads the whole backup only if that is about to be deleted.
func (f *Folder) readLogIndex(ctx context.Context, b *backupFile, inFull bool) error {
	if inFull {
		f.verify(ctx, b, time.Now())
	} else {
		b.verifiedAt = time.Now()
		b.head.Index, b.verifyErr = f.attachmentFolder().IndexOf(ctx, b.name)
	}
	if b.verifyErr != nil && !objstore.IsMissingOrCorrupt(b.verifyErr) {
		return b.verifyErr
	}
	return nil
}

// forgetUnlessFailed removes a backup from f.ownBackups, unless renaming or deleting it has failed with err.
func (f *Folder) forgetUnlessFailed(b *backupFile, err error) error {
	if err == nil {
		f.ownBackups = slices.DeleteFunc(f.ownBackups, func(other *backupFile) bool { return other == b })
	}
	return err
}

// pruneFormerSegments prunes the server's segments in a former folder, and marks those that are ahead of its log.
func (f *Folder) pruneFormerSegments(ctx context.Context, plan Plan) (*backuplog.FolderSummary, error) {
	survey, err := f.findAbandonedSegments(ctx)
	if err != nil {
		return nil, err
	}
	pruning := backuplog.PlanPruning(survey, backuplog.Head{Link: backuplog.Link{Index: plan.lastBackupIndex}},
		f.baseBackups(ctx))
	f.pinnedBackups = pruning.Pinned
	err = pruning.Apply(ctx, f.store, survey)
	f.hasAbandonedSegments = survey.HasAbandoned()
	return survey, err
}
