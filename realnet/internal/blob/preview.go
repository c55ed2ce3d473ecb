package blob

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"parley/core/chat"
	"parley/internal/disk"
)

// A preview can be made again, so it is not synced. It ends with its own SHA-256, which shows what a
// crash or the disk has changed.

func (s *Store) previewPath(key chat.FileKey, kind string) string {
	return filepath.Join(s.dir, previewsName, shardName(uint64(key.ID)), key.String()+"."+kind)
}

// Preview gives what KeepPreview has kept. It fails with fs.ErrNotExist also if that is damaged.
func (s *Store) Preview(key chat.FileKey, kind string) ([]byte, error) {
	defer s.BeginRead()()
	all, err := disk.ReadFile(s.disk, s.previewPath(key, kind))
	if err != nil {
		return nil, err
	}
	data := all[:max(0, len(all)-sha256.Size)]
	if sum := sha256.Sum256(data); !bytes.Equal(sum[:], all[len(data):]) {
		return nil, fs.ErrNotExist
	}
	return data, nil
}

// KeepPreview keeps data until the file is removed. kind has only letters and digits, and never comes from a client.
func (s *Store) KeepPreview(key chat.FileKey, kind string, data []byte) error {
	path := s.previewPath(key, kind)
	if err := s.makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	d, err := s.newDraft()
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
	if _, err := s.disk.Stat(s.Path(key)); err != nil { // it was removed meanwhile
		return err
	}
	return s.disk.Rename(d.path, path)
}

func (s *Store) removePreviews(key chat.FileKey) error {
	dir, prefix := filepath.Split(s.previewPath(key, ""))
	names, err := s.disk.Names(dir) // mostly there are none
	err = ignoreMissing(err)
	for _, name := range names {
		if strings.HasPrefix(name, prefix) {
			err = errors.Join(err, ignoreMissing(s.disk.Remove(filepath.Join(dir, name))))
		}
	}
	return err
}

// removeStrayPreviews removes the previews of a file that has no copy here. The replica asks only for the removal of
// copies that it knows, so these would outlast their file. If this fails, the next start tries again.
func (s *Store) removeStrayPreviews(key chat.FileKey) {
	defer s.IO.Begin()()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.exists(s.Path(key)) {
		_ = s.removePreviews(key)
	}
}

// removeAllStrayPreviews does so for all files. A power cut can also bring back a preview that was removed.
func (s *Store) removeAllStrayPreviews(ctx context.Context) {
	for shard := uint64(0); shard < shards && ctx.Err() == nil; shard++ {
		names, _ := s.disk.Names(filepath.Join(s.dir, previewsName, shardName(shard)))
		for _, name := range names {
			if key, ok := chat.ParseFileKey(strings.TrimSuffix(name, filepath.Ext(name))); ok {
				s.removeStrayPreviews(key)
			}
		}
	}
}
