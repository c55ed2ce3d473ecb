// Package datadir writes files durably in a server's data directory, with the same owner as the directory.
package datadir

import (
	"path/filepath"

	"parley/internal/disk"
	"parley/internal/durable"
)

// StoreName is the directory of the store. It may be a link to another disk.
const StoreName = "store"

// StorePath is where the server in dir has its store.
func StorePath(dir string) string { return filepath.Join(dir, StoreName) }

// FilesName is the directory of people's files: see package blob. It may be a link to another disk.
const FilesName = "files"

// FilesPath is where the server in dir has its copies of files.
func FilesPath(dir string) string { return filepath.Join(dir, FilesName) }

// LostAndFound is a directory that file systems have in their root. It is root's, and no part of a server.
const LostAndFound = "lost+found"

// ReplaceFile is durable.Replace for a file that must belong to the owner of its directory.
func ReplaceFile(path string, text []byte) error { return ReplaceFileOn(disk.System{}, path, text) }

// ReplaceFileOn is ReplaceFile on a server's disk.
func ReplaceFileOn(d disk.Disk, path string, text []byte) error {
	return durable.ReplaceOn(d, path, func(draft disk.File, name string) error {
		InheritOwner(name)
		_, err := draft.WriteAt(text, 0)
		return err
	})
}
