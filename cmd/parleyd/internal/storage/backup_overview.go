package storage

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/internal/health"
)

// backupOverview is the output of parleyd backup list.
type backupOverview struct {
	Version   int              `json:"v"`
	Backups   []backupView     `json:"backups"`
	Ranges    []restorableView `json:"ranges"`
	LastCheck time.Time        `json:"last_check,omitzero"`
	Losses    []schedule.Loss  `json:"losses"`
}

// backupView describes one full backup in the output of parleyd backup list.
type backupView struct {
	Name    string    `json:"name"`
	Path    string    `json:"path"`
	Taken   time.Time `json:"taken"`
	Index   uint64    `json:"index,omitempty"`
	Size    int64     `json:"size"` // excluding attachments
	Problem string    `json:"problem,omitempty"`

	folder string
}

// restorableView describes a range of points in time that can be restored.
type restorableView struct {
	rangeView
	Cluster  string `json:"cluster"`
	Location string `json:"location"`
}

// listFlags holds the flags of parleyd backup list.
type listFlags struct {
	data              string
	json, acknowledge bool
}

func newBackupList(std cli.Stdio) *cobra.Command {
	var f listFlags
	cmd := &cobra.Command{
		Use:   "list [LOCATION] --data DIR",
		Short: "Show the backups, the restorable range and the last check",
		Long: `List the full backups of the server in DIR, newest first. SIZE does not include attachments. Below the
table, on standard error, the command shows the points in time that you can pass to --at, when the
server last checked its backups, and which of them were lost or damaged. It needs no secret key, and
works even if the server is stopped or its data is corrupt.

With LOCATION, an S3 URL or a directory, it lists the backups of all servers and clusters there, and
needs no server. The bucket's access key comes from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or
from DIR.

After backups were lost or damaged, parleyd status exits with 1 until you pass --acknowledge on the
server that reports it.`,
		Example: "  parleyd backup list\n  parleyd backup list https://s3.example.com/our-backups/chat",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 || slices.Contains(args, "") {
				return cli.Usage("backup list takes one LOCATION: an S3 URL or a directory")
			} else if f.acknowledge && f.data == "" {
				return cli.Usage("--acknowledge applies to a server: omit LOCATION, or add --data DIR")
			}
			return f.run(cmd.Context(), std, append(args, "")[0])
		},
	}
	cli.DataFlag(cmd.Flags(), &f.data, cli.ThisServer)
	cli.JSONFlag(cmd.Flags(), &f.json)
	cmd.Flags().BoolVar(&f.acknowledge, "acknowledge", false,
		"confirm that you have seen the lost or damaged backups, so that status stops reporting them")
	return cmd
}

func (f *listFlags) run(ctx context.Context, std cli.Stdio, location string) error {
	list, findings, err := f.find(ctx, std.Err, location)
	if err != nil {
		return err
	}
	o := backupOverview{1, []backupView{}, []restorableView{}, findings.CheckedAt.Truncate(time.Second),
		append([]schedule.Loss{}, findings.Losses...)}
	for _, b := range list {
		o.Backups = append(o.Backups, backupView{b.Name, b.Path(), b.Taken, b.Index, b.Size, findings.Problem(b), b.Store.Path("")})
	}
	ranges, err := findings.Ranges(ctx, list)
	if err != nil {
		fmt.Fprintln(std.Err, "warning: cannot list all of continuous backup:", cli.OneLine(err.Error()))
	}
	for _, r := range ranges {
		o.Ranges = append(o.Ranges, restorableView{rangeView{pointViewOf(r.From), pointViewOf(r.To)}, r.Cluster, r.Location})
	}
	if f.json {
		err = json.NewEncoder(std.Out).Encode(o)
	} else if err = o.printTable(std.Out); err == nil {
		o.printRanges(std.Err)
		o.printChecks(std.Err)
	}
	if err != nil {
		return err
	}
	if err := f.handleLosses(ctx, std.Err, o.Losses); err != nil {
		return err
	}
	for _, text := range status.LossesOfOtherServers(ctx, f.data) {
		fmt.Fprintln(std.Err, "warning:", cli.OneLine(text))
	}
	return nil
}

// find returns the backups in a location, and the results of the server's own checks of them. An empty location selects
// the server's backups.
func (f *listFlags) find(
	ctx context.Context, warnings io.Writer, location string,
) (list []schedule.ListedBackup, findings schedule.Findings, err error) {
	findings = schedule.LoadFindings(f.data)
	if location == "" {
		list, err = scheduledBackups(ctx, warnings, f.data)
		return list, findings, err
	}
	if location, err = setup.ParseBackupLocation(location); err != nil {
		return nil, findings, err
	}
	credentialsDir := cli.Either(bucket.HasEnvCredentials(), "", f.data)
	store := bucket.OpenStore(location, credentialsDir)
	if (schedule.Plan{Dir: findings.Location}).IsLocation(location) {
		findings.Location = store.Path("") // the server may spell the same location differently
	} else {
		findings = schedule.LoadFindings("")
	}
	if list, err = schedule.List(ctx, store); err != nil {
		return nil, findings, explainNoCredentials(cli.Fail(cli.ExitNo, err, ""), credentialsDir)
	}
	schedule.SortNewestFirst(list)
	return list, findings, nil
}

func (o *backupOverview) printTable(w io.Writer) error {
	if len(o.Backups) == 0 {
		_, err := fmt.Fprintln(w, "there are no scheduled backups")
		return err
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NAME\tTAKEN\tSIZE\tFOLDER")
	for _, b := range o.Backups {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", b.Name, b.Taken.Format(time.RFC3339), cli.Size(b.Size).Rounded(), cli.OneLine(b.folder))
	}
	return t.Flush()
}

func (o *backupOverview) printRanges(w io.Writer) {
	isUsable := func(b backupView) bool { return b.Problem == "" }
	if len(o.Ranges) == 0 && slices.ContainsFunc(o.Backups, isUsable) {
		fmt.Fprintln(w, "Restorable: only the full backups, because no changes have been copied after them.")
	}
	isAmbiguous := slices.ContainsFunc(o.Ranges, func(r restorableView) bool {
		return r.Cluster != o.Ranges[0].Cluster || r.Location != o.Ranges[0].Location
	})
	for _, r := range o.Ranges {
		fmt.Fprintf(w, "Restorable: any point from %v to %v%s.\n", r.From, r.To,
			cli.Either(isAmbiguous, " of cluster "+r.Cluster+" in "+cli.OneLine(r.Location), ""))
	}
	for _, b := range o.Backups {
		if !isUsable(b) {
			fmt.Fprintf(w, "Damaged: %s: %s\n", b.Name, cli.OneLine(b.Problem))
		}
	}
}

func (o *backupOverview) printChecks(w io.Writer) {
	if !o.LastCheck.IsZero() {
		fmt.Fprintf(w, "Last check: %s (%v ago).\n", o.LastCheck.Format(time.RFC3339), time.Since(o.LastCheck).Round(time.Second))
	} else if len(o.Backups) > 0 {
		fmt.Fprintln(w, "Last check: unknown. To test a backup, run parleyd backup verify.")
	}
	for _, l := range o.Losses {
		fmt.Fprintf(w, "Lost or damaged, noticed %s: %s\n", l.At.Format(time.RFC3339), cli.OneLine(l.String()))
	}
}

// acknowledgeTimeout limits the wait for a running server, which may be busy with a backup.
const acknowledgeTimeout = 15 * time.Second

// handleLosses acknowledges the lost backups that the command has listed, or prints how to acknowledge them.
func (f *listFlags) handleLosses(ctx context.Context, w io.Writer, losses []schedule.Loss) error {
	if len(losses) == 0 {
		if f.acknowledge {
			fmt.Fprintln(w, "Nothing was acknowledged, because this server has found no loss in these backups.")
		}
		return nil
	} else if !f.acknowledge {
		fmt.Fprintf(w, "parleyd status exits with 1 until you run:  %s\n", cli.DirOf(f.data).Command("parleyd backup list --acknowledge"))
		return nil
	}
	if err := schedule.Acknowledge(f.data, losses); err != nil {
		return cli.ExplainDataError(f.data, err)
	}
	isPending := poll(ctx, acknowledgeTimeout, func() bool {
		return !strings.Contains(status.AskLocal(ctx, f.data).GetBackups().GetError(), health.BackupsLost)
	}) != nil
	fmt.Fprintln(w, "Acknowledged."+cli.Either(isPending, " The server is busy or has found more damage, so check parleyd status.", ""))
	return nil
}
