package serverdir

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/internal/sys/durable"
	"parley/realnet/internal/datadir"
	"parley/realnet/sqlite"
)

// This file copies a data directory before an upgrade that older versions can't undo.
//
// The copy is a data directory that the old version's `parleyd backup create` can read. It shares the attachments,
// which the upgrade doesn't change. Purges don't reach it, so it is reported and expires like the other OldDirectories.

const (
	upgradeCopyPrefix      = "before-upgrade-"
	upgradeCopyStagingName = ".before-upgrade"
)

// CopyBeforeUpgrade copies the data directory dir into a subdirectory, and returns its path. The copy replaces any
// earlier one. The store must be closed. It fails if it would leave fewer than keepFree bytes on the disk.
func CopyBeforeUpgrade(dir string, keepFree, dateMs int64) (path string, err error) {
	draft := filepath.Join(dir, upgradeCopyStagingName)
	if err := os.RemoveAll(draft); err != nil {
		return "", err
	}
	store := datadir.StorePath(dir)
	needed := sqlite.DatabaseSize(store) + sqlite.WALSize(store) + keepFree
	if free, _, err := (disk.System{}).Space(dir); err == nil && free < needed {
		return "", fmt.Errorf("it needs %d MiB of disk space, and %d MiB are free", needed>>20, free>>20)
	}
	earlier, _ := OldDirectories(dir) // on error, they stay until they expire
	path = filepath.Join(dir, fmt.Sprint(upgradeCopyPrefix, dateMs))
	if err = fillUpgradeCopy(dir, draft); err == nil {
		err = os.Rename(draft, path)
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(draft))
	}
	if err := durable.SyncDir(dir); err != nil {
		return "", err
	}
	for _, d := range earlier {
		if d.Expires && strings.HasPrefix(filepath.Base(d.Path), upgradeCopyPrefix) {
			_ = os.RemoveAll(d.Path) // otherwise it stays until it expires
		}
	}
	return path, nil
}

// fillUpgradeCopy durably copies the store and the server's small files from dir into the new directory to.
func fillUpgradeCopy(dir, to string) error {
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
	return datadir.ReplaceFile(filepath.Join(to, expiryMarkerName), []byte(note))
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
