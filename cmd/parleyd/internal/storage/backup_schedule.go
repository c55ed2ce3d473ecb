package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/internal/text/settingtext"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

// ScheduleFlags holds the backup flags of parleyd serve.
type ScheduleFlags struct {
	flagValues   schedule.Plan    // destination for flag parsing
	changedFlags setup.Remembered // the flags that were passed
}

// AddFlags adds the backup flags to the serve command.
func (s *ScheduleFlags) AddFlags(cmd *cobra.Command) {
	s.flagValues = schedule.DefaultPlan
	cmd.Flags().StringVar(&s.flagValues.Dir, "backups", "",
		"write verified backups to `DIR` (ideally on another disk) or an S3 URL; pass off to disable "+
			"them, or default to use the cluster settings (remembered)")
	cmd.Flags().Var(&s.flagValues.Every, "backup-every", "time between this server's backups, such as 6h (remembered)")
	cmd.Flags().IntVar(&s.flagValues.Keep, "backup-keep", s.flagValues.Keep,
		"keep the newest `N` scheduled backups, and each for at least N intervals (remembered)")
}

// Check validates and records the flags that were passed. Each flag overrides only its own part of the plan.
func (s *ScheduleFlags) Check(flags *pflag.FlagSet) error {
	s.changedFlags = setup.Remembered{}
	switch dir := s.flagValues.Dir; {
	case !flags.Changed("backups"):
	case dir == setup.Off || dir == "":
		s.changedFlags["backups"] = setup.Off
	case dir == setup.Default:
		s.changedFlags = setup.Remembered{"backups": "", "backup-every": "", "backup-keep": ""}
	case bucket.IsURL(dir):
		at, err := bucket.Parse(dir)
		if err != nil {
			return cli.Usage("--backups: %v", err)
		}
		s.changedFlags["backups"] = at.String()
	default:
		whole, err := setup.Absolute(dir)
		if err != nil {
			return cli.Usage("--backups: %v", err)
		}
		s.changedFlags["backups"] = whole
	}
	for _, name := range []string{"backup-every", "backup-keep"} {
		if flag := flags.Lookup(name); flag.Changed {
			s.changedFlags[name] = flag.Value.String()
		}
	}
	if s.flagValues.Keep < 1 || time.Duration(s.flagValues.Every) < time.Second {
		return cli.Usage("--backup-keep must be at least 1, and --backup-every at least 1s")
	}
	return nil
}

// CheckFolder rejects --backup-every and --backup-keep if the server has no backup folder. Values that the server
// already remembers are accepted, because the cluster may have disabled its schedule while a service passes the same
// flags at every start.
func (s *ScheduleFlags) CheckFolder(data string) error {
	old, _ := setup.Recall(data)
	isNew := func(name string) bool { return s.changedFlags[name] != "" && s.changedFlags[name] != old[name] }
	if !isNew("backup-every") && !isNew("backup-keep") {
		return nil
	}
	if plan, _ := schedule.LastKnownPlan(DataDir(data), s.changedFlags); plan.Dir == "" { // passing --backups also repairs a corrupt plan
		return cli.Usage("specify a backup location with --backups DIR")
	}
	return nil
}

// Remember persists the flags for the server's first start.
func (s *ScheduleFlags) Remember(data string) error {
	if err := s.CheckFolder(data); err != nil || len(s.changedFlags) == 0 {
		return err
	}
	plan, err := schedule.LastKnownPlan(DataDir(data), s.changedFlags)
	if err != nil {
		return err
	}
	return cli.ExplainDataError(data, plan.SaveInitial(DataDir(data)))
}

func newBackupSchedule(io cli.Stdio) *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "schedule --data DIR",
		Short: "Show a server's backup schedule and check its backups",
		Long: `Show where and how often the server in DIR creates backups, and check each backup. The exit code is
1 if there is a schedule but no good backup.

The schedule comes from the cluster settings backup-every and backup-keep, or from the server's own
flags. To disable it, use parleyd serve --backups off.

A backup is good if it is intact and none of its attachments are missing. The command reads every
attachment in a local directory, but only a sample in S3. Encrypted backups are checked against
their checksums, so no key is needed.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return showSchedule(cmd.Context(), io, data) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.ThisServer)
	return cmd
}

// loadHomeAndPlan loads the server's configuration and backup plan. command is used in the usage error.
func loadHomeAndPlan(data, command string) (home *serverdir.Home, plan schedule.Plan, err error) {
	if data == "" {
		return nil, plan, cli.Usage("%s requires --data DIR, the server's data directory", command)
	}
	if home, err = serverdir.LoadHome(data); err != nil {
		return nil, plan, cli.ExplainDataError(data, err)
	}
	if plan, err = schedule.LastKnownPlan(DataDir(data), nil); err != nil {
		return nil, plan, cli.Misconfigured(err, "")
	}
	return home, plan, nil
}

func showSchedule(ctx context.Context, io cli.Stdio, data string) error {
	home, plan, err := loadHomeAndPlan(data, "backup schedule")
	if err != nil {
		return err
	}
	if plan.Dir == "" {
		fmt.Fprintf(io.Out, "Backups are off on %s. %s\n",
			serverdir.NodeName(home.ID), cli.DirOf(data).Complete(cli.Either(plan.FlagDir() == setup.Off,
				"To undo the earlier --backups off, start it with --backups DIR or --backups default",
				"To enable them there, start it with --backups DIR. To enable them on all servers: parleyd set backup-every 1d")))
		return nil
	}
	fmt.Fprintf(io.Out, "%s creates a backup every %v in %s and keeps at least the latest %d.\n",
		serverdir.NodeName(home.ID), strings.TrimPrefix(cli.FormatDuration(time.Duration(plan.Every)), "1 "), plan.Dir, plan.Keep)
	recipients, err := plan.Recipients()
	if err != nil {
		return err
	} else if recipients != nil {
		fmt.Fprintf(io.Out, "Backups are encrypted for %s.\n", settingtext.AbbreviateKeys(recipients.String()))
	}
	list, hasGood, err := schedule.Check(ctx, DataDir(data), home, plan)
	if err != nil {
		return err
	}
	t := tabwriter.NewWriter(io.Out, 0, 0, 2, ' ', 0)
	remedy := "to see why, run parleyd status"
	for _, b := range list {
		good := "good"
		if b.Recipients != recipients.Fingerprint() {
			good += cli.Either(b.Recipients == "", ", but unencrypted", ", but encrypted for earlier keys")
		}
		if len(b.MissingFiles) > 0 {
			remedy = "the next backup copies the attachments again. If there is not enough space for them, parleyd status says so"
		}
		fmt.Fprintf(t, "%s\t%s\n", b.Name, cmp.Or(b.Problem, good))
	}
	if err := errors.Join(ctx.Err(), t.Flush()); err != nil {
		return err
	}
	bad := slices.IndexFunc(list, func(b schedule.CheckResult) bool {
		return b.IsNewDamage || (b.Problem != "" && b.Name == list[0].Name)
	})
	if bad >= 0 && operator.IsServerRunning(data) {
		backupProducer{data: data, home: home, plan: plan}.reportCorruptBackups(io,
			schedule.ProblemReport{Command: "parleyd backup schedule",
				Reason: list[bad].Name + ": " + list[bad].Problem, Files: list[bad].MissingFiles})
	}
	if !hasGood {
		return cli.Fail(cli.ExitNo, errors.New("this server has no valid backup yet"), remedy)
	}
	return nil
}
