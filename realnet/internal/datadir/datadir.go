// Package datadir names the files in a server's data directory, and writes them durably with the same owner as the
// directory.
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

// These are the files that a running server maintains for itself.
const (
	// LivesName records a random ID for each start of the server, from which peers can tell that it was rolled back.
	LivesName = "lives"
	// WitnessName records the latest state in which this server has seen each peer.
	WitnessName = "seen.json"
	// RestoredName exists once a peer has proved that the directory was rolled back. The server then refuses to start.
	RestoredName = "RESTORED"
	// BallastName reserves disk space, which the server releases when the disk is full.
	BallastName = "ballast"
	// SearchName is the directory of the search index.
	SearchName = "search"
	// AbsentName lists the silent voters that this server has promised to ignore, because that promise outlasts a
	// restart. See core/replica/internal/logsurvey.
	AbsentName = "absent.json"
	// DNSCacheName has the last known IP addresses of the members' host names.
	DNSCacheName = "dns-cache.json"
	// StartsName lists the server's start times since its last clean exit.
	StartsName = "starts.json"
	// VersionName records since when the server has supported its newest feature level.
	VersionName = "version.json"
)

// ChoicesName is the file in which release 0.9 recorded the settings that an operator chose on this server below
// feature level 13. It is only read.
const ChoicesName = "chosen-settings.json"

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
