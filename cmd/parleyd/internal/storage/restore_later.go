package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/internal/server/logtap"
	"parley/internal/server/remembered"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/shell"
	"parley/realnet/backup"
	"parley/realnet/offline"
	"parley/realnet/serverdir"
)

// This file finds data that is newer than the backup being restored. It looks in the rest of the backup's location, in
// a server's old database, and in the sources passed with --later.

// readAllLaterData reads the location that the backup came from, and then the sources of --later.
func (r *restoreReview) readAllLaterData(ctx context.Context, file string) error {
	if p := backupAccessFrom(ctx).point; p != nil {
		r.readTargetLocation(p)
	} else if dir := backupLocationOf(file); dir != "" {
		r.readLocationAt(ctx, dir)
	}
	for _, source := range r.laterSources {
		if err := r.readLaterSource(ctx, source); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// backupLocationOf returns the directory or URL that contains a backup, or "" for a stream.
func backupLocationOf(file string) string {
	if at, err := bucket.Parse(file); err == nil {
		folder, _ := at.Split()
		return folder.String()
	} else if cli.IsStandardInput(file) || cli.IsPipe(file) {
		return ""
	}
	target, _ := filepath.EvalSymlinks(file) // the backup has just been read
	dir, _ := filepath.Abs(filepath.Dir(cmp.Or(target, file)))
	return dir
}

func (r *restoreReview) readLaterSource(ctx context.Context, source string) error {
	info, err := os.Stat(source)
	_, noServer := serverdir.LoadHome(source)
	isFile := (err == nil && !info.IsDir()) || strings.HasSuffix(source, ".backup")
	switch {
	case err != nil && !bucket.IsURL(source):
		return cli.Misconfigured(fmt.Errorf("--later: %w", err), "pass a backup, a backup location or a data directory")
	case isFile:
		return withOneBackup(ctx, source, r.scratch, func(later *backup.Backup) error {
			_, err := r.compare(later, source)
			return err
		})
	case noServer == nil:
		return r.readDatabase(ctx, source)
	}
	r.readLocationAt(ctx, source)
	return nil
}

// readDatabase compares the backup with the database of a stopped server.
func (r *restoreReview) readDatabase(ctx context.Context, data string) error {
	return InScratch(ctx, ScratchRemedy, []string{TempDir(r.scratch)}, func(own string) error {
		file := filepath.Join(own, "backup")
		if err := exportDatabase(ctx, data, own, file); err != nil {
			return cli.ExplainDataError(data, err)
		}
		r.readExport(ctx, data, file, nil)
		return nil
	})
}

func exportDatabase(ctx context.Context, data, scratch, file string) error {
	return offline.ReadWhole(ctx, data, scratch, func(w *offline.Whole) error { return exportBackup(w, w.Home, file) })
}

// readExport compares the backup with the file that exportDatabase has written. err is the result of exportDatabase.
func (r *restoreReview) readExport(ctx context.Context, data, file string, err error) {
	name := "the database in " + data
	var found chat.PostBackupAdditions
	if err == nil {
		err = withOneBackup(ctx, file, r.scratch, func(later *backup.Backup) (err error) {
			found, err = r.compare(later, name)
			return err
		})
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.recordUnreadable(name, err)
	}
	// A database always has more log entries than a backup, such as elections and leases, so count only new content.
	if added := describeAdditions(found); added != "" && !isExactPointRequested(ctx) {
		r.omittedNewerData = append(r.omittedNewerData, newerData{name + " has " + added,
			"To keep the newer data, run:  " + cli.DirOf(data).Command("parleyd recover")})
	}
}

// isExactPointRequested reports whether the operator has chosen a specific point or branch, and thereby accepted losing
// later data.
func isExactPointRequested(ctx context.Context) bool {
	p := backupAccessFrom(ctx).point
	return p != nil && (!p.target.IsLatest() || p.target.Branch != "")
}

func describeAdditions(found chat.PostBackupAdditions) string {
	var parts []string
	add := func(n int, noun string) {
		if n > 0 {
			parts = append(parts, overview.Count(n, "newer "+noun))
		}
	}
	add(found.Messages, "message")
	add(found.Accounts, "account")
	add(found.Rooms, "room")
	return strings.Join(parts, " and ")
}

// compare records the differences between the backup and the newer backup later. It does nothing unless later is from
// the same cluster or from one that replaced it.
func (r *restoreReview) compare(later *backup.Backup, name string) (found chat.PostBackupAdditions, err error) {
	shared, isLater := r.backup.LastCommonIndex(later)
	if !isLater {
		return found, nil
	}
	history, err := later.History()
	if err == nil {
		found, err = r.diff.Add(history, shared, r.onlyRoom)
	}
	if err != nil {
		return found, err
	}
	r.recordLineage(later.Lineage())
	r.comparedSources = append(r.comparedSources, name)
	r.indexReadByCluster[later.Head.Cluster[:8]] = max(r.indexReadByCluster[later.Head.Cluster[:8]], later.Head.Index)
	return found, nil
}

func (r *restoreReview) recordUnreadable(source string, err error) {
	isFixable := backupcrypt.IsKeyError(err) || objstore.IsServiceError(err) || serverdir.DiskFull(err) ||
		errors.Is(err, fs.ErrPermission)
	u := unreadableLaterData{fmt.Errorf("cannot read the later revocations and erasures in %s: %w", source, err), isFixable}
	if !slices.ContainsFunc(r.unreadableData,
		func(known unreadableLaterData) bool { return known.err.Error() == u.err.Error() }) {
		r.unreadableData = append(r.unreadableData, u)
	}
}

func unreadableDataRemedy(err error) string {
	if backupcrypt.IsKeyError(err) {
		return "To read it, pass the secret key with --identity FILE."
	}
	return "To read it, fix that error and run this command again."
}

// readLocationAt reads a directory or bucket that may hold later backups. It ignores a directory that can't be listed,
// because a single backup file may have been copied anywhere.
func (r *restoreReview) readLocationAt(ctx context.Context, dir string) {
	if l, err := listLocation(ctx, dir, false); err != nil {
		r.unreadableData = append(r.unreadableData,
			unreadableLaterData{fmt.Errorf("cannot look for later backups: %w", err), bucket.IsURL(dir)})
	} else {
		r.readLocation(l, !isExactPointRequested(ctx))
	}
}

// readTargetLocation reads the later data in the location from which --at restores. With --at latest, the only such
// data is in segments that no full backup leads to.
func (r *restoreReview) readTargetLocation(p *pointInTime) {
	l := p.location
	if t := p.findUnreachableChain(); t != nil {
		r.omittedNewerData = append(r.omittedNewerData, newerData{
			fmt.Sprintf("%s has later changes, up to %v, but no full backup to apply them to",
				l.path(t.Server.Folder()), t.End),
			"If you have a copy of its full backup, put it back in the location."})
	}
	r.readOwnCluster(l, false)
	// --at latest prefers the server's own cluster, even if another cluster has replaced it.
	r.readSuccessorClusters(l, p.target.Cluster != "" && !isExactPointRequested(l.ctx))
}

// readLocation compares the backup with every newer history in a location. If wantsNewest is set, it also records each
// as data that the restore would omit.
func (r *restoreReview) readLocation(l *backupLocation, wantsNewest bool) {
	r.readOwnCluster(l, wantsNewest)
	r.readSuccessorClusters(l, wantsNewest)
}

// readOwnCluster is the part of readLocation that reads newer backups of the same cluster.
func (r *restoreReview) readOwnCluster(l *backupLocation, wantsNewest bool) {
	r.addLocation(l)
	cluster := r.backup.Head.Cluster[:8]
	if what := l.describeLaterData(cluster, r.point); what != "" && wantsNewest {
		r.recordOmittedData(l, what, l.restoreNewestRemedy(cluster, r.point))
	}
	readable := r.point
	readable.Index = max(r.point.Index, r.indexReadByCluster[cluster], l.lastReadableBackupIndex(cluster))
	for _, isAbandoned := range []bool{false, true} {
		if b := l.findLaterSkippedBackup(cluster, isAbandoned, readable); b != nil {
			r.recordUnreadable(l.path(b.Name), b.err)
		}
	}
	for _, branch := range l.Branches() {
		top := branch.Top()
		isLonger := top.Server.Cluster() == cluster && top.End.Index > r.point.Index
		if isLonger && (top.End.Index > r.indexReadByCluster[cluster] || top.IsAbandoned) {
			r.readLongerBranch(l, branch)
		}
	}
}

// readSuccessorClusters is the part of readLocation that reads the backups of clusters that were restored later. The
// older servers don't know about those clusters.
func (r *restoreReview) readSuccessorClusters(l *backupLocation, wantsNewest bool) {
	r.addLocation(l)
	if l.omitsOtherClusters {
		all := &backupLocation{ctx: l.ctx, store: l.store, localClusterID: l.localClusterID,
			lineages: map[string]backup.Lineage{}}
		if err := all.list(l.ctx, l.store, ""); err != nil {
			r.recordUnreadable(l.name(), err)
			return
		}
		l = all
	}
	cluster := r.backup.Head.Cluster[:8]
	for _, branch := range l.Branches() {
		if branch.Top().Server.Cluster() != cluster {
			r.readSuccessorCluster(l, branch, wantsNewest)
		}
	}
	if r.history.State.BackupRecipient() == "" {
		return
	}
	// Without the secret key, a cluster that replaced this one looks the same as one that only shares the location.
	date := l.coveredUntil(cluster, r.point)
	for _, b := range slices.Backward(l.skippedBackups) {
		isKnown := func(a serverdir.Ancestor) bool { return strings.HasPrefix(a.Cluster, b.Server.Cluster()) }
		if errors.Is(b.err, backupcrypt.ErrNoKey) && b.Date > date && !slices.ContainsFunc(r.backup.Lineage(), isKnown) {
			r.recordUnreadable(l.path(b.Name)+", whose cluster may have replaced this one", b.err)
			return
		}
	}
}

func (r *restoreReview) recordOmittedData(l *backupLocation, what, remedy string) {
	n := newerData{l.name() + " has " + what, remedy}
	if !slices.Contains(r.omittedNewerData, n) {
		r.omittedNewerData = append(r.omittedNewerData, n)
	}
}

// readLongerBranch compares the backup with a longer branch of its own cluster.
func (r *restoreReview) readLongerBranch(l *backupLocation, branch backuplog.Branch) {
	mark := r.backup.Snapshot.Mark
	contains, isKnown := l.branchContains(branch, mark.Index, mark.Chain)
	if (isKnown && !contains) || (!isKnown && branch.Top().IsAbandoned) {
		r.recordUnreadable(l.name(), fmt.Errorf("a rollback has separated branch %s from this backup", branch.Top().ID))
		return
	}
	err := l.withLatestState(branch, r.scratch, func(later *backup.Backup) error {
		_, err := r.compare(later, fmt.Sprintf("the backups in %s up to log entry %d", l.name(), later.Head.Index))
		return err
	})
	if err != nil {
		r.recordUnreadable(l.name(), err)
	}
}

// readSuccessorCluster compares the backup with a cluster that was restored later, unless that was certainly a test.
func (r *restoreReview) readSuccessorCluster(l *backupLocation, branch backuplog.Branch, wantsNewest bool) {
	top := branch.Top()
	lineage := l.lineages[top.Server.Cluster()]
	if _, isLater := r.backup.Lineage().LastCommonIndex(lineage); !isLater ||
		top.End.Index <= r.indexReadByCluster[top.Server.Cluster()] {
		return
	}
	err := l.withLatestState(branch, r.scratch, func(later *backup.Backup) error {
		isUnconfirmed, err := later.IsUnconfirmed()
		if err != nil || (isUnconfirmed && l.didParentKeepRunning(lineage)) {
			return err
		}
		found, err := r.compare(later, "branch "+top.ID+" in "+l.name())
		if wantsNewest && (!isUnconfirmed || found.Messages > 0) {
			r.recordOmittedData(l, "a cluster that was restored later, up to "+top.End.String(),
				l.successorRemedy(top.Server.Cluster()))
		}
		return err
	})
	if err != nil {
		r.recordUnreadable(l.name(), err)
	}
}

// name returns the location's directory or URL.
func (l *backupLocation) name() string { return cmp.Or(strings.TrimSuffix(l.path(""), "/"), "/") }

// newestDataOf returns the highest log index of a cluster's live history in the location, and a description of that
// data. It needs no key.
func (l *backupLocation) newestDataOf(cluster string) (index uint64, what string) {
	for _, c := range l.Chains {
		if c.Server.Cluster() == cluster && !c.IsAbandoned && c.End.Index > index {
			index = c.End.Index
			what = "later changes, up to " + c.End.String()
		}
	}
	for _, b := range l.skippedBackups {
		if b.Server.Cluster() == cluster && !b.IsAbandoned && b.Index > index {
			index = b.Index
			what = "the later backup " + b.Name
		}
	}
	return index, what
}

// describeLaterData describes the data that the location may have after a point in a cluster's live history, or returns
// "".
func (l *backupLocation) describeLaterData(cluster string, used backuplog.RestorePoint) string {
	if index, what := l.newestDataOf(cluster); index > used.Index {
		return what
	} else if b := l.findLaterSkippedBackup(cluster, false, used); b != nil {
		return "the unreadable backup " + b.Name + ", which may be later"
	}
	return ""
}

// lastReadableBackupIndex returns the highest log index of a cluster's full backups whose headers could be read.
func (l *backupLocation) lastReadableBackupIndex(cluster string) (index uint64) {
	for _, b := range l.Backups {
		if b.Server.Cluster() == cluster {
			index = max(index, b.Index)
		}
	}
	return index
}

func (l *backupLocation) successorRemedy(cluster string) string {
	if l.localClusterID == "" {
		return l.restoreNewestRemedy(cluster, backuplog.RestorePoint{})
	}
	return "If that cluster is running, join it instead. Otherwise restore it into an empty directory with  " +
		"parleyd backup restore --name NAME --at latest --identity FILE " + shell.Path(l.name())
}

// restoreNewestRemedy returns a hint on how to restore the newer data that describeLaterData has found.
func (l *backupLocation) restoreNewestRemedy(cluster string, used backuplog.RestorePoint) string {
	index, _ := l.newestDataOf(cluster)
	if index <= used.Index {
		return "If you have an intact copy of that backup, restore it instead."
	}
	for _, b := range l.Backups { // newest first
		if b.Server.Cluster() == cluster && b.Index == index {
			return "To restore the newest data, use the backup  " + shell.Path(l.path(b.Name))
		}
	}
	return "To restore the newest data, pass  " + shell.Path(l.name()) + " --at latest --identity FILE  instead of this backup."
}

// branchContains reports whether a log entry is in a branch. isKnown is false if no restorable range covers its index.
func (l *backupLocation) branchContains(branch backuplog.Branch, index raft.Index, chain raft.Chain) (contains, isKnown bool) {
	routes, err := l.Choose(backuplog.Target{Index: uint64(index), Branch: branch.Top().ID})
	if err != nil || index == 0 {
		return false, false
	}
	return routes[0].To.Link == logtap.LinkOf(index, chain), true
}

// withLatestState calls do with the latest state of a branch. If its end can't be restored, it calls do with the latest
// part that can, and still returns the error.
func (l *backupLocation) withLatestState(branch backuplog.Branch, scratch string, do func(*backup.Backup) error) error {
	routes, failure := l.Choose(backuplog.Target{Branch: branch.Top().ID})
	if gap, is := errors.AsType[*backuplog.GapError](failure); is {
		routes = []backuplog.RestorePath{gap.Before}
	} else if failure != nil && backupAccessFrom(l.ctx).identities == nil {
		return backupcrypt.ErrNoKey
	} else if failure != nil {
		return failure
	}
	err := l.withReplayedRoutes(routes, scratch, nil, do)
	if errors.Is(err, backuplog.ErrCorrupt) {
		if parts := l.Salvage(routes[0], err); len(parts) > 0 {
			_ = l.withReplayedRoutes(parts[len(parts)-1:], scratch, nil, do) // only the first error is reported
		}
	}
	return cmp.Or(err, failure)
}

// listKnownLocations lists the server's own backup location and the cluster's, which other servers may use instead.
// Even with an error, it returns the locations that it could list.
func listKnownLocations(ctx context.Context, data string) (list []*backupLocation, err error) {
	dir := DataDir(data)
	plan, err := schedule.LastKnownPlan(dir, nil)
	known, _ := remembered.Load(data) // err already reports this failure
	access := backupAccessFrom(ctx)
	access.credentialsDir = data
	ctx = context.WithValue(ctx, backupAccessKey{}, access)
	for _, name := range slices.Compact([]string{plan.Dir, cmp.Or(known[schedule.LocationKey], known[schedule.OnHoldKey])}) {
		if name == "" {
			continue
		}
		if l, unlisted := listLocation(ctx, name, true); unlisted == nil {
			list = append(list, l)
		} else if name != dir.DefaultFolder || !errors.Is(unlisted, fs.ErrNotExist) {
			err = cmp.Or(err, unlisted)
		}
	}
	return list, err
}
