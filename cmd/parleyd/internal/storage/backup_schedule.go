package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/internal/backup/objstore/bucket"
	"parley/realnet"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// BackupPlan specifies where and how often a server makes backups. It combines the cluster's settings with the server's
// flags, which take precedence. The server persists both.
type BackupPlan struct {
	Dir   string // absolute path or bucket URL; empty if backups are off
	every trust.Lifetime
	keep  int

	recipient string // the backup-recipient setting; empty for no encryption

	fromFlags, fromCluster scheduleSettings
	// formerDir is the value of --backups before this start. It stays remembered for as long as the new folder can't
	// accept a backup.
	formerDir string

	// last and lastMountPoint are persisted, so that a lost backup or unmounted disk is detected even after a restart.
	last           string // name of the latest backup
	lastMountPoint string // mount point of the disk that holds it

	// futureDated lists, separated by spaces, the backups whose date is later than that of a backup created after them.
	futureDated string
	// extra lists, separated by spaces, the backups that were taken on request while none was due.
	extra string
}

// scheduleSettings is the schedule requested by a server or its cluster, in command-line syntax. An empty field is
// unset.
type scheduleSettings struct{ dir, every, keep string }

var defaultPlan = BackupPlan{every: trust.Lifetime(24 * time.Hour), keep: chat.DefaultBackupKeep}

// defaultBackupFolder returns the backup folder for a server without --backups. It is inside the data directory, which
// is the only place certain to be writable and to outlive a container. The system service has its own folder instead.
func defaultBackupFolder(data string) string {
	if whole, err := setup.Absolute(data); err == nil {
		data = whole
	}
	return cli.Either(cli.DirOf(data).Service, cli.ServiceBackups, filepath.Join(data, "backups"))
}

const clusterRecipientKey = "cluster-backup-recipient"

// clusterScheduleSettings converts the cluster's backup settings into changes for loadPlan. Continuous backup needs
// full backups, so it implies the default schedule.
func clusterScheduleSettings(s chat.Settings) setup.Remembered {
	if s.ContinuousBackup && s.BackupEverySec == 0 {
		s.BackupEverySec = int(time.Duration(defaultPlan.every) / time.Second)
	}
	return setup.Remembered{
		"cluster-backup-every": cli.Either(s.BackupEverySec == 0, "", fmt.Sprint(s.BackupEverySec, "s")),
		"cluster-backup-keep":  cli.Either(s.BackupKeep == 0, "", fmt.Sprint(s.BackupKeep)),
	}
}

// loadPlan returns the server's plan, computed from its remembered settings with changes applied.
func loadPlan(data string, changes setup.Remembered) (BackupPlan, error) {
	old, err := setup.Recall(data)
	r := old.With(changes)
	p := defaultPlan
	p.fromFlags = scheduleSettings{r["backups"], r["backup-every"], r["backup-keep"]}
	p.formerDir = old["backups"]
	p.fromCluster = scheduleSettings{every: r["cluster-backup-every"], keep: r["cluster-backup-keep"]}
	p.recipient = r[clusterRecipientKey]
	switch {
	case p.fromFlags.dir == setup.Off:
	case p.fromFlags.dir != "":
		p.Dir = p.fromFlags.dir
	case p.fromCluster.every != "":
		p.Dir = defaultBackupFolder(data)
	}
	if p.Dir == cmp.Or(old["last-backup-folder"], old["backups"]) {
		p.last = old["last-backup"]
		p.lastMountPoint = old["backup-mount"]
		p.futureDated = old["backups-ahead"]
		p.extra = old["extra-backups"]
	}
	if text := cmp.Or(p.fromFlags.every, p.fromCluster.every); text != "" &&
		(p.every.Set(text) != nil || time.Duration(p.every) < time.Second) {
		p.every = defaultPlan.every
		p.fromFlags.every = ""
		err = fmt.Errorf("%s is damaged: backup-every is %q", setup.RememberedFile(data), text)
	}
	if text := cmp.Or(p.fromFlags.keep, p.fromCluster.keep); text != "" {
		if p.keep, _ = strconv.Atoi(text); p.keep < 1 {
			p.keep = defaultPlan.keep
			p.fromFlags.keep = ""
			err = fmt.Errorf("%s is damaged: backup-keep is %q", setup.RememberedFile(data), text)
		}
	}
	if _, named := changes["backups"]; err != nil && !named {
		return defaultPlan,
			fmt.Errorf("read the schedule: %w. Start the server with --backups DIR, --backups default or --backups off",
				err)
	}
	return p, nil
}

func (p BackupPlan) save(data string) error {
	return setup.Remember(data, setup.Remembered{
		"backups": p.fromFlags.dir, "backup-every": p.fromFlags.every, "backup-keep": p.fromFlags.keep,
		"cluster-backup-every": p.fromCluster.every, "cluster-backup-keep": p.fromCluster.keep,
		clusterRecipientKey: p.recipient,
		"last-backup":       p.last, "last-backup-folder": cli.Either(p.last == "", "", p.Dir), "backup-mount": p.lastMountPoint,
		"backups-ahead": p.futureDated, "extra-backups": p.extra,
	})
}

// origin explains where the plan comes from and how to change it.
func (p BackupPlan) origin() string {
	switch {
	case p.fromFlags.dir == setup.Off:
		return "--backups off is remembered; --backups DIR schedules them, and --backups default follows the cluster"
	case p.Dir == "":
		return "--backups DIR schedules them, and parleyd set backup-every 1d does for all servers"
	case p.fromFlags == scheduleSettings{}:
		return "the cluster's settings say so; --backups off ends them here, and parleyd set backup-every off everywhere"
	}
	return "this server remembers its flags; --backups off ends them, and --backups default follows the cluster"
}

// Schedule runs the scheduled backups of parleyd serve.
type Schedule struct {
	flagValues   BackupPlan       // destination for flag parsing
	changedFlags setup.Remembered // the flags that were passed
	backupState
	leftovers atomic.Pointer[[]string] // status notes about backups in former folders
}

// AddFlags adds the backup flags to the serve command.
func (s *Schedule) AddFlags(cmd *cobra.Command) {
	s.flagValues = defaultPlan
	cmd.Flags().StringVar(&s.flagValues.Dir, "backups", "",
		"write verified backups to `DIR` (ideally on another disk) or an S3 URL; pass off to disable "+
			"them, or default to use the cluster settings (remembered)")
	cmd.Flags().Var(&s.flagValues.every, "backup-every", "time between this server's backups, such as 6h (remembered)")
	cmd.Flags().IntVar(&s.flagValues.keep, "backup-keep", s.flagValues.keep,
		"keep the newest `N` scheduled backups (remembered)")
}

// Check validates and records the flags that were passed. Each flag overrides only its own part of the plan.
func (s *Schedule) Check(flags *pflag.FlagSet) error {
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
	if s.flagValues.keep < 1 || time.Duration(s.flagValues.every) < time.Second {
		return cli.Usage("--backup-keep is %d and --backup-every %v: want at least 1 and 1s",
			s.flagValues.keep, s.flagValues.every)
	}
	return nil
}

// CheckFolder rejects --backup-every and --backup-keep if the server has no backup folder. Values that the server
// already remembers are accepted, because the cluster may have disabled its schedule while a service passes the same
// flags at every start.
func (s *Schedule) CheckFolder(data string) error {
	old, _ := setup.Recall(data)
	isNew := func(name string) bool { return s.changedFlags[name] != "" && s.changedFlags[name] != old[name] }
	if !isNew("backup-every") && !isNew("backup-keep") {
		return nil
	}
	if plan, _ := LastKnownPlan(data, s.changedFlags); plan.Dir == "" { // passing --backups also repairs a corrupt plan
		return cli.Usage("say where backups go: --backups DIR")
	}
	return nil
}

// LastKnownPlan is like loadPlan, but also works for a server that has never run, in which case it uses the cluster's
// initial settings.
func LastKnownPlan(data string, changes setup.Remembered) (BackupPlan, error) {
	if home, err := realnet.LoadHome(data); err == nil && !cli.Exists(data, "lives") {
		changes = changes.With(clusterScheduleSettings(home.Settings))
	}
	return loadPlan(data, changes)
}

// Remember persists the flags for the server's first start.
func (s *Schedule) Remember(data string) error {
	if err := s.CheckFolder(data); err != nil || len(s.changedFlags) == 0 {
		return err
	}
	plan, err := LastKnownPlan(data, s.changedFlags)
	if err != nil {
		return err
	}
	return cli.ExplainDataError(data, plan.save(data))
}

// Run makes scheduled backups until ctx is done, and restarts the scheduler whenever the cluster's backup settings
// change. It takes an open server, so that a failed start never changes the remembered plan.
func (s *Schedule) Run(ctx context.Context, data string, server *realnet.Server, log *slog.Logger) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { s.watchFormerFolders(ctx, data) })
	wanted := func() setup.Remembered {
		return clusterScheduleSettings(server.BackupSettings()).With(
			setup.Remembered{clusterRecipientKey: server.BackupRecipient()})
	}
	for ctx.Err() == nil {
		cluster := wanted()
		planned, end := context.WithCancel(ctx)
		var following sync.WaitGroup
		endIfChanged := func() {
			if !maps.Equal(cluster, wanted()) {
				end()
			}
		}
		catchUp := func(ctx context.Context) {
			_, _ = cli.ReadSettings(ctx, data) // the backup itself reports a missing majority
			endIfChanged()
		}
		following.Go(func() { s.runPlan(planned, data, s.changedFlags.With(cluster), server.Settings, catchUp, log) })
		for ; planned.Err() == nil; endIfChanged() {
			select {
			case <-time.After(time.Second):
			case <-planned.Done():
			}
		}
		end()
		following.Wait()
	}
}

// runPlan runs the scheduler for one plan until ctx is done.
func (s *Schedule) runPlan(
	ctx context.Context, data string, changes setup.Remembered, settings func() chat.Settings,
	catchUp func(context.Context), log *slog.Logger,
) {
	before, _ := loadPlan(data, nil)
	plan, err := loadPlan(data, changes)
	home, unknown := realnet.LoadHome(data)
	_, badKey := parseRecipients(plan.recipient)
	err = errors.Join(err, unknown, badKey)
	if before.last != "" && before.Dir != "" && before.Dir != plan.Dir {
		if err := saveFormerFolder(data, before.Dir); err != nil {
			log.Error("status will not name the backups that stay in this folder", "folder", before.Dir, "err", err)
		}
	}
	if err == nil && plan.Dir == "" {
		if err = plan.save(data); err != nil {
			err = fmt.Errorf("they are off only until the next start: %w", err)
		}
	}
	if before.Dir != "" && before.Dir != plan.Dir {
		log.Warn("no more backups go to this folder; those in it stay", "folder", before.Dir)
	}
	switch {
	case err != nil:
		log.Error("this server makes no backups", "err", err)
		s.report.Store(&backupReport{every: plan.every, problems: []string{err.Error()}})
		s.requests.rejectAll(ctx, catchUp, &wire.BackupResult{Error: err.Error()})
	case plan.Dir == "":
		log.Info("this server makes no backups: " + plan.origin())
		s.report.Store(nil)
		var expiring sync.WaitGroup
		defer expiring.Wait()
		expiring.Go(func() { expireWithoutBackups(ctx, data, plan, log) })
		s.requests.rejectAll(ctx, catchUp, &wire.BackupResult{Error: "backups are off", NoLocation: true})
	default:
		log.Info("backups are scheduled: "+plan.origin(), "folder", plan.Dir, "every",
			plan.every.String(), "keep", plan.keep)
		scheduler := newScheduler(data, home, plan, &s.backupState, log)
		scheduler.settings = settings
		scheduler.catchUp = catchUp
		// A joining server starts with the cluster's initial settings, so catch up before the first backup.
		if plan.fromFlags.dir == "" && plan.last == "" {
			scheduler.publishStatus()
			catchUp(ctx)
			if ctx.Err() != nil {
				return
			}
		}
		scheduler.run(ctx)
	}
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
func loadHomeAndPlan(data, command string) (home *realnet.Home, plan BackupPlan, err error) {
	if data == "" {
		return nil, plan, cli.Usage("%s needs --data DIR", command)
	}
	if home, err = realnet.LoadHome(data); err != nil {
		return nil, plan, cli.ExplainDataError(data, err)
	}
	if plan, err = LastKnownPlan(data, nil); err != nil {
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
		cli.Printf(io.Out, "%s makes no backups; %s\n",
			realnet.NodeName(home.ID), cli.DirOf(data).Complete(cli.Either(plan.fromFlags.dir == setup.Off,
				"it remembers --backups off: start it once with --backups DIR or --backups default",
				"start it once with --backups DIR, or have all servers make them: parleyd set backup-every 1d")))
		return nil
	}
	cli.Printf(io.Out, "%s makes a backup every %v in %s, and keeps %d\n",
		realnet.NodeName(home.ID), plan.every, plan.Dir, plan.keep)
	recipients, err := parseRecipients(plan.recipient)
	if err != nil {
		return err
	} else if recipients != nil {
		cli.Printf(io.Out, "it encrypts them for %v\n", recipients)
	}
	folder := newBackupFolder(plan.Dir, data, home)
	if err := folder.listAndVerify(ctx, true); err != nil {
		return err
	}
	t := tabwriter.NewWriter(io.Out, 0, 0, 2, ' ', 0)
	now := time.Now()
	remedy := "to see why, run parleyd status"
	for _, b := range folder.files {
		good := "good"
		if b.recipients != recipients.Fingerprint() {
			good += cli.Either(b.recipients == "", ", but unencrypted", ", but encrypted for earlier keys")
		}
		if b.missingFiles.Files > 0 {
			remedy = "delete the damaged copies, if any. The next backup copies missing files again; parleyd status says if it has no room for them"
		}
		fmt.Fprintf(t, "%s\t%s\n", b.name, cmp.Or(b.problem(now), good))
	}
	if err := errors.Join(ctx.Err(), t.Flush()); err != nil {
		return err
	}
	if folder.newestGood(now) == nil {
		return cli.Fail(cli.ExitNo, errors.New("there is no good backup"), remedy)
	}
	return nil
}
