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
)

// ErrExists says that a directory to be made has something in it.
var ErrExists = errors.New("there is data already")

// draftName is the directory in which a server's files are made. node.json leaves it last, and with that they count. So
// as long as it is there, no server has ever run with them, and they can be made again.
const draftName = ".init"

// CreateHome makes a server's files in dir: all of them, or none. A directory that is there, a link to one or a mount point
// stays what it is. makeStore makes the empty store; nil is the one that OpenServer opens.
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
	lock, err := lockDir(dir)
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
	case err == nil || !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR): // of which a parent tells more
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
	return append(made, dir), fsyncDir(parent)
}

// clearDraft removes what is left of an attempt that did not finish.
func clearDraft(dir string) error {
	draft := filepath.Join(dir, draftName)
	_, begun := os.Lstat(filepath.Join(draft, homeName))
	_, made := os.Lstat(filepath.Join(dir, homeName))
	if begun == nil && errors.Is(made, fs.ErrNotExist) { // the store may have left already
		if err := os.RemoveAll(homeStore(dir)); err != nil {
			return err
		}
	}
	return os.RemoveAll(draft)
}

// foundName is a directory that file systems have in their root. It is root's, and no part of a server.
const foundName = "lost+found"

// mustBeEmpty allows what a file system has in its root, and the key of a join that did not finish.
func mustBeEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Name() != foundName && !strings.HasPrefix(e.Name(), joinKeyName) {
			return fmt.Errorf("%s: %w: %s", dir, ErrExists, e.Name())
		}
	}
	return nil
}

// fill makes a server's files in the draft, and puts them into their place.
func fill(dir string, h *Home, makeStore func(dir string, h *Home) error) error {
	draft := filepath.Join(dir, draftName)
	if err := os.Mkdir(draft, 0o700); err != nil {
		return err
	}
	if err := makeStore(homeStore(draft), h); err != nil {
		return fmt.Errorf("make the store: %w", err)
	}
	if err := writeHome(filepath.Join(draft, homeName), h); err != nil {
		return err
	}
	if err := giveToOwner(dir, draft); err != nil {
		return err
	}
	for _, name := range []string{storeName, homeName} {
		err := os.Rename(filepath.Join(draft, name), filepath.Join(dir, name))
		if err != nil && !(name == storeName && errors.Is(err, fs.ErrNotExist)) { // who makes the store may keep it elsewhere
			return err
		}
		if err := fsyncDir(dir); err != nil {
			return err
		}
	}
	_ = os.Remove(draft) // it is empty, and in nobody's way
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
	return fsyncDir(filepath.Dir(path))
}

// replaceFile gives a file that only its owner may read new content: all of it, or none.
func replaceFile(path string, text []byte) error {
	draft := path + ".new"
	f, err := os.OpenFile(draft, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	inheritOwner(draft)
	_, err = f.Write(text)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(draft, path); err != nil {
		return err
	}
	return fsyncDir(filepath.Dir(path))
}

func fsyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
