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

// Every file in a data directory must belong to the directory's owner, including files that root creates there.
// Otherwise the server couldn't open them.

// GiveToOwner changes the owner of all root-owned files under part to the owner of the data directory dir. part is dir
// or a path within it. It does nothing unless the process runs as root.
func GiveToOwner(dir, part string) error { return chownRootFiles(dir, part, true) }

// GiveAllButCopies changes the owner of all root-owned files in the data directory to the directory's owner. It is
// called when a server starts or stops. It skips attachments, because there may be millions and each got the right
// owner when it was created.
func GiveAllButCopies(dir string) error { return chownRootFiles(dir, dir, false) }

func chownRootFiles(dir, part string, copies bool) error {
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

// InheritOwner gives a file that root has just created to the owner of its directory. It ignores errors, which
// GiveToOwner reports when the server stops.
func InheritOwner(path string) {
	if owner, err := statOf(filepath.Dir(path)); err == nil && os.Geteuid() == 0 && owner.Uid != 0 {
		_ = os.Lchown(path, int(owner.Uid), int(owner.Gid))
	}
}

// FindForeignFile looks for a file in dir that belongs to another user and would keep the current user from running the
// server. It returns the file's path, its owner's name and the current user's name, or empty strings if there is no
// such file.
func FindForeignFile(dir string) (path, owner, us string) {
	me := os.Geteuid()
	if me == 0 {
		return "", "", ""
	}
	// Ignore errors: an unreadable directory has already been visited, so its owner has been found.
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

// walk calls visit for dir and everything in it, including the store, which may be a symbolic link to another disk. If
// copies is false, it doesn't descend into the subdirectories of the attachment directory.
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

// walkTree implements walk for one directory tree. It doesn't follow symbolic links.
func walkTree(root string, copies bool, visit func(path string, st *syscall.Stat_t) error) error {
	return filepath.WalkDir(root, func(path string, e fs.DirEntry, readErr error) error {
		switch {
		case e == nil:
			return readErr
		case e.IsDir() && e.Name() == LostAndFound:
			return fs.SkipDir
		}
		info, gone := e.Info()
		if gone != nil { // SQLite may have just removed one of its files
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
