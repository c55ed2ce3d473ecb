package serverdir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"parley/core/raft"
	"parley/internal/sys/bounded"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/filelock"
)

// A recovery (ReplaceHome) leaves copies of the data in the server's directory, where purges don't reach them. The copy
// that it keeps deliberately may be the only one of some messages, so the server only reports it in its status. parleyd
// deletes it later if the recovery has marked it as redundant. The files of an interrupted recovery are removed
// automatically.

// OldDirectory is a directory in which a recovery has kept the old database or unreferenced attachments, or the copy
// that a server took before it raised old data to chat.FloorLevel.
type OldDirectory struct {
	Path      string
	CreatedAt time.Time
	Expires   bool // see MarkExpirable
}

// oldDirectoryPattern captures the date of the copy or the epoch of the recovered cluster, in Unix milliseconds.
var oldDirectoryPattern = regexp.MustCompile(`^(?:files-)?(?:` + oldFilesPrefix + `|` + upgradeCopyPrefix + `)(\d+)$`)

// expiryMarkerName is the marker file that MarkExpirable creates.
const expiryMarkerName = "EXPIRES"

// OldDirectories lists the copies that recoveries and upgrades have kept in the data directory dir.
func OldDirectories(dir string) (list []OldDirectory, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if parts := oldDirectoryPattern.FindStringSubmatch(e.Name()); parts != nil && e.IsDir() {
			path := filepath.Join(dir, e.Name())
			epoch, badEpoch := strconv.ParseInt(parts[1], 10, 64)
			_, unmarked := os.Lstat(filepath.Join(path, expiryMarkerName))
			list = append(list, OldDirectory{path, time.UnixMilli(epoch), badEpoch == nil && unmarked == nil})
		}
	}
	return list, err
}

// MarkExpirable marks the directory that ReplaceHome has returned as safe to delete, because the new cluster has all of
// its data.
func MarkExpirable(kept string) error {
	const text = "The recovered cluster has all the data in this directory, so the server deletes it together with " +
		"the backups of its time. Without this file, the directory is kept.\n"
	path := filepath.Join(kept, expiryMarkerName)
	if err := datadir.ReplaceFile(path, []byte(text)); err != nil {
		return err
	}
	return datadir.GiveToOwner(filepath.Dir(kept), path)
}

// RemoveAbandonedRecovery removes the work directory of a ReplaceHome that was killed before it moved any file. The
// next ReplaceHome would remove it too.
func RemoveAbandonedRecovery(dir string) error {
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

// Erasure doesn't reach the data directory of a removed server, and the cluster can't see whether it still exists. The
// status therefore names each removed server until an operator confirms on any member that its data was deleted.

// deletedServersName is the file that lists the servers whose deletion was confirmed on this one.
const deletedServersName = "deleted-servers.json"

// RemovedServers returns the former members, as far as this server knows.
func (h *Home) RemovedServers() []raft.ID { return h.RemovedIn(h.Configuration()) }

// RemovedIn returns the former members according to c. It skips the IDs between those of the founders, which no server
// of this cluster ever had.
func (h *Home) RemovedIn(c *raft.Members) (ids []raft.ID) {
	founders := h.Voters()
	for id := raft.ID(1); id < c.Next; id++ {
		wasMember := slices.Contains(founders, id) || id > slices.Max(founders)
		if wasMember && c.Removed(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// ConfirmDeleted records in the data directory dir that the data of the given removed servers was deleted. The server
// in dir may be running.
func ConfirmDeleted(dir string, ids []raft.ID) error {
	all, _ := ReadDeletedServers(dir) // a corrupt list is replaced, so the status asks for those confirmations again
	all = append(all, ids...)
	slices.Sort(all)
	text, _ := json.Marshal(slices.Compact(all)) // can't fail for this type
	path := filepath.Join(dir, deletedServersName)
	if err := datadir.ReplaceFile(path, append(text, '\n')); err != nil {
		return fmt.Errorf("save the list of deleted servers: %w", err)
	}
	return datadir.GiveToOwner(dir, path)
}

// ReadDeletedServers returns the servers that were passed to ConfirmDeleted for dir.
func ReadDeletedServers(dir string) (ids []raft.ID, err error) {
	text, err := bounded.ReadFile(filepath.Join(dir, deletedServersName), bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &ids)
	}
	if err != nil {
		return nil, err
	}
	return ids, nil
}
