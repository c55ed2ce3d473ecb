package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

func newBackupVerify(io cli.Stdio) *cobra.Command {
	var scratch string
	var sources []string
	cmd := &cobra.Command{
		Use:   "verify [FILE]",
		Short: "Check that a backup is intact and can be restored",
		Long: `Check a backup by restoring it into a temporary directory and comparing the result with the
original. The command also verifies the hash of every attachment and lists any that are missing or
corrupt.

FILE can be a path, a name from parleyd backup list, an S3 URL, or - for standard input.

With --at, the command verifies a point in time from continuous backup. FILE is then the directory
or URL of the backups, and defaults to that of the server in --data. --at latest fails unless it
reaches the last change that this server has uploaded.

If a scheduled backup of a server on this machine is damaged, the command tells that server, which
checks its backups and takes a new one. Until then, parleyd status exits with 1.`,
		Example: `  parleyd backup verify chat.backup
  parleyd backup verify chat.backup --identity key.txt
  parleyd backup verify /var/backups/parley --at latest --identity key.txt`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && cmd.Flags().Changed("at") {
				return nil
			}
			return cli.OneFile(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return verifyBackup(cmd.Context(), io, append(args, "")[0], scratch, sources)
		},
	}
	sourcesFlag(cmd, &sources)
	PointInTimeFlags(cmd)
	IdentityFlag(cmd, io)
	cmd.Flags().String("data", "",
		"look up backup names and S3 credentials ("+bucket.CredentialsFile+") in the data directory `DIR`")
	ScratchFlag(cmd, &scratch, "four times",
		"next to FILE, or the system's temporary directory if that fails or with --identity")
	return cmd
}

func verifyBackup(ctx context.Context, io cli.Stdio, file, scratch string, sources []string) error {
	ctx, file = locateBackup(ctx, file)
	writers := findBackupProducers(ctx, file)
	err := restoreAsTest(ctx, io, file, scratch, sources, writers)
	if ctx.Err() != nil || !indicatesCorruptBackup(ctx, err) {
		return err
	}
	complaint := schedule.ProblemReport{Command: "parleyd backup verify", Reason: cli.OneLine(err.Error())}
	if lacks, is := errors.AsType[*missingFilesError](err); is {
		for _, m := range lacks.missing {
			complaint.Files = append(complaint.Files, m.ID)
		}
	}
	for _, w := range writers {
		w.reportCorruptBackups(io, complaint)
	}
	return err
}

func restoreAsTest(ctx context.Context, io cli.Stdio, file, scratch string, sources []string, writers []backupProducer) error {
	places := []string{TempDir(scratch)}
	// Use the backup's directory only without --identity, so that no plaintext is written next to an encrypted backup.
	if scratch == "" && backupAccessFrom(ctx).identities == nil {
		places = []string{filepath.Dir(file), os.TempDir()}
	}
	return withBackup(ctx, file, scratch, func(b *backup.Backup) error {
		if file == "" {
			file = backupAccessFrom(ctx).point.location.path("")
		}
		return InScratch(ctx, ScratchRemedy, places, func(own string) error {
			if err := trialRestore(ctx, b, own); err != nil {
				return scratchError(err, own, roomToRestore(int64(b.Head.Size)))
			}
			if err := checkHasLatestUploads(ctx, b, writers); err != nil {
				return err
			}
			describeBackup(io.Out, file, b)
			reportLevel(cli.Remarks(io), b)
			return verifyFiles(ctx, io, file, b, sources)
		})
	})
}

// missingFilesError means that a backup's rows are intact, but some of its attachments are not.
type missingFilesError struct {
	backup string
	fileTally
}

func (e *missingFilesError) Error() string {
	return fmt.Sprintf("%s is missing a valid copy of %s", e.backup, cli.CountOfFiles(e.countUnexpectedlyMissing()))
}

// backupProducer is a server on this machine that writes its scheduled backups to the location that is being verified.
type backupProducer struct {
	data            string
	home            *serverdir.Home
	plan            schedule.Plan
	lastCopiedIndex uint64 // highest log index uploaded; read before the location is listed
}

// findBackupProducers returns the local servers that write their backups to file, or to the location that contains file.
func findBackupProducers(ctx context.Context, file string) (found []backupProducer) {
	access := backupAccessFrom(ctx)
	location := file
	if access.point == nil {
		name := filepath.Base(file)
		location = filepath.Dir(file)
		if at, err := bucket.Parse(file); err == nil {
			at, name = at.Split()
			location = at.String()
		}
		if !schedule.IsBackupName(name) {
			return nil
		}
	}
	dirs := []string{access.dataDir}
	if access.dataDir == "" {
		dirs, _ = cli.ServerDirs() // servers that this user can't read are skipped
	}
	for _, data := range dirs {
		home, plan, err := loadHomeAndPlan(data, "backup verify")
		if err == nil && plan.Dir != "" && (location == "" || plan.IsLocation(location)) {
			found = append(found, backupProducer{data, home, plan, plan.LastCopied(data, home)})
		}
	}
	return found
}

func (w backupProducer) reportCorruptBackups(io cli.Stdio, c schedule.ProblemReport) {
	name := serverdir.NodeName(w.home.ID)
	if err := schedule.ReportProblem(w.data, w.plan, c); err != nil {
		fmt.Fprintf(io.Err, "warning: cannot notify %s that its backups are corrupt: %v\n", name, err)
	} else {
		fmt.Fprintf(io.Err, "%s will check its backups and take a new one. To follow the repair, run parleyd status.\n", name)
	}
}

// checkHasLatestUploads fails if the result of --at latest lacks changes that are known to have been uploaded.
func checkHasLatestUploads(ctx context.Context, b *backup.Backup, writers []backupProducer) error {
	p := backupAccessFrom(ctx).point
	if p == nil || !p.target.IsLatest() || p.target.Branch != "" {
		return nil
	}
	var known uint64
	for _, w := range writers {
		if fmt.Sprintf("%x", w.home.Cluster) == b.Head.Cluster {
			known = max(known, w.lastCopiedIndex)
		}
	}
	for _, chain := range p.location.Chains {
		if strings.HasPrefix(b.Head.Cluster, chain.Server.Cluster()) && !chain.IsAbandoned {
			known = max(known, chain.End.Index)
		}
	}
	if b.Head.Index >= known {
		return nil
	}
	return cli.Fail(cli.ExitNo,
		fmt.Errorf("a restore would end at index %d, although the changes up to index %d were uploaded", b.Head.Index, known),
		"take a full backup with parleyd backup now, and check what deletes objects from the backup location")
}

// indicatesCorruptBackup reports whether a verification has failed because of the backups, rather than because of the
// operator's input, this machine or the network.
func indicatesCorruptBackup(ctx context.Context, err error) bool {
	exit, hasCode := errors.AsType[*cli.Error](err)
	switch point := backupAccessFrom(ctx).point; {
	case errors.As(err, new(*missingFilesError)):
		return true
	case !objstore.IsMissingOrCorrupt(err) || (hasCode && exit.Code != cli.ExitNo) || errors.Is(err, fs.ErrPermission):
		return false
	case backupcrypt.IsKeyError(err) || errors.Is(err, backuplog.ErrNewer) || errors.As(err, new(*backuplog.AmbiguousTargetError)):
		return false
	case point == nil:
		return !errors.Is(err, fs.ErrNotExist)
	default:
		return (point.target.IsLatest() && point.target.Branch == "") || errors.As(err, new(*backuplog.SegmentError))
	}
}
