//go:build linux

package storm

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"parley/internal/sys/bounded"
)

// This file covers the copies of attachments on the servers' disks: the fault that corrupts them, and the final
// comparison.

// fileCopy is one server's copy of a file.
type fileCopy struct {
	*sharedFile
	at *server
}

func (c fileCopy) String() string { return fmt.Sprintf("the copy of file %d on %v", c.ID, c.at) }

func (c fileCopy) path() string { return filepath.Join(c.at.dir, copyName(c.sharedFile)) }

// copyName returns the path of a file's copy, relative to a server's data directory.
func copyName(f *sharedFile) string { return fmt.Sprintf("files/%02x/%v", f.ID%256, f.Key().String()) }

var errWrongCopy = errors.New("it has other bytes than were uploaded")

// check returns nil if the copy exists and has the right content.
func (c fileCopy) check() error {
	got, err := bounded.ReadFile(c.path(), bounded.Journal)
	if err == nil && !bytes.Equal(got, contentOf(c.seed, c.Size)) {
		err = errWrongCopy
	}
	if err != nil {
		return fmt.Errorf("%v: %w", c, err)
	}
	return nil
}

// corrupt flips a byte of the copy, truncates it or deletes it, depending on turn.
func (c fileCopy) corrupt(turn int) error {
	at := int64(c.seed % uint64(c.Size))
	switch turn % 4 {
	case 1:
		return os.Truncate(c.path(), at)
	case 3:
		return os.Remove(c.path())
	}
	file, err := os.OpenFile(c.path(), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt([]byte{^contentOf(c.seed, c.Size)[at]}, at)
	return errors.Join(err, file.Close())
}

// corruptFileCopies implements the "damage" fault. Clients download from the leader, so some of the corrupted copies
// are the leader's.
func (s *storm) corruptFileCopies(r *round) (end func() error, err error) {
	leader, err := s.leader()
	if err != nil {
		return nil, err
	}
	spoiled, err := s.corruptCopies(8, leader, r.victim)
	r.noEffect = len(spoiled) == 0
	return func() error {
		if err := s.downloadAll(spoiled); err != nil {
			return err
		}
		return s.repairFileCopies(spoiled)
	}, err
}

// corruptCopies corrupts one copy of each of the newest files, alternating between servers. It never corrupts a file's
// only good copy.
func (s *storm) corruptCopies(count int, servers ...*server) (spoiled []fileCopy, err error) {
	for _, f := range slices.Backward(s.team.filesInState(fileAttached)) {
		n := len(spoiled)
		if n == count {
			break
		}
		c := fileCopy{f, servers[n%len(servers)]}
		hasAnother := func(v *server) bool { return v != c.at && fileCopy{f, v}.check() == nil }
		if c.check() != nil || !slices.ContainsFunc(s.members(), hasAnother) {
			continue
		}
		if err := c.corrupt(n / len(servers)); err == nil {
			spoiled = append(spoiled, c)
		} else if f.state.Load() == fileAttached {
			return nil, notRunError{fmt.Errorf("damage %v: %w", c, err)}
		}
	}
	return spoiled, nil
}

// downloadAll makes each file's sender download it.
func (s *storm) downloadAll(copies []fileCopy) error {
	var done atomic.Int64
	s.team.done.Go(func() {
		for _, c := range copies {
			c.sender.download(c.sharedFile)
			done.Add(1)
		}
	})
	for i, c := range copies {
		err := s.await(fmt.Sprintf("%s to download file %d", c.sender.name, c.ID), func() error {
			if done.Load() <= int64(i) {
				return errors.New("no server gives it")
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// repairFileCopies waits until the corrupted copies are repaired, so that the next fault cannot destroy the last good
// copy. It runs parleyd verify, because background scrubbing would take minutes to find copies that nobody reads.
func (s *storm) repairFileCopies(spoiled []fileCopy) error {
	verified := map[*server]bool{}
	for _, c := range spoiled {
		err := s.await("a repair", func() error {
			wrong := c.check()
			if wrong == nil || c.state.Load() == fileDeleted {
				return nil
			}
			if !verified[c.at] {
				_, err := s.parleydAt(c.at, "", "verify", "--data", c.at.dir)
				// A disk error can abort the command with the same exit code.
				verified[c.at] = err == nil || strings.Contains(err.Error(), "it had no intact copy of")
			}
			return wrong
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitCopies waits until every member has all of the files. A copy with wrong content fails the test immediately.
func (s *storm) awaitCopies(files []*sharedFile) error {
	for _, v := range s.members() {
		for _, f := range files {
			err := s.await("every member to have every file", func() error {
				err := fileCopy{f, v}.check()
				if errors.Is(err, errWrongCopy) {
					s.fail(err)
				}
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// compareFiles verifies that every member has the attachments of existing messages, and has removed those of deleted
// messages.
func (s *storm) compareFiles() error {
	kept := s.team.filesInState(fileAttached)
	gone := s.team.filesInState(fileDeleted)
	if err := s.awaitCopies(kept); err != nil {
		return err
	}
	err := s.await("the files that were taken back to be deleted", func() error {
		for _, v := range s.members() {
			for _, f := range gone {
				if _, err := os.Stat(fileCopy{f, v}.path()); !errors.Is(err, fs.ErrNotExist) {
					return fmt.Errorf("%v is still there", fileCopy{f, v})
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	read := 0
	for _, f := range kept {
		if f.downloadedAtEnd.Load() {
			read++
		} else if f.isInDM() { // its sender may have left a room
			return fmt.Errorf("file %d is in no message that %s has read", f.ID, f.sender.name)
		}
	}
	if read == 0 {
		return errors.New("the storm did too little: nobody has downloaded a file at the end")
	}
	s.printStat("files", "%d uploaded; %d taken back and deleted; %s equal on %v, %d downloaded at the end",
		s.team.uploaded.Load(), len(gone), describeFiles(kept), s.members(), read)
	return nil
}

// describeFiles formats a count and total size, such as "12 files (3.4 MB)".
func describeFiles(files []*sharedFile) string {
	var size int64
	for _, f := range files {
		size += f.Size
	}
	return fmt.Sprintf("%d files (%.1f MB)", len(files), float64(size)/1e6)
}
