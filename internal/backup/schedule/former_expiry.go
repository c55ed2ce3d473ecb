package schedule

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
)

// A server's backups in a former location would keep erased data for ever, often unencrypted. They expire as if they had
// moved with the server: once the new location has backup-keep good regular backups. What pruning would keep stays a
// leftover, such as the backups and segments from before a rollback.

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
	ctx context.Context, f *Folder, plan Plan, tried map[string]expiryAttempt, log *slog.Logger,
) (notes []string) {
	dir := f.Path("")
	isOwn := func(l Leftover) bool { return l.Kind == LeftoverFormerFolder && !f.isOfEarlierCluster(l.Name) }
	r := s.report.Load()
	// Backups in the default folder don't replace those in a safer place.
	isReplaced := r != nil && r.dir == plan.Dir && (f.data.isOffSite(plan.Dir) || !f.data.isOffSite(dir))
	if !isReplaced || plan.lastIndex == 0 || !slices.ContainsFunc(f.Leftovers, isOwn) {
		return nil
	}
	isDue := r.goodRegular >= plan.Keep && len(r.problems) == 0
	a := tried[dir]
	if a.latest != plan.last || a.wasDue != isDue || (a.err != nil && time.Since(a.at) > maxRetryDelay) {
		a = expiryAttempt{latest: plan.last, wasDue: isDue, at: time.Now(), err: errProvisional}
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
	f.Leftovers = slices.DeleteFunc(f.Leftovers, isOwn)
	verify := "parleyd backup verify " + plan.last
	if plan.recipient != "" {
		verify += " --identity KEY_FILE"
	}
	return []string{fmt.Sprintf("the backups in the former location %s will be deleted once %s has %d good regular backups "+
		"(it has %d). Before then, check that you can restore the new ones:  %s  To delete the old ones now:  %s --%s",
		dir, plan.Dir, plan.Keep, r.goodRegular, f.data.Command(verify), f.data.Command("parleyd backup delete"),
		LeftoverFormerFolder.Flag)}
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
	if b.readErr != nil && !objstore.IsDamage(b.readErr) {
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
func (f *Folder) pruneFormerLog(ctx context.Context, plan Plan) (*backuplog.Survey, error) {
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
