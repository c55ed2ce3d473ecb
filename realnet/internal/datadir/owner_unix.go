//go:build unix

package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// Everything in a server's directory belongs to whoever owns the directory, also what root makes there: else the
// server could not open it.

// GiveToOwner gives what root owns in dir, a server's directory or a part of it, to the owner of that directory.
func GiveToOwner(dir, part string) error { return give(dir, part, true) }

// GiveAllButCopies is GiveToOwner for a server that starts or ends. It skips the copies of people's files: there may be
// millions, and each got its owner when it was made.
func GiveAllButCopies(dir string) error { return give(dir, dir, false) }

func give(dir, part string, copies bool) error {
	owner, err := statOf(dir)
	if err != nil || os.Geteuid() != 0 || owner.Uid == 0 {
		return err
	}
	return walk(part, copies, func(path string, st *syscall.Stat_t) error {
		if st.Uid != 0 {
			return nil
		}
		if err := os.Lchown(path, int(owner.Uid), int(owner.Gid)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}

// InheritOwner is GiveToOwner for one new file. If that fails, GiveToOwner says so when the server ends.
func InheritOwner(path string) {
	if owner, err := statOf(filepath.Dir(path)); err == nil && os.Geteuid() == 0 && owner.Uid != 0 {
		_ = os.Lchown(path, int(owner.Uid), int(owner.Gid))
	}
}

// NotOurs names what keeps this user from running a server in dir: a file that belongs to somebody else, with the name
// of its owner, and ours. Nothing, if there is none.
func NotOurs(dir string) (path, owner, us string) {
	me := os.Geteuid()
	if me == 0 {
		return "", "", ""
	}
	// what cannot be read belongs to whoever was found before
	_ = walk(dir, false, func(p string, st *syscall.Stat_t) error {
		if int(st.Uid) == me || path != "" {
			return nil
		}
		path = p
		owner = userName(int(st.Uid))
		us = userName(me)
		return nil
	})
	return path, owner, us
}

// walk visits dir and all that is in it, and in the store, which may be a link to another disk. Without copies, it does
// not look into the directories in FilesName.
func walk(dir string, copies bool, visit func(path string, st *syscall.Stat_t) error) error {
	for _, name := range []string{dir, StorePath(dir)} {
		root, err := filepath.EvalSymlinks(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if err := walkTree(root, copies, visit); err != nil {
			return err
		}
	}
	return nil
}

// walkTree is walk for one tree. It follows no link.
func walkTree(root string, copies bool, visit func(path string, st *syscall.Stat_t) error) error {
	return filepath.WalkDir(root, func(path string, e fs.DirEntry, readErr error) error {
		switch {
		case e == nil:
			return readErr
		case e.IsDir() && e.Name() == LostAndFound:
			return fs.SkipDir
		}
		info, gone := e.Info()
		if gone != nil { // SQLite removes files of its own
			return nil
		}
		if err := visit(path, info.Sys().(*syscall.Stat_t)); err != nil {
			return err
		}
		skipsCopies := !copies && e.IsDir() && filepath.Dir(path) == FilesPath(root)
		if skipsCopies {
			return fs.SkipDir
		}
		return readErr
	})
}

func statOf(path string) (*syscall.Stat_t, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	return info.Sys().(*syscall.Stat_t), nil
}

func userName(id int) string {
	if u, err := user.LookupId(strconv.Itoa(id)); err == nil {
		return u.Username
	}
	return fmt.Sprint("user ", id)
}
