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

// A server's backups in a former location would keep erased data for ever, often unencrypted. They expire as if they had
// moved with the server: once the new location has backup-keep good regular backups, and their periods have passed. What
// pruning would keep stays a leftover, such as the backups and segments from before a rollback.
//
// The new location may have enough backups from the start, as after an upgrade. The operator still needs time to test
// the key, so nothing is deleted until status has announced it for a grace period.

// announcedPrefix is followed by a former location. That key remembers when status first announced its expiry.
const announcedPrefix = "expiry-announced:"

// gracePeriod is the time that the plan's regular backups cover, up to a week.
func (p Plan) gracePeriod() time.Duration {
	const week = 7 * 24 * time.Hour
	if time.Duration(p.Every) > week/time.Duration(p.Keep) {
		return week
	}
	return time.Duration(p.Every) * time.Duration(p.Keep)
}

// announcedAt returns when status first announced the expiry of a former location, or now if it hasn't.
func announcedAt(data, dir string, now time.Time) time.Time {
	known, _ := remembered.Load(data) // the scheduler reports the error
	if at, err := time.Parse(time.RFC3339Nano, known[announcedPrefix+dir]); err == nil && at.Before(now) {
		return at
	}
	return now
}

// forgetAnnouncements restarts all grace periods, which must happen when the server changes its location.
func forgetAnnouncements(data string) error {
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

// expiryAttempt is the last call of Folder.expireFormer for a folder.
type expiryAttempt struct {
	latest string // Plan.last
	wasDue bool
	at     time.Time
	err    error
}

// expireFormerFolder deletes the expired backups in a former folder. If they will expire later, it removes them from
// the folder's leftovers and returns a note that announces it.
func (s *Service) expireFormerFolder(
	ctx context.Context, f *Folder, plan Plan, now time.Time, tried map[string]expiryAttempt, log *slog.Logger,
) (notes []string) {
	dir := f.Path("")
	isOwn := func(l Leftover) bool { return l.Kind == LeftoverFormerFolder && !f.isOfEarlierCluster(l.Name) }
	r := s.report.Load()
	isReplaced := r != nil && r.dir == plan.Dir && f.data.replaces(plan.Dir, dir)
	// An adopted backup may be older than those in the former folder, which would then look like a rollback.
	knowsLogEnd := plan.lastIndex != 0 && !plan.isLastAdopted
	if !isReplaced || !knowsLogEnd || !slices.ContainsFunc(f.Leftovers, isOwn) {
		return nil
	}
	announced := announcedAt(f.data.Path, dir, now)
	earliest := announced.Add(plan.gracePeriod())
	l, _ := loadLedger(f.data.Path)
	var remaining time.Duration
	for _, b := range f.files {
		if b.prefix == f.prefix {
			remaining = max(remaining, l.remaining(b.name))
		}
	}
	if end := l.ClockAt.Add(remaining); remaining > 0 && end.After(earliest) {
		earliest = end
	}
	isHealthy := len(r.problems) == 0 && r.losses == ""
	isDue := r.goodRegular >= plan.Keep && isHealthy && remaining == 0 && !now.Before(earliest)
	a := tried[dir]
	if a.latest != plan.last || a.wasDue != isDue || (a.err != nil && now.Sub(a.at) > maxRetryDelay) {
		a = expiryAttempt{latest: plan.last, wasDue: isDue, at: now, err: errProvisional}
		if !s.isProvisional(ctx) {
			a.err = f.expireFormer(ctx, plan, isDue, log)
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
	verify := "parleyd backup verify " + plan.last
	if plan.recipient != "" {
		verify += " --identity KEY_FILE"
	}
	return []string{fmt.Sprintf("the backups in the former location %s will be deleted once %s has %d good regular backups "+
		"(it has %d), but not before %s. Until then, check that you can restore the new ones:  %s  To list and delete the old ones now:  %s --%s",
		dir, plan.Dir, plan.Keep, r.goodRegular, earliest.UTC().Format(time.RFC3339), f.data.Command(verify),
		f.data.Command("parleyd backup delete"), LeftoverFormerFolder.Flag)}
}

var errProvisional = errors.New("this server may be a copy or a test restore")

func (f *Folder) isOfEarlierCluster(name string) bool {
	b := f.find(name)
	return b != nil && b.prefix != f.prefix
}

// expireFormer protects what a rollback has abandoned in a former folder, which must happen before the log passes it
// again. If isDue is set, it then deletes the server's other backups, with their segments and attachments.
func (f *Folder) expireFormer(ctx context.Context, plan Plan, isDue bool, log *slog.Logger) error {
	own := slices.DeleteFunc(slices.Clone(f.files), func(b *backupFile) bool { return b.prefix != f.prefix })
	for _, b := range own {
		if err := f.readIndex(ctx, b, isDue); err != nil {
			return err
		}
		if f.hasComparableIndex(b) && b.head.Index > plan.lastIndex {
			if err := f.forgetAfter(b, f.keepAsLeftover(ctx, b)); err != nil {
				return err
			}
		}
	}
	if _, err := f.pruneFormerLog(ctx, plan); err != nil || !isDue {
		return err
	}
	for _, b := range own {
		if b.isForeign || f.find(b.name) == nil {
			continue
		}
		if err := f.forgetAfter(b, f.expire(ctx, b)); err != nil {
			return err
		}
		log.Info("a backup in a former location has expired", "file", f.Path(b.name))
	}
	survey, err := f.pruneFormerLog(ctx, plan)
	if err == nil && !survey.HasAbandoned() && len(f.logBases(ctx)) == 0 {
		err = backuplog.DeleteAll(ctx, f.store, f.logServer())
	}
	if err != nil {
		return err
	}
	return f.deleteUnusedFiles(ctx, f.prefix)
}

// readIndex reads a backup's log index. Only a backup that is about to be deleted is worth a complete download.
func (f *Folder) readIndex(ctx context.Context, b *backupFile, inFull bool) error {
	if inFull {
		f.verify(ctx, b, time.Now())
	} else {
		b.readAt = time.Now()
		b.head.Index, b.readErr = f.attachmentFolder().IndexOf(ctx, b.name)
	}
	if b.readErr != nil && !objstore.IsMissingOrCorrupt(b.readErr) {
		return b.readErr
	}
	return nil
}

// forgetAfter removes a backup from f.files, unless renaming or deleting it has failed with err.
func (f *Folder) forgetAfter(b *backupFile, err error) error {
	if err == nil {
		f.files = slices.DeleteFunc(f.files, func(other *backupFile) bool { return other == b })
	}
	return err
}

// pruneFormerLog prunes the server's segments in a former folder, and marks those that are ahead of its log.
func (f *Folder) pruneFormerLog(ctx context.Context, plan Plan) (*backuplog.FolderSummary, error) {
	survey, err := f.surveyLog(ctx)
	if err != nil {
		return nil, err
	}
	pruning := backuplog.PlanPruning(survey, backuplog.Head{Link: backuplog.Link{Index: plan.lastIndex}}, f.logBases(ctx))
	f.pinned = pruning.Pinned
	err = pruning.Apply(ctx, f.store, survey)
	f.hasAbandoned = survey.HasAbandoned()
	return survey, err
}
