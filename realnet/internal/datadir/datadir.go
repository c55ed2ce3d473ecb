// Package datadir writes files durably in a server's data directory, with the same owner as the directory.
package datadir

import (
	"path/filepath"

	"parley/internal/sys/disk"
	"parley/internal/sys/durable"
)

// StoreName is the name of the store's directory, which may be a symbolic link to another disk.
const StoreName = "store"

// StorePath returns the store's directory within the data directory dir.
func StorePath(dir string) string { return filepath.Join(dir, StoreName) }

// FilesName is the name of the attachment directory (see package blob), which may be a symbolic link to another disk.
const FilesName = "files"

// FilesPath returns the attachment directory within the data directory dir.
func FilesPath(dir string) string { return filepath.Join(dir, FilesName) }

// LostAndFound is the directory that some file systems create in their root. It belongs to root and is not part of a
// server's data.
const LostAndFound = "lost+found"

// ReplaceFile is like durable.Replace, but gives the file the same owner as its directory.
func ReplaceFile(path string, text []byte) error { return ReplaceFileOn(disk.System{}, path, text) }

// ReplaceFileOn is like ReplaceFile, but accesses files through d.
func ReplaceFileOn(d disk.Disk, path string, text []byte) error {
	return durable.ReplaceOn(d, path, func(draft disk.File, name string) error {
		InheritOwner(name)
		_, err := draft.WriteAt(text, 0)
		return err
	})
}
