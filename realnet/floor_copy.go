package realnet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/internal/sys/durable"
	"parley/realnet/internal/datadir"
	"parley/realnet/sqlite"
)

// A server raises old data to chat.FloorLevel as soon as it has a majority, after which the version that wrote the data
// can't open it. Each server therefore first copies its data directory, if it has the space. It takes the copy before
// it connects to any peer, so the copy contains the whole log and nothing that this version has added.
//
// The copy is a data directory that the old version's `parleyd backup create` can read. It shares the attachments,
// which the raise doesn't change. Purges don't reach it, so it is reported and expires like the other OldDirectories.

const (
	floorCopyPrefix = "before-upgrade-"
	floorCopyDraft  = ".before-upgrade"
)

// needsCopyBeforeFloor reports whether the store holds intact data that an older version has served.
func (s *Server) needsCopyBeforeFloor(rec *store.Recovered) bool {
	if _, isSQLite := s.store.(*sqlite.Store); !isSQLite || s.cfg.Disk != nil {
		return false
	}
	if rec.Verdict != store.Clean || rec.Condemned {
		return false
	}
	level := chat.StoredLevel(rec.Hot)
	hasData := rec.Raft.Compact.Index > 0
	for _, e := range rec.Raft.Entries {
		if e.Kind != raft.Noop && len(e.Data) > 0 {
			level = max(level, e.Data[0])
			hasData = true
		}
	}
	isNewOrRestored := rec.Boot <= 1
	return hasData && !isNewOrRestored && level < chat.FloorLevel
}

// copyAndRecover closes the store, which can't be copied while it is open, takes the copy and starts recover again. A
// failed copy doesn't keep the server from starting.
func (s *Server) copyAndRecover() error {
	if err := s.store.Close(); err != nil {
		return fmt.Errorf("close the store to copy it: %w", err)
	}
	s.isCopiedBeforeFloor = true
	s.log.Info("this data is from an old version, so the server accepts clients only after a leader with this "+
		"version has raised the feature level", "to", chat.FloorLevel)
	path, err := s.copyDataDirectory()
	if err != nil {
		s.log.Warn("cannot keep a copy of the old data, so only an earlier backup can undo this upgrade", "err", err)
	} else {
		s.log.Info("kept a copy of the old data, because older versions cannot open it after this upgrade", "copy", path)
	}
	return s.recover()
}

// copyDataDirectory returns the path of the new copy, which replaces that of an earlier start.
func (s *Server) copyDataDirectory() (path string, err error) {
	dir := s.cfg.Dir
	draft := filepath.Join(dir, floorCopyDraft)
	if err := os.RemoveAll(draft); err != nil {
		return "", err
	}
	store := datadir.StorePath(dir)
	// The server must still have room for its ballast and for new messages.
	needed := sqlite.DatabaseSize(store) + sqlite.WALSize(store) + s.space.missing.Load() + 2*s.space.soft
	if free, _, err := s.cfg.disk().Space(dir); err == nil && free < needed {
		return "", fmt.Errorf("it needs %d MiB of disk space, and %d MiB are free", needed>>20, free>>20)
	}
	earlier, _ := OldDirectories(dir) // on error, they stay until they expire
	path = filepath.Join(dir, fmt.Sprint(floorCopyPrefix, s.cfg.WallDate()))
	if err = fillFloorCopy(dir, draft); err == nil {
		err = os.Rename(draft, path)
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(draft))
	}
	if err := durable.SyncDir(dir); err != nil {
		return "", err
	}
	for _, d := range earlier {
		if d.Expires && strings.HasPrefix(filepath.Base(d.Path), floorCopyPrefix) {
			_ = os.RemoveAll(d.Path) // otherwise it stays until it expires
		}
	}
	return path, nil
}

// fillFloorCopy durably copies the store and the server's small files from dir into the new directory to.
func fillFloorCopy(dir, to string) error {
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	if err := sqlite.Copy(context.Background(), datadir.StorePath(dir), datadir.StorePath(to)); err != nil {
		return err
	}
	if err := syncFiles(datadir.StorePath(to)); err != nil {
		return err
	}
	if err := os.Symlink(filepath.Join("..", datadir.FilesName), datadir.FilesPath(to)); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		// A backup needs the key to sign its claim on the old servers, and the credentials to read attachments.
		isNeeded := filepath.Ext(e.Name()) == ".json" || e.Name() == keyName || e.Name() == bucketKeyName
		if err == nil && e.Type().IsRegular() && isNeeded {
			err = copySmallFile(filepath.Join(dir, e.Name()), filepath.Join(to, e.Name()))
		}
	}
	if err != nil {
		return err
	}
	const note = "This directory has the data from before an upgrade. The server deletes it together with the backups " +
		"of its time. To keep the directory, delete this file.\n"
	return datadir.ReplaceFile(filepath.Join(to, expiresName), []byte(note))
}

func copySmallFile(from, to string) error {
	text, err := bounded.ReadFile(from, bounded.Record)
	if err != nil {
		return err
	}
	return datadir.ReplaceFile(to, text)
}

// syncFiles makes a directory and the files in it durable.
func syncFiles(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, disk.System{}.Sync(filepath.Join(dir, e.Name())))
	}
	return errors.Join(err, durable.SyncDir(dir))
}
