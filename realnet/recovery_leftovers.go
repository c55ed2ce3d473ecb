package realnet

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"parley/core/raft"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/filelock"
	"parley/realnet/wire"
)

// A recovery (ReplaceHome) leaves copies of the data in the server's directory, where purges don't reach them. The copy
// that it keeps deliberately may be the only one of some messages, so the server only reports it in its status. parleyd
// deletes it later if the recovery has marked it as redundant. The files of an interrupted recovery are removed
// automatically.

// OldDirectory is a directory in which a recovery has kept the old database or unreferenced attachments, or the copy
// that a server took before it raised old data to chat.FloorLevel.
type OldDirectory struct {
	Path      string
	Recovered time.Time
	Expires   bool // see MarkExpirable
}

// oldDirectoryPattern captures the date of the copy or the epoch of the recovered cluster, in Unix milliseconds.
var oldDirectoryPattern = regexp.MustCompile(`^(?:files-)?(?:` + oldFilesPrefix + `|` + floorCopyPrefix + `)(\d+)$`)

// expiresName is the marker file that MarkExpirable creates.
const expiresName = "EXPIRES"

// OldDirectories lists what recoveries have kept in the data directory dir.
func OldDirectories(dir string) (list []OldDirectory, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if parts := oldDirectoryPattern.FindStringSubmatch(e.Name()); parts != nil && e.IsDir() {
			path := filepath.Join(dir, e.Name())
			epoch, badEpoch := strconv.ParseInt(parts[1], 10, 64)
			_, unmarked := os.Lstat(filepath.Join(path, expiresName))
			list = append(list, OldDirectory{path, time.UnixMilli(epoch), badEpoch == nil && unmarked == nil})
		}
	}
	return list, err
}

// MarkExpirable marks the directory that ReplaceHome has returned as holding nothing that the new cluster lacks.
func MarkExpirable(kept string) error {
	const text = "The recovered cluster has all the data in this directory, so the server deletes it together with " +
		"the backups of its time. Without this file, the directory is kept.\n"
	path := filepath.Join(kept, expiresName)
	if err := datadir.ReplaceFile(path, []byte(text)); err != nil {
		return err
	}
	return datadir.GiveToOwner(filepath.Dir(kept), path)
}

// oldCopies is what the data directory says about the copies that purges don't reach. It is immutable.
type oldCopies struct {
	directories    []OldDirectory
	deletedServers []raft.ID
}

func (s *Server) describeOldCopies(e *wire.ErasureStatus) {
	copies := s.oldCopies.Load()
	if copies == nil {
		return
	}
	e.BeforeRecover = len(copies.directories) > 0
	for _, d := range copies.directories {
		path := strings.ToValidUTF8(d.Path, "?") // protobuf can't encode invalid UTF-8
		e.OldDirectories = append(e.OldDirectories, &wire.OldDirectory{Path: path, Expires: d.Expires})
	}
	for _, id := range s.home.removedIn(s.roster.now()) {
		e.RemovedServers = append(e.RemovedServers, uint64(id))
	}
	for _, id := range copies.deletedServers {
		e.DeletedServers = append(e.DeletedServers, uint64(id))
	}
}

// watchLeftovers periodically removes the files of an interrupted recovery, and updates s.oldCopies. It runs until ctx
// is done.
func (s *Server) watchLeftovers(ctx context.Context) {
	failed := false
	for {
		err := removeAbandonedRecovery(s.cfg.Dir)
		if err != nil && !failed {
			s.log.Warn("cannot remove the files of an interrupted recovery, which may contain erased messages. Delete that folder",
				"err", err)
		}
		failed = err != nil
		if directories, err := OldDirectories(s.cfg.Dir); err == nil {
			deleted, _ := readDeletedServers(s.cfg.Dir) // without the list, status names those servers again
			s.oldCopies.Store(&oldCopies{directories, deleted})
		}
		if !rest(ctx, lookEvery) {
			return
		}
	}
}

// removeAbandonedRecovery removes the work directory of a ReplaceHome that was killed before it moved any file. The
// next ReplaceHome would remove it too.
func removeAbandonedRecovery(dir string) error {
	if isMissing(dir, recoveryWorkDirName) {
		return nil
	}
	lock, err := filelock.LockDir(dir)
	if err != nil { // a recovery is in progress
		return nil
	}
	defer lock.Close()
	if halfReplaced(dir) {
		return nil
	}
	return os.RemoveAll(filepath.Join(dir, recoveryWorkDirName))
}
