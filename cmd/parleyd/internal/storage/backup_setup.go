package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	goio "io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/internal/terminal/shell"
	"parley/realnet/operator"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
)

// parleyd backup setup validates as much as possible before it changes anything. Only the running server can prove that
// backups work, so the command records how to undo each change, and undoes them all if a later step fails.

func newBackupSetup(io cli.Stdio) *cobra.Command {
	s := &backupSetup{io: io, sameDiskFlag: "--same-disk"}
	cmd := &cobra.Command{
		Use:   "setup [LOCATION] --data DIR",
		Short: "Set up encrypted, continuous backup to a bucket or directory",
		Long: `Back up the cluster to LOCATION, which is an S3 URL or a directory on another disk. The command tests
the location, turns on encryption and daily and continuous backup, waits for the first backup, and
restores it as a test. The server in DIR keeps running. If a step fails, all changes are undone.

The bucket's access key comes from --credentials, from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY,
from the key that this server already has, or from a prompt. It is saved on this server only.

Unless the cluster has an encryption key or you pass one, the command generates a key and prints it
to standard output. It is shown only once and never stored, and nobody can restore without it.

LOCATION becomes the cluster setting backup-location. On each other server, run the command without
LOCATION to save the access key or to create the directory. A server's own --backups flag overrides
the setting.`,
		Example: `  parleyd backup setup https://s3.eu-west-1.amazonaws.com/our-backups/chat
  parleyd backup setup /mnt/backups --recipient age1…
  parleyd backup setup`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 || slices.Contains(args, "") {
				return cli.Usage("backup setup takes one LOCATION: an S3 URL or a directory")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return s.run(cmd.Context(), append(args, "")[0]) },
	}
	cli.DataFlag(cmd.Flags(), &s.data, cli.ThisServer)
	cmd.Flags().StringVar(&s.credentialsFile, "credentials", "",
		"read the bucket's access key from `FILE`, or from standard input with -")
	cmd.Flags().StringVar(&s.recipient, "recipient", "", "encrypt for these age public `KEYS` instead of generating a key")
	cmd.Flags().BoolVar(&s.allowsSameDisk, "same-disk", false, setup.SameDiskUsage)
	IdentityFlag(cmd, io)
	cmd.Flag("identity").Usage = "use the secret key in `FILE` for the test restore, and for encryption if the cluster has " +
		"no key; pass - for standard input"
	ScratchFlag(cmd, &s.scratch, "four times", "the system's temporary directory")
	return cmd
}

// backupSetup is one run of parleyd backup setup, or of parleyd init --backup-setup.
type backupSetup struct {
	io                                        cli.Stdio
	data, credentialsFile, recipient, scratch string

	allowsSameDisk bool
	sameDiskFlag   string // the flag that sets allowsSameDisk

	location         string
	wasLocationEmpty bool                // the location contained nothing at the start
	credentials      *bucket.Credentials // to save for the server; nil if it has usable ones
	identities       backupcrypt.Identities
	isNewKey         bool

	home      *serverdir.Home
	plan      schedule.Plan     // the server's backup schedule before the setup
	settings  map[string]string // the cluster's settings before the setup
	undoSteps []func(context.Context) error
}

func (s *backupSetup) run(ctx context.Context, location string) error {
	s.identities = backupAccessFrom(ctx).identities
	outside, err := s.readCluster(ctx, location)
	if err != nil {
		return err
	}
	err = s.checkLocation(ctx, s.plan.Dir, outside.Bucket.URL)
	for _, step := range []func(context.Context) error{
		s.saveCredentials, s.checkServerAccess, s.chooseKey, s.changeSettings, s.awaitFirstBackup, s.testRestore,
		s.keepDailySchedule,
	} {
		if err == nil {
			err = step(ctx)
		}
	}
	if err != nil {
		return s.rollBack(ctx, err)
	}
	s.printNextSteps()
	return nil
}

// readCluster reads the current settings. It fails if this server would ignore the cluster's backup location.
func (s *backupSetup) readCluster(ctx context.Context, location string) (outside operator.ExternalServices, err error) {
	if location != "" {
		if s.location, err = setup.ParseBackupLocation(location); err != nil {
			return outside, err
		}
	}
	if s.home, s.plan, err = loadHomeAndPlan(s.data, "backup setup"); err != nil {
		return outside, err
	}
	list, err := cli.ReadSettings(ctx, s.data)
	if err != nil {
		return outside, err
	}
	s.settings = map[string]string{}
	for _, setting := range list {
		s.settings[setting.Name] = setting.Value
	}
	s.location, _ = bucket.CutUnencrypted(cmp.Or(s.location, s.settings[chat.BackupLocationName]))
	_, outside, err = readExternalConfig(ctx, s.data)
	switch flag, _ := bucket.CutUnencrypted(s.plan.FlagDir()); {
	case err != nil:
		return outside, err
	case s.location == setup.Default:
		return outside, cli.Usage("the cluster has no backup location yet: pass an S3 URL or a directory")
	case outside.KeysInherited:
		return outside, cli.Fail(cli.ExitNo, errors.New("this cluster was restored, and may be only a test restore"),
			"if it replaces the old cluster, first run  parleyd confirm-restore")
	case location == "" && s.settings[backupcrypt.Setting] == chat.UnconfirmedRecipient && s.recipient == "":
		return outside, cli.Fail(cli.ExitNo, errors.New("backups are waiting for an operator to choose their location and key"),
			"nothing was changed. Pass the LOCATION, and the public key with --recipient unless you want a new key")
	case flag != "" && flag != s.location:
		return outside, cli.Misconfigured(
			fmt.Errorf("this server's flag --backups %s would override the location", shell.Path(flag)),
			"nothing was changed. Remove the flag, and start the server once with --backups default")
	}
	return outside, nil
}

// checkServerAccess has the server list the bucket, because its environment may differ from the command's.
func (s *backupSetup) checkServerAccess(ctx context.Context) error {
	if !bucket.IsURL(s.location) {
		return nil
	}
	ctx, stop := context.WithTimeout(ctx, 2*time.Minute)
	defer stop()
	problem, err := operator.TryBucket(ctx, s.data, s.location, false)
	if err == nil && problem != "" {
		return cli.Fail(cli.ExitNo, fmt.Errorf("the server cannot use the bucket: %s", cli.OneLine(problem)),
			"check the server's environment, such as HTTPS_PROXY and SSL_CERT_FILE")
	}
	return cli.ExplainCallError(ctx, s.data, err)
}

func (s *backupSetup) changeSettings(ctx context.Context) error {
	s.undoOnFailure(s.removeNewBackups)
	// Both the first backup and a return to the default location change this setting.
	s.undoOnFailure(func(ctx context.Context) error { return s.resetSetting(ctx, chat.OffSiteBackupName) })
	for _, set := range schedule.SetupCommands(s.location, s.recipient) {
		if s.settings[set.Name] == set.Value {
			continue
		}
		s.undoOnFailure(func(ctx context.Context) error { return s.resetSetting(ctx, set.Name) }) // a failed call may still apply
		if err := cli.SubmitOperatorCommand(ctx, s.data, set); err != nil {
			return err
		}
	}
	return nil
}

// resetSetting restores the value that a setting had before the setup.
func (s *backupSetup) resetSetting(ctx context.Context, name string) error {
	old := chat.Set{Name: name, Value: s.settings[name]}
	if old.Value == chat.UnconfirmedRecipient { // only a salvage or a restore can set that
		return errors.New("backups now use the new encryption key")
	}
	now, err := cli.ReadSettings(ctx, s.data)
	isUnchanged := func(setting chat.Setting) bool { return setting.Name == name && setting.Value == old.Value }
	if err == nil && !slices.ContainsFunc(now, isUnchanged) {
		err = cli.SubmitOperatorCommand(ctx, s.data, old)
	}
	if err != nil {
		return fmt.Errorf("%w. To undo this change, run  %s", err,
			cli.DirOf(s.data).Command("parleyd set "+name+" "+shell.Path(old.Value)))
	}
	return nil
}

// keepDailySchedule sets the daily backup schedule explicitly, so that it remains if continuous backup is turned off.
// It runs last because it can't be undone: setting backup-every back to off would count as the operator's choice, and
// disable the default schedule.
func (s *backupSetup) keepDailySchedule(ctx context.Context) error {
	if s.settings[schedule.DailyBackups.Name] != setup.Off {
		return nil
	}
	return cli.SubmitOperatorCommand(ctx, s.data, schedule.DailyBackups)
}

// continuousTimeout is how long continuous backup may take to start after a full backup. It leaves time for a second
// full backup.
const continuousTimeout = 10 * time.Minute

func (s *backupSetup) awaitFirstBackup(ctx context.Context) error {
	end := progress.From(ctx).Start("taking the first backup", 0, progress.Items)
	r, err := operator.BackUpNow(ctx, s.data)
	end()
	switch {
	case err != nil:
		return cli.ExplainCallError(ctx, s.data, err)
	case r.GetError() != "":
		return cli.Fail(cli.ExitNo, fmt.Errorf("the first backup failed: %s", cli.OneLine(r.GetError())),
			cli.Either(cli.DirOf(s.data).Service && !bucket.IsURL(s.location),
				"the service may write only to the directories in its ReadWritePaths: see docs/operating/install.md", ""))
	case r.GetPath() != bucket.OpenStore(s.location, "").Path(r.GetName()):
		return fmt.Errorf("the server has saved its backup as %s instead. Check its --backups flag", r.GetPath())
	}
	fmt.Fprintf(s.io.Err, "Created and verified %s (%s, encrypted).\n", r.GetName(), cli.Size(r.GetBytes()).Rounded())
	for _, problem := range r.GetProblems() {
		fmt.Fprintln(s.io.Err, "warning:", cli.OneLine(problem))
	}
	problem := ""
	if err := poll(ctx, continuousTimeout, func() bool {
		backups := status.AskLocal(ctx, s.data).GetBackups()
		problem = backups.GetError()
		return backups.GetContinuous().GetRestorable()
	}); err != nil {
		return fmt.Errorf("wait for continuous backup: %s", cmp.Or(problem, err.Error()))
	}
	return nil
}

// testRestore does what parleyd backup verify --at latest does. Without the secret key, it relies on the test restore
// that the server performs before it encrypts a backup.
func (s *backupSetup) testRestore(ctx context.Context) error {
	if len(s.identities) == 0 {
		fmt.Fprintf(s.io.Err, "The server restored it as a test before encrypting it. To test your secret key too, run:\n  %s\n",
			cli.DirOf(s.data).Command("parleyd backup verify --at latest --identity -")+" < "+keyFileName)
		return nil
	}
	var details strings.Builder
	access := backupAccess{identities: s.identities, credentialsDir: s.data, dataDir: s.data, scratch: s.scratch,
		point: &pointInTime{notesOutput: &details}}
	quiet := cli.Stdio{In: s.io.In, Out: &details, Err: &details}
	if err := verifyBackup(context.WithValue(ctx, backupAccessKey{}, access), quiet, s.location, s.scratch, nil); err != nil {
		_, _ = goio.WriteString(s.io.Err, details.String())
		return cli.Fail(cli.ExitNo, fmt.Errorf("the test restore failed: %w", err), "")
	}
	fmt.Fprintln(s.io.Err, "A test restore from that location with the secret key succeeded.")
	return nil
}

// undoOnFailure records how to undo a change.
func (s *backupSetup) undoOnFailure(undo func(context.Context) error) {
	s.undoSteps = append(s.undoSteps, undo)
}

// rollBack undoes the changes in reverse order, even after Ctrl+C, and adds the outcome to cause. It stops at a change
// that it can't undo, because that change may depend on the earlier ones.
func (s *backupSetup) rollBack(ctx context.Context, cause error) error {
	if ctx.Err() != nil {
		cause = errors.New("interrupted")
	}
	exit, _ := errors.AsType[*cli.Error](cause)
	exit = cmp.Or(exit, &cli.Error{Code: cli.ExitNo})
	outcome := "nothing was changed" + cli.Either(s.isNewKey, ", and the new key is not in use", "")
	for _, undo := range slices.Backward(s.undoSteps) {
		if err := undo(context.WithoutCancel(ctx)); err != nil {
			outcome = fmt.Sprintf("not all changes could be undone, so keep the encryption key: %v", err)
			break
		}
	}
	advice := strings.TrimLeft(strings.TrimPrefix(exit.Hint, "nothing was changed"), ".; ")
	return cli.Fail(exit.Code, cause, strings.TrimPrefix(advice+"\n"+outcome, "\n"))
}

func (s *backupSetup) printNextSteps() {
	w := s.io.Err
	fmt.Fprintf(w, "\nBackups are on: each change reaches %s within seconds.\n"+
		"Deleted messages and files stay there, encrypted, until their full backup is pruned: a week by default.\n", s.location)
	if s.plan.Dir != s.location && !s.plan.LastTaken().IsZero() {
		fmt.Fprintf(w, "The earlier backups are still in %s. parleyd status says when or how they are deleted.\n", s.plan.Dir)
	}
	fmt.Fprintln(w)
	s.printRestoreCommand()
	if len(s.home.Servers()) > 1 {
		fmt.Fprintf(w, "\nEach server needs %s. Run this on every other server that lacks it:\n  %sparleyd backup setup\n",
			cli.Either(bucket.IsURL(s.location), "the access key", "the directory"),
			cli.Either(cli.DirOf(s.data).Service, cli.AsService, ""))
		fmt.Fprintln(w, "A server that was started with --backups keeps that location until you start it with --backups default.")
	}
}

func (s *backupSetup) printRestoreCommand() {
	command := DataDir(s.data).Command("parleyd backup restore " + shell.Path(s.location) + " --identity -")
	fmt.Fprintf(s.io.Err, "Keep this command with the key. To restore on a new machine, %s and run:\n  %s < %s\n",
		cli.Either(bucket.IsURL(s.location), "have the access key ready", "mount the backup disk"), command, keyFileName)
}

// poll calls isDone until it returns true.
func poll(ctx context.Context, timeout time.Duration, isDone func() bool) error {
	ctx, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	for !isDone() {
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
