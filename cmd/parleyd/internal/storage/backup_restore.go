package storage

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/internal/shell"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/replica"
	"parley/core/row"
	"parley/internal/backup/objstore/bucket"
	"parley/realnet"
	"parley/realnet/backup"
)

// restoreFlags holds the flags of parleyd backup restore.
type restoreFlags struct {
	setup.Founder
	scratch      string
	sources      []string // additional attachment sources
	damaged      bool
	withoutFiles bool
}

func newBackupRestore(io cli.Stdio) *cobra.Command {
	var f restoreFlags
	cmd := &cobra.Command{
		Use:   "restore FILE --name n1 --peers n1=HOST:PORT",
		Short: "Restore a backup into a new cluster",
		Long: `Restore a backup into the data directory of one server in a new cluster, which gets a new ID and
secret. Restore the same backup on every server. The first server prints a token, which the others
prompt for when you pass --cluster -.

FILE can be a path, a name from parleyd backup list, an S3 URL, or - for standard input. A name
is looked up in the data directories described in parleyd help environment.

With --at, the command restores a point in time from continuous backup, and FILE is the directory or
URL of the backups. For a cluster of several servers, write that point to one file with parleyd
backup cat --at, and restore that file on every server.

Stop the old cluster first. Its servers cannot communicate with the new cluster, so clients that
keep using it would end up with a different history.

Restoring brings back everything that was erased or deleted after the backup was created. The
backup's retention periods apply as soon as the server starts.

A scheduled backup stores its attachments in the parley-files directory next to it. Missing or
corrupt attachments are listed, and everything else is restored.`,
		Example: `  parleyd backup restore chat.backup --name n1 --peers n1=10.0.0.1:2056,n2=10.0.0.2:2056,n3=10.0.0.3:2056
  parleyd backup restore chat.backup --name n2 --cluster -
  parleyd backup restore /mnt/backups --at latest --identity key.txt --name n1 --peers n1=10.0.0.1:2056`,
		Args: cli.OneFile,
		RunE: func(cmd *cobra.Command, args []string) error { return restoreBackup(cmd, io, &f, args[0]) },
	}
	f.AddFlags(cmd)
	cmd.Flags().StringVar(&f.Cluster, "cluster-name", "", "the cluster's `NAME` (default: the name in the backup)")
	cmd.Flags().BoolVar(&f.damaged, "damaged", false,
		"accept a backup whose attachment section is truncated, and restore the remaining attachments")
	cmd.Flags().BoolVar(&f.withoutFiles, "without-files", false,
		"skip attachments if they are in S3 or don't fit; you can add them later with parleyd files import")
	sourcesFlag(cmd, &f.sources)
	PointFlags(cmd)
	IdentityFlag(cmd, io)
	cmd.Flags().StringVar(&f.scratch, "scratch", "",
		"temporary `DIR` for --at, or a backup read from standard input or S3 (default: the system's temporary directory)")
	return cmd
}

func restoreBackup(cmd *cobra.Command, io cli.Stdio, f *restoreFlags, file string) error {
	if file == "-" && f.Token == "-" {
		return cli.Usage("the backup and the token cannot both come from standard input")
	}
	if f.withoutFiles && len(f.sources) > 0 {
		return cli.Usage("--files and --without-files exclude each other")
	}
	ctx, file := locateBackup(cmd.Context(), file)
	cmd.SetContext(ctx)
	// A terminal shows the advice about the bucket next to the start command. Scripts keep the released warning.
	bucketURL := bucketOfBackup(ctx, file)
	isOnScreen := cli.SharesScreen(io)
	return withBackup(cmd.Context(), file, f.scratch, func(b *backup.Backup) error {
		if b.Contents == backup.CutShort && !f.damaged && !f.withoutFiles {
			return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", file, errTruncatedBackup),
				"nothing was changed. Copy it again; if there is no better one, add --damaged")
		}
		from, err := backupSources(cmd.Context(), file, b, f.sources)
		defer from.close()
		if err != nil {
			return err
		}
		return f.Found(cmd, io, setup.Founding{
			Command: "parleyd backup restore FILE --name NAME",
			Bucket:  cli.Either(isOnScreen, bucketURL, ""),
			Birth: func(members []realnet.Member) (realnet.Birth, error) {
				birth, err := b.BirthAt(cmp.Or(f.Cluster, b.Head.Name), members, time.Now())
				if err != nil {
					return birth, cli.Usage("--peers: %v", err)
				}
				return birth, nil
			},
			Create: func(dir string, h realnet.Home) error {
				var files fileTally
				var err error
				if f.withoutFiles {
					err = restoreWithoutFiles(cmd.Context(), b, dir, h)
				} else {
					files, err = restoreWithFiles(cmd.Context(), b, dir, h, from)
				}
				if err != nil {
					return setup.ExplainNotMade(dir, err,
						"nothing was changed, because restore never overwrites data; choose another --data, or move the data away yourself")
				}
				cli.Printf(io.Err, "restored index %d of %s\n", b.Head.Index, file)
				warnOfLaterChanges(cmd.Context(), io.Err, file, b)
				warnErasuresUndone(io.Err, dir, b)
				warnAccessRestored(io.Err, dir, b)
				if f.withoutFiles {
					reportSkippedFiles(io.Err, dir, b)
				}
				reportRestored(io.Err, dir, b, files)
				if h.Settings.BackupEverySec == 0 && !h.Settings.ContinuousBackup {
					cli.Println(io.Err,
						"the backup holds no schedule: this server makes no backups until you start it once with --backups DIR")
				}
				if !isOnScreen {
					warnBucketUnused(io.Err, bucketURL)
				}
				reportNextEncryption(cmd.Context(), io.Err, file, b)
				if hasDomain(b) {
					cli.Println(io.Err,
						"the server will serve the backup's domain on port 443. For a drill, start it with --web off")
				}
				if f.Token == "" && !cmd.Flags().Changed("peers") {
					cli.Printf(io.Err,
						"warning: without --peers the founders are %s, which only this machine reaches.\n"+
							"For other machines remove %s, and restore again with --peers %s=HOST:PORT\n",
						setup.DefaultPeers, shell.Path(dir), f.Name)
				}
				if f.Token == "" {
					cli.Println(io.Err,
						"the servers have new keys. People who use the terminal stay logged in if they run  parley join  and paste what  "+
							cli.DirOf(dir).Command("parleyd invite --no-code")+"  prints")
				}
				return nil
			},
		})
	})
}

// bucketOfBackup returns the URL of the folder that a backup is read from, or "" if the backup is not in a bucket.
func bucketOfBackup(ctx context.Context, file string) string {
	at, err := bucket.Parse(file)
	if err != nil {
		return ""
	}
	if accessOf(ctx).point == nil {
		at, _ = at.Split()
	}
	return at.String()
}

// warnBucketUnused warns that the restored cluster doesn't save its backups at url, unless url is empty.
func warnBucketUnused(w io.Writer, url string) {
	if url != "" {
		cli.Printf(w, "warning: new backups do not go to this bucket. Unless this is a drill, start the server once with --backups %s\n",
			shell.Path(url))
	}
}

// reportNextEncryption says whether the restored cluster's backups will be encrypted, where that might surprise the
// operator.
func reportNextEncryption(ctx context.Context, w io.Writer, file string, b *backup.Backup) {
	if encryptsBackups(b) {
		cli.Println(w,
			"scheduled backups will be encrypted for the keys that were set when this one was made. Leave no secret key on this machine")
	} else if bucket.IsURL(file) || accessOf(ctx).identities != nil {
		cli.Println(w,
			"warning: scheduled backups will not be encrypted, because backup-recipient was off when this one was made. Set it before they go to a bucket")
	}
}

// warnErasuresUndone warns that a restore brings back erased data. The warning is unconditional, because a backup can't
// know what was erased after it.
func warnErasuresUndone(w io.Writer, dir string, b *backup.Backup) {
	cli.Printf(w,
		"warning: this brings back all that was erased after %s: messages that were taken back, edited or removed,\n"+
			"deleted rooms, and erased accounts. Erase them again; see docs/admin/retention.md\n",
		b.Head.Taken.Format(time.RFC3339))
	if hasRows(b, "retention") {
		cli.Printf(w, "warning: the backup's retention takes effect as soon as the cluster starts, also if it was raised or turned off later.\n"+
			"This shows it then: %s\n", cli.DirOf(dir).Command("parleyd retention"))
	}
}

// warnAccessRestored warns that a restore brings back revoked access, and lists the secrets that must be entered again.
func warnAccessRestored(w io.Writer, dir string, b *backup.Backup) {
	cli.Printf(w, "warning: whoever was shut out since then is back, with the roles, passwords, devices and tokens of that time. Repeat each\n"+
		"offboarding, suspension, sign-out and revocation as soon as the server runs. This shows the accounts: %s\n",
		cli.DirOf(dir).Command("parleyd user list"))
	if hasRows(b, "mail_relay") {
		fmt.Fprintf(w, "backups don't contain the SMTP password. If the relay needs one, store it once the server runs:  %s\n",
			cli.DirOf(dir).Command("parleyd mail set --password-file FILE"))
	}
	if hasRows(b, "provider") {
		cli.Printf(w, "no backup has the client secret of company sign-in. Once the server runs:  %s\n",
			cli.DirOf(dir).Command("parleyd sso set --client-secret-file FILE"))
	}
}

// hasDomain reports whether the backed-up cluster has a domain configured.
func hasDomain(b *backup.Backup) bool { return hasRows(b, "domain") }

func hasRows(b *backup.Backup, table string) bool {
	return b.Rows[slices.IndexFunc(replica.Catalogue(), func(t *row.Table) bool { return t.Name == table })] > 0
}
