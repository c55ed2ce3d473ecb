package e2e

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/core/store"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/backup"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

// backUp takes a backup of a running server. What it returns restores that in the stopped server's place,
// and starts it.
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
	home, err := serverdir.LoadHome(dir)
	must(err)
	must(operator.TakeBackup(t.Context(), dir, func(s store.Snapshot, from io.Reader) error {
		return backup.Write(&file, home, s, from, time.Now())
	}))
	b, err := backup.Read(bytes.NewReader(file.Bytes()), int64(file.Len()))
	must(err)
	return func() {
		home.Birth, err = b.BirthAt(home.Name, home.Members, time.Now())
		must(err)
		_, err = serverdir.ReplaceHome(dir, func(next, _ string, _ func() error) error { return b.Restore(next, *home) })
		must(err)
		must(s.start())
	}
}

// profiles runs commands of several profiles as processes, against one server.
type profiles struct {
	*testing.T
	dir     string
	servers *servers
}

func startProfiles(t *testing.T) profiles {
	t.Parallel()
	dir := t.TempDir()
	s, err := startServers(t, dir, 1, true, nil)
	ok(t, err)
	t.Cleanup(s.stop)
	return profiles{t, dir, s}
}

// run takes a line that begins with a profile, and demands an exit code and parts of the output.
func (p profiles) run(line string, exit int, want ...string) string {
	p.Helper()
	cmd := parley(p, p.dir+"/home", p.servers.addresses(), strings.Fields("--profile "+line)...)
	out, _ := cmd.CombinedOutput()
	for _, part := range append(want, "") {
		if cmd.ProcessState.ExitCode() != exit || !bytes.Contains(out, []byte(part)) {
			p.Fatalf("%s: %v, want %d and %q in\n%s", line, cmd.ProcessState, exit, part, out)
		}
	}
	return string(out)
}

// watch starts parley watch. What it returns demands the next line: a text from ada.
func (p profiles) watch(name string) (watched func(want string)) {
	watch := parley(p, p.dir+"/home", p.servers.addresses(), "--profile", name, "watch", "ada", "--text")
	pipe, _ := watch.StdoutPipe()
	ok(p.T, watch.Start())
	late := time.AfterFunc(2*time.Minute, func() { _ = watch.Process.Kill() })
	p.Cleanup(func() {
		late.Reset(0)
		_ = watch.Wait()
	})
	lines := bufio.NewScanner(pipe)
	return func(want string) {
		p.Helper()
		if !lines.Scan() || lines.Text() != "R[ada] "+want {
			p.Fatalf("watch prints %q, want %q", lines.Text(), want)
		}
	}
}

// After the server was put back to an older copy, each device says so once and misses nothing new. The cluster has
// passed their positions again by then.
func TestTerminalsNoticeARollback(t *testing.T) {
	tier.Slow(t)
	p := startProfiles(t)
	run := p.run
	s := p.servers
	for _, name := range []string{"ada", "bob", "cat", "eve", "fay", "gus"} {
		run(name+" signup "+name, 0)
	}
	s.stop()
	home := s.nodes[0].home
	image := filepath.Join(t.TempDir(), "image")
	ok(t, os.CopyFS(image, os.DirFS(home)))
	ok(t, errors.Join(os.Chmod(filepath.Join(image, "node.json"), 0o600),
		os.Chmod(filepath.Join(image, "key.pem"), 0o600), s.start()))

	watched := p.watch("cat")
	for _, line := range []string{
		"ada send cat lost", "ada send bob lost", "ada send #general lost", "ada send fay lost", "dan signup dan",
	} {
		run(line, 0)
	}
	watched("lost")
	run("bob read", 0, "lost")
	run("fay read --peek", 0, "lost")
	run("bob send gus lost", 0)
	run("gus read", 0, "lost")
	s.stop()
	ok(t, errors.Join(os.RemoveAll(home), os.Rename(image, home), s.start()))
	run("eve send gus first", 0)
	var news string
	for i := range 10 {
		run(fmt.Sprint("eve send bob new", i), 0)
		news += fmt.Sprintf("R[eve] new%d\n", i)
	}

	const notice = "was rolled back"
	run("bob whoami", 0, notice) // the outbox follows before the inbox does
	run("bob read", 0, news)
	if out := run("bob read", 0); out != "" {
		t.Errorf("bob reads again: %s", out)
	}
	run("ada send fay new", 0, notice, "4 missing", "to #general: lost", "--resend")
	run("fay read", 0, notice, "parley audit", "R[ada] lost\nR[ada] new\n")
	run("ada audit --resend", 0, "S[cat] lost")
	run("ada audit", 0, "All 5 messages")
	run("eve room create den --private", 0)
	run("eve send #den hello", 0)
	run("eve room leave den --yes", 0)
	run("eve audit", 0, "1 could not be checked")
	run("dan send ada hello", exit.Refused, notice, "signed out")
	if out := run("eve read", 0); strings.Contains(out, notice) {
		t.Errorf("eve has seen nothing that is lost: %s", out)
	}
	watched("lost")

	restore := backUp(t, s) // gus has not been here since the rollback
	s.stop()
	restore()
	run("gus read", 0, "R[eve] first")
}

// After a restore devices go on without a login. Each message is read once; what was lost is shown and
// can be sent again.
func TestDevicesGoOnAfterRestore(t *testing.T) {
	tier.Slow(t)
	p := startProfiles(t)
	run := p.run
	s := p.servers
	for _, name := range []string{"ada", "bob", "cat"} {
		run(name+" signup "+name, 0)
	}
	run("ada send bob kept", 0)
	run("ada send cat kept", 0)
	run("ada room create den", 0)
	run("ada send #den kept", 0)
	restore := backUp(t, s)

	watched := p.watch("cat")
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
	run("ada audit --json", exit.No, `"state":"lost"`, "5 on the servers")
	run("ada audit --resend", exit.NoSuch, "S[bob] lost", "not sent again")
	watched("lost")
	run("ada audit --dismiss", 0, "1 missing")
	run("ada audit", 0, "All 8 messages")
	run("bob whoami", 0) // the outbox follows before the inbox does
	if out := run("bob read", 0); out != "R[ada] new\nR[ada] lost\n" {
		t.Errorf("bob reads\n%s", out)
	}
	run("dan send ada hello", exit.Refused, "signed out")
	run("dan logout", 0)
	run("dan signup dan", 0)
}
