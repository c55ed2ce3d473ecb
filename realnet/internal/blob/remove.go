package blob

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"parley/core/chat"
	"parley/realnet/internal/filelock"
)

// Hold keeps any process from removing copies, until release is called or this process ends. So a backup finds the
// files that its snapshot names. A hold is a shared lock on the directory.
func (s *Store) Hold() (release func(), err error) {
	if !s.exists(s.dir) && s.makeDir(s.dir) != nil { // then nobody can put a copy there either
		return func() {}, nil
	}
	lock, err := filelock.ShareDir(s.dir)
	if err != nil {
		return nil, err
	}
	return func() { _ = lock.Close() }, nil
}

// Remove removes the copy of a file, good or damaged, and its previews. That there is none is no error. During a hold
// it leaves that to RemoveHeldBack; if the process ends before, the copy stays.
func (s *Store) Remove(key chat.FileKey) error {
	s.mu.Lock()
	s.heldBack[key] = struct{}{}
	s.held.Store(int64(len(s.heldBack)))
	s.mu.Unlock()
	_, err := s.removeDurably(key)
	return err
}

// removeDurably also syncs after a failure, because the copy itself may be gone.
func (s *Store) removeDurably(key chat.FileKey) (tried bool, err error) {
	if tried, err = s.removeUnlessHeld(key); tried {
		err = errors.Join(err, s.syncRemovals(filepath.Dir(s.Path(key))))
	}
	return tried, err
}

// syncRemovals remembers a failure, because a power cut could bring an erased file back.
func (s *Store) syncRemovals(dir string) error {
	s.unsynced.Delete(dir)
	err := ignoreMissing(s.syncDir(dir))
	if err != nil {
		s.unsynced.Store(dir, true)
	}
	return err
}

// HeldBack is how many removals a hold has delayed, or have failed.
func (s *Store) HeldBack() int {
	n := int(s.held.Load())
	for range s.stuck.Range {
		n++
	}
	for range s.unsynced.Range {
		n++
	}
	return max(n, int(s.retrying.Load())) // a retry takes its removal off the lists before the sync
}

// unhold takes a file off the removals that wait. The caller holds s.mu.
func (s *Store) unhold(key chat.FileKey) {
	delete(s.heldBack, key)
	s.held.Store(int64(len(s.heldBack)))
}

// RemoveHeldBack does one removal that a hold has delayed or that has failed, and reports whether it could. It also
// retries the removal of drafts, and failed syncs.
func (s *Store) RemoveHeldBack() bool {
	if s.HeldBack() == 0 {
		return false
	}
	s.retrying.Add(1)
	defer s.retrying.Add(-1)
	for path := range s.stuck.Range {
		s.removeDraft(path.(string))
	}
	for dir := range s.unsynced.Range {
		if s.syncRemovals(dir.(string)) != nil {
			break
		}
	}
	var key chat.FileKey
	s.mu.Lock()
	waiting := len(s.heldBack)
	for key = range s.heldBack {
		break
	}
	s.mu.Unlock()
	if waiting == 0 {
		return false
	}
	tried, err := s.removeDurably(key)
	return tried && err == nil
}

// removeDraft remembers a failure, because the draft may contain a file that is erased later.
func (s *Store) removeDraft(path string) {
	if ignoreMissing(s.timed(func() error { return s.disk.Remove(path) })) == nil {
		s.stuck.Delete(path)
	} else {
		s.stuck.Store(path, true)
	}
}

func (s *Store) removeUnlessHeld(key chat.FileKey) (tried bool, err error) {
	defer s.IO.Begin()()
	if f, err := s.disk.Open(s.Path(key), os.O_RDONLY); err == nil {
		defer f.Close() // freeing a large file takes long, and so happens outside the locks
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, wanted := s.heldBack[key]; !wanted { // a new copy has come
		return true, nil
	}
	if lock, err := filelock.OpenDir(s.dir); err == nil {
		defer lock.Close()
		if free, err := lock.TryLock(); err == nil && !free { // where there are no locks, there are no holds
			return false, nil
		}
	}
	s.sums.forget(key)
	err = errors.Join(s.removePreviews(key), ignoreMissing(s.disk.Remove(s.Path(key))),
		ignoreMissing(s.disk.Remove(s.Path(key)+damagedSuffix)))
	if err == nil {
		s.unhold(key)
	}
	return true, err
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
