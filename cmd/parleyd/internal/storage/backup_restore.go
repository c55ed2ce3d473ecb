package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/internal/terminal/shell"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// restoreFlags holds the flags of parleyd backup restore.
type restoreFlags struct {
	setup.Founder
	restoreChoices
	advertise, credentials, scratch string
	attachmentSources               []string // additional attachment sources
	acceptsDamaged                  bool
	withoutFiles                    bool

	isDefaultPoint  bool         // --at was not passed for a location
	forgetAccessKey func() error // undoes obtainAccessKey; nil if that has saved nothing
}

func newBackupRestore(io cli.Stdio) *cobra.Command {
	var f restoreFlags
	cmd := &cobra.Command{
		Use:   "restore LOCATION [--identity FILE] [--advertise HOST:PORT] [--data DIR]",
		Short: "Restore a backup into a new cluster",
		Long: `Restore the latest point in LOCATION, the directory or S3 URL of the backups, with its attachments.
This creates the first server of a new cluster. Stop the old cluster first, because clients that keep
using it would end up with a different history. Afterwards, start the server and run
parleyd confirm-restore, which resumes the backups.

The command asks for the server's address unless you pass --advertise. A bucket's access key comes
from --credentials, from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, from the data directory, or from
a prompt. It is saved in the data directory.

The command stops if the location holds several clusters, or if it would leave out newer data or
attachments. Access that was revoked later stays revoked. If data was erased later, you must choose
what happens to it with --erasures. The backup's retention periods apply as soon as the server starts.

To go back in time, pass --at. To restore a single backup, replace LOCATION with its path or URL, a
name from parleyd backup list, or - for standard input. A scheduled backup needs the parley-files
directory next to it.

To restore several servers at once, pass --name on each and --peers on the first. It prints a token,
which the others prompt for when you pass --cluster -. All must restore the same backup or log index.`,
		Example: `  parleyd backup restore https://s3.example.com/our-backups/chat --identity parley-backups.key
  parleyd backup restore /mnt/backups --identity parley-backups.key --advertise 10.0.0.1 --data DIR

  # Restore a single backup on three servers at once
  parleyd backup restore chat.backup --name n1 --peers n1=10.0.0.1:2056,n2=10.0.0.2:2056,n3=10.0.0.3:2056
  parleyd backup restore chat.backup --name n2 --cluster -`,
		PreRunE: f.defaultToLatest,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return cli.Usage("backup restore takes one LOCATION: the directory or S3 URL of the backups, or a backup file")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return restoreBackup(cmd, io, &f, args[0]) },
	}
	f.AddFlags(cmd)
	f.addFlags(cmd)
	cmd.Flag("name").Usage += " (default: n1)"
	cmd.Flag("peers").Usage += "; the default applies only with --name"
	cmd.Flag("listen").Usage =
		"`host:port` to listen on (default: the server's address, or its port on all addresses behind NAT)"
	cmd.Flags().StringVar(&f.advertise, "advertise", "",
		"`host:port` that peers and clients use to reach this server; the port defaults to 2056")
	cmd.Flags().StringVar(&f.credentials, "credentials", "",
		"read the bucket's access key from `FILE`, or from standard input with -")
	cmd.Flags().StringVar(&f.Cluster, "cluster-name", "", "the cluster's `NAME` (default: the name in the backup)")
	cmd.Flags().BoolVar(&f.acceptsDamaged, "damaged", false,
		"accept a backup whose attachment section is truncated, and restore the remaining attachments")
	cmd.Flags().BoolVar(&f.withoutFiles, "without-files", false,
		"skip attachments if they are in S3 or don't fit; you can add them later with parleyd files import")
	sourcesFlag(cmd, &f.attachmentSources)
	PointInTimeFlags(cmd)
	IdentityFlag(cmd, io)
	cmd.Flags().StringVar(&f.scratch, "scratch", "",
		"temporary `DIR` for a location, or a backup read from standard input or S3 (default: the system's temporary directory)")
	return cmd
}

// prepare validates the flags and prompts for missing values. It returns the backup's path or URL.
func (f *restoreFlags) prepare(cmd *cobra.Command, io cli.Stdio, file string) (string, error) {
	identities, _ := cmd.Flags().GetStringArray("identity") // IdentityFlag has declared it
	piped := countStandardInput(slices.Concat(identities, f.attachmentSources, []string{file, f.Token}))
	switch {
	case file == "-" && f.Token == "-":
		return "", cli.Usage("the backup and the token cannot both come from standard input")
	case cli.IsStandardInput(f.credentials) && piped > 0:
		return "", cli.Usage("--credentials - cannot share standard input. Pass a file, or set AWS_ACCESS_KEY_ID and " +
			"AWS_SECRET_ACCESS_KEY")
	case f.withoutFiles && len(f.attachmentSources) > 0:
		return "", cli.Usage("--files cannot be combined with --without-files")
	}
	if err := f.validate(); err != nil {
		return "", err
	}
	ctx, file := locateBackup(cmd.Context(), file)
	if err := checkSource(file); err != nil {
		return "", err
	}
	if p := backupAccessFrom(ctx).point; p != nil {
		p.mustBeOnlyCluster = f.isDefaultPoint && p.target.Branch == ""
	}
	terminal := io
	if piped > 0 {
		var done func()
		terminal, done = cli.ReopenTerminal(io)
		defer done()
	}
	if err := f.completeServerFlags(cmd, terminal); err != nil {
		return "", err
	}
	ctx, err := f.obtainAccessKey(ctx, io, terminal, bucketOfBackup(ctx, file))
	cmd.SetContext(ctx)
	return file, err
}

func restoreBackup(cmd *cobra.Command, io cli.Stdio, f *restoreFlags, file string) error {
	file, err := f.prepare(cmd, io, file)
	if err != nil {
		return err
	}
	ctx := cmd.Context()
	return withBackup(ctx, file, f.scratch, func(b *backup.Backup) error {
		if b.Contents == backup.CutShort && !f.acceptsDamaged && !f.withoutFiles {
			return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", file, errTruncatedBackup), truncatedRemedy)
		}
		from, err := backupSources(ctx, file, b, f.attachmentSources)
		defer from.close()
		if err != nil {
			return err
		}
		r := restoreRun{flags: f, backupPath: file, attachmentSources: from, usesDefaultPeers: !cmd.Flags().Changed("peers")}
		if r.restoreReview, err = newRestoreReview(&f.restoreChoices, b, f.scratch); err != nil {
			return err
		}
		if err := cmp.Or(r.readAllLaterData(ctx, file), r.check()); err != nil {
			return err
		}
		err = f.Found(cmd, io, setup.Founding{
			Command: "parleyd backup restore FILE --name NAME",
			Birth:   r.newClusterConfig,
			Create:  func(dir string, h serverdir.Home) error { return r.createDataDir(ctx, io.Err, dir, h) },
		})
		if err != nil {
			return err
		}
		fmt.Fprint(io.Err, confirmRestoreAdvice(r.dir, b))
		if f.Token != "" {
			return nil
		}
		return r.reportLockout(io.Err, r.dir)
	})
}

const truncatedRemedy = "nothing was changed. Copy the backup again. If there is no complete copy, add --damaged"

// restoreRun is the part of parleyd backup restore that creates the data directory, after the backup has been compared
// with later data.
type restoreRun struct {
	*restoreReview
	flags             *restoreFlags
	backupPath        string
	attachmentSources *fileSources
	usesDefaultPeers  bool
	dir               string // the new data directory
}

// newClusterConfig returns the new cluster's initial configuration. It is called only on the first of the initial
// servers.
func (r *restoreRun) newClusterConfig(members []serverdir.Member) (serverdir.Birth, error) {
	b := r.backup
	birth, err := b.BirthAt(cmp.Or(r.flags.Cluster, b.Head.Name), members, time.Now())
	if err != nil {
		return birth, cli.Usage("--peers: %v", err)
	}
	r.amendBackup(&birth, describeRestoreForAudit(b))
	b.Seal(&birth)
	return birth, nil
}

// checkMatchesFirstFounder fails unless this server would apply the same changes to the backup as the first server of
// the new cluster, which created the token.
func (r *restoreRun) checkMatchesFirstFounder(birth *serverdir.Birth) error {
	b := r.backup
	if len(r.diff.Changes()) == 0 {
		if b.Founds(birth) { // the first server has restored the backup unchanged
			return nil
		}
		// In a token from 0.9, the first server has only recorded the restore in the log, without dropping pending
		// work.
		plan := chat.NewRestorePlan(r.history.State.Clone(), r.history.Index, r.history.Time, int64(birth.Epoch))
		plan.AddAuditEntry(describeRestoreForAudit(b))
		b.Amend(plan.Commands)
		if b.Founds(birth) {
			return nil
		}
	}
	r.amendBackup(birth, describeRestoreForAudit(b))
	if b.Founds(birth) || !strings.HasPrefix(birth.Backup, b.Sum) { // a different backup is reported later
		return nil
	}
	return cli.Fail(cli.ExitNo, errors.New("the revocations and erasures on this server differ from those on the first server"),
		"nothing was changed. Pass the same --erasures and --identity, and the first server's backup location with --later. "+
			"Or restore only one server, and then add the others")
}

func (r *restoreRun) createDataDir(ctx context.Context, w io.Writer, dir string, h serverdir.Home) (err error) {
	f := r.flags
	if f.Token != "" {
		if err := r.checkMatchesFirstFounder(&h.Birth); err != nil {
			return err
		}
	}
	var files fileTally
	if f.withoutFiles {
		err = restoreWithoutFiles(ctx, r.backup, dir, h)
	} else {
		files, err = restoreWithFiles(ctx, r.backup, dir, h, r.attachmentSources, f.acceptLoss || f.acceptsDamaged)
	}
	if errors.Is(err, serverdir.ErrExists) && f.forgetAccessKey != nil { // the directory is not ours
		err = errors.Join(err, f.forgetAccessKey())
	}
	if err != nil {
		return setup.ExplainNotMade(dir, err, occupiedRemedy)
	}
	r.dir = dir
	r.reportBackup(w, r.backupPath, dir)
	if f.withoutFiles {
		reportSkippedFiles(w, dir, r.backup)
	}
	reportRestoredAttachments(w, dir, r.backup, files)
	resumption := r.planResumption(ctx)
	r.reportNextSteps(ctx, w, &h, resumption.Location != "")
	if err := errors.Join(saveAccessKeyFromEnvironment(ctx, w, r.backupPath, dir), resumption.Save(dir, h.Epoch)); err != nil {
		return err
	} else if hasBackupLocation(r.backup) {
		return nil
	}
	return schedule.RecordWithheldLocation(DataDir(dir), scheduledLocation(ctx, r.backupPath))
}

// reportBackup says which backup was restored, and what the operator has to check or enter again.
func (r *restoreReview) reportBackup(w io.Writer, file, dir string) {
	b := r.backup
	server := cli.DirOf(dir)
	fmt.Fprintf(w, "Restored %s, up to log entry %d.\n", StreamName(file), b.Head.Index)
	r.report(w, dir)
	if hasRows(b, "retention") {
		fmt.Fprintf(w, "warning: the backup's retention periods apply as soon as the cluster starts, even if you extended them "+
			"or turned them off later. To see them once the server is running:  %s\n", server.Command("parleyd retention"))
	}
	if hasRows(b, "mail_relay") {
		fmt.Fprintf(w, "Backups don't contain the SMTP password. If the relay needs one, store it once the server is running:  %s\n",
			server.Command("parleyd mail set --password-file FILE"))
	}
	if hasRows(b, "provider") {
		fmt.Fprintf(w, "Backups don't contain the SSO client secret. Store it once the server is running:  %s\n",
			server.Command("parleyd sso set --client-secret-file FILE"))
	}
}

func (r *restoreRun) reportNextSteps(ctx context.Context, w io.Writer, h *serverdir.Home, resumesBackups bool) {
	if h.Settings.BackupEverySec == 0 && !h.Settings.ContinuousBackup && !resumesBackups {
		fmt.Fprintln(w, "Backups are off on this server. To enable them, start it with --backups DIR.")
	}
	if r.history.State.BackupRecipient() != chat.UnconfirmedRecipient { // otherwise the review has already warned
		reportNextEncryption(ctx, w, r.backupPath, r.backup)
	}
	if hasDomain(r.backup) {
		fmt.Fprintln(w,
			"The server will serve the original cluster's domain on port 443. For a test restore, start it with --web off.")
	}
	if r.flags.Token != "" {
		return
	}
	if r.usesDefaultPeers {
		fmt.Fprintf(w, "warning: without --peers, the servers are %s, which only this machine can reach.\n"+
			"To use other machines, remove %s and restore again with --advertise HOST:PORT\n",
			setup.DefaultPeers, shell.Path(r.dir))
	}
	fmt.Fprintf(w, "The servers have new keys. CLI users stay signed in if they run parley join and paste the output of:  %s\n",
		cli.DirOf(r.dir).Command("parleyd invite --no-code"))
}

// reportNextEncryption says whether the restored cluster's backups will be encrypted, where that might surprise the
// operator.
func reportNextEncryption(ctx context.Context, w io.Writer, file string, b *backup.Backup) {
	if encryptsBackups(b) {
		fmt.Fprintln(w, "Scheduled backups will be encrypted for the keys that were configured at the time of this backup. "+
			"Don't leave a secret key on this machine.")
	} else if bucket.IsURL(file) || backupAccessFrom(ctx).identities != nil {
		fmt.Fprintln(w, "warning: scheduled backups won't be encrypted, because backup-recipient was off at the time of "+
			"this backup. Set it before you store backups in a bucket")
	}
}

// scheduledLocation returns the directory or URL of the scheduled backups that a backup is read from, or "" if the
// backup is a separate file.
func scheduledLocation(ctx context.Context, file string) string {
	if backupAccessFrom(ctx).point == nil && !anyBackupName.MatchString(path.Base(strings.Split(file, "?")[0])) {
		return ""
	}
	if bucket.IsURL(file) {
		return bucketOfBackup(ctx, file)
	}
	if backupAccessFrom(ctx).point == nil {
		file = filepath.Dir(file)
	}
	dir, _ := filepath.Abs(file) // on error, parleyd status omits the location
	return dir
}

// bucketOfBackup returns the URL of the folder that a backup is read from, or "" if the backup is not in a bucket.
func bucketOfBackup(ctx context.Context, file string) string {
	at, err := bucket.Parse(file)
	if err != nil {
		return ""
	}
	if backupAccessFrom(ctx).point == nil {
		at, _ = at.Split()
	}
	return at.String()
}

// hasBackupLocation reports whether the backed-up cluster has a backup location among its settings.
func hasBackupLocation(b *backup.Backup) bool { return hasRows(b, "backup_location") }

// hasDomain reports whether the backed-up cluster has a domain configured.
func hasDomain(b *backup.Backup) bool { return hasRows(b, "domain") }

func hasRows(b *backup.Backup, table string) bool {
	return b.Rows[slices.IndexFunc(store.Catalogue(), func(t *row.Table) bool { return t.Name == table })] > 0
}
