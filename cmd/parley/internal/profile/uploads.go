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

	"parley/cmd/parley/internal/event"
	"parley/internal/durable"
	"parley/realnet/client"
)

// UploadRecord remembers the files of the message that has a key. The outbox knows only that message, which names them
// by id. With the record, a later run can tell whether it has the same bytes, and give the same message without an
// upload.
//
// It is a file in the profile's folder uploads. One process at a time has it open, so runs with the same
// key take turns.
type UploadRecord struct {
	// without ids until all are uploaded. The file has hashes in place of their names: see Holds
	Files []event.File `json:"files"`
	Keys  []uint64     `json:"keys"` // of their uploads

	TypedAt int64 `json:"typed_at,omitempty"` // of a scheduled message: the date from which its typed time counts

	path string
	lock *client.FileLock
}

// lockEvery is how often a process tries for a record that another one has.
const lockEvery = 50 * time.Millisecond

// OpenUploadRecord waits for the record of a key. It is empty if there was none.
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
		case <-time.After(lockEvery):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	data, err := os.ReadFile(r.path)
	if json.Unmarshal(data, r) != nil || len(r.Keys) != len(r.Files) {
		r.Files = nil
		r.Keys = nil
	}
	return err
}

// hashName stands for the name of a file, which must not outlive its message.
func hashName(name string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(name))) }

// Holds reports whether a record that was just opened is of these files. If so, its files get their names back.
func (r *UploadRecord) Holds(files []event.File) bool {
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

// Save puts the record on the disk. It writes in place, because the file is also the lock. A crash may tear it, so save
// only while the key is free: then nothing depends on it.
func (r *UploadRecord) Save() error {
	stored := UploadRecord{Files: slices.Clone(r.Files), Keys: r.Keys, TypedAt: r.TypedAt}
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

// Close lets the next process have the record, and removes those of keys that the outbox has long forgotten.
func (r *UploadRecord) Close() error {
	return errors.Join(r.lock.Close(), pruneRecords(filepath.Dir(r.path), 2*client.MaxKeys))
}

// pruneRecords keeps the newest records, when there are half as many again.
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
