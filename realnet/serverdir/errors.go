package serverdir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"

	"parley/core/store"
	"parley/internal/sys/bounded"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/fdlimit"
	"parley/realnet/sqlite"
)

// Shortage returns the exhausted resource that caused err and the remedy for the operator, or empty strings if err has
// another cause. The server waits out a shortage and resumes automatically.
func Shortage(err error) (what, remedy string) {
	switch {
	case errors.Is(err, syscall.EMFILE):
		return fmt.Sprintf("file descriptors (this process is limited to %d)", fdlimit.Current()),
			"raise the limit: ulimit -n, or LimitNOFILE= in its systemd unit"
	case errors.Is(err, syscall.ENFILE):
		return "system-wide file descriptors",
			"stop programs that have too many files open, or raise the limit: sysctl fs.file-max"
	case errors.Is(err, syscall.ENOMEM):
		return "memory", "stop other programs, or give the server more memory"
	case errors.Is(err, syscall.EDQUOT):
		return "disk quota", "raise the quota, or remove other files of that user"
	case errors.Is(err, syscall.ENOSPC) || sqlite.Full(err) || store.EndingOf(err) == store.AwaitRoom:
		return "disk space", "free some space"
	}
	return "", ""
}

// DiskFull reports whether err was caused by a full disk or an exceeded disk quota.
func DiskFull(err error) bool {
	what, _ := Shortage(err)
	others := []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}
	return what != "" && !slices.ContainsFunc(others, func(o error) bool { return errors.Is(err, o) })
}

// FindForeignFile finds a file that prevents the current user from running a server in dir, because another user owns
// it. It returns the file's path, its owner and the current user's name, or empty strings if there is no such file.
func FindForeignFile(dir string) (path, owner, us string) { return datadir.FindForeignFile(dir) }

// FindUnknownField returns the path of node.json in dir, and an error if that file has a field that this version
// ignores. It doesn't report a file that can't be read.
func FindUnknownField(dir string) (path string, err error) {
	path = filepath.Join(dir, homeName)
	text, err := bounded.ReadFile(path, bounded.Record)
	if err != nil {
		return path, nil
	}
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	return path, strict.Decode(new(homeFile))
}
