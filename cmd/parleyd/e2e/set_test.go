package e2e

import (
	"bytes"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// operatorCLI runs commands in this process, with --data.
type operatorCLI struct {
	t          *testing.T
	dir, stdin string
}

// sees demands an exit code, and a text in the output; runs of spaces count as one.
func (o operatorCLI) sees(command string, code int, want string) {
	o.t.Helper()
	var out bytes.Buffer
	got := run(append(strings.Fields(command), "--data", o.dir),
		cli.Stdio{In: strings.NewReader(o.stdin), Out: &out, Err: &out})
	if got != code || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
		o.t.Fatalf("%s: exit %d, want %d and %q:\n%s", command, got, code, want, &out)
	}
}

// Settings and accounts are changed through a follower, twice each, and the other servers follow.
func TestSetAndUserThroughAFollower(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{})
	leader := c.Leader()
	c.Until("the newest level", func() bool { return c.Status((leader+1)%3).GetLevel() == uint32(chat.NewestLevel) })
	o := operatorCLI{t: t, dir: c.Dir((leader + 1) % 3)}
	other := operatorCLI{t: t, dir: c.Dir(leader)}
	twice := func(command, want string) {
		t.Helper()
		o.sees(command, cli.ExitOK, want)
		o.sees(command, cli.ExitOK, want)
	}
	device := func(cmd chat.Command, password string, want chat.Code) {
		t.Helper()
		p := realnettest.NewPerson("", password, c.Addresses())
		defer p.Close()
		if r, err := p.Command(patient(t), cmd); err != nil || r.Code != string(want) {
			t.Fatalf("%+v: %q, %v; want %q", cmd, r.Code, err, want)
		}
	}
	login := chat.Login{Name: "ada"}
	twice("set lease 3600", "lease is 3600")
	device(chat.Signup{Name: "ada"}, "old", chat.OK)
	device(login, "old", chat.LoggedInElsewhere)
	twice("set login-policy multi", "login-policy is multi")
	device(login, "old", chat.OK)
	twice("set registration closed --json", `"value":"closed"`)
	device(chat.Signup{Name: "eve"}, "any", chat.RegistrationClosed)
	other.sees("set", cli.ExitOK, "registration closed open, invite or closed")
	c.Until("the new policy in the status", func() bool { return c.Status(leader).GetPolicy().GetMultiLogin() })
	o.sees("set auth open", cli.ExitUsage, "auth is fixed")
	o.sees("set max-body 0", cli.ExitUsage, "expected 1 to 65536")
	o.sees("set colour", cli.ExitUsage, "unknown setting")

	other.sees("user list", cli.ExitOK, "ada member online 2 0")
	o.sees("user passwd ada", cli.ExitNo, "empty")
	o.sees("user passwd ad", cli.ExitNo, "no account")
	o.stdin = "new\n"
	twice("user passwd ADA", "has a new password")
	device(login, "old", "E_BAD_PASSWORD")
	twice("user suspend ada", "suspended")
	device(login, "new", chat.Suspended)
	twice("user resume ada", "can sign in again")
	device(login, "new", chat.OK)
	o.sees("user delete ada", cli.ExitUsage, "--yes")
	o.sees("user delete ad --yes", cli.ExitNo, "no account")
	twice("user delete ada --yes", "ada has been deleted")
	other.sees("user list --json", cli.ExitOK, `"accounts":[]`)
}

// A server under a long path can be administered. It says which edits of node.json it ignores, and ends
// in order at SIGHUP.
func TestLongPathEditedFileAndHangup(t *testing.T) {
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP) // under nohup the server would inherit that it is ignored
	defer signal.Stop(caught)
	s := found(t, 1)
	o := operatorCLI{t: t, dir: s.Dirs[0] + strings.Repeat("-long", 30)}
	if err := os.Rename(s.Dirs[0], o.dir); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(o.dir, "node.json")
	text, _ := os.ReadFile(path)
	if err := os.WriteFile(
		path, bytes.Replace(text, []byte(`"MultiLogin": false`), []byte(`"MultiLogin": true, "Colour": 1`), 1), 0o600,
	); err != nil {
		t.Fatal(err)
	}
	s.Dirs[0] = o.dir
	s.start(0)
	s.leader()
	o.sees("set login-policy", cli.ExitOK, "exclusive")
	s.Signal(0, syscall.SIGHUP)
	code := s.Wait(0)
	log := s.Servers[0].Log.String()
	for _, want := range []string{"Colour", "setting=login-policy", "hangup", "server stopped"} {
		if code != cli.ExitOK || !strings.Contains(log, want) {
			t.Fatalf("exit %d, want %q in\n%s", code, want, log)
		}
	}
	o.sees("set", cli.ExitNoServer, "start it")
	o.sees("status --only", cli.ExitNoQuorum, "no server is responding at")
}

// status says so when its servers are of two clusters, and can ask one alone.
func TestStatusOfTwoClustersAndOfOneServer(t *testing.T) {
	a := realnettest.Start(t, realnettest.Options{Size: 1})
	b := realnettest.Start(t, realnettest.Options{Size: 1})
	both := append(a.Addresses(), b.Addresses()...)
	a.Until("the other cluster is named", func() bool {
		code, _, stderr := outcome(t, "status", "--server", strings.Join(both, ","))
		return code == cli.ExitNo && strings.Contains(stderr, both[1]+" belongs to another cluster")
	})
	a.Until("one server is shown", func() bool {
		code, out, _ := outcome(t, "status", "--only", "--server", both[1])
		return code == cli.ExitOK && strings.HasPrefix(out, "n1 at "+both[1])
	})
	says(t, cli.ExitUsage, "checks one server", "status", "--only", "--server", strings.Join(both, ","))
}
