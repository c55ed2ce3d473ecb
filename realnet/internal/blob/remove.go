package blob

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/core/chat"
	"parley/realnet/internal/filelock"
)

// BlockRemovals prevents every process from removing copies until release is called or this process exits. A backup
// uses it to keep the files that its snapshot refers to. It takes a shared lock on the store's directory.
func (s *Store) BlockRemovals() (release func(), err error) {
	if !s.exists(s.dir) && s.makeDir(s.dir) != nil { // without a directory, there are no copies to protect
		return func() {}, nil
	}
	lock, err := filelock.ShareDir(s.dir)
	if err != nil {
		return nil, err
	}
	return func() { _ = lock.Close() }, nil
}

// Remove removes a file's copy, whether intact or quarantined, and its previews. A missing copy is not an error. During
// BlockRemovals, the removal is deferred to RemoveDeferred. Deferred removals are not persisted, so the copy stays if
// the process exits first.
func (s *Store) Remove(key chat.FileKey) error {
	s.mu.Lock()
	s.pendingRemovals[key] = struct{}{}
	s.pendingRemovalCount.Store(int64(len(s.pendingRemovals)))
	s.mu.Unlock()
	_, err := s.removeDurably(key)
	return err
}

// removeDurably removes a copy and syncs its directory, unless BlockRemovals is active. It syncs even if the removal
// returns an error, because the copy itself may have been removed.
func (s *Store) removeDurably(key chat.FileKey) (tried bool, err error) {
	if tried, err = s.removeUnlessBlocked(key); tried {
		err = errors.Join(err, s.syncRemovals(filepath.Dir(s.Path(key))))
	}
	return tried, err
}

// syncRemovals syncs dir after a removal. It records a failure for a retry, because a power failure could otherwise
// bring back an erased file.
func (s *Store) syncRemovals(dir string) error {
	s.unsyncedDirs.Delete(dir)
	err := ignoreMissing(s.syncDir(dir))
	if err != nil {
		s.unsyncedDirs.Store(dir, true)
	}
	return err
}

// DeferredRemovals returns the number of removals that have failed or that BlockRemovals has deferred.
func (s *Store) DeferredRemovals() int {
	n := int(s.pendingRemovalCount.Load())
	for range s.undeletedTempFiles.Range {
		n++
	}
	for range s.unsyncedDirs.Range {
		n++
	}
	for range s.uncleanedDirs.Range {
		n++
	}
	// Count running retries too, because a retry takes its removal off the lists before the sync.
	return max(n, int(s.activeRetries.Load()))
}

// cancelRemoval takes a file off the set of pending removals. The caller must hold s.mu.
func (s *Store) cancelRemoval(key chat.FileKey) {
	delete(s.pendingRemovals, key)
	s.pendingRemovalCount.Store(int64(len(s.pendingRemovals)))
}

// RemoveDeferred attempts one deferred or failed removal, and reports whether it succeeded. It also retries failed
// removals of temporary files and orphaned previews, and failed directory syncs.
func (s *Store) RemoveDeferred() bool {
	if s.DeferredRemovals() == 0 {
		return false
	}
	s.activeRetries.Add(1)
	defer s.activeRetries.Add(-1)
	for path := range s.undeletedTempFiles.Range {
		s.removeTempFile(path.(string))
	}
	for dir := range s.uncleanedDirs.Range {
		s.removeOrphans(dir.(string))
	}
	for dir := range s.unsyncedDirs.Range {
		if s.syncRemovals(dir.(string)) != nil {
			break
		}
	}
	var key chat.FileKey
	s.mu.Lock()
	waiting := len(s.pendingRemovals)
	for key = range s.pendingRemovals {
		break
	}
	s.mu.Unlock()
	if waiting == 0 {
		return false
	}
	tried, err := s.removeDurably(key)
	return tried && err == nil
}

// removeOrphans removes other processes' temporary files from the temporary directory, or orphaned previews from a
// directory of previews. That includes removed files that reappear after a power failure. It records a failure for a
// retry, because the files may belong to an erased attachment.
func (s *Store) removeOrphans(dir string) {
	s.uncleanedDirs.Delete(dir)
	names, err := s.disk.Names(dir)
	if ignoreMissing(err) != nil {
		s.uncleanedDirs.Store(dir, true)
	}
	for _, name := range names {
		if filepath.Base(dir) == tempName {
			if !strings.HasPrefix(name, s.tempPrefix) {
				s.removeTempFile(filepath.Join(dir, name))
			}
		} else if key, ok := chat.ParseFileKey(strings.TrimSuffix(name, filepath.Ext(name))); ok {
			s.removeStrayPreviews(key)
		}
	}
}

// removeTempFile removes a temporary file. It records a failure for a retry, because the file may contain an attachment
// that has to be erased later.
func (s *Store) removeTempFile(path string) {
	if ignoreMissing(s.runTimed(func() error { return s.disk.Remove(path) })) == nil {
		s.undeletedTempFiles.Delete(path)
	} else {
		s.undeletedTempFiles.Store(path, true)
	}
}

func (s *Store) removeUnlessBlocked(key chat.FileKey) (tried bool, err error) {
	defer s.IO.Begin()()
	if f, err := s.disk.Open(s.Path(key), os.O_RDONLY); err == nil {
		// Freeing a large file's blocks is slow. Keeping the file open postpones that until the locks are released.
		defer f.Close()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, wanted := s.pendingRemovals[key]; !wanted { // a new copy has been stored meanwhile
		return true, nil
	}
	if lock, err := filelock.OpenDir(s.dir); err == nil {
		defer lock.Close()
		if free, err := lock.TryLock(); err == nil && !free { // without file locks, nothing can block removals
			return false, nil
		}
	}
	s.checksums.forget(key)
	err = errors.Join(s.removePreviews(key), ignoreMissing(s.disk.Remove(s.Path(key))),
		ignoreMissing(s.disk.Remove(s.Path(key)+damagedSuffix)))
	if err == nil {
		s.cancelRemoval(key)
	}
	return true, err
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
