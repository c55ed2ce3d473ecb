package e2e

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// nothingIn demands that a directory is empty.
func nothingIn(t *testing.T, dir string) {
	t.Helper()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("in %s there is %v %v", dir, left, err)
	}
}

// A scratch folder with as much room as the error names is large enough.
func TestScratchFigureIsEnough(t *testing.T) {
	tier.Nightly(t, "disks")
	dir := found(t, 1).Dirs[0]
	file := filepath.Join(t.TempDir(), "b")
	for _, args := range [][]string{
		{"backup", "create", file, "--data", dir}, {"backup", "verify", file}, {"verify", "--deep", "--data", dir},
	} {
		_, _, said := outcome(t, append(args, "--scratch", proctest.SmallDisk(t, "64k"))...)
		_, figure, _ := strings.Cut(said, "about ")
		var mib float64
		if _, err := fmt.Sscanf(figure, "%f MiB are needed", &mib); err != nil {
			t.Fatalf("%v: %s", args, said)
		}
		says(t, cli.ExitOK, "", append(args, "--scratch", proctest.SmallDisk(t, fmt.Sprintf("%.0fk", mib*1024)))...)
	}
}

// Temporary data lies beside the backup, not where temporary files are. Whoever has no room is named, with how much
// that takes and the flag that helps, and nothing is left there.
func TestScratchWithoutRoom(t *testing.T) {
	tier.Nightly(t, "disks")
	s := found(t, 1)
	tiny := proctest.SmallDisk(t, "64k")
	roomy := t.TempDir()
	t.Setenv("TMPDIR", tiny)
	file := filepath.Join(roomy, "b")
	says(t, cli.ExitOK, "", "backup", "create", file, "--data", s.Dirs[0])
	says(t, cli.ExitOK, "", "backup", "verify", file)
	for _, args := range [][]string{
		{"backup", "create", filepath.Join(tiny, "b"), "--data", s.Dirs[0]},
		{"backup", "create", "-", "--data", s.Dirs[0]},
		{"backup", "create", file + "2", "--data", s.Dirs[0], "--scratch", tiny},
		{"backup", "verify", file, "--scratch", tiny},
		{"verify", "--deep", "--data", s.Dirs[0]},
	} {
		says(t, cli.ExitDisk, "not enough disk space for temporary data in "+tiny, args...)
		nothingIn(t, tiny)
	}
	says(t, cli.ExitOK, "", "verify", "--deep", "--data", s.Dirs[0], "--scratch", roomy)
	restore := func(scratch ...string) (int, string) {
		t.Helper()
		cmd := parleyd(append([]string{"backup", "restore", "-", "--name", "n1", "--data",
			filepath.Join(t.TempDir(), "n1")}, scratch...)...)
		text, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		defer text.Close()
		cmd.Stdin = io.MultiReader(text, bytes.NewReader(make([]byte, 128<<10))) // more than there is room for
		said, _ := cmd.CombinedOutput()
		return cmd.ProcessState.ExitCode(), string(said)
	}
	if code, said := restore(); code != cli.ExitDisk || !strings.Contains(said, "--scratch DIR") {
		t.Errorf("%d %s", code, said)
	}
	// it is read to its end
	if code, said := restore("--scratch", roomy); code != cli.ExitNo || !strings.Contains(said, "standard input") {
		t.Errorf("%d %s", code, said)
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	nothingIn(t, roomy)
}

// A backup goes through a pipe: what comes out of one end was verified, and all words are on standard error.
func TestABackupThroughAPipe(t *testing.T) {
	s := found(t, 1)
	code, text, stderr := outcome(t, "backup", "create", "-", "--data", s.Dirs[0])
	if code != 0 || !strings.HasPrefix(text, "PARLBKUP") || !strings.Contains(stderr, "standard output is a backup of cluster") {
		t.Fatalf("%d %.20q %s", code, text, stderr)
	}
	for _, args := range [][]string{
		{"backup", "verify", "-"},
		{"backup", "restore", "-", "--name", "n1", "--data", filepath.Join(t.TempDir(), "n1")},
	} {
		for cut, want := range []int{cli.ExitOK, cli.ExitNo} {
			cmd := parleyd(args...)
			cmd.Stdin = strings.NewReader(text[:len(text)-cut])
			out, _ := cmd.CombinedOutput()
			if got := cmd.ProcessState.ExitCode(); got != want {
				t.Errorf("%v of all but %d bytes: %d %s", args, cut, got, out)
			}
		}
	}
}

// stopAtWork starts a command, ends it with SIGTERM when it has temporary data in dir, and gives its exit code.
func stopAtWork(t *testing.T, cmd *exec.Cmd, dir string) int {
	t.Helper()
	p := proctest.Start(t, cmd)
	realnettest.Until(t, "temporary data", func() bool {
		found, _ := filepath.Glob(filepath.Join(dir, ".parley-scratch-*", "backup"))
		return len(found) == 1
	})
	p.Signal(syscall.SIGTERM)
	return p.Wait()
}

// SIGTERM ends a command that waits for a backup on standard input, and nothing of that is left.
func TestWaitingForABackupIsInterrupted(t *testing.T) {
	dir := t.TempDir()
	cmd := parleyd("backup", "verify", "-", "--scratch", dir)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	p := proctest.Start(t, cmd)
	if _, err := in.Write(make([]byte, 1<<20)); err != nil { // more than a pipe holds, so the command has begun to read
		t.Fatal(err)
	}
	p.Signal(syscall.SIGTERM)
	if code := p.Wait(); code != cli.ExitNo {
		t.Errorf("it ends with %d", code)
	}
	nothingIn(t, dir)
}

// SIGTERM ends a backup in the middle, and nothing of it is left.
func TestABackupIsInterrupted(t *testing.T) {
	s := found(t, 3)
	s.start(0) // alone it cannot tell what is acknowledged: the backup waits
	s.AwaitText(0, "server started")
	dir := t.TempDir()
	cmd := parleyd("backup", "create", filepath.Join(dir, "b"), "--data", s.Dirs[0])
	var said bytes.Buffer
	cmd.Stderr = &said
	if code := stopAtWork(t, cmd, dir); code != cli.ExitNo || !strings.Contains(said.String(), "interrupted") {
		t.Errorf("%d %s", code, said.String())
	}
	nothingIn(t, dir)
}
