package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/cmd/internal/shell"
	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/backuplog"
)

// The time in a backup's name comes from a clock that may have been wrong, so the backups of one cluster are ordered by
// log index instead. A later time with a lower index indicates a rollback, unless the server saw its clock go
// backwards: see BackupPlan.futureDated.

// hasComparableIndex reports whether b is a verified backup of the current cluster, regardless of its date.
func (f *backupFolder) hasComparableIndex(b *backupFile) bool {
	return b.prefix == f.prefix && b.readErr == nil && !b.readAt.IsZero()
}

func (p BackupPlan) isFutureDated(b *backupFile) bool { return strings.Contains(p.futureDated, b.name) }

// futureDatedNames returns the names of this server's backups that are dated later than one created after them, which
// means that the clock was set back. Call it after creating a backup.
func (f *backupFolder) futureDatedNames(plan BackupPlan) string {
	var names []string
	for _, b := range f.files {
		if b.prefix == f.prefix && (b.name > plan.last || plan.isFutureDated(b)) {
			names = append(names, b.name)
		}
	}
	return strings.Join(names, " ")
}

// renamePreRollback adds preRollbackSuffix to each backup whose log index is higher than that of a later backup. The
// log will eventually pass that index again, after which only the name protects the backup from pruning.
func (f *backupFolder) renamePreRollback(ctx context.Context, plan BackupPlan) (err error) {
	lowest := f.find(plan.last).head.Index
	f.files = slices.DeleteFunc(f.files, func(b *backupFile) bool {
		switch {
		case !f.hasComparableIndex(b):
		case b.head.Index > lowest:
			err = errors.Join(err, f.keepAsLeftover(ctx, b))
			return true
		case !plan.isFutureDated(b):
			lowest = b.head.Index
		}
		return false
	})
	return err
}

// keepAsLeftover adds preRollbackSuffix to a backup's name.
func (f *backupFolder) keepAsLeftover(ctx context.Context, b *backupFile) error {
	name := strings.TrimSuffix(b.name, ".backup") + preRollbackSuffix
	f.inherited = append(f.inherited, name) // until the next listing, its segments must not appear to have no backup
	return f.renameBackup(ctx, b, name)
}

// sortByLogIndex sorts the backups by descending log index. For equal indexes, a backup with a trusted date comes
// first.
func (f *backupFolder) sortByLogIndex(plan BackupPlan) {
	sortSubset(f.files, f.hasComparableIndex, func(a, b *backupFile) int {
		return cmp.Or(cmp.Compare(b.head.Index, a.head.Index), falseFirst(plan.isFutureDated(a), plan.isFutureDated(b)))
	})
}

// sortSubset stably sorts the elements for which chosen is true, and leaves the others in place.
func sortSubset[T any](list []T, chosen func(T) bool, compare func(a, b T) int) {
	sorted := slices.DeleteFunc(slices.Clone(list), func(e T) bool { return !chosen(e) })
	slices.SortStableFunc(sorted, compare)
	for i, e := range list {
		if chosen(e) {
			list[i] = sorted[0]
			sorted = sorted[1:]
		}
	}
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// listedBackup is an unverified scheduled backup of any server.
type listedBackup struct {
	folder              backupStorage
	name, cluster, date string
	index               uint64 // log index; 0 if unknown
	size                int64
}

func (b listedBackup) path() string { return b.folder.path(b.name) }

func (b listedBackup) dir() string { return b.folder.path("") }

func (b listedBackup) isInFuture() bool {
	return b.date > time.Now().Add(time.Minute).UTC().Format(backupTimeLayout) // allow for clock skew
}

func listBackups(ctx context.Context, folder backupStorage) (found []listedBackup, err error) {
	entries, err := folder.entries(ctx)
	for _, e := range entries {
		parts := backupName.FindStringSubmatch(e.Name())
		if parts == nil {
			continue
		}
		b := listedBackup{folder: folder, name: e.Name(), cluster: parts[2], date: parts[3], size: e.Size()}
		if e.Mode().IsRegular() { // opening a FIFO would block
			// On error, the backup is ordered by date.
			b.index, _ = backupfiles.Folder{Store: folder.Store()}.IndexOf(ctx, b.name)
		}
		found = append(found, b)
	}
	return found, err
}

func sortNewestFirst(found []listedBackup) {
	slices.SortStableFunc(found, func(a, b listedBackup) int {
		return cmp.Or(falseFirst(a.isInFuture(), b.isInFuture()), strings.Compare(b.date, a.date))
	})
	clusters := map[string]bool{}
	for _, b := range found {
		clusters[b.cluster] = true
	}
	for cluster := range clusters {
		inLog := func(b listedBackup) bool { return b.cluster == cluster && b.index != 0 }
		sortSubset(found, inLog, func(a, b listedBackup) int { return cmp.Compare(b.index, a.index) })
	}
}

// newestBackups returns a hint that lists a folder's newest backups, for a user who passed the folder instead of a
// backup. It returns "" if there are no scheduled backups.
func newestBackups(ctx context.Context, folder backupStorage) (string, error) {
	found, err := listBackups(ctx, folder)
	if err != nil || len(found) == 0 {
		return "", err
	}
	sortNewestFirst(found)
	hint := fmt.Sprintf("name one. These are the newest of %d:", len(found))
	for _, b := range found[:min(len(found), 10)] {
		hint += "\n  " + shell.Path(b.path()) + cli.Either(b.isInFuture(), "  # dated in the future", "")
	}
	if owners, _ := backuplog.Servers(ctx, folder.Store()); len(owners) > 0 { // the hint is optional
		hint = "this location has continuous backup: add  --at latest  to include every change.\nFor a full backup only, " + hint
	}
	return hint, nil
}
