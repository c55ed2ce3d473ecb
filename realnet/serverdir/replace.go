package serverdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"parley/internal/sys/adminsocket"
	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/filelock"
	"parley/realnet/internal/lastcontact"
	"parley/realnet/internal/pages"
	"parley/realnet/internal/succession"
)

// This file replaces the contents of a data directory in a crash-safe way, for `parleyd recover`. The directory may be
// a mount point and can't be renamed, so the files are swapped inside it:
//
//  1. The new files are created in DIR/.recover/new.
//  2. The old files move to DIR/.recover/old, node.json first. From then on no server can start, and the replacement
//     can only be rolled forward.
//  3. DIR/.recover/old is renamed to DIR/before-recover-EPOCH.
//  4. The new files move to DIR, node.json last.
const (
	recoveryWorkDirName = ".recover"
	oldFilesPrefix      = "before-recover-"
)

// ReplaceHome replaces the stopped server in dir with a new one that has the same key, and returns the directory in
// which the old files are kept.
//
// create must create the new data directory at next, and may use scratch for temporary files. It calls hold after it
// has read the old store, to prevent the old server from starting. After a crash, calling ReplaceHome again completes
// the replacement, or starts over if no file had been moved.
func ReplaceHome(dir string, create func(next, scratch string, hold func() error) error) (kept string, err error) {
	lock, err := filelock.LockDir(dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	work := filepath.Join(dir, recoveryWorkDirName)
	if !halfReplaced(dir) {
		var held *filelock.Lock
		defer func() {
			if held != nil {
				_ = held.Close()
			}
		}()
		hold := func() (err error) {
			held, err = lockStore(dir)
			return err
		}
		if err := buildReplacement(dir, work, func(next string) error { return create(next, work, hold) }); err != nil {
			return "", errors.Join(err, os.RemoveAll(work))
		}
	}
	kept, moves, err := remainingMoves(dir)
	for _, m := range moves {
		if err == nil {
			err = m.renameDurably()
		}
	}
	if err != nil {
		return "", fmt.Errorf("replace the files in %s: %w", dir, err)
	}
	return kept, os.RemoveAll(work)
}

// halfReplaced reports whether ReplaceHome was interrupted after it began to move files.
func halfReplaced(dir string) bool {
	return (isMissing(dir, homeName) && !isMissing(dir, recoveryWorkDirName, "new", homeName)) ||
		!isMissing(dir, recoveryWorkDirName, "old", homeName)
}

func isMissing(path ...string) bool {
	_, err := os.Lstat(filepath.Join(path...))
	return errors.Is(err, fs.ErrNotExist)
}

// lockStore acquires the file lock of the store in dir. It fails if a server is running there.
func lockStore(dir string) (*filelock.Lock, error) {
	lock, err := filelock.Open(filepath.Join(datadir.StorePath(dir), "LOCK"))
	if err != nil {
		return nil, err
	}
	if free, err := lock.TryLock(); err != nil || !free {
		return nil, errors.Join(err, fmt.Errorf("%s is in use: stop its server", dir), lock.Close())
	}
	return lock, nil
}

// buildReplacement builds the replacement data directory in work/new, and copies the server's private key into it. This
// is step 1 of ReplaceHome.
func buildReplacement(dir, work string, create func(next string) error) error {
	if _, err := LoadHome(dir); err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(work), os.MkdirAll(filepath.Join(work, "old"), 0o700)); err != nil {
		return err
	}
	if isStoreOnOtherMount(dir) {
		return fmt.Errorf("%s is a link or a mount point, and cannot be moved: use parleyd backup create FILE --data DIR, "+
			"then parleyd backup restore FILE --name n1 --peers n1=HOST:PORT --data NEW_DIR", datadir.StorePath(dir))
	}
	next := filepath.Join(work, "new")
	if err := create(next); err != nil {
		return err
	}
	if !isMissing(next, datadir.FilesName) && !isMissing(dir, datadir.FilesName) {
		return fmt.Errorf("%s would overwrite %s", datadir.FilesPath(next), datadir.FilesPath(dir))
	}
	key, err := bounded.ReadFile(filepath.Join(dir, keyName), bounded.Record)
	if err == nil {
		err = datadir.ReplaceFile(filepath.Join(next, keyName), key)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the first release had no keys
		return err
	}
	return errors.Join(MakeKey(next), datadir.GiveToOwner(dir, work), durable.SyncDir(work), durable.SyncDir(dir))
}

// isStoreOnOtherMount reports whether the store is a symlink or is on a different file system from dir.
func isStoreOnOtherMount(dir string) bool {
	if _, err := os.Readlink(datadir.StorePath(dir)); err == nil {
		return true
	}
	// Try to rename a file that doesn't exist. The kernel checks for a cross-device rename before it looks up the file.
	return errors.Is(os.Rename(filepath.Join(datadir.StorePath(dir), recoveryWorkDirName),
		filepath.Join(dir, recoveryWorkDirName, "none")), syscall.EXDEV)
}

// fileMove is a durable rename that never overwrites its target.
type fileMove struct{ from, to string }

func (m fileMove) renameDurably() error {
	if !isMissing(m.to) {
		return fmt.Errorf("%s is in the way of %s", m.to, m.from)
	}
	if err := os.Rename(m.from, m.to); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(filepath.Dir(m.to)), durable.SyncDir(filepath.Dir(m.from)))
}

// remainingMoves returns the renames that are still needed to move the old server's files aside and the new ones into
// dir. kept is the directory for the old files.
func remainingMoves(dir string) (kept string, moves []fileMove, err error) {
	old := filepath.Join(dir, recoveryWorkDirName, "old")
	next := filepath.Join(dir, recoveryWorkDirName, "new")
	h, err := LoadHome(next)
	if err != nil {
		return "", nil, err
	}
	kept = filepath.Join(dir, fmt.Sprint(oldFilesPrefix, h.Epoch))
	if !isMissing(old) {
		if !isMissing(dir, homeName) {
			moves = append(moves, fileMove{filepath.Join(dir, homeName), filepath.Join(old, homeName)})
		}
		if moves, err = appendMoves(moves, dir, old, func(name string) bool {
			return slices.Contains(serverFiles, name) || !isMissing(next, name)
		}); err != nil {
			return "", nil, err
		}
		moves = append(moves, fileMove{old, kept})
	}
	moves, err = appendMoves(moves, next, dir, func(string) bool { return true })
	return kept, append(moves, fileMove{filepath.Join(next, homeName), filepath.Join(dir, homeName)}), err
}

// serverFiles lists the files that a server creates in its directory, which a recovery moves aside. Other files belong
// to the operator and stay. Attachments stay too: the new server needs them, and their names contain their hashes.
var serverFiles = []string{
	keyName, keysName, rosterName, deletedServersName,
	datadir.StoreName, datadir.LivesName, datadir.RestoredName, datadir.SearchName, datadir.BallastName,
	datadir.WitnessName, datadir.AbsentName, datadir.DNSCacheName, datadir.StartsName, datadir.VersionName,
	adminsocket.Name, lastcontact.Name, pages.Name, succession.RecordName,
}

// appendMoves appends a move for each file in from that chosen selects, except node.json.
func appendMoves(moves []fileMove, from, to string, chosen func(name string) bool) ([]fileMove, error) {
	entries, err := os.ReadDir(from)
	for _, e := range entries {
		if name := e.Name(); name != homeName && chosen(name) {
			moves = append(moves, fileMove{filepath.Join(from, name), filepath.Join(to, name)})
		}
	}
	return moves, err
}
