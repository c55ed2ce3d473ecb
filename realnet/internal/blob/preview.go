package blob

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
)

// Previews can be regenerated, so they are not synced. Each preview file ends with the SHA-256 of its data, to detect
// corruption caused by a crash or by the disk.

func (s *Store) previewDir(id uint64) string {
	return filepath.Join(s.dir, previewsName, shardName(id))
}

func (s *Store) previewPath(key chat.FileKey, kind string) string {
	return filepath.Join(s.previewDir(uint64(key.ID)), key.String()+"."+kind)
}

// Preview returns the data that PutPreview stored. It returns fs.ErrNotExist if the preview is missing or corrupt.
func (s *Store) Preview(key chat.FileKey, kind string) ([]byte, error) {
	defer s.BeginRead()()
	all, err := disk.ReadFile(s.disk, s.previewPath(key, kind), bounded.Record)
	if err != nil {
		return nil, err
	}
	data := all[:max(0, len(all)-sha256.Size)]
	if sum := sha256.Sum256(data); !bytes.Equal(sum[:], all[len(data):]) {
		return nil, fs.ErrNotExist
	}
	return data, nil
}

// PutPreview stores a preview, which lasts until the file is removed. kind becomes part of the path, so it must
// contain only letters and digits and must never come from a client.
func (s *Store) PutPreview(key chat.FileKey, kind string, data []byte) error {
	path := s.previewPath(key, kind)
	if err := s.makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	d, err := s.newTempFile()
	if err != nil {
		return err
	}
	defer d.Discard()
	defer s.IO.Begin()()
	sum := sha256.Sum256(data)
	if _, err := d.file.WriteAt(append(data[:len(data):len(data)], sum[:]...), 0); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := s.disk.Stat(s.Path(key)); err != nil { // the copy was removed in the meantime
		return err
	}
	return s.disk.Rename(d.path, path)
}

func (s *Store) removePreviews(key chat.FileKey) error {
	dir, prefix := filepath.Split(s.previewPath(key, ""))
	names, err := s.disk.Names(dir) // the directory usually doesn't exist
	err = ignoreMissing(err)
	for _, name := range names {
		if strings.HasPrefix(name, prefix) {
			err = errors.Join(err, ignoreMissing(s.disk.Remove(filepath.Join(dir, name))))
		}
	}
	return err
}

// removeStrayPreviews removes a file's previews if the store has no copy of the file. The replica requests the removal
// only of copies that it knows about, so such previews would otherwise outlive their file. RemoveDeferred retries after
// a failure.
func (s *Store) removeStrayPreviews(key chat.FileKey) {
	defer s.IO.Begin()()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.exists(s.Path(key)) && s.removePreviews(key) != nil {
		s.uncleanedDirs.Store(s.previewDir(uint64(key.ID)), true)
	}
}
