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

// The server that survives may have been down for a while, as a standby can be. The backup location then has more than
// it does, so recover uses the backup.

// ownLog is what recover remembers of the server's log.
type ownLog struct {
	marks     []raft.Mark // the compacted prefix, and then each entry
	committed raft.Index
}

func ownLogOf(w *offline.Whole) ownLog {
	log := ownLog{marks: []raft.Mark{w.Found.Raft.Compact}, committed: w.Committed}
	for _, e := range w.Found.Raft.Entries {
		log.marks = append(log.marks, raft.Mark{Index: e.Index, Chain: e.Chain})
	}
	return log
}

func (o ownLog) chainAt(index raft.Index) (chain raft.Chain, isKnown bool) {
	i := slices.IndexFunc(o.marks, func(m raft.Mark) bool { return m.Index == index })
	if i < 0 {
		return chain, false
	}
	return o.marks[i].Chain, true
}

// isOverruledBy reports whether a backup has committed other entries in place of this log's uncommitted ones.
func (o ownLog) isOverruledBy(end backuplog.Link) bool {
	index := raft.Index(end.Index)
	chain, isKnown := o.chainAt(index)
	return isKnown && index > o.committed && logtap.LinkOf(index, chain) != end
}

// newestData is what a recovery starts from.
type newestData struct {
	*backup.Backup
	point     backuplog.RestorePoint
	locations []*backupLocation // those that the server knows and can read
	source    *backupLocation   // the one that the data comes from; nil for the server's own data
}

const ownDataRemedy = "To recover only this server's data, add --accept-loss; the newer backups are kept."

// withNewestData calls do with the server's own data or, if a backup location is ahead, with that.
func (r *recovery) withNewestData(
	ctx context.Context, own *backup.Backup, log ownLog, scratch string, do func(newestData) error,
) error {
	point := r.ownPoint(own)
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
	l, newer := r.furthestAhead(locations, own.Head.Cluster[:8], point, log)
	r.leavesNewerBackups = r.leavesNewerBackups || (newer != "" && r.acceptLoss)
	if newer == "" || r.acceptLoss {
		return do(newestData{Backup: own, point: point, locations: locations})
	}
	routes, err := r.routesToNewest(l, own, log)
	isOpen := false
	if err == nil {
		err = l.withRoutes(routes, scratch, io.Discard, func(b *backup.Backup) error {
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

// ownPoint returns the end of the server's own data. The server may have been down for long, so the data is only known
// to be as recent as its latest backup, and not even that if it was salvaged.
func (r *recovery) ownPoint(own *backup.Backup) backuplog.RestorePoint {
	if r.damaged {
		return pointOf(own.Head.Index, time.Time{})
	}
	plan, _ := schedule.LoadPlan(DataDir(r.data), nil) // listKnownLocations reports the error
	return pointOf(own.Head.Index, plan.LastTaken())
}

// furthestAhead returns the location that has the most beyond the server's own data, and describes that. newer is "" if
// none has anything.
func (r *recovery) furthestAhead(
	locations []*backupLocation, cluster string, own backuplog.RestorePoint, log ownLog,
) (furthest *backupLocation, newer string) {
	overrules := func(c *backuplog.Chain) bool {
		return c.Server.Cluster() == cluster && !c.IsAbandoned && log.isOverruledBy(c.End.Link)
	}
	var end uint64
	for _, l := range locations {
		index, what := l.newestOf(cluster)
		if r.damaged || !slices.ContainsFunc(l.Chains, overrules) {
			what = l.describeLater(cluster, own)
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
func (r *recovery) routesToNewest(l *backupLocation, own *backup.Backup, log ownLog) ([]backuplog.RestorePath, error) {
	branches := l.Branches()
	i := slices.IndexFunc(branches, func(b backuplog.Branch) bool {
		return b.Top().Server.Cluster() == own.Head.Cluster[:8] && !b.Top().IsAbandoned
	})
	var unreadable error
	if n := len(l.skipped); n > 0 {
		unreadable = l.skipped[n-1].err
	}
	if i < 0 {
		return nil, cmp.Or(unreadable, backuplog.ErrOutOfRange)
	}
	routes, err := l.choose(backuplog.Target{Branch: branches[i].Top().ID})
	if err != nil {
		return nil, cmp.Or(unreadable, err)
	}
	if chain, hasEntry := log.chainAt(log.committed); hasEntry && !r.damaged {
		if contains, isKnown := l.contains(branches[i], log.committed, chain); isKnown && !contains {
			return nil, errors.New("a rollback has separated them from this server's log")
		}
	}
	return routes, nil
}
