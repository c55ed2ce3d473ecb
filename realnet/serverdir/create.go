package serverdir

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/auth/openid"
	"parley/internal/server/mailconfig"
	"parley/internal/sys/disk"
	"parley/internal/sys/durable"
	"parley/realnet/internal/attachments"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/filelock"
	"parley/realnet/wire"
)

// This file creates a data directory atomically. The directory may be a mount point, so it can't be renamed into place.
// Instead, its contents are built in a staging subdirectory and moved up one by one, with node.json last as the commit
// point. The next attempt cleans up after an interrupted one.

// ErrExists means that the directory for a new server is not empty.
var ErrExists = errors.New("is not empty")

// draftName is the staging subdirectory in which a new server's files are built. Moving node.json out of it commits
// them. While node.json is still there, no server has used the files, so they can safely be recreated.
const draftName = ".init"

// filesMarkerName is a marker file in the staging directory of a new server. It records that the staged files include
// attachments.
const filesMarkerName = "had-files"

// fillingMarkerName is a marker file in an attachments folder that the operator has prepared. It records that the
// folder was empty and that the creation of a server is filling it. The folder may be on another disk, so the staging
// directory only has a symlink to it.
const fillingMarkerName = ".init"

// CreateHome creates a server's files in dir, either all of them or none. An existing directory, symlink or mount point
// is kept, as is an empty attachments folder inside it. makeStore creates the empty store. If it is nil, CreateHome
// creates the default store that realnet.OpenServer opens.
func CreateHome(dir string, h Home, makeStore func(dir string, h *Home) error) (err error) {
	if makeStore == nil {
		makeStore = createStore
	}
	if h.Address(h.ID) == "" {
		return fmt.Errorf("%s is not one of the cluster's servers (%s). Pass one of those names with --name",
			NodeName(h.ID), h.memberList())
	}
	dir = filepath.Clean(dir)
	made, err := makeDirAll(dir)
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
	if err := errors.Join(removeStagedFiles(dir), checkDirEmpty(dir)); err != nil {
		return err
	}
	if err := stageAndCommit(dir, &h, makeStore); err != nil {
		// Undo the commit, in case node.json was already moved.
		_ = os.Rename(filepath.Join(dir, homeName), filepath.Join(dir, draftName, homeName))
		return errors.Join(err, removeStagedFiles(dir))
	}
	return nil
}

// makeDirAll creates dir and any missing parents. It returns the directories that it created, even on failure.
func makeDirAll(dir string) (made []string, err error) {
	switch info, err := os.Stat(dir); {
	case err == nil && !info.IsDir():
		return nil, fmt.Errorf("%s is a file, not a directory", dir)
	case err == nil || (!errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR)):
		// ENOTDIR is excluded above because checking the parent produces a more precise error.
		return nil, err
	}
	if to, err := os.Readlink(dir); err == nil {
		return nil, fmt.Errorf("%s is a symbolic link to %s, which doesn't exist. Check that its disk is mounted", dir, to)
	}
	parent := filepath.Dir(dir)
	if made, err = makeDirAll(parent); err != nil {
		return made, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return made, err
	}
	return append(made, dir), durable.SyncDir(parent)
}

// removeStagedFiles removes the files left by an interrupted attempt to create the data directory.
func removeStagedFiles(dir string) error {
	draft := filepath.Join(dir, draftName)
	_, begun := os.Lstat(filepath.Join(draft, homeName))
	_, made := os.Lstat(filepath.Join(dir, homeName))
	// The store and a backup's attachments may already have been moved out of the staging directory.
	if begun == nil && errors.Is(made, fs.ErrNotExist) {
		if err := errors.Join(os.RemoveAll(datadir.StorePath(dir)), removeStagedAttachments(dir)); err != nil {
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

// emptyPreparedFiles empties an attachments folder that the operator created in advance. It does so only if the
// folder's marker file and the staging directory's symlink both show that an interrupted attempt was filling it.
func emptyPreparedFiles(dir string) error {
	folder := datadir.FilesPath(dir)
	if _, err := os.Readlink(datadir.FilesPath(filepath.Join(dir, draftName))); err != nil ||
		isMissing(folder, fillingMarkerName) {
		return nil
	}
	entries, err := os.ReadDir(folder)
	for _, e := range entries {
		if e.Name() != datadir.LostAndFound && e.Name() != fillingMarkerName {
			err = errors.Join(err, os.RemoveAll(filepath.Join(folder, e.Name())))
		}
	}
	if err != nil {
		return err
	}
	return os.Remove(filepath.Join(folder, fillingMarkerName))
}

// usePreparedFiles symlinks the staging directory to the empty attachments folder that the operator created in dir, so
// that attachments are written there directly.
func usePreparedFiles(dir string) error {
	draft := filepath.Join(dir, draftName)
	notLinked := os.Symlink(filepath.Join("..", datadir.FilesName), datadir.FilesPath(draft))
	if err := errors.Join(notLinked, durable.SyncDir(draft), durable.SyncDir(dir)); err != nil {
		return err
	}
	mark, err := os.OpenFile(filepath.Join(datadir.FilesPath(dir), fillingMarkerName), os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(mark.Close(), attachments.RecordOwner(disk.System{}, dir))
}

// removeStagedAttachments removes the attachments folder in dir, but only if it was moved there from the staging
// directory.
func removeStagedAttachments(dir string) error {
	if isMissing(dir, draftName, filesMarkerName) || !isMissing(dir, draftName, datadir.FilesName) {
		return nil
	}
	return os.RemoveAll(datadir.FilesPath(dir))
}

// bucketKeyName is the file for bucket credentials. Operators often create it before they create the server.
const bucketKeyName = "bucket-credentials"

// bootstrapStateName is the file in which `parleyd found` keeps its bootstrap state until the server has been created.
const bootstrapStateName = "founding.json"

// isAllowedBeforeCreation reports whether a file may exist in a directory that has no server yet: lost+found, the
// secrets for SSO, email and buckets, and the files of an unfinished join or founding.
func isAllowedBeforeCreation(name string) bool {
	isSecret := name == bucketKeyName || name == openid.SecretFile || name == mailconfig.PasswordFile
	isUnfinished := strings.HasPrefix(name, joinKeyName) || strings.HasPrefix(name, bootstrapStateName)
	return name == datadir.LostAndFound || isSecret || isUnfinished
}

// checkDirEmpty returns ErrExists unless dir contains only an empty attachments folder and files that
// isAllowedBeforeCreation allows.
func checkDirEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Name() == datadir.FilesName && !e.Type().IsRegular() {
			if err := checkFolderEmpty(datadir.FilesPath(dir)); err != nil {
				return err
			}
		} else if !isAllowedBeforeCreation(e.Name()) {
			return fmt.Errorf("%s %w: it contains %s", dir, ErrExists, e.Name())
		}
	}
	return nil
}

func checkFolderEmpty(folder string) error {
	entries, err := os.ReadDir(folder)
	if to, notLink := os.Readlink(folder); notLink == nil && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is a symbolic link to %s, which doesn't exist. Check that its disk is mounted", folder, to)
	}
	for _, e := range entries {
		if e.Name() != datadir.LostAndFound {
			return fmt.Errorf("%s %w: it contains %s", folder, ErrExists, e.Name())
		}
	}
	return err
}

// stageAndCommit builds a server's files in the staging directory and then moves them into dir.
func stageAndCommit(dir string, h *Home, makeStore func(dir string, h *Home) error) error {
	draft := filepath.Join(dir, draftName)
	if err := os.Mkdir(draft, 0o700); err != nil {
		return err
	}
	moved := []string{datadir.StoreName, datadir.FilesName, homeName}
	prepared := !isMissing(dir, datadir.FilesName)
	if prepared {
		if err := usePreparedFiles(dir); err != nil {
			return err
		}
		moved = []string{datadir.StoreName, homeName}
	}
	if err := makeStore(datadir.StorePath(draft), h); err != nil {
		return fmt.Errorf("make the store: %w", err)
	}
	if !prepared && !isMissing(draft, datadir.FilesName) {
		if err := datadir.ReplaceFile(filepath.Join(draft, filesMarkerName), nil); err != nil {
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
		// Only node.json is required. A custom makeStore may keep the store elsewhere, and only a restore has
		// attachments.
		if err != nil && !(name != homeName && errors.Is(err, fs.ErrNotExist)) {
			return err
		}
		if err := durable.SyncDir(dir); err != nil {
			return err
		}
	}
	// These temporary files are harmless, so errors are ignored.
	_ = os.Remove(filepath.Join(datadir.FilesPath(dir), fillingMarkerName))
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

// FirstInvite returns the code of the initial invite of a cluster founded with InviteOnly. It returns nil for other
// clusters, and for a restored cluster, which has the invites from its backup.
func (b *Birth) FirstInvite() []byte {
	if !b.Settings.InviteOnly || b.Backup != "" {
		return nil
	}
	mac := hmac.New(sha256.New, b.Secret)
	mac.Write([]byte("parley first invite\n"))
	return mac.Sum(nil)[:wire.InviteLen]
}

// Genesis returns the initial rows of every founding server's store.
func (b *Birth) Genesis() []row.Row {
	if code := b.FirstInvite(); code != nil {
		return chat.GenesisWithInvite(b.Settings, wire.HashInvite(code))
	}
	return store.Genesis(b.Settings)
}
