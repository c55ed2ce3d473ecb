package storage

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/raft"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/internal/server/logtap"
	"parley/realnet/backup"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
)

// With --at, a command's argument is a backup location instead of a backup. withBackup then replays the segments of
// continuous backup into an ordinary backup in a scratch directory, so the command itself works as usual, and changes
// nothing unless the whole replay has succeeded.

// pointInTime is the state of a command that was given --at.
type pointInTime struct {
	target      backuplog.Target
	notesOutput io.Writer
	location    *backupLocation       // set by withPointInTime
	route       backuplog.RestorePath // likewise
	// isBranchInferred is true if several branches matched the target, and the command has picked the one that is in
	// use.
	isBranchInferred bool
	// mustBeOnlyCluster is true if the operator chose neither a point nor a branch. The command must then fail if the
	// location may hold another cluster's backups.
	mustBeOnlyCluster bool
}

// PointInTimeFlags adds --at and --branch to a command that also calls IdentityFlag.
func PointInTimeFlags(cmd *cobra.Command) {
	cmd.Flags().String("at", "",
		"read continuous backup up to `POINT`: latest, a log index, or a time such as \"2027-01-04 15:30\"")
	cmd.Flags().String("branch", "", "with --at: use the history with this `ID` from parleyd backup history")
}

// WorksWithoutServer reports whether a backup command reads only the file or location in its argument. Such a command
// must not search for a data directory, because it has to work after the loss of a machine.
func WorksWithoutServer(cmd *cobra.Command, args []string) bool {
	switch cmd.Parent().Name() + " " + cmd.Name() {
	case "backup verify", "backup history", "backup list":
		return len(args) > 0
	case "backup cat":
		return len(args) > 0 && cmd.Flags().Changed("at")
	}
	return false
}

// parsePoint parses the values of --at and --branch. It returns nil if neither was passed.
func parsePoint(cmd *cobra.Command, std cli.Stdio) (*pointInTime, error) {
	flags := cmd.Flags()
	if !flags.Changed("at") && flags.Changed("branch") {
		return nil, cli.Usage("--branch needs --at")
	} else if !flags.Changed("at") {
		return nil, nil
	}
	at := cmd.Flag("at").Value.String()
	p := &pointInTime{target: backuplog.Target{Branch: cmd.Flag("branch").Value.String()}, notesOutput: std.Err}
	if index, err := strconv.ParseUint(at, 10, 63); at == "latest" || (err == nil && index > 0) {
		p.target.Index = index
		return p, nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02T15:04"} {
		if t, err := time.ParseInLocation(layout, strings.Replace(at, " ", "T", 1), time.Local); err == nil && t.Unix() > 0 {
			p.target.Time = t
			return p, nil
		}
	}
	return nil, cli.Usage(`--at is %.40q, want latest, a log index, or a time such as "2027-01-04 15:30" or `+
		"2027-01-04T15:30:00Z", at)
}

// backupLocation is a directory or bucket with full backups and segments.
type backupLocation struct {
	*backuplog.Archive
	store          objstore.Store
	ctx            context.Context // has the location's credentials
	localClusterID string          // the abbreviated ID of the cluster in --data; may be empty
	skippedBackups []skippedBackup // sorted by name
	// hasSegments is true if the location has been used for continuous backup.
	hasSegments bool
	// omitsOtherClusters is true if the listing leaves out clusters that are not in the history of the server in --data.
	omitsOtherClusters bool
	// lineages has the lineage of each cluster that has a readable full backup, by its abbreviated ID.
	lineages map[string]backup.Lineage
}

// skippedBackup is a full backup that could not be read. Its index comes from its manifest, and is 0 if it has none.
// Its date comes from its name.
type skippedBackup struct {
	backuplog.Backup
	err error
}

var anyBackupName = regexp.MustCompile(`^(parley-[0-9a-f]{8}-n\d+-)\d{8}T\d{6}Z(\.before-rollback)?\.backup$`)

// openLocation lists a backup location from which a point is to be restored. If dir is empty, it uses that of the
// server in --data.
func openLocation(ctx context.Context, dir string) (l *backupLocation, err error) {
	access := backupAccessFrom(ctx)
	if dir == "" {
		if dir, err = serverBackupLocation(access.dataDir); err != nil {
			return nil, err
		}
		access.credentialsDir = access.dataDir
	}
	if strings.HasSuffix(dir, ".backup") || cli.IsStandardInput(dir) {
		return nil, cli.Fail(cli.ExitUsage, fmt.Errorf("a point in time cannot be read from the single backup %s", dir),
			locationRemedy)
	} else if _, err := bucket.Parse(dir); bucket.IsURL(dir) && err != nil {
		return nil, cli.Usage("%v", err)
	}
	if l, err = listLocation(context.WithValue(ctx, backupAccessKey{}, access), dir, true); err != nil {
		return nil, cli.Fail(cli.ExitNo, err,
			"nothing was changed"+cli.Either(errors.Is(err, os.ErrNotExist), "; "+locationRemedy, ""))
	}
	if access.identities == nil && l.needsDecryptionKey() {
		return nil, missingKeyError(dir, backupcrypt.ErrNoKey)
	} else if len(l.Backups) > 0 {
		return l, nil
	} else if n := len(l.skippedBackups); n > 0 {
		return nil, l.explainSkippedBackup(l.skippedBackups[n-1], "segments cannot be restored without a full backup")
	}
	return nil, cli.Fail(cli.ExitNo, fmt.Errorf("there are no scheduled backups in %s", dir),
		"nothing was changed; "+locationRemedy)
}

// needsDecryptionKey reports whether the location has segments or encrypted full backups that could not be read.
func (l *backupLocation) needsDecryptionKey() bool {
	return l.hasSegments || slices.ContainsFunc(l.skippedBackups,
		func(b skippedBackup) bool { return backupcrypt.IsKeyError(b.err) })
}

// listLocation lists a directory or bucket. It needs no key, but skips the full backups that it can't decrypt. If
// withSpools is set, the listing includes the segments that the server being recovered had not uploaded.
func listLocation(ctx context.Context, dir string, withSpools bool) (*backupLocation, error) {
	access := backupAccessFrom(ctx)
	l := &backupLocation{ctx: ctx, store: bucket.OpenStore(dir, access.credentialsDir),
		lineages: map[string]backup.Lineage{}}
	segments := l.store
	if withSpools {
		segments = access.unshippedSpool.AddTo(segments)
	}
	defer progress.From(ctx).Start("listing the backups", 0, progress.Items)()
	if err := l.list(ctx, segments, access.dataDir); err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	return l, nil
}

const locationRemedy = "pass the directory or URL that you passed to backup setup or --backups, including any prefix"

func serverBackupLocation(data string) (string, error) {
	if data == "" {
		return "", cli.Usage("pass the directory or URL of the backups, or --data DIR")
	}
	remembered, err := setup.Recall(data)
	dir := remembered["backups"]
	if dir == setup.Off {
		dir = ""
	}
	return cmp.Or(dir, remembered[schedule.LocationKey], remembered[schedule.OnHoldKey], remembered["last-backup-folder"],
		DataDir(data).DefaultFolder), err
}

func (l *backupLocation) path(name string) string { return l.store.Path(name) }

// list reads the headers of the full backups and surveys the segments. Clusters may share a location, so it omits
// those that are not in the history of the server in data, unless there are no others. data may be empty.
func (l *backupLocation) list(ctx context.Context, place objstore.Store, data string) error {
	entries, err := l.store.List(ctx, "")
	if err != nil {
		return err
	}
	owners, err := backuplog.Servers(ctx, place)
	if err != nil {
		return err
	}
	ownerOf := map[string]backuplog.ServerID{}
	var names []string
	for _, e := range entries {
		if parts := anyBackupName.FindStringSubmatch(e.Name); parts != nil {
			names = append(names, e.Name)
			ownerOf[e.Name] = backuplog.ServerOf(parts[1])
		}
	}
	if home, err := serverdir.LoadHome(data); err == nil && data != "" {
		l.localClusterID = backuplog.ServerOf(schedule.Prefix(home)).Cluster()
		own := clusterHistoryOf(data, home)
		isOther := func(name string) bool { return !own.hasPrefix(ownerOf[name].Cluster()) }
		if related := slices.DeleteFunc(slices.Clone(names), isOther); len(related) > 0 {
			l.omitsOtherClusters = len(related) < len(names)
			names = related
			owners = slices.DeleteFunc(owners, func(o backuplog.ServerID) bool { return !own.hasPrefix(o.Cluster()) })
		}
	}
	l.hasSegments = len(owners) > 0
	var backups []backuplog.Backup
	for _, name := range names {
		b := backuplog.Backup{Name: name, Server: ownerOf[name], IsAbandoned: strings.HasSuffix(name, schedule.PreRollbackSuffix)}
		var lineage backup.Lineage
		if b.RestorePoint, lineage, err = peekRestorePoint(ctx, l.store, name); err != nil {
			b.Index, _ = backupfiles.Folder{Store: l.store}.IndexOf(ctx, name) // on error, its date is used instead
			b.Date = dateOfBackup(schedule.TimeInName(name))
			l.skippedBackups = append(l.skippedBackups, skippedBackup{b, err})
			continue
		}
		backups = append(backups, b)
		l.lineages[b.Server.Cluster()] = lineage
	}
	l.Archive, err = backuplog.OpenArchive(ctx, place, backupAccessFrom(ctx).identities, owners, backups)
	return err
}

// peekRestorePoint returns the point and the lineage of a full backup, from its first bytes.
func peekRestorePoint(ctx context.Context, p objstore.Store, name string) (backuplog.RestorePoint, backup.Lineage, error) {
	var head backup.Head
	var lineage backup.Lineage
	err := backupfiles.Folder{Store: p}.OpenWithHeader(ctx, name, func(start []byte, r io.Reader) (err error) {
		if backupcrypt.IsEncrypted(start) {
			if r, err = backupAccessFrom(ctx).identities.Decrypt(r); err != nil {
				return err
			}
		}
		head, lineage, err = backup.PeekLineage(r)
		return err
	})
	if err != nil {
		return backuplog.RestorePoint{}, nil, err
	}
	chain, err := hex.DecodeString(head.Chain)
	if err != nil || len(chain) != len(raft.Chain{}) {
		return backuplog.RestorePoint{}, nil, errors.New("its header is corrupt")
	}
	return backuplog.RestorePoint{Link: logtap.LinkOf(raft.Index(head.Index), raft.Chain(chain)),
		Date: dateOfBackup(head.Taken)}, lineage, nil
}

// dateOfBackup returns the date of a backup's point. taken is rounded down, so the backup may contain entries from the
// following second.
func dateOfBackup(taken time.Time) int64 { return taken.Add(time.Second).UnixMilli() }

// unhashedPoint returns a point without a hash, for comparisons by index and date.
func unhashedPoint(index uint64, taken time.Time) backuplog.RestorePoint {
	return backuplog.RestorePoint{Link: backuplog.Link{Index: index}, Date: dateOfBackup(taken)}
}

// withPointInTime implements withBackup for --at.
func withPointInTime(ctx context.Context, dir, scratch string, do func(*backup.Backup) error) error {
	p := backupAccessFrom(ctx).point
	l, err := openLocation(ctx, dir)
	if err != nil {
		return err
	}
	p.location = l
	p.target.Cluster = l.localClusterID
	target := p.target
	_, err = l.Choose(target)
	if choice, is := errors.AsType[*backuplog.AmbiguousTargetError](err); is && target.IsLatest() {
		target.Branch = l.branchInUse(choice.Branches, scratch, p.notesOutput)
	}
	routes, err := l.chooseRoutes(target)
	if err != nil {
		return err
	}
	p.route = routes[0]
	p.isBranchInferred = target.Branch != p.target.Branch
	if p.mustBeOnlyCluster {
		if err := l.checkOnlyCluster(p.route.Chain.Server.Cluster()); err != nil {
			return err
		}
	}
	remarks := p.notesOutput
	if !l.hasSegments && backupAccessFrom(ctx).identities == nil { // there is nothing to replay
		fmt.Fprintf(remarks, "using the full backup %s\n", p.route.Base.Name)
		remarks = nil
	}
	return l.withReplayedRoutes(routes, scratch, remarks, func(b *backup.Backup) error {
		l.warnOfSkippedBackups(p.notesOutput)
		if t := p.findUnreachableChain(); t != nil {
			fmt.Fprintf(p.notesOutput, "warning: %s has later changes, up to %v, but no full backup to apply them to\n",
				l.path(t.Server.Folder()), t.End)
		}
		return do(b)
	})
}

// findUnreachableChain returns a chain of segments that goes beyond the latest restorable point, or nil.
func (p *pointInTime) findUnreachableChain() *backuplog.Chain {
	target := p.target
	if p.isBranchInferred {
		target.Cluster = p.route.Chain.Server.Cluster()
	}
	return p.location.UnreachableChain(target, p.route)
}

// withReplayedRoutes replays one of the routes, each a full backup and its segments, and calls do with the result. If
// remarks is nil, it prints nothing, and skips the replay if the target is itself a full backup.
func (l *backupLocation) withReplayedRoutes(
	routes []backuplog.RestorePath, scratch string, remarks io.Writer, do func(*backup.Backup) error,
) error {
	if remarks == nil {
		remarks = io.Discard
		if r := routes[0]; r.To.Index == r.Base.Index {
			return withOneBackup(l.ctx, l.path(r.Base.Name), scratch, do)
		}
	}
	return InScratch(l.ctx, ScratchRemedy, []string{TempDir(scratch)}, func(own string) error {
		file := filepath.Join(own, "backup")
		if err := l.replayFirstIntact(routes, own, file, remarks); err != nil {
			return err
		}
		b, done, err := openBackup(l.ctx, file, "the replayed backup")
		if err != nil {
			return err
		}
		defer done()
		return do(b)
	})
}

// replayFirstIntact writes the result of the first route that works to file. Other routes to the same point begin at an
// older full backup or use another server's segments.
func (l *backupLocation) replayFirstIntact(routes []backuplog.RestorePath, scratch, file string, remarks io.Writer) error {
	var first error
	isBroken := map[any]bool{} // keyed by chain, or by the name of a full backup
	for _, route := range routes {
		if isBroken[route.Chain] || isBroken[route.Base.Name] {
			continue
		}
		if first != nil {
			fmt.Fprintln(remarks, "warning: trying another copy because the first one failed:", cli.OneLine(first.Error()))
		}
		_ = os.Remove(file) // left by a failed attempt
		var result backuplog.ReplayResult
		err := WriteSynced(file, func(w io.Writer) (err error) {
			result, err = l.replay(route, scratch, w)
			return err
		})
		if err == nil {
			fmt.Fprintf(remarks, "replayed to %v from %s (entries: %d, segments: %d, matching digests: %d)\n",
				route.To, route.Base.Name, route.To.Index-route.Base.Index, result.Segments, result.Digests)
			return nil
		}
		first = cmp.Or(first, err)
		if l.ctx.Err() != nil || serverdir.DiskFull(err) {
			break
		} else if errors.As(err, new(*backuplog.SegmentError)) {
			isBroken[route.Chain] = true
		} else {
			isBroken[route.Base.Name] = true
		}
	}
	return l.explainReplayError(scratchError(first, scratch, 0))
}

// replay opens a route's full backup and applies the log entries after it. Unless w is nil, it writes the result to w.
func (l *backupLocation) replay(route backuplog.RestorePath, scratch string, w io.Writer) (r backuplog.ReplayResult, err error) {
	err = InScratch(l.ctx, ScratchRemedy, []string{scratch}, func(own string) error {
		return withOneBackup(l.ctx, l.path(route.Base.Name), own, func(base *backup.Backup) (err error) {
			r, err = l.Replay(route, base, filepath.Join(own, "store"), w)
			return err
		})
	})
	return r, err
}

// addAttachmentSources adds the location's attachment folders as sources: those of the full backups and of continuous
// backup.
func (l *backupLocation) addAttachmentSources(s *fileSources, b *backup.Backup) error {
	shipped, err := l.Attachments(l.path(backuplog.FolderName), b.Head.Cluster[:8], b.Files)
	if err != nil {
		return fmt.Errorf("list the attachments in %s: %w", l.path(backuplog.FolderName), err)
	}
	keys := backupAccessFrom(l.ctx).identities
	name := l.path(backupfiles.FolderName)
	s.list = append(append(s.list, shipped...),
		backupfiles.EncryptedFolderSource(name, l.store, backupfiles.FolderName, keys),
		backupfiles.RemoteSource(name, backupfiles.FolderSource(name, l.store, backupfiles.FolderName).Get))
	return nil
}
