package main

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	"parley/cmd/parley/internal/exit"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/backup"
)

// backUp takes a backup of a running server. What it returns restores that in the stopped server's place, and starts it.
func backUp(t *testing.T, s *servers) (restore func()) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var file bytes.Buffer
	dir := s.nodes[0].home
	home, err := realnet.LoadHome(dir)
	must(err)
	must(realnet.TakeBackup(t.Context(), dir, func(s replica.Snapshot, from io.Reader) error {
		return backup.Write(&file, home, s, from, time.Now())
	}))
	b, err := backup.Read(bytes.NewReader(file.Bytes()), int64(file.Len()))
	must(err)
	return func() {
		home.Birth, err = b.BirthAt(home.Name, home.Members, time.Now())
		must(err)
		_, err = realnet.ReplaceHome(dir, func(next, _ string, _ func() error) error { return b.Restore(next, *home) })
		must(err)
		must(s.start())
	}
}

// After a restore devices go on without a login. Each message is read once; what was lost is shown and can be sent again.
func TestDevicesGoOnAfterRestore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := startServers(t, dir, 1, true, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.stop()
	run := func(line string, exit int, want ...string) string {
		t.Helper()
		cmd := parley(t, dir+"/home", s.addresses(), strings.Fields("--profile "+line)...)
		out, _ := cmd.CombinedOutput()
		for _, part := range append(want, "") {
			if cmd.ProcessState.ExitCode() != exit || !bytes.Contains(out, []byte(part)) {
				t.Fatalf("%s: %v, want %d and %q in\n%s", line, cmd.ProcessState, exit, part, out)
			}
		}
		return string(out)
	}
	for _, name := range []string{"ada", "bob", "cat"} {
		run(name+" signup "+name, 0)
	}
	run("ada send bob kept", 0)
	run("ada send cat kept", 0)
	run("ada room create den", 0)
	run("ada send #den kept", 0)
	restore := backUp(t, s)

	watch := parley(t, dir+"/home", s.addresses(), "--profile", "cat", "watch", "--text")
	pipe, _ := watch.StdoutPipe()
	if err := watch.Start(); err != nil {
		t.Fatal(err)
	}
	defer watch.Wait()
	defer watch.Process.Kill()
	defer time.AfterFunc(2*time.Minute, func() { watch.Process.Kill() }).Stop()
	lines := bufio.NewScanner(pipe)
	watched := func(want string) {
		t.Helper()
		if !lines.Scan() || lines.Text() != "R[ada] "+want {
			t.Fatalf("watch prints %q, want %q", lines.Text(), want)
		}
	}
	run("ada send cat lost", 0)
	run("ada send bob lost", 0)
	run("bob read", 0, "kept", "lost")
	run("ada send #den lost", 0)
	run("dan signup dan", 0)
	run("ada send dan nobody", 0)
	watched("kept")
	watched("lost")
	s.stop()
	restore()

	run("ada send bob new", 0, "4 missing", "to bob: lost", "--resend")
	if out := run("ada send cat new", 0); strings.Contains(out, "restored") {
		t.Errorf("it is said again: %s", out)
	}
	watched("new")
	run("ada audit --json", exit.No, `"state":"lost"`, "5 there")
	run("ada audit --resend", exit.NoSuch, "S[bob] lost", "not sent again")
	watched("lost")
	run("ada audit --dismiss", 0, "1 missing")
	run("ada audit", 0, "8 there, 0 missing")
	run("bob whoami", 0) // the outbox follows before the inbox does
	if out := run("bob read", 0); out != "R[ada] new\nR[ada] lost\n" {
		t.Errorf("bob reads\n%s", out)
	}
	run("dan send ada hello", exit.Refused, "not logged in")
	run("dan logout", 0)
	run("dan signup dan", 0)
}
