package storage

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backuplog"
	"parley/internal/text/textformat"
)

// A restore must never silently return less than a backup location contains. This file explains why a point can't be
// restored, and which one to use instead.

// chooseRoutes returns the routes to a target, or an error with a hint.
func (l *backupLocation) chooseRoutes(target backuplog.Target) ([]backuplog.RestorePath, error) {
	routes, err := l.Choose(target)
	if gap, is := errors.AsType[*backuplog.GapError](err); is {
		if cause := l.checkNoLaterBackup(gap.Before); cause != nil {
			return nil, cause
		}
		return nil, cli.Fail(cli.ExitNo, err,
			fmt.Sprintf("nothing was changed; to use everything before the gap, pass --at %d", gap.Before.To.Index))
	} else if err != nil {
		return nil, l.explainTargetError(err, target)
	} else if target.IsLatest() {
		return routes, l.checkNoLaterBackup(routes[0])
	}
	return routes, nil
}

// checkNoLaterBackup fails if an unreadable full backup may be newer than the point that a route reaches.
func (l *backupLocation) checkNoLaterBackup(r backuplog.RestorePath) error {
	if b := l.findLaterSkippedBackup(r.Chain.Server.Cluster(), r.Chain.IsAbandoned, r.To); b != nil {
		return l.explainSkippedBackup(*b, fmt.Sprintf("to use everything before this backup, pass --at %d", r.To.Index))
	}
	return nil
}

// findLaterSkippedBackup returns an unreadable full backup of a cluster that may be newer than a point, or nil. If the
// backup's log index is unknown, it compares the time in the backup's name.
func (l *backupLocation) findLaterSkippedBackup(cluster string, isAbandoned bool, used backuplog.RestorePoint) *skippedBackup {
	date := l.coveredUntil(cluster, used)
	for _, b := range slices.Backward(l.skippedBackups) {
		isSameHistory := b.Server.Cluster() == cluster && b.IsAbandoned == isAbandoned
		if isSameHistory && (b.Index > used.Index || (b.Index == 0 && b.Date > date)) {
			return &b
		}
	}
	return nil
}

// coveredUntil returns the latest date at which a restore point is known to have still been a cluster's newest state.
func (l *backupLocation) coveredUntil(cluster string, used backuplog.RestorePoint) int64 {
	date := used.Date
	for _, c := range l.Chains {
		if c.Server.Cluster() == cluster && !c.IsAbandoned && c.End.Index <= used.Index {
			date = max(date, c.End.Date)
		}
	}
	for _, b := range l.skippedBackups {
		isLive := b.Server.Cluster() == cluster && !b.IsAbandoned
		if isLive && b.Index != 0 && b.Index <= used.Index {
			date = max(date, b.Date)
		}
	}
	return date
}

// explainSkippedBackup returns the error for an unreadable full backup that the restore needs. Its hint is remedy,
// unless the cause is a missing key.
func (l *backupLocation) explainSkippedBackup(b skippedBackup, remedy string) error {
	if backupcrypt.IsKeyError(b.err) {
		return missingKeyError(l.path(b.Name), b.err)
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", l.path(b.Name), b.err), "nothing was changed; "+remedy)
}

// describeSkippedBackups names the full backups that could not be read, of which there must be at least one.
func (l *backupLocation) describeSkippedBackups() string {
	b := l.skippedBackups[len(l.skippedBackups)-1]
	return cli.OneLine(fmt.Sprintf("skipped the full backup %s%s: %v", b.Name,
		textformat.AndMore(len(l.skippedBackups)-1), b.err))
}

func (l *backupLocation) warnOfSkippedBackups(w io.Writer) {
	if len(l.skippedBackups) > 0 {
		fmt.Fprintln(w, "warning:", l.describeSkippedBackups())
	}
}

func (l *backupLocation) explainTargetError(err error, target backuplog.Target) error {
	if choice, is := errors.AsType[*backuplog.AmbiguousTargetError](err); is {
		return cli.Fail(cli.ExitUsage, err, "nothing was changed; add one of these:"+l.listBranches(choice.Branches))
	} else if errors.Is(err, backuplog.ErrNoBranch) {
		return cli.Fail(cli.ExitUsage, fmt.Errorf("--branch %.40q: %w", target.Branch, err),
			"nothing was changed; use one of these:"+l.listBranches(l.Branches()))
	} else if !errors.Is(err, backuplog.ErrOutOfRange) {
		return l.explainReplayError(err)
	}
	wanted := "latest"
	if target.Index != 0 {
		wanted = fmt.Sprint("index ", target.Index)
	} else if !target.Time.IsZero() {
		wanted = target.Time.UTC().Format(time.RFC3339Nano)
	}
	hint := "nothing was changed; pass --at latest, or a point in one of these ranges:"
	for _, b := range l.Branches() {
		ranges, _ := l.Ranges(b) // restoring the point reports the error
		for _, r := range ranges {
			hint += "\n  " + describeRange(r.Base.RestorePoint, r.To)
		}
	}
	if len(l.skippedBackups) > 0 {
		hint += "\nThere may be more, because the command " + l.describeSkippedBackups()
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", wanted, err), hint)
}

func describeRange(from, to backuplog.RestorePoint) string {
	if from.Index == to.Index {
		return from.String()
	}
	return fmt.Sprintf("%v to %v", from, to)
}

func (l *backupLocation) listBranches(branches []backuplog.Branch) (text string) {
	for _, b := range branches {
		text += fmt.Sprintf("\n  --branch %s  # %s", b.Top().ID, describeBranch(b))
	}
	return text
}

func describeBranch(b backuplog.Branch) string {
	top := b.Top()
	return fmt.Sprintf("cluster %s up to %v%s", top.Server.Cluster(), top.End,
		cli.Either(top.IsAbandoned, ", abandoned by a rollback", ""))
}

func (l *backupLocation) explainReplayError(err error) error {
	hint := "nothing was changed"
	segment, inSegment := errors.AsType[*backuplog.SegmentError](err)
	switch {
	case errors.As(err, new(*cli.Error)):
		return err
	case backupcrypt.IsKeyError(err):
		return missingKeyError(l.path(""), err)
	case errors.Is(err, backuplog.ErrNewer):
		hint += "; use the version of parleyd that the servers ran"
	case inSegment && errors.Is(err, backuplog.ErrCorrupt):
		hint += fmt.Sprintf("; to use everything before this segment, pass --at %d", l.lastIndexWithout(segment))
	case errors.Is(err, backuplog.ErrDiverged):
		hint += "; the server's data may have been corrupt. Pass an earlier index to --at"
	}
	return cli.Fail(cli.ExitNo, err, hint)
}

// lastIndexWithout returns the last log index that can be restored if a segment is unusable. That can be inside the
// segment, if a full backup was taken there.
func (l *backupLocation) lastIndexWithout(segment *backuplog.SegmentError) uint64 {
	last := segment.Before
	for _, b := range l.Backups {
		if b.Index <= segment.Last && strings.HasPrefix(segment.Path, b.Server.Folder()+"/") {
			last = max(last, b.Index)
		}
	}
	return last
}
