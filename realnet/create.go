package realnet

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"parley/internal/disk"
	"parley/internal/durable"
	"parley/internal/mailconfig"
	"parley/internal/openid"
	"parley/realnet/internal/attachments"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/filelock"
)

// ErrExists says that a directory to be made has something in it.
var ErrExists = errors.New("there is data already")

// draftName is the directory in which a server's files are made. node.json leaves it last, and with that they count. So
// as long as it is there, no server has ever run with them, and they can be made again.
const draftName = ".init"

// hadCopiesName is a mark in the draft that it was made with copies of people's files.
const hadCopiesName = "had-files"

// fillingName is a mark in a folder of files that the operator has prepared: it was empty, and a draft is filling it.
// The draft has only a link to such a folder, which may be on another disk.
const fillingName = ".init"

// CreateHome makes a server's files in dir: all of them, or none. A directory that is there, a link to one or a mount
// point stays what it is, and so does an empty folder of files in it. makeStore makes the empty store; nil is the one
// that OpenServer opens.
func CreateHome(dir string, h Home, makeStore func(dir string, h *Home) error) (err error) {
	if makeStore == nil {
		makeStore = createStore
	}
	if h.Address(h.ID) == "" {
		return fmt.Errorf("%s is not a member of cluster %s: members are %s", NodeName(h.ID), h.Name, h.memberList())
	}
	dir = filepath.Clean(dir)
	made, err := makeDir(dir)
	defer func() {
		if err != nil {
			for _, dir := range slices.Backward(made) {
				err = errors.Join(err, os.Remove(dir))
			}
		}
	}()
	if err != nil {
		return err
	}
	lock, err := filelock.LockDir(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := errors.Join(clearDraft(dir), mustBeEmpty(dir)); err != nil {
		return err
	}
	if err := fill(dir, &h, makeStore); err != nil {
		_ = os.Rename(filepath.Join(dir, homeName), filepath.Join(dir, draftName, homeName)) // if it came that far
		return errors.Join(err, clearDraft(dir))
	}
	return nil
}

// makeDir makes dir and what is missing above it, and says what it has made, even if it fails.
func makeDir(dir string) (made []string, err error) {
	switch info, err := os.Stat(dir); {
	case err == nil && !info.IsDir():
		return nil, fmt.Errorf("%s is a file, not a directory", dir)
	case err == nil || (!errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR)):
		// of which a parent tells more
		return nil, err
	}
	if to, err := os.Readlink(dir); err == nil {
		return nil, fmt.Errorf("%s is a link to %s, which is not there: is its disk mounted?", dir, to)
	}
	parent := filepath.Dir(dir)
	if made, err = makeDir(parent); err != nil {
		return made, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return made, err
	}
	return append(made, dir), durable.SyncDir(parent)
}

// clearDraft removes what is left of an attempt that did not finish.
func clearDraft(dir string) error {
	draft := filepath.Join(dir, draftName)
	_, begun := os.Lstat(filepath.Join(draft, homeName))
	_, made := os.Lstat(filepath.Join(dir, homeName))
	if begun == nil && errors.Is(made, fs.ErrNotExist) { // the store and the files of a backup may have left already
		if err := errors.Join(os.RemoveAll(datadir.StorePath(dir)), removeDraftsCopies(dir)); err != nil {
			return err
		}
	}
	if errors.Is(made, fs.ErrNotExist) {
		if err := emptyPreparedFiles(dir); err != nil {
			return err
		}
	}
	return os.RemoveAll(draft)
}

// emptyPreparedFiles empties a prepared folder of files again, but only if both it and the draft say that
// the draft was filling it.
func emptyPreparedFiles(dir string) error {
	folder := datadir.FilesPath(dir)
	if _, err := os.Readlink(datadir.FilesPath(filepath.Join(dir, draftName))); err != nil ||
		lacks(folder, fillingName) {
		return nil
	}
	entries, err := os.ReadDir(folder)
	for _, e := range entries {
		if e.Name() != datadir.LostAndFound && e.Name() != fillingName {
			err = errors.Join(err, os.RemoveAll(filepath.Join(folder, e.Name())))
		}
	}
	if err != nil {
		return err
	}
	return os.Remove(filepath.Join(folder, fillingName))
}

// usePreparedFiles lets the draft put its copies straight into the empty folder of files in dir.
func usePreparedFiles(dir string) error {
	draft := filepath.Join(dir, draftName)
	notLinked := os.Symlink(filepath.Join("..", datadir.FilesName), datadir.FilesPath(draft))
	if err := errors.Join(notLinked, durable.SyncDir(draft), durable.SyncDir(dir)); err != nil {
		return err
	}
	mark, err := os.OpenFile(filepath.Join(datadir.FilesPath(dir), fillingName), os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(mark.Close(), attachments.Claim(disk.System{}, dir))
}

// removeDraftsCopies removes the copies of people's files in dir, but only if they came from the draft.
func removeDraftsCopies(dir string) error {
	if lacks(dir, draftName, hadCopiesName) || !lacks(dir, draftName, datadir.FilesName) {
		return nil
	}
	return os.RemoveAll(datadir.FilesPath(dir))
}

// bucketKeyName is the file in which operators put the key for buckets, often before they make the server.
const bucketKeyName = "bucket-credentials"

// foundingName is the file that parleyd found keeps until the directory holds a server.
const foundingName = "founding.json"

// comesBeforeServer is true of lost+found, the secrets for SSO, email and buckets, and the files of a join or a
// founding that has not finished.
func comesBeforeServer(name string) bool {
	isSecret := name == bucketKeyName || name == openid.SecretFile || name == mailconfig.PasswordFile
	isUnfinished := strings.HasPrefix(name, joinKeyName) || strings.HasPrefix(name, foundingName)
	return name == datadir.LostAndFound || isSecret || isUnfinished
}

// mustBeEmpty allows an empty folder of files, and what comes before a server.
func mustBeEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Name() == datadir.FilesName && !e.Type().IsRegular() {
			if err := mustHaveNoFiles(datadir.FilesPath(dir)); err != nil {
				return err
			}
		} else if !comesBeforeServer(e.Name()) {
			return fmt.Errorf("%s: %w: %s", dir, ErrExists, e.Name())
		}
	}
	return nil
}

func mustHaveNoFiles(folder string) error {
	entries, err := os.ReadDir(folder)
	if to, notLink := os.Readlink(folder); notLink == nil && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is a link to %s, which is not there: is its disk mounted?", folder, to)
	}
	for _, e := range entries {
		if e.Name() != datadir.LostAndFound {
			return fmt.Errorf("%s: %w: %s", folder, ErrExists, e.Name())
		}
	}
	return err
}

// fill makes a server's files in the draft, and puts them into their place.
func fill(dir string, h *Home, makeStore func(dir string, h *Home) error) error {
	draft := filepath.Join(dir, draftName)
	if err := os.Mkdir(draft, 0o700); err != nil {
		return err
	}
	moved := []string{datadir.StoreName, datadir.FilesName, homeName}
	prepared := !lacks(dir, datadir.FilesName)
	if prepared {
		if err := usePreparedFiles(dir); err != nil {
			return err
		}
		moved = []string{datadir.StoreName, homeName}
	}
	if err := makeStore(datadir.StorePath(draft), h); err != nil {
		return fmt.Errorf("make the store: %w", err)
	}
	if !prepared && !lacks(draft, datadir.FilesName) {
		if err := datadir.ReplaceFile(filepath.Join(draft, hadCopiesName), nil); err != nil {
			return err
		}
	}
	if err := writeHome(filepath.Join(draft, homeName), h); err != nil {
		return err
	}
	if err := errors.Join(
		datadir.GiveToOwner(dir, draft), datadir.GiveToOwner(dir, datadir.FilesPath(dir)),
	); err != nil {
		return err
	}
	for _, name := range moved {
		err := os.Rename(filepath.Join(draft, name), filepath.Join(dir, name))
		// Who makes the store may keep it elsewhere, and only a restore brings files.
		if err != nil && !(name != homeName && errors.Is(err, fs.ErrNotExist)) {
			return err
		}
		if err := durable.SyncDir(dir); err != nil {
			return err
		}
	}
	// These are in nobody's way.
	_ = os.Remove(filepath.Join(datadir.FilesPath(dir), fillingName))
	_ = os.RemoveAll(draft)
	return nil
}

func writeHome(path string, h *Home) error {
	text, err := json.MarshalIndent(homeFile{NodeName(h.ID), h.Listen, h.file(), h.joined}, "", "  ")
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(append(text, '\n'))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}

// NotOurs names what keeps this user from running a server in dir: a file that belongs to somebody else, with the name
// of its owner, and ours. Nothing, if there is none.
func NotOurs(dir string) (path, owner, us string) { return datadir.NotOurs(dir) }
