//go:build unix

package e2e

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/realnet/client"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// The invite that init prints lets somebody in, and so does that of parleyd invite. Without one nobody signs up.
func TestInitPrintsAnInvite(t *testing.T) {
	s := serversIn(t, t.TempDir())
	_, _, told := outcome(t, "init", "--name", "n1", "--data", s.Dirs[0], "--peers", "n1="+s.Addresses[0],
		"--registration", "invite", "--auth", "open")
	_, _, toldOfTwo := outcome(t, "init", "--name", "n1", "--data", t.TempDir(), "--peers",
		"n1=127.0.0.1:1,n2=127.0.0.1:2")
	if !strings.Contains(toldOfTwo, "--cluster -  and paste") || !strings.Contains(told, "parley join  and paste") {
		t.Errorf("init recommends a secret on a command line:\n%s%s", told, toldOfTwo)
	}
	if !strings.Contains(told, "on this machine:\n  http://127.0.0.1:") || strings.Contains(toldOfTwo, "/join#") {
		t.Errorf("init must print a browser link exactly if people need an invite:\n%s%s", told, toldOfTwo)
	}
	if strings.Contains(told, "token") {
		t.Errorf("init asks a lone founder to pass the token on:\n%s", told)
	}
	s.startAll()
	s.leader()
	_, later, _ := outcome(t, "invite", "--data", s.Dirs[0])
	_, codeless, _ := outcome(t, "invite", "--data", s.Dirs[0], "--no-code")
	_, status, _ := outcome(t, "status", "--data", s.Dirs[0])
	for i, text := range []string{regexp.MustCompile(`parley://\S+`).FindString(told), later, codeless} {
		in, err := trust.ParseInvitation(text)
		if err != nil || !strings.Contains(status, in.Keys[0].String()) {
			t.Fatalf("%q: %v; the status is\n%s", text, err, status)
		}
		c, err := client.New(client.Config{Servers: in.Servers,
			Keys: trust.NewKeyring(in.ClusterKeys(), nil), Device: [16]byte{1, byte(i)}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		done := make(chan client.Outcome, 1)
		c.Start(client.Request{Command: chat.Signup{Name: name(i)}, Invite: in.Code,
			Done: func(o client.Outcome) { done <- o }})
		if o := <-done; (o.Err == nil && o.Reply.Code == "") != (text != codeless) {
			t.Errorf("signup %d: %q, %v", i, o.Reply.Code, o.Err)
		}
	}
}

// Whatever the umask, nobody else can read what a server keeps, or its backup.
func TestFilesArePrivate(t *testing.T) {
	t.Parallel()
	root := filepath.Join(t.TempDir(), "made")
	s := serversIn(t, filepath.Join(root, "n1"))
	careless := func(args ...string) *exec.Cmd {
		inner := parleyd(append(args, "--data", filepath.Join(root, "n1"))...)
		cmd := exec.Command("sh", append([]string{"-c", `umask 0; exec "$0" "$@"`}, inner.Args...)...)
		cmd.Env = inner.Env
		return cmd
	}
	run := func(args ...string) { proctest.Output(t, careless(args...)) }
	run("init", "--name", "n1", "--peers", "n1="+s.Addresses[0])
	s.Launch(0, careless("serve", "--diary", filepath.Join(root, "inputs")))
	s.leader()
	run("backup", "create", filepath.Join(root, "backup"))
	realnettest.Until(t, "the search index", func() bool {
		_, err := os.Stat(filepath.Join(root, "n1", "search", "index.db-wal"))
		return err == nil
	})
	s.Kill(0)
	err := filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
