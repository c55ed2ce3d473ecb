package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/schedule"
	"parley/internal/server/logtap"
	"parley/internal/terminal/shell"
	"parley/realnet/backup"
	"parley/realnet/offline"
)

// The surviving server may have been down for a while, for example if it is a standby. If the backup location then has
// newer data than the server, recover uses the backup.

// localLogSummary summarises the log of the server being recovered, for comparison with backups.
type localLogSummary struct {
	marks       []raft.Mark // the end of the compacted prefix, followed by each entry
	commitIndex raft.Index
}

func summarizeLocalLog(w *offline.Whole) localLogSummary {
	log := localLogSummary{marks: []raft.Mark{w.Found.Raft.Compact}, commitIndex: w.Committed}
	for _, e := range w.Found.Raft.Entries {
		log.marks = append(log.marks, raft.Mark{Index: e.Index, Chain: e.Chain})
	}
	return log
}

func (o localLogSummary) chainAt(index raft.Index) (chain raft.Chain, isKnown bool) {
	i := slices.IndexFunc(o.marks, func(m raft.Mark) bool { return m.Index == index })
	if i < 0 {
		return chain, false
	}
	return o.marks[i].Chain, true
}

// isOverruledBy reports whether a backup has committed other entries in place of this log's uncommitted ones.
func (o localLogSummary) isOverruledBy(end backuplog.Link) bool {
	index := raft.Index(end.Index)
	chain, isKnown := o.chainAt(index)
	return isKnown && index > o.commitIndex && logtap.LinkOf(index, chain) != end
}

// newestData is the data from which a recovery starts: the server's own, or a newer backup.
type newestData struct {
	*backup.Backup
	point     backuplog.RestorePoint
	locations []*backupLocation // the backup locations that the server knows and can read
	source    *backupLocation   // the location of the data; nil for the server's own data
}

const ownDataRemedy = "To recover only this server's data, add --accept-loss; the newer backups are kept."

// withNewestData calls do with the server's own data, or with a backup if a backup location has newer data.
func (r *recovery) withNewestData(
	ctx context.Context, own *backup.Backup, log localLogSummary, scratch string, do func(newestData) error,
) error {
	point := r.endOfOwnData(own)
	if r.trial {
		return do(newestData{Backup: own, point: point})
	}
	locations, err := listKnownLocations(ctx, r.data)
	if err != nil && !r.acceptLoss {
		return cli.Fail(cli.ExitNo, fmt.Errorf("cannot check whether the backups are newer than this server: %w", err),
			"nothing was changed. Make the backups readable and try again.\n"+ownDataRemedy)
	} else if err != nil {
		r.leavesNewerBackups = true
		fmt.Fprintln(&r.report, "warning: the backups may be newer than this server:", cli.OneLine(err.Error()))
	}
	l, newer := r.findLocationFurthestAhead(locations, own.Head.Cluster[:8], point, log)
	r.leavesNewerBackups = r.leavesNewerBackups || (newer != "" && r.acceptLoss)
	if newer == "" || r.acceptLoss {
		return do(newestData{Backup: own, point: point, locations: locations})
	}
	routes, err := r.routesToNewest(l, own, log)
	isOpen := false
	if err == nil {
		err = l.withReplayedRoutes(routes, scratch, io.Discard, func(b *backup.Backup) error {
			isOpen = true
			fmt.Fprintf(&r.report, "The backups in %s are newer than this server, so they were used, up to %v.\n",
				l.name(), routes[0].To)
			return do(newestData{b, routes[0].To, locations, l})
		})
	}
	if err == nil || isOpen || ctx.Err() != nil {
		return err
	}
	remedy := "To use an earlier point, pass  --from " + shell.Path(l.name()) + " --at INDEX"
	if backupcrypt.IsKeyError(err) {
		remedy = "To use them, pass the secret key with --identity FILE."
	}
	return cli.Fail(cli.ExitNo,
		fmt.Errorf("the backups are newer than this server, but cannot be used: %s has %s: %s", l.name(), newer, err),
		"nothing was changed. "+remedy+"\n"+ownDataRemedy)
}

// endOfOwnData returns the restore point at the end of the server's own data. The server may have been down for a long
// time, so the point gets the date of the server's latest backup, or no date if the data was salvaged.
func (r *recovery) endOfOwnData(own *backup.Backup) backuplog.RestorePoint {
	if r.damaged {
		return unhashedPoint(own.Head.Index, time.Time{})
	}
	plan, _ := schedule.LoadPlan(DataDir(r.data), nil) // listKnownLocations reports the error
	return unhashedPoint(own.Head.Index, plan.LastTaken())
}

// findLocationFurthestAhead returns the backup location that is furthest ahead of the server's own data. newer
// describes its additional data, and is "" if no location is ahead.
func (r *recovery) findLocationFurthestAhead(
	locations []*backupLocation, cluster string, own backuplog.RestorePoint, log localLogSummary,
) (furthest *backupLocation, newer string) {
	overrules := func(c *backuplog.Chain) bool {
		return c.Server.Cluster() == cluster && !c.IsAbandoned && log.isOverruledBy(c.End.Link)
	}
	var end uint64
	for _, l := range locations {
		index, what := l.newestDataOf(cluster)
		if r.damaged || !slices.ContainsFunc(l.Chains, overrules) {
			what = l.describeLaterData(cluster, own)
		}
		if what != "" && (furthest == nil || index > end) {
			furthest = l
			newer = what
			end = index
		}
	}
	return furthest, newer
}

// routesToNewest returns the routes to the end of the cluster's live history, which must include all that the server
// knows to be committed.
func (r *recovery) routesToNewest(l *backupLocation, own *backup.Backup, log localLogSummary) ([]backuplog.RestorePath, error) {
	branches := l.Branches()
	i := slices.IndexFunc(branches, func(b backuplog.Branch) bool {
		return b.Top().Server.Cluster() == own.Head.Cluster[:8] && !b.Top().IsAbandoned
	})
	var unreadable error
	if n := len(l.skippedBackups); n > 0 {
		unreadable = l.skippedBackups[n-1].err
	}
	if i < 0 {
		return nil, cmp.Or(unreadable, backuplog.ErrOutOfRange)
	}
	routes, err := l.chooseRoutes(backuplog.Target{Branch: branches[i].Top().ID})
	if err != nil {
		return nil, cmp.Or(unreadable, err)
	}
	if chain, hasEntry := log.chainAt(log.commitIndex); hasEntry && !r.damaged {
		if contains, isKnown := l.branchContains(branches[i], log.commitIndex, chain); isKnown && !contains {
			return nil, errors.New("a rollback has separated them from this server's log")
		}
	}
	return routes, nil
}
