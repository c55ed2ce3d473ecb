package storage

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/backuplog"
	"parley/realnet/serverdir"
)

// branchView is one branch of a cluster's history, as shown by parleyd backup history.
type branchView struct {
	ID          string        `json:"id"`
	Cluster     string        `json:"cluster"`
	IsAbandoned bool          `json:"abandoned"`
	Ranges      []rangeView   `json:"ranges"` // oldest first
	Erasures    []erasureView `json:"erasures"`

	description string
}

type rangeView struct {
	From pointView `json:"from"`
	To   pointView `json:"to"`
}

type pointView struct {
	Index uint64    `json:"index"`
	Time  time.Time `json:"time"`
}

func (p pointView) String() string {
	return fmt.Sprintf("index %d (%s)", p.Index, p.Time.Format(time.RFC3339))
}

type erasureView struct {
	pointView
	RestoreAt uint64 `json:"restore_at"` // the last log index before the erasure, for --at
	What      string `json:"what"`
}

func pointViewOf(p backuplog.RestorePoint) pointView { return pointView{p.Index, p.Time()} }

func newBackupHistory(std cli.Stdio) *cobra.Command {
	var data, scratch string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "history [LOCATION] --identity FILE",
		Short: "List the points that continuous backup can restore",
		Long: `List the ranges of log indexes and times that you can pass to --at, and every room deletion and
account erasure in them. LOCATION is the directory or S3 URL of the backups, and defaults to that of
the server in DIR.

After a rollback or a restore, a location contains several branches. Pass a branch's ID to --branch.

The command replays one copy of every range, so it also verifies them. It exits with 1 if a segment
is unusable or a branch cannot be restored to its end, and still lists the rest.`,
		Example: "  parleyd backup history --identity key.txt",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return cli.Usage("backup history accepts at most one LOCATION")
			}
			return showHistory(cmd.Context(), std, append(args, "")[0], scratch, asJSON)
		},
	}
	cli.DataFlag(cmd.Flags(), &data, cli.ThisServer)
	cli.JSONFlag(cmd.Flags(), &asJSON)
	ScratchFlag(cmd, &scratch, "four times", "the system's temporary directory")
	IdentityFlag(cmd, std)
	return cmd
}

func showHistory(ctx context.Context, std cli.Stdio, dir, scratch string, asJSON bool) error {
	l, err := openLocation(ctx, dir)
	if err != nil {
		return err
	}
	cli.OutliveBrokenPipes() // dying from SIGPIPE would leave a copy of all data behind
	var views []branchView
	var failure error
	for _, b := range l.Branches() {
		view, err := l.readBranch(b, TempDir(scratch))
		if ctx.Err() != nil {
			return err
		} else if failure == nil && errors.Is(err, backuplog.ErrCorrupt) {
			failure = cli.Fail(cli.ExitNo, errors.New(err.Error()), "the ranges above can still be restored")
		} else if failure == nil && err != nil {
			failure = l.explainReplayError(err)
		}
		views = append(views, view)
	}
	l.warnOfSkippedBackups(std.Err)
	if asJSON {
		err = json.NewEncoder(std.Out).Encode(map[string]any{"v": 1, "branches": views})
	} else {
		err = printHistory(std.Out, views)
	}
	if failure != nil {
		return failure
	}
	return err
}

// readBranch replays a branch of the history. If a part can't be replayed, it returns an error, and the view lists only
// the other parts.
func (l *backupLocation) readBranch(b backuplog.Branch, scratch string) (v branchView, failure error) {
	top := b.Top()
	v = branchView{top.ID, top.Server.Cluster(), top.IsAbandoned, []rangeView{}, []erasureView{}, describeBranch(b)}
	ranges, failure := l.Ranges(b)
	if len(ranges) > 0 {
		_, notLatest := l.chooseRoutes(backuplog.Target{Branch: top.ID})
		failure = cmp.Or(notLatest, failure)
	}
	for _, route := range slices.Backward(ranges) {
		failure = cmp.Or(failure, l.readRoute(&v, route, scratch))
	}
	return v, failure
}

// readRoute replays a full backup and the segments that follow it, and adds the ranges that can be restored to v.
func (l *backupLocation) readRoute(v *branchView, route backuplog.RestorePath, scratch string) (err error) {
	var result backuplog.ReplayResult
	if route.Base.Index < route.To.Index {
		result, err = l.replay(route, scratch, nil)
	}
	if err != nil && l.ctx.Err() == nil && !serverdir.DiskFull(err) {
		for _, part := range l.Salvage(route, err) {
			_ = l.readRoute(v, part, scratch) // only the first error is reported
		}
	}
	if err != nil {
		return err
	}
	if n := len(v.Ranges); n == 0 || route.Base.Index > v.Ranges[n-1].To.Index {
		v.Ranges = append(v.Ranges, rangeView{pointViewOf(route.Base.RestorePoint), pointViewOf(route.To)})
	} else if route.To.Index > v.Ranges[n-1].To.Index {
		v.Ranges[n-1].To = pointViewOf(route.To)
	}
	for _, e := range result.Erasures {
		if n := len(v.Erasures); n == 0 || e.Index > v.Erasures[n-1].Index {
			v.Erasures = append(v.Erasures, erasureView{pointViewOf(e.RestorePoint), e.Index - 1, e.What})
		}
	}
	return nil
}

func printHistory(w io.Writer, views []branchView) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for i, v := range views {
		fmt.Fprintf(t, "%sBranch %s: %s\n", cli.Either(i == 0, "", "\n"), v.ID, v.description)
		for _, r := range v.Ranges {
			if r.From.Index == r.To.Index {
				fmt.Fprintf(t, "Restorable at %v\n", r.From)
			} else {
				fmt.Fprintf(t, "Restorable from %v to %v\n", r.From, r.To)
			}
		}
		if len(v.Ranges) == 0 {
			fmt.Fprintln(t, "Nothing is restorable, because this branch has no usable full backup.")
			continue
		} else if len(v.Erasures) == 0 {
			fmt.Fprintln(t, "No room deletions or account erasures were found.")
			continue
		}
		fmt.Fprintln(t, "TIME\tINDEX\tJUST BEFORE\tEVENT")
		for _, e := range v.Erasures {
			fmt.Fprintf(t, "%s\t%d\t--at %d\t%s\n", e.Time.Format(time.RFC3339), e.Index, e.RestoreAt, cli.OneLine(e.What))
		}
	}
	if slices.ContainsFunc(views, func(v branchView) bool { return len(v.Ranges) > 0 }) {
		fmt.Fprintln(t, "Changes after the last restorable point are not in the backup.\n"+
			"A running server normally adds them within seconds.")
	}
	return t.Flush()
}
