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

// choose returns the routes to a target, or an error with a hint.
func (l *backupLocation) choose(target backuplog.Target) ([]backuplog.RestorePath, error) {
	routes, err := l.Choose(target)
	if gap, is := errors.AsType[*backuplog.GapError](err); is {
		if cause := l.checkNoLaterBackup(gap.Before); cause != nil {
			return nil, cause
		}
		return nil, cli.Fail(cli.ExitNo, err,
			fmt.Sprintf("nothing was changed; to use everything before the gap, pass --at %d", gap.Before.To.Index))
	} else if err != nil {
		return nil, l.explainChoice(err, target)
	} else if target.IsLatest() {
		return routes, l.checkNoLaterBackup(routes[0])
	}
	return routes, nil
}

// checkNoLaterBackup fails if a full backup that could not be read may go further than a route.
func (l *backupLocation) checkNoLaterBackup(r backuplog.RestorePath) error {
	if b := l.laterSkipped(r.Chain.Server.Cluster(), r.Chain.IsAbandoned, r.To); b != nil {
		return l.explainSkipped(*b, fmt.Sprintf("to use everything before this backup, pass --at %d", r.To.Index))
	}
	return nil
}

// laterSkipped returns a full backup of a cluster that could not be read and may go further than a point, or nil. If
// even its log index is unknown, the time in its name decides.
func (l *backupLocation) laterSkipped(cluster string, isAbandoned bool, used backuplog.RestorePoint) *skippedBackup {
	date := l.coveredUntil(cluster, used)
	for _, b := range slices.Backward(l.skipped) {
		isSameHistory := b.Server.Cluster() == cluster && b.IsAbandoned == isAbandoned
		if isSameHistory && (b.Index > used.Index || (b.Index == 0 && b.Date > date)) {
			return &b
		}
	}
	return nil
}

// coveredUntil returns the latest date at which a cluster's live history is known not to have passed a point.
func (l *backupLocation) coveredUntil(cluster string, used backuplog.RestorePoint) int64 {
	date := used.Date
	for _, c := range l.Chains {
		if c.Server.Cluster() == cluster && !c.IsAbandoned && c.End.Index <= used.Index {
			date = max(date, c.End.Date)
		}
	}
	for _, b := range l.skipped {
		isLive := b.Server.Cluster() == cluster && !b.IsAbandoned
		if isLive && b.Index != 0 && b.Index <= used.Index {
			date = max(date, b.Date)
		}
	}
	return date
}

// explainSkipped returns the error for a full backup that is needed. remedy applies unless its key is missing.
func (l *backupLocation) explainSkipped(b skippedBackup, remedy string) error {
	if backupcrypt.IsKeyError(b.err) {
		return keyError(l.path(b.Name), b.err)
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", l.path(b.Name), b.err), "nothing was changed; "+remedy)
}

// describeSkipped names the full backups that could not be read, of which there must be at least one.
func (l *backupLocation) describeSkipped() string {
	b := l.skipped[len(l.skipped)-1]
	return cli.OneLine(fmt.Sprintf("skipped the full backup %s%s: %v", b.Name, textformat.AndMore(len(l.skipped)-1), b.err))
}

func (l *backupLocation) warnOfSkipped(w io.Writer) {
	if len(l.skipped) > 0 {
		fmt.Fprintln(w, "warning:", l.describeSkipped())
	}
}

func (l *backupLocation) explainChoice(err error, target backuplog.Target) error {
	if choice, is := errors.AsType[*backuplog.AmbiguousTargetError](err); is {
		return cli.Fail(cli.ExitUsage, err, "nothing was changed; add one of these:"+l.listBranches(choice.Branches))
	} else if errors.Is(err, backuplog.ErrNoBranch) {
		return cli.Fail(cli.ExitUsage, fmt.Errorf("--branch %.40q: %w", target.Branch, err),
			"nothing was changed; use one of these:"+l.listBranches(l.Branches()))
	} else if !errors.Is(err, backuplog.ErrOutOfRange) {
		return l.explainReplay(err)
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
	if len(l.skipped) > 0 {
		hint += "\nThere may be more, because the command " + l.describeSkipped()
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

func (l *backupLocation) explainReplay(err error) error {
	hint := "nothing was changed"
	segment, inSegment := errors.AsType[*backuplog.SegmentError](err)
	switch {
	case errors.As(err, new(*cli.Error)):
		return err
	case backupcrypt.IsKeyError(err):
		return keyError(l.path(""), err)
	case errors.Is(err, backuplog.ErrNewer):
		hint += "; use the version of parleyd that the servers ran"
	case inSegment && errors.Is(err, backuplog.ErrCorrupt):
		hint += fmt.Sprintf("; to use everything before this segment, pass --at %d", l.lastIndexWithout(segment))
	case errors.Is(err, backuplog.ErrDiverged):
		hint += "; the server's data may have been corrupt. Pass an earlier index to --at"
	}
	return cli.Fail(cli.ExitNo, err, hint)
}

// lastIndexWithout returns the last log index that can be restored without a segment. A full backup that was taken
// during the segment has some of its entries.
func (l *backupLocation) lastIndexWithout(segment *backuplog.SegmentError) uint64 {
	last := segment.Before
	for _, b := range l.Backups {
		if b.Index <= segment.Last && strings.HasPrefix(segment.Path, b.Server.Folder()+"/") {
			last = max(last, b.Index)
		}
	}
	return last
}
