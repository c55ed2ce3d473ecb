package main

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"parley/realnet"
	"parley/realnet/sqlite"
)

// Whatever ends a server or keeps it from starting has a remedy, and that is true for one server and for several. A disk
// that failed is told from a wrong directory.
func TestOpenError(t *testing.T) {
	several, alone := found(t, 3).dirs[0], found(t, 1).dirs[0]
	for _, c := range []struct {
		err            error
		code           int
		several, alone string
	}{
		{&sqlite.Refused{Reason: sqlite.Damaged, Hint: "leave it"}, exitDisk, "leave it", "there is no other server"},
		{sqlite.RolledBack("older"), exitDisk, "parleyd recover", "parleyd backup create"},
		{&sqlite.Refused{Reason: sqlite.Newer, Hint: "use the newer one"}, exitConfig, "use the newer one", "use the newer one"},
		{&sqlite.Refused{Reason: sqlite.Missing, Hint: "init"}, exitConfig, "keep this server off", "backup restore"},
		{syscall.EROFS, exitConfig, "mount the file system for writing", "mount the file system for writing"},
		{syscall.EACCES, exitConfig, "chown", "chown"},
		{syscall.EPERM, exitConfig, "chattr -i", "chattr -i"},
		{syscall.EADDRINUSE, exitConfig, "--advertise", "--advertise"},
		{syscall.ENOSPC, exitDisk, "make room", "make room"},
		{syscall.EDQUOT, exitDisk, "raise the quota", "raise the quota"},
		{syscall.EMFILE, exitDisk, "ulimit -n", "ulimit -n"},
		{syscall.EIO, exitDisk, "the others go on", "Nobody else has what is on it"},
		{&realnet.FatalError{Doing: "save", Err: errors.New("late")}, exitDisk, "the others go on", "Nobody else has what is on it"},
		{errors.New("says it all"), exitConfig, "", ""},
	} {
		for dir, hint := range map[string]string{several: c.several, alone: c.alone} {
			var exit *exitError
			if err := refuse(dir, fmt.Errorf("open: %w", c.err)); !errors.As(err, &exit) || exit.code != c.code || !strings.Contains(exit.hint, hint) {
				t.Errorf("%v: %+v", c.err, exit)
			}
		}
	}
}

// Every failure has its exit code, and one line for people.
func TestReport(t *testing.T) {
	for _, c := range []struct {
		err  error
		code int
		text string
	}{
		{nil, exitOK, ""},
		{errors.New("x"), exitNo, "parleyd: x\n"},
		{usage("bad %d", 1), exitUsage, "parleyd: bad 1\n"},
		{config(errors.New("y"), "do z"), exitConfig, "parleyd: y\nhint: do z\n"},
		{errors.New(`unknown command "x" for "parleyd"`), exitUsage,
			"parleyd: unknown command \"x\" for \"parleyd\"\nhint: parleyd help shows all commands\n"},
	} {
		var out bytes.Buffer
		if code := report(c.err, &out); code != c.code || out.String() != c.text {
			t.Errorf("%v: code %d, want %d, and\n%s", c.err, code, c.code, out.String())
		}
	}
}
