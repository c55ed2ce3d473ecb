//go:build linux

package main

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
)

// The copies of files on the servers' disks: the fault that spoils some, and the comparison at the end.

// fileCopy is one server's copy of a file.
type fileCopy struct {
	*sharedFile
	at *server
}

func (c fileCopy) String() string { return fmt.Sprintf("the copy of file %d on %v", c.ID, c.at) }

func (c fileCopy) path() string { return filepath.Join(c.at.dir, copyName(c.sharedFile)) }

// copyName is the path of a file's copy, relative to a server's directory.
func copyName(f *sharedFile) string { return fmt.Sprintf("files/%02x/%v", f.ID%256, f.Key().String()) }

var errWrongCopy = errors.New("it has other bytes than were uploaded")

// check returns nil if the copy is there and right.
func (c fileCopy) check() error {
	got, err := os.ReadFile(c.path())
	if err == nil && !bytes.Equal(got, contentOf(c.seed, c.Size)) {
		err = errWrongCopy
	}
	if err != nil {
		return fmt.Errorf("%v: %w", c, err)
	}
	return nil
}

// spoil changes a byte of the copy, cuts it short, or removes it, by turn.
func (c fileCopy) spoil(turn int) error {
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

// damage is the fault. People download from the leader, so it gets its share of the damage.
func (s *storm) damage(r *round) (end func() error, err error) {
	leader, err := s.leader()
	if err != nil {
		return nil, err
	}
	spoiled, err := s.spoilCopies(8, leader, r.victim)
	r.noEffect = len(spoiled) == 0
	return func() error {
		if err := s.downloadAll(spoiled); err != nil {
			return err
		}
		return s.repair(spoiled)
	}, err
}

// spoilCopies spoils one copy each of the newest files on the servers in turn, but never the only copy.
func (s *storm) spoilCopies(count int, servers ...*server) (spoiled []fileCopy, err error) {
	for _, f := range slices.Backward(s.team.filesWith(named)) {
		n := len(spoiled)
		if n == count {
			break
		}
		c := fileCopy{f, servers[n%len(servers)]}
		hasAnother := func(v *server) bool { return v != c.at && fileCopy{f, v}.check() == nil }
		if c.check() != nil || !slices.ContainsFunc(s.members(), hasAnother) {
			continue
		}
		if err := c.spoil(n / len(servers)); err == nil {
			spoiled = append(spoiled, c)
		} else if f.fate.Load() == named {
			return nil, notRunError{fmt.Errorf("damage %v: %w", c, err)}
		}
	}
	return spoiled, nil
}

// downloadAll has each file downloaded by its sender.
func (s *storm) downloadAll(copies []fileCopy) error {
	var done atomic.Int64
	s.team.done.Go(func() {
		for _, c := range copies {
			c.by.download(c.sharedFile)
			done.Add(1)
		}
	})
	for i, c := range copies {
		err := s.await(fmt.Sprintf("%s to download file %d", c.by.name, c.ID), func() error {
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

// repair waits until spoiled copies are right again, so that the next fault cannot take the last good one. A server
// would need minutes to come upon those that nobody reads, so it is told to verify.
func (s *storm) repair(spoiled []fileCopy) error {
	verified := map[*server]bool{}
	for _, c := range spoiled {
		err := s.await("a repair", func() error {
			wrong := c.check()
			if wrong == nil || c.fate.Load() == takenBack {
				return nil
			}
			if !verified[c.at] {
				_, err := s.parleydAt(c.at, "", "verify", "--data", c.at.dir)
				// A disk error can abort the command with the same exit code.
				verified[c.at] = err == nil || strings.Contains(err.Error(), "it had no good copy of")
			}
			return wrong
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitCopies waits until every member has all of these files. A wrong copy fails at once.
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

// compareFiles demands that the members have the files that messages name, and have deleted those that were taken back.
func (s *storm) compareFiles() error {
	kept := s.team.filesWith(named)
	gone := s.team.filesWith(takenBack)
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
		if f.readAgain.Load() {
			read++
		} else if f.direct() { // of a room, the judge knows whether anybody may still read it
			return fmt.Errorf("file %d is in no message that %s has read", f.ID, f.by.name)
		}
	}
	if read == 0 {
		return errors.New("the storm did too little: nobody has downloaded a file at the end")
	}
	s.figure("files", "%d uploaded; %d taken back and deleted; %s equal on %v, %d downloaded at the end",
		s.team.uploaded.Load(), len(gone), amount(kept), s.members(), read)
	return nil
}

// amount writes "12 files (3.4 MB)".
func amount(files []*sharedFile) string {
	var size int64
	for _, f := range files {
		size += f.Size
	}
	return fmt.Sprintf("%d files (%.1f MB)", len(files), float64(size)/1e6)
}
