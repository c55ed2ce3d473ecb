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
	isLatest bool // it was just created, so it is kept wherever it is in the order
	isExtra  bool
	isIntact bool // a corrupt backup uses no allowance
	isNeeded bool // segments start from it, and no other backup replaces it
}

// selectExpired returns the indexes of the backups to delete from a list that is sorted newest first.
func selectExpired(backups []pruneCandidate, keep int) (expired []int) {
	left := map[bool]int{false: keep, true: keep} // by isExtra
	for _, b := range backups {
		if b.isLatest {
			left[b.isExtra]--
		}
	}
	for i, b := range backups {
		switch {
		case b.isLatest:
		case b.isExtra && b.isNeeded && left[false] > 0:
		case left[false] == 0 || left[b.isExtra] == 0:
			expired = append(expired, i)
		case b.isIntact:
			left[b.isExtra]--
		}
	}
	return expired
}

func (p Plan) isExtra(name string) bool { return name != "" && strings.Contains(p.extra, name) }

// extraNames returns the value of Plan.extra for an attempt to create the backup named next. It forgets the
// backups that no longer exist.
func (f *Folder) extraNames(plan Plan, next string, isExtra bool) string {
	names := slices.DeleteFunc(strings.Fields(plan.extra), func(name string) bool {
		return f.find(name) == nil && name != plan.last
	})
	if isExtra {
		names = append(names, next)
	}
	return strings.Join(names, " ")
}

// prune deletes the backups that have expired, and calls beforeDelete for each. The plan's latest backup must be the
// one that was just created.
func (f *Folder) prune(
	ctx context.Context, plan Plan, l *ledger, now time.Time, beforeDelete func(name string),
) (err error) {
	if err := f.renamePreRollback(ctx, plan); err != nil {
		return err
	}
	if !l.awaitsReturn(f) {
		f.removeOrphanedManifests(ctx)
	}
	for _, b := range f.beyondKeep(plan, now) {
		e := l.Backups[b.name]
		if e == nil || l.remaining(b.name) > 0 {
			continue
		}
		e.IsWatched = false
		l.isEdited = true
		beforeDelete(b.name)
		err = cmp.Or(err, f.forgetAfter(b, f.expire(ctx, b)))
	}
	return err
}

// beyondKeep returns the backups that enough newer ones have replaced.
func (f *Folder) beyondKeep(plan Plan, now time.Time) (replaced []*backupFile) {
	f.sortByLogIndex(plan)
	defer slices.SortFunc(f.files, f.newestFirst)
	spared := f.protectedPrefixes()
	prunable := slices.DeleteFunc(slices.Clone(f.files), func(b *backupFile) bool {
		return spared[b.prefix] || b.isForeign || b.readAt.IsZero()
	})
	candidates := make([]pruneCandidate, len(prunable))
	for i, b := range prunable {
		candidates[i] = pruneCandidate{isLatest: b.name == plan.last, isExtra: plan.isExtra(b.name),
			isIntact: b.isIntact(now) || f.hasComparableIndex(b), isNeeded: slices.Contains(f.needed, b.name)}
	}
	for _, i := range selectExpired(candidates, plan.Keep) {
		replaced = append(replaced, prunable[i])
	}
	return replaced
}

// expire deletes a backup, or turns it into a leftover if an abandoned branch of continuous backup starts from it.
func (f *Folder) expire(ctx context.Context, b *backupFile) error {
	if slices.Contains(f.pinned, b.name) {
		return f.keepAsLeftover(ctx, b)
	}
	return f.delete(ctx, b.name)
}

// inspectionInterval is the longest time between the integrity checks of a bucket, unless backups are less frequent.
const inspectionInterval = 24 * time.Hour

// isInspectionDue reports whether the next backup must inspect the attachment folder: list it, read a sample of the
// copies, and delete those that are unused. Otherwise it may assume that the copies of the latest backup are there. On a
// disk that costs nothing, so every backup does it.
func (s *scheduler) isInspectionDue(isExtra bool) bool {
	age := s.now().Sub(s.inspectedAt)
	limit := inspectionInterval
	if !isExtra {
		limit -= time.Duration(s.plan.Every) // the regular backup after this one would be too late
	}
	isComplete := s.lastFileCheck.backupName == s.plan.last && s.lastFileCheck.problem == ""
	isRecent := age >= 0 && age < limit
	return !s.folder.isMetered() || !isComplete || !isRecent || s.lastErr != nil
}

// cleanUp prunes old backups and their attachments after a new backup, and checks the attachments of the new one. If
// the backup had a trusted base, it skips the work whose result can't have changed.
func (s *scheduler) cleanUp(ctx context.Context, a attempt) {
	latest := s.folder.find(s.plan.last)
	shared := s.folder.attachmentFolder()
	mustSweep := a.isInspection
	isChecked := false
	beforeDelete := func(string) {}
	if a.isInspection {
		s.inspectedAt = latest.nameTime
	} else {
		references := shared.ReferencesOf(ctx, latest.name)
		isChecked = a.base != "" && shared.ReferencesOf(ctx, a.base).Covers(references)
		beforeDelete = func(name string) { mustSweep = mustSweep || !references.Covers(shared.ReferencesOf(ctx, name)) }
	}
	if !s.pruneLog(ctx) {
		s.log.Warn("old backups were not pruned, because their segments could not be checked or pruned")
	} else if err := s.folder.prune(ctx, s.plan, s.ledger, s.now(), beforeDelete); err != nil {
		s.lastErr = fmt.Errorf("cannot delete old backups: %w", err)
		s.log.Error("cannot delete an old backup", "err", err)
	}
	s.expireOldDirectories()
	s.folder.findLeftovers(ctx, s.recipients != nil)
	if a.isInspection && s.folder.directory() == "" {
		s.folder.probe(ctx)
	}
	if mustSweep && !s.ledger.awaitsReturn(s.folder) {
		s.sweepFiles(ctx)
	}
	switch {
	case isChecked:
		s.lastFileCheck.backupName = latest.name
		s.lastFileCheck.readAt = latest.readAt
		s.ledger.setMissingFiles(latest.name, 0)
	case s.folder.isMetered() && a.isInspection:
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
