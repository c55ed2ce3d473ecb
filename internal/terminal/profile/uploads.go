package profile

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
	"parley/internal/terminal/event"
	"parley/realnet/client"
)

// UploadRecord stores the attachments of a message that has an idempotency key. The outbox holds only the message,
// which refers to them by ID. The record lets a later run check that it has the same content and resubmit the same
// message without uploading again.
//
// Each record is a file in the profile's uploads directory. It is locked while open, which serialises runs that use the
// same key.
type UploadRecord struct {
	// Files has no IDs until all uploads have finished. On disk, the names are replaced by hashes (see Matches).
	Files []event.File `json:"files"`
	Keys  []uint64     `json:"keys"` // the upload key of each file

	// TypedAt is when a scheduled message was first typed. A relative time such as "in 1 hour" is measured from it.
	TypedAt int64 `json:"typed_at,omitempty"`
	// LastSeq is the message that "last" referred to when the command was first typed.
	LastSeq uint64 `json:"last_seq,omitempty"`

	path string
	lock *client.FileLock
}

// lockRetryInterval is how often a process retries the lock on a record that another process holds.
const lockRetryInterval = 50 * time.Millisecond

// OpenUploadRecord locks and reads the record for key, waiting if another process holds it. A new record is empty.
func (p *Profile) OpenUploadRecord(ctx context.Context, key string) (*UploadRecord, error) {
	dir := p.Path("uploads")
	if err := privateDir(dir); err != nil {
		return nil, err
	}
	r := &UploadRecord{path: filepath.Join(dir, fmt.Sprintf("%d-%x", p.Device.UID, sha256.Sum256([]byte(key))))}
	var err error
	if r.lock, err = client.OpenFileLock(r.path); err != nil {
		return nil, err
	}
	if err := r.load(ctx); err != nil {
		return nil, errors.Join(err, r.lock.Close())
	}
	return r, nil
}

func (r *UploadRecord) load(ctx context.Context) error {
	for {
		if locked, err := r.lock.TryLock(); err != nil {
			return err
		} else if locked {
			break
		}
		select {
		case <-time.After(lockRetryInterval):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	data, err := bounded.ReadFile(r.path, bounded.Record)
	if json.Unmarshal(data, r) != nil || len(r.Keys) != len(r.Files) {
		r.Files = nil
		r.Keys = nil
	}
	return err
}

// hashName hashes a file name for storage, so that the name does not outlive its message.
func hashName(name string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(name))) }

// Matches reports whether a newly opened record matches files. If so, it restores the real file names in the record.
func (r *UploadRecord) Matches(files []event.File) bool {
	same := func(kept, f event.File) bool {
		return kept.SHA256 == f.SHA256 && (kept.Name == hashName(f.Name) || kept.Name == f.Name)
	}
	if !slices.EqualFunc(r.Files, files, same) {
		return false
	}
	for i, f := range files {
		r.Files[i].Name = f.Name
	}
	return true
}

// Save writes the record to disk. It writes in place, because the file is also the lock. A crash can tear the write, so
// call Save only while no message is using the key.
func (r *UploadRecord) Save() error {
	stored := UploadRecord{Files: slices.Clone(r.Files), Keys: r.Keys, TypedAt: r.TypedAt, LastSeq: r.LastSeq}
	for i, f := range stored.Files {
		stored.Files[i].Name = hashName(f.Name)
	}
	data, err := json.Marshal(stored)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(r.path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(r.path))
}

// Close unlocks the record, and deletes old records whose keys have long since left the outbox.
func (r *UploadRecord) Close() error {
	return errors.Join(r.lock.Close(), pruneRecords(filepath.Dir(r.path), 2*client.MaxKeys))
}

// pruneRecords deletes all but the newest keep records, once there are 1.5 times that many.
func pruneRecords(dir string, keep int) error {
	entries, err := os.ReadDir(dir)
	if len(entries) < keep+keep/2 {
		return err
	}
	written := map[string]int64{}
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Size() > 0 {
			written[e.Name()] = info.ModTime().UnixNano()
		}
	}
	slices.SortFunc(entries, func(a, b os.DirEntry) int { return cmp.Compare(written[b.Name()], written[a.Name()]) })
	for _, e := range entries[keep:] {
		_ = os.Remove(filepath.Join(dir, e.Name())) // another process may prune, too
	}
	return nil
}
