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

// This file finds the data that is later than a backup, for a review: the rest of the backup's location, a server's old
// database, and the sources of --later.

// readSources reads the location that the backup came from, and then the sources of --later.
func (r *review) readSources(ctx context.Context, file string) error {
	if p := accessOf(ctx).point; p != nil {
		r.readPointsLocation(p)
	} else if dir := locationOf(file); dir != "" {
		r.readLocationAt(ctx, dir)
	}
	for _, source := range r.later {
		if err := r.readNamed(ctx, source); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// locationOf returns the directory or URL that contains a backup, or "" for a stream.
func locationOf(file string) string {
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

func (r *review) readNamed(ctx context.Context, source string) error {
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
func (r *review) readDatabase(ctx context.Context, data string) error {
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

// readExport compares the backup with the file that exportDatabase has written, unless that has failed with err.
func (r *review) readExport(ctx context.Context, data, file string, err error) {
	name := "the database in " + data
	var found chat.PostBackupAdditions
	if err == nil {
		err = withOneBackup(ctx, file, r.scratch, func(later *backup.Backup) (err error) {
			found, err = r.compare(later, name)
			return err
		})
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.noteUnread(name, err)
	}
	// Elections and leases make a database longer than any backup, so only new content counts.
	if added := describeAdded(found); added != "" && !isExactPoint(ctx) {
		r.newer = append(r.newer, newerData{name + " has " + added,
			"To keep the newer data, run:  " + cli.DirOf(data).Command("parleyd recover")})
	}
}

// isExactPoint reports whether the operator has asked for a certain point or branch, and so for the loss of the rest.
func isExactPoint(ctx context.Context) bool {
	p := accessOf(ctx).point
	return p != nil && (!p.target.IsLatest() || p.target.Branch != "")
}

func describeAdded(found chat.PostBackupAdditions) string {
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

// compare adds what later shows to the review. It does nothing unless later continues or replaces the backup's cluster.
func (r *review) compare(later *backup.Backup, name string) (found chat.PostBackupAdditions, err error) {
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
	r.noteLineage(later.Lineage())
	r.compared = append(r.compared, name)
	r.readTo[later.Head.Cluster[:8]] = max(r.readTo[later.Head.Cluster[:8]], later.Head.Index)
	return found, nil
}

func (r *review) noteUnread(source string, err error) {
	isFixable := backupcrypt.IsKeyError(err) || objstore.IsServiceError(err) || serverdir.DiskFull(err) ||
		errors.Is(err, fs.ErrPermission)
	u := unreadData{fmt.Errorf("cannot read the later revocations and erasures in %s: %w", source, err), isFixable}
	if !slices.ContainsFunc(r.unread, func(known unreadData) bool { return known.err.Error() == u.err.Error() }) {
		r.unread = append(r.unread, u)
	}
}

func unreadRemedy(err error) string {
	if backupcrypt.IsKeyError(err) {
		return "To read it, pass the secret key with --identity FILE."
	}
	return "To read it, fix that error and run this command again."
}

// readLocationAt reads a location that may hold later backups. A backup file can be anywhere, so a directory that can't
// be listed is no reason to stop.
func (r *review) readLocationAt(ctx context.Context, dir string) {
	if l, err := listLocation(ctx, dir, false); err != nil {
		r.unread = append(r.unread, unreadData{fmt.Errorf("cannot look for later backups: %w", err), bucket.IsURL(dir)})
	} else {
		r.readLocation(l, !isExactPoint(ctx))
	}
}

// readPointsLocation reads the location of --at. Its latest point leaves out only what no full backup leads to.
func (r *review) readPointsLocation(p *pointInTime) {
	l := p.opened
	if t := p.unreached(); t != nil {
		r.newer = append(r.newer, newerData{
			fmt.Sprintf("%s has later changes, up to %v, but no full backup to apply them to",
				l.path(t.Server.Folder()), t.End),
			"If you have a copy of its full backup, put it back in the location."})
	}
	r.readOwnCluster(l, false)
	// A server's own cluster takes precedence in the choice of the latest point, even if another has replaced it.
	r.readSuccessors(l, p.target.Cluster != "" && !isExactPoint(l.ctx))
}

// readLocation compares the backup with every later history in a location. If wantsNewest is set, such a history also
// counts as data that the restore would leave out.
func (r *review) readLocation(l *backupLocation, wantsNewest bool) {
	r.readOwnCluster(l, wantsNewest)
	r.readSuccessors(l, wantsNewest)
}

// readOwnCluster is readLocation for the backup's own cluster.
func (r *review) readOwnCluster(l *backupLocation, wantsNewest bool) {
	r.addLocation(l)
	cluster := r.backup.Head.Cluster[:8]
	if what := l.describeLater(cluster, r.point); what != "" && wantsNewest {
		r.noteNewer(l, what, l.newestRemedy(cluster, r.point))
	}
	readable := r.point
	readable.Index = max(r.point.Index, r.readTo[cluster], l.readableEnd(cluster))
	for _, isAbandoned := range []bool{false, true} {
		if b := l.laterSkipped(cluster, isAbandoned, readable); b != nil {
			r.noteUnread(l.path(b.Name), b.err)
		}
	}
	for _, branch := range l.Branches() {
		top := branch.Top()
		isLonger := top.Server.Cluster() == cluster && top.End.Index > r.point.Index
		if isLonger && (top.End.Index > r.readTo[cluster] || top.IsAbandoned) {
			r.readContinuation(l, branch)
		}
	}
}

// readSuccessors is readLocation for the clusters that were restored later, which no older server knows of.
func (r *review) readSuccessors(l *backupLocation, wantsNewest bool) {
	r.addLocation(l)
	if l.omitsClusters {
		all := &backupLocation{ctx: l.ctx, store: l.store, cluster: l.cluster, lineages: map[string]backup.Lineage{}}
		if err := all.list(l.ctx, l.store, ""); err != nil {
			r.noteUnread(l.name(), err)
			return
		}
		l = all
	}
	cluster := r.backup.Head.Cluster[:8]
	for _, branch := range l.Branches() {
		if branch.Top().Server.Cluster() != cluster {
			r.readSuccessor(l, branch, wantsNewest)
		}
	}
	if r.history.State.BackupRecipient() == "" {
		return
	}
	// Only the secret key shows whether another cluster is a successor, or merely shares the location.
	date := l.coveredUntil(cluster, r.point)
	for _, b := range slices.Backward(l.skipped) {
		isKnown := func(a serverdir.Ancestor) bool { return strings.HasPrefix(a.Cluster, b.Server.Cluster()) }
		if errors.Is(b.err, backupcrypt.ErrNoKey) && b.Date > date && !slices.ContainsFunc(r.backup.Lineage(), isKnown) {
			r.noteUnread(l.path(b.Name)+", whose cluster may have replaced this one", b.err)
			return
		}
	}
}

func (r *review) noteNewer(l *backupLocation, what, remedy string) {
	n := newerData{l.name() + " has " + what, remedy}
	if !slices.Contains(r.newer, n) {
		r.newer = append(r.newer, n)
	}
}

// readContinuation compares the backup with a longer branch of its own cluster.
func (r *review) readContinuation(l *backupLocation, branch backuplog.Branch) {
	mark := r.backup.Snapshot.Mark
	contains, isKnown := l.contains(branch, mark.Index, mark.Chain)
	if (isKnown && !contains) || (!isKnown && branch.Top().IsAbandoned) {
		r.noteUnread(l.name(), fmt.Errorf("a rollback has separated branch %s from this backup", branch.Top().ID))
		return
	}
	err := l.withEnd(branch, r.scratch, func(later *backup.Backup) error {
		_, err := r.compare(later, fmt.Sprintf("the backups in %s up to log entry %d", l.name(), later.Head.Index))
		return err
	})
	if err != nil {
		r.noteUnread(l.name(), err)
	}
}

// readSuccessor compares the backup with a cluster that was restored later, unless that was certainly a test.
func (r *review) readSuccessor(l *backupLocation, branch backuplog.Branch, wantsNewest bool) {
	top := branch.Top()
	lineage := l.lineages[top.Server.Cluster()]
	if _, isLater := r.backup.Lineage().LastCommonIndex(lineage); !isLater || top.End.Index <= r.readTo[top.Server.Cluster()] {
		return
	}
	err := l.withEnd(branch, r.scratch, func(later *backup.Backup) error {
		isUnconfirmed, err := later.IsUnconfirmed()
		if err != nil || (isUnconfirmed && l.isOutlived(lineage)) {
			return err
		}
		found, err := r.compare(later, "branch "+top.ID+" in "+l.name())
		if wantsNewest && (!isUnconfirmed || found.Messages > 0) {
			r.noteNewer(l, "a cluster that was restored later, up to "+top.End.String(), l.successorRemedy(top.Server.Cluster()))
		}
		return err
	})
	if err != nil {
		r.noteUnread(l.name(), err)
	}
}

// name returns the location's directory or URL.
func (l *backupLocation) name() string { return cmp.Or(strings.TrimSuffix(l.path(""), "/"), "/") }

// newestOf returns the highest log index of a cluster's live history in the location, and a description of that data.
// It needs no key.
func (l *backupLocation) newestOf(cluster string) (index uint64, what string) {
	for _, c := range l.Chains {
		if c.Server.Cluster() == cluster && !c.IsAbandoned && c.End.Index > index {
			index = c.End.Index
			what = "later changes, up to " + c.End.String()
		}
	}
	for _, b := range l.skipped {
		if b.Server.Cluster() == cluster && !b.IsAbandoned && b.Index > index {
			index = b.Index
			what = "the later backup " + b.Name
		}
	}
	return index, what
}

// describeLater describes what the location may have of a cluster's live history after a point, or returns "".
func (l *backupLocation) describeLater(cluster string, used backuplog.RestorePoint) string {
	if index, what := l.newestOf(cluster); index > used.Index {
		return what
	} else if b := l.laterSkipped(cluster, false, used); b != nil {
		return "the unreadable backup " + b.Name + ", which may be later"
	}
	return ""
}

// readableEnd returns the highest log index of a cluster's full backups whose headers could be read.
func (l *backupLocation) readableEnd(cluster string) (index uint64) {
	for _, b := range l.Backups {
		if b.Server.Cluster() == cluster {
			index = max(index, b.Index)
		}
	}
	return index
}

func (l *backupLocation) successorRemedy(cluster string) string {
	if l.cluster == "" {
		return l.newestRemedy(cluster, backuplog.RestorePoint{})
	}
	return "If that cluster is running, join it instead. Otherwise restore it into an empty directory with  " +
		"parleyd backup restore --name NAME --at latest --identity FILE " + shell.Path(l.name())
}

// newestRemedy says how to restore what describeLater has found.
func (l *backupLocation) newestRemedy(cluster string, used backuplog.RestorePoint) string {
	index, _ := l.newestOf(cluster)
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

// contains reports whether a log entry is in a branch. isKnown is false if no restorable range covers its index.
func (l *backupLocation) contains(branch backuplog.Branch, index raft.Index, chain raft.Chain) (contains, isKnown bool) {
	routes, err := l.Choose(backuplog.Target{Index: uint64(index), Branch: branch.Top().ID})
	if err != nil || index == 0 {
		return false, false
	}
	return routes[0].To.Link == logtap.LinkOf(index, chain), true
}

// withEnd calls do with the latest state of a branch. If its end can't be restored, it calls do with the latest part
// that can, and still returns the error.
func (l *backupLocation) withEnd(branch backuplog.Branch, scratch string, do func(*backup.Backup) error) error {
	routes, failure := l.Choose(backuplog.Target{Branch: branch.Top().ID})
	if gap, is := errors.AsType[*backuplog.GapError](failure); is {
		routes = []backuplog.RestorePath{gap.Before}
	} else if failure != nil && accessOf(l.ctx).identities == nil {
		return backupcrypt.ErrNoKey
	} else if failure != nil {
		return failure
	}
	err := l.withRoutes(routes, scratch, nil, do)
	if errors.Is(err, backuplog.ErrCorrupt) {
		if parts := l.Salvage(routes[0], err); len(parts) > 0 {
			_ = l.withRoutes(parts[len(parts)-1:], scratch, nil, do) // only the first error is reported
		}
	}
	return cmp.Or(err, failure)
}

// listKnownLocations lists the location to which a server writes backups, and the cluster's location, which the other
// servers may use instead. It returns those that it can list, even with an error.
func listKnownLocations(ctx context.Context, data string) (list []*backupLocation, err error) {
	dir := DataDir(data)
	plan, err := schedule.LastKnownPlan(dir, nil)
	known, _ := remembered.Load(data) // err covers it
	access := accessOf(ctx)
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
