package schedule

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"parley/internal/backup/backupfiles"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
)

// The time in a backup's name comes from a clock that may have been wrong, so the backups of one cluster are ordered by
// log index instead. A later time with a lower index indicates a rollback, unless the server saw its clock go
// backwards: see Plan.futureDatedBackups.

// hasComparableIndex reports whether b is a verified backup of the current cluster, regardless of its date.
func (f *Folder) hasComparableIndex(b *backupFile) bool {
	return b.prefix == f.prefix && b.verifyErr == nil && !b.verifiedAt.IsZero()
}

func (p Plan) isFutureDated(b *backupFile) bool {
	return strings.Contains(p.futureDatedBackups, b.name)
}

// futureDatedNames returns the names of this server's backups that are dated later than one created after them, which
// means that the clock was set back. Call it after creating a backup.
func (f *Folder) futureDatedNames(plan Plan) string {
	var names []string
	for _, b := range f.ownBackups {
		if b.prefix == f.prefix && (b.name > plan.lastBackup || plan.isFutureDated(b)) {
			names = append(names, b.name)
		}
	}
	return strings.Join(names, " ")
}

// renamePreRollbackBackups adds PreRollbackSuffix to each backup whose log index is higher than that of a later backup.
// The log will eventually pass that index again, after which only the name protects the backup from pruning.
func (f *Folder) renamePreRollbackBackups(ctx context.Context, plan Plan) (err error) {
	lowest := f.find(plan.lastBackup).head.Index
	f.ownBackups = slices.DeleteFunc(f.ownBackups, func(b *backupFile) bool {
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

// keepAsLeftover adds PreRollbackSuffix to a backup's name.
func (f *Folder) keepAsLeftover(ctx context.Context, b *backupFile) error {
	name := strings.TrimSuffix(b.name, ".backup") + PreRollbackSuffix
	f.inheritedBackups = append(f.inheritedBackups, name) // keeps its segments from being pruned until the next listing
	return f.renameBackup(ctx, b, name)
}

// sortByLogIndex sorts the backups by descending log index. For equal indexes, a backup with a trusted date comes
// first.
func (f *Folder) sortByLogIndex(plan Plan) {
	sortSubset(f.ownBackups, f.hasComparableIndex, func(a, b *backupFile) int {
		return cmp.Or(cmp.Compare(b.head.Index, a.head.Index), compareFalseFirst(plan.isFutureDated(a), plan.isFutureDated(b)))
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

func compareFalseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// ListedBackup is an unverified scheduled backup of any server.
type ListedBackup struct {
	Store   objstore.Store
	Name    string
	Cluster string // the first digits of the cluster's ID
	Taken   time.Time
	Index   uint64 // log index; 0 if unknown
	Size    int64

	point backuplog.RestorePoint // without a hash
}

// Path returns the backup's path or URL.
func (b ListedBackup) Path() string { return b.Store.Path(b.Name) }

// IsInFuture reports whether the backup's date is later than clock skew can explain.
func (b ListedBackup) IsInFuture() bool { return b.Taken.After(time.Now().Add(time.Minute)) }

// List returns the scheduled backups of all servers in a location.
func List(ctx context.Context, store objstore.Store) (found []ListedBackup, err error) {
	entries, err := store.List(ctx, "")
	for _, e := range entries {
		parts := backupName.FindStringSubmatch(e.Name)
		if parts == nil {
			continue
		}
		b := ListedBackup{Store: store, Name: e.Name, Cluster: parts[2], Size: e.Size}
		b.Taken, _ = time.Parse(backupTimeLayout, parts[3])                      // generated names always have a valid date
		index, taken, _ := backupfiles.Folder{Store: store}.PointOf(ctx, b.Name) // on error, it is ordered by date
		b.Index = index
		// taken is rounded down, so the backup may contain entries from the following second.
		b.point = backuplog.RestorePoint{Index: index, Date: taken.Add(time.Second).UnixMilli()}
		found = append(found, b)
	}
	return found, err
}

// SortNewestFirst sorts backups by log index within a cluster, and otherwise by date.
func SortNewestFirst(found []ListedBackup) {
	slices.SortStableFunc(found, func(a, b ListedBackup) int {
		return cmp.Or(compareFalseFirst(a.IsInFuture(), b.IsInFuture()), b.Taken.Compare(a.Taken))
	})
	clusters := map[string]bool{}
	for _, b := range found {
		clusters[b.Cluster] = true
	}
	for cluster := range clusters {
		inLog := func(b ListedBackup) bool { return b.Cluster == cluster && b.Index != 0 }
		sortSubset(found, inLog, func(a, b ListedBackup) int { return cmp.Compare(b.Index, a.Index) })
	}
}
