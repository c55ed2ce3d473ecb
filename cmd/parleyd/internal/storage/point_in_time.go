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
	"parley/internal/backup/logtap"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/progress"
)

// With --at, a command's argument is a backup location instead of a backup. withBackup then replays the segments of
// continuous backup into an ordinary backup in a scratch directory, so the command itself works as usual, and changes
// nothing unless the whole replay has succeeded.

// pointInTime is the state of a command that was given --at.
type pointInTime struct {
	target  backuplog.Target
	remarks io.Writer
	opened  *backupLocation // set by withPointInTime
	// unshipped is set only by recover. Other commands must show what would survive the loss of the server.
	unshipped backuplog.Unshipped
}

// PointFlags adds --at and --branch to a command that also calls IdentityFlag.
func PointFlags(cmd *cobra.Command) {
	cmd.Flags().String("at", "",
		"read continuous backup up to `POINT`: latest, a log index, or a time such as \"2027-01-04 15:30\"")
	cmd.Flags().String("branch", "", "with --at: use the history with this `ID` from parleyd backup history")
}

// WorksWithoutServer reports whether a backup command's argument names all that it reads, so that it must not search for
// a data directory. That is how backups are read after the loss of a machine.
func WorksWithoutServer(cmd *cobra.Command, args []string) bool {
	switch cmd.Parent().Name() + " " + cmd.Name() {
	case "backup verify", "backup history":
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
	p := &pointInTime{target: backuplog.Target{Branch: cmd.Flag("branch").Value.String()}, remarks: std.Err}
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
	store   objstore.Store
	ctx     context.Context // has the location's credentials
	cluster string          // the abbreviated ID of the cluster in --data; may be empty
	skipped []skippedBackup // sorted by name
}

// skippedBackup is a full backup that could not be read. Its index comes from its manifest, and is 0 if it has none.
type skippedBackup struct {
	backuplog.Backup
	err error
}

var anyBackupName = regexp.MustCompile(`^(parley-[0-9a-f]{8}-n\d+-)\d{8}T\d{6}Z(\.before-rollback)?\.backup$`)

// openLocation lists a backup location. If dir is empty, it uses that of the server in --data.
func openLocation(ctx context.Context, dir string) (l *backupLocation, err error) {
	access := accessOf(ctx)
	if dir == "" {
		if dir, err = ownLocation(access.dataDir); err != nil {
			return nil, err
		}
		access.credentialsDir = access.dataDir
	}
	l = &backupLocation{ctx: context.WithValue(ctx, backupAccessKey{}, access), store: objstore.Dir(dir)}
	if strings.HasSuffix(dir, ".backup") || cli.IsStandardInput(dir) {
		return nil, cli.Fail(cli.ExitUsage, fmt.Errorf("a point in time cannot be read from the single backup %s", dir),
			locationRemedy)
	} else if bucket.IsURL(dir) {
		b, err := openBucket(access.credentialsDir, dir)
		if err != nil {
			return nil, cli.Usage("%v", err)
		}
		l.store = b.Store()
	}
	if access.identities == nil {
		return nil, keyError("continuous backup in "+dir, backupcrypt.ErrNoKey)
	}
	defer progress.From(ctx).Start("listing the backups", 0, progress.Items)()
	if err := l.list(ctx); err != nil {
		return nil, cli.Fail(cli.ExitNo, fmt.Errorf("list %s: %w", dir, err),
			"nothing was changed"+cli.Either(errors.Is(err, os.ErrNotExist), "; "+locationRemedy, ""))
	}
	if len(l.Backups) > 0 {
		return l, nil
	} else if n := len(l.skipped); n > 0 {
		return nil, l.explainSkipped(l.skipped[n-1], "segments cannot be restored without a full backup")
	}
	return nil, cli.Fail(cli.ExitNo, fmt.Errorf("there are no scheduled backups in %s", dir),
		"nothing was changed; "+locationRemedy)
}

const locationRemedy = "pass the directory or URL that you passed to --backups, including any prefix"

func ownLocation(data string) (string, error) {
	if data == "" {
		return "", cli.Usage("pass the directory or URL of the backups, or --data DIR")
	}
	remembered, err := setup.Recall(data)
	dir := remembered["backups"]
	if dir == setup.Off {
		dir = ""
	}
	return cmp.Or(dir, remembered["last-backup-folder"], DataDir(data).DefaultFolder), err
}

func (l *backupLocation) path(name string) string { return l.store.Path(name) }

// list reads the headers of the full backups and surveys the segments. Clusters may share a location, so it omits
// those that are unrelated to the server in --data, unless there are no others.
func (l *backupLocation) list(ctx context.Context) error {
	entries, err := l.store.List(ctx, "")
	if err != nil {
		return err
	}
	place := l.store
	if p := accessOf(ctx).point; p != nil {
		place = p.unshipped.AddTo(place)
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
	data := accessOf(ctx).dataDir
	if home, err := realnet.LoadHome(data); err == nil && data != "" {
		l.cluster = backuplog.ServerOf(schedule.Prefix(home)).Cluster()
		own := historyOf(data, home)
		isOther := func(name string) bool { return !own.has(ownerOf[name].Cluster()) }
		if related := slices.DeleteFunc(slices.Clone(names), isOther); len(related) > 0 {
			names = related
			owners = slices.DeleteFunc(owners, func(o backuplog.ServerID) bool { return !own.has(o.Cluster()) })
		}
	}
	var backups []backuplog.Backup
	for _, name := range names {
		b := backuplog.Backup{Name: name, Server: ownerOf[name], IsAbandoned: strings.HasSuffix(name, schedule.PreRollbackSuffix)}
		if b.Point, err = peekPoint(ctx, l.store, name); err != nil {
			b.Index, _ = backupfiles.Folder{Store: l.store}.IndexOf(ctx, name) // 0 on error
			l.skipped = append(l.skipped, skippedBackup{b, err})
			continue
		}
		backups = append(backups, b)
	}
	l.Archive, err = backuplog.OpenArchive(ctx, place, accessOf(ctx).identities, owners, backups)
	return err
}

// peekPoint returns the point of a full backup, from its first bytes.
func peekPoint(ctx context.Context, p objstore.Store, name string) (backuplog.Point, error) {
	var head backup.Head
	err := backupfiles.Folder{Store: p}.WithStart(ctx, name, func(start []byte, r io.Reader) (err error) {
		if backupcrypt.IsEncrypted(start) {
			if r, err = accessOf(ctx).identities.Decrypt(r); err != nil {
				return err
			}
		}
		head, err = backup.PeekHead(r)
		return err
	})
	if err != nil {
		return backuplog.Point{}, err
	}
	chain, err := hex.DecodeString(head.Chain)
	if err != nil || len(chain) != len(raft.Chain{}) {
		return backuplog.Point{}, errors.New("its header is corrupt")
	}
	// Taken is rounded down, so the backup may contain entries from the following second.
	return backuplog.Point{Link: logtap.LinkOf(raft.Index(head.Index), raft.Chain(chain)),
		Date: head.Taken.Add(time.Second).UnixMilli()}, nil
}

// withPointInTime implements withBackup for --at.
func withPointInTime(ctx context.Context, dir, scratch string, do func(*backup.Backup) error) error {
	p := accessOf(ctx).point
	l, err := openLocation(ctx, dir)
	if err != nil {
		return err
	}
	p.opened = l
	p.target.Cluster = l.cluster
	routes, err := l.choose(p.target)
	if err != nil {
		return err
	}
	return InScratch(ctx, ScratchRemedy, []string{TempDir(scratch)}, func(own string) error {
		file := filepath.Join(own, "backup")
		if err := l.replayFirstIntact(routes, own, file, p.remarks); err != nil {
			return err
		}
		l.warnOfSkipped(p.remarks)
		if t := l.Unreached(p.target, routes[0]); t != nil {
			fmt.Fprintf(p.remarks, "warning: %s has later changes, up to %v, but no full backup to apply them to\n",
				l.path(t.Server.Folder()), t.End)
		}
		b, done, err := openBackup(ctx, file, "the replayed backup")
		if err != nil {
			return err
		}
		defer done()
		return do(b)
	})
}

// replayFirstIntact writes the result of the first route that works to file. Other routes to the same point begin at an
// older full backup or use another server's segments.
func (l *backupLocation) replayFirstIntact(routes []backuplog.Route, scratch, file string, remarks io.Writer) error {
	var first error
	isBroken := map[any]bool{} // by track or by the name of a full backup
	for _, route := range routes {
		if isBroken[route.Chain] || isBroken[route.Base.Name] {
			continue
		}
		if first != nil {
			fmt.Fprintln(remarks, "warning: trying another copy, because the first has failed:", cli.OneLine(first.Error()))
		}
		_ = os.Remove(file) // of a failed attempt
		var result backuplog.Replayed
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
		if l.ctx.Err() != nil || realnet.DiskFull(err) {
			break
		} else if errors.As(err, new(*backuplog.SegmentError)) {
			isBroken[route.Chain] = true
		} else {
			isBroken[route.Base.Name] = true
		}
	}
	return l.explainReplay(scratchError(first, scratch, 0))
}

// replay opens a route's full backup and applies its entries. w is as in backuplog.Archive.Replay.
func (l *backupLocation) replay(route backuplog.Route, scratch string, w io.Writer) (r backuplog.Replayed, err error) {
	err = InScratch(l.ctx, ScratchRemedy, []string{scratch}, func(own string) error {
		return withOneBackup(l.ctx, l.path(route.Base.Name), own, func(base *backup.Backup) (err error) {
			r, err = l.Replay(route, base, filepath.Join(own, "store"), w)
			return err
		})
	})
	return r, err
}

// addSources adds the attachments of the full backups and of the segments.
func (l *backupLocation) addSources(s *fileSources, b *backup.Backup) error {
	shipped, err := l.Attachments(l.path(backuplog.FolderName), b.Head.Cluster[:8], b.Files)
	if err != nil {
		return fmt.Errorf("list the attachments in %s: %w", l.path(backuplog.FolderName), err)
	}
	keys := accessOf(l.ctx).identities
	name := l.path(backupfiles.FolderName)
	s.list = append(shipped, backupfiles.EncryptedInFolder(name, l.store, backupfiles.FolderName, keys),
		backupfiles.Remote(name, backupfiles.InFolder(name, l.store, backupfiles.FolderName).Get))
	return nil
}
