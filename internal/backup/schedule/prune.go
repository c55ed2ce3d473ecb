package schedule

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/backup/objstore/bucket"
)

// A backup is pruned only when its period has passed (see ledger.go) and enough newer ones exist, which this file decides.
//
// A server keeps its newest backup-keep regular backups. An extra backup, which was taken on request while none was
// due, doesn't count towards them, because it would shorten the time that they cover. Extra backups have an allowance
// of the same size. The allowance covers none that is older than the oldest regular backup, so they don't keep erased
// data for longer.
//
// The first backup after a gap in continuous backup is exempt from that allowance, because the segments after the gap
// can't be restored without it.

// pruneCandidate is what selectExpired needs to know about a backup.
type pruneCandidate struct {
	isLatest      bool // it was just created, so it is kept wherever it is in the order
	isOnDemand    bool
	isIntact      bool // a corrupt backup doesn't count towards backup-keep
	isSegmentBase bool // segments start from it, and no other backup replaces it
}

// selectExpired returns the indexes of the backups to delete from a list that is sorted newest first.
func selectExpired(backups []pruneCandidate, keep int) (expired []int) {
	left := map[bool]int{false: keep, true: keep} // indexed by isOnDemand
	for _, b := range backups {
		if b.isLatest {
			left[b.isOnDemand]--
		}
	}
	for i, b := range backups {
		switch {
		case b.isLatest:
		case b.isOnDemand && b.isSegmentBase && left[false] > 0:
		case left[false] == 0 || left[b.isOnDemand] == 0:
			expired = append(expired, i)
		case b.isIntact:
			left[b.isOnDemand]--
		}
	}
	return expired
}

func (p Plan) isExtra(name string) bool { return name != "" && strings.Contains(p.extraBackups, name) }

// extraBackupNames returns the list of on-demand backups to store in the plan before creating the backup named next. It
// drops the backups that no longer exist.
func (f *Folder) extraBackupNames(plan Plan, next string, isExtra bool) string {
	names := slices.DeleteFunc(strings.Fields(plan.extraBackups), func(name string) bool {
		return f.find(name) == nil && name != plan.lastBackup
	})
	if isExtra {
		names = append(names, next)
	}
	return strings.Join(names, " ")
}

// prune deletes the backups that have expired, and calls beforeDelete for each. The plan's latest backup must be the
// one that was just created.
func (f *Folder) prune(
	ctx context.Context, plan Plan, l *backupLedger, now time.Time, beforeDelete func(name string),
) (err error) {
	if err := f.renamePreRollbackBackups(ctx, plan); err != nil {
		return err
	}
	if !l.hasUnacknowledgedMissingBackup(f) {
		f.removeOrphanedManifests(ctx)
	}
	for _, b := range f.surplusBackups(plan, now) {
		e := l.Backups[b.name]
		if e == nil || l.remainingPeriod(b.name) > 0 {
			continue
		}
		e.IsWatched = false
		l.isEdited = true
		beforeDelete(b.name)
		err = cmp.Or(err, f.forgetUnlessFailed(b, f.expire(ctx, b)))
	}
	return err
}

// surplusBackups returns the backups that exceed backup-keep, because enough newer ones exist.
func (f *Folder) surplusBackups(plan Plan, now time.Time) (replaced []*backupFile) {
	f.sortByLogIndex(plan)
	defer slices.SortFunc(f.ownBackups, f.newestFirst)
	spared := f.protectedPrefixes()
	prunable := slices.DeleteFunc(slices.Clone(f.ownBackups), func(b *backupFile) bool {
		return spared[b.prefix] || b.mayBelongToOtherServer || b.verifiedAt.IsZero()
	})
	candidates := make([]pruneCandidate, len(prunable))
	for i, b := range prunable {
		candidates[i] = pruneCandidate{isLatest: b.name == plan.lastBackup, isOnDemand: plan.isExtra(b.name),
			isIntact: b.isIntact(now) || f.hasComparableIndex(b), isSegmentBase: slices.Contains(f.neededBackups, b.name)}
	}
	for _, i := range selectExpired(candidates, plan.Keep) {
		replaced = append(replaced, prunable[i])
	}
	return replaced
}

// expire deletes a backup, or turns it into a leftover if an abandoned branch of continuous backup starts from it.
func (f *Folder) expire(ctx context.Context, b *backupFile) error {
	if slices.Contains(f.pinnedBackups, b.name) {
		return f.keepAsLeftover(ctx, b)
	}
	return f.delete(ctx, b.name)
}

// inspectionInterval is the longest time between the integrity checks of a bucket, unless backups are less frequent.
const inspectionInterval = 24 * time.Hour

// isInspectionDue reports whether the next backup must inspect the attachment folder: list it, read a sample of the
// copies, and delete unused copies. Otherwise that backup assumes that the latest backup's copies still exist. On a
// disk an inspection is free, so every backup does one.
func (s *scheduler) isInspectionDue(isExtra bool) bool {
	age := s.now().Sub(s.inspectedAt)
	limit := inspectionInterval
	if !isExtra {
		limit -= time.Duration(s.plan.Every) // inspect now if the next regular backup would be too late
	}
	isComplete := s.lastFileCheck.backupName == s.plan.lastBackup && s.lastFileCheck.problem == ""
	isRecent := age >= 0 && age < limit
	return !s.folder.isMetered() || !isComplete || !isRecent || s.lastErr != nil
}

// pruneAfterBackup prunes old backups and their attachments after a new backup, and checks the new backup's
// attachments. If the new backup reused the attachment list of an earlier one, it skips the checks whose result can't
// have changed.
func (s *scheduler) pruneAfterBackup(ctx context.Context, a backupAttempt) {
	latest := s.folder.find(s.plan.lastBackup)
	shared := s.folder.attachmentFolder()
	mustSweep := a.inspectsAttachments
	isChecked := false
	beforeDelete := func(string) {}
	if a.inspectsAttachments {
		s.inspectedAt = latest.nameTime
	} else {
		references := shared.ReferencesOf(ctx, latest.name)
		isChecked = a.baseBackup != "" && shared.ReferencesOf(ctx, a.baseBackup).Covers(references)
		beforeDelete = func(name string) { mustSweep = mustSweep || !references.Covers(shared.ReferencesOf(ctx, name)) }
	}
	if !s.pruneSegments(ctx) {
		s.log.Warn("old backups were not pruned, because their segments could not be checked or pruned")
	} else if err := s.folder.prune(ctx, s.plan, s.ledger, s.now(), beforeDelete); err != nil {
		s.lastErr = fmt.Errorf("cannot delete old backups: %w", err)
		s.log.Error("cannot delete an old backup", "err", err)
	}
	s.expireOldDirectories()
	s.folder.findLeftovers(ctx, s.recipients != nil)
	if a.inspectsAttachments && s.folder.directory() == "" {
		s.folder.probe(ctx)
	}
	if mustSweep && !s.ledger.hasUnacknowledgedMissingBackup(s.folder) {
		s.deleteUnusedAttachments(ctx)
	}
	switch {
	case isChecked:
		s.lastFileCheck.backupName = latest.name
		s.lastFileCheck.backupVerifiedAt = latest.verifiedAt
		s.ledger.setMissingFiles(latest.name, 0)
	case s.folder.isMetered() && a.inspectsAttachments:
		s.checkAttachments(ctx, sampleForRecheck)
	case !s.folder.isMetered() && a.isRequested:
		s.checkAttachments(ctx, slices.Clone)
	default:
		s.checkAttachments(ctx, nil)
	}
}

// KeptBackupsWarning is the warning for a backup bucket that keeps deleted objects.
const KeptBackupsWarning = "the bucket keeps old versions of deleted objects, so it still contains pruned backups. " + bucket.KeptVersionsRemedy

// probe writes and deletes a small object, and reports whether it could write. That also shows whether a bucket keeps
// deleted versions, long before the first backup is pruned.
func (f *Folder) probe(ctx context.Context) bool {
	name := "parley-probe-" + f.prefix + "delete"
	if f.store.Put(ctx, name, 1, strings.NewReader("x")) != nil {
		return false
	}
	_ = f.store.Remove(ctx, name) // pruning will report a missing delete permission
	return true
}
