package e2e

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet/backup"
	"parley/realnet/realnettest"
)

// A server that was stopped or killed right after its last answer has acknowledged more than its rows hold, and more
// than it knew to be committed. A backup of it has all of that, and changes nothing in its directory.
func TestABackupOfAStoppedServerHasTheWholeLog(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		s := cluster(t, 1)
		ada := realnettest.NewPerson("ada", "", s.Addresses)
		ada.Signup(t)
		for range 5 {
			ada.Say(t, "ada", "hello")
		}
		s.Signal(0, sig)
		s.Wait(0)
		ada.Close()

		before := contents(t, s.Dirs[0])
		file := filepath.Join(t.TempDir(), "b")
		code, out, stderr := outcome(t, "backup", "create", file, "--data", s.Dirs[0])
		if code != 0 || rowsIn(t, file, "account") != 1 || rowsIn(t, file, "message") != 5 {
			t.Errorf("after %v: %d\n%s%s", sig, code, out, stderr)
		}
		if after := contents(t, s.Dirs[0]); !maps.Equal(before, after) {
			t.Errorf("the server's directory was\n%v\nand is\n%v", before, after)
		}
		if left := contents(t, filepath.Dir(file)); len(left) != 2 { // the directory and the backup
			t.Errorf("something is left beside the backup: %v", left)
		}

		if code, _, stderr := outcome(t, "verify", "--data", s.Dirs[0]); code != cli.ExitOK || stderr != "" {
			t.Errorf("verify exits with %d, and tells a pipe %q", code, stderr)
		}
		says(t, cli.ExitOK, "The log of n1 ends at entry", "log", "inspect", "--data", s.Dirs[0])
		follows(t, s.Dirs[0], "an empty cluster", "--deep")
		follows(t, s.Dirs[0], "the backup", "--since", file)
	}
}

// One of several servers may be behind the others. Its backup says where it ends and who has more.
func TestABackupOfOneOfSeveralSaysWhoHasMore(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 3)
	s.leader()
	s.level()
	for i := range s.Dirs {
		s.Kill(i)
	}
	code, out, stderr := outcome(t, "backup", "create", filepath.Join(t.TempDir(), "b"), "--data", s.Dirs[0])
	if code != 0 || !strings.Contains(stderr, "inspect on 2 of the data directories") ||
		!strings.Contains(stderr, "of n1 ends at entry") {
		t.Errorf("%d\n%s%s", code, out, stderr)
	}
}

// contents are all files below a directory with their mode, owner, length and a sum of what is in them.
func contents(t testing.TB, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		var text []byte
		if info.Mode().IsRegular() {
			text, err = os.ReadFile(path)
		}
		name, _ := filepath.Rel(dir, path)
		owner := info.Sys().(*syscall.Stat_t).Uid
		found[name] = fmt.Sprintf("%v %d %d %x", info.Mode(), owner, len(text), sha256.Sum256(text))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// rowsIn returns the number of rows that a table has in a backup file.
func rowsIn(t *testing.T, file, table string) int {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	b, err := backup.Read(bytes.NewReader(text), int64(len(text)))
	if err != nil {
		t.Fatal(err)
	}
	rows := 0
	err = store.ScanSnapshot(b.Snapshot, b.Load, store.Catalogue(), func(s []byte) string { return string(s) },
		func(r row.Row) error {
			if r.Table.Name == table {
				rows++
			}
			return nil
		})
	if err != nil {
		t.Fatal(err)
	}
	return rows
}
