package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// remote is a cluster that parley takes for one on other machines, and people who were told no address.
type remote struct {
	*testing.T
	*servers
	dir string
}

func newRemote(t *testing.T, size int, open bool) *remote {
	t.Parallel()
	r := &remote{T: t, dir: t.TempDir()}
	var err error
	if r.servers, err = startServers(t, r.dir, size, open, far); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.stop)
	return r
}

// says runs a command of somebody, wants an exit code and a text, and gives what it printed to standard output.
func (r *remote) says(exit int, want, who, input string, args ...string) string {
	r.Helper()
	cmd := parley(r, filepath.Join(r.dir, who), nil, args...)
	var notes strings.Builder
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = &notes
	out, _ := cmd.Output()
	if all := string(out) + notes.String(); cmd.ProcessState.ExitCode() != exit || !strings.Contains(all, want) ||
		strings.Contains(all, "majority") {
		r.Fatalf("parley %s: %v, want %d and %q:\n%s", strings.Join(args, " "), cmd.ProcessState, exit, want, all)
	}
	return string(out)
}

func (r *remote) ends(s *sitter, exit int) {
	r.Helper()
	if err := s.cmd.Wait(); s.cmd.ProcessState.ExitCode() != exit {
		r.Fatalf("%v: %v, want exit code %d", s.cmd.Args, err, exit)
	}
}

// invitation names the first server only.
func (r *remote) invitation() trust.Invitation {
	r.Helper()
	keys, err := realnet.ReadKeys(r.nodes[0].home)
	if err != nil {
		r.Fatal(err)
	}
	return trust.Invitation{Servers: r.addresses()[:1], Keys: []trust.Key{keys.Servers[r.addresses()[0]]}}
}

// One string is all that people need, also when the only server that it names is gone later.
func TestJoinAndInvite(t *testing.T) {
	tier.Slow(t)
	r := newRemote(t, 3, false)
	first := r.invitation()
	realnettest.Until(t, "an invite, once all servers have met", func() bool {
		first.Code, _ = operator.CreateInvite(t.Context(), r.nodes[0].home, 1, time.Hour, true)
		return first.Code != nil
	})
	ada := sit(t, filepath.Join(r.dir, "ada"), nil, "join")
	for _, step := range [][2]string{
		{"Invite: ", first.String()}, {"Name: ", "ada"}, {"Password: ", "secret"},
		{"confirm. Password: ", "secret"},
	} {
		ada.see(step[0])
		ada.press(step[1] + "\r")
	}
	r.ends(ada, exit.OK)
	r.nodes[0].end()
	r.says(exit.Usage, "12h or 7d", "ada", "", "invite", "--expires", "soon")
	invite := r.says(0, "expires in 2 days", "ada", "", "invite", "--expires", "2d")
	r.says(exit.Data, "incomplete", "bob", invite[:len(invite)-5], "join", "--name", "bob")
	r.says(0, "Signup successful!", "bob", "\ufeff\r\n"+invite+"word\r\n", "join", "--name", "bob", "--password-stdin")
	r.says(exit.Refused, "used up", "cy", invite+"word\n", "join", "--name", "cy", "--password-stdin")
	r.says(exit.Refused, "already signed in", "bob", invite, "join")
	r.says(exit.Refused, "only administrators", "bob", "", "invite")
	r.says(0, "", "bob", "", "send", "ada", "hello")
	r.says(0, "hello", "ada", "", "read")
}

// The first key of another machine is shown to a person and asked about. A script is told the command that accepts it.
func TestFirstContact(t *testing.T) {
	r := newRemote(t, 1, true)
	address := r.addresses()[0]
	in := r.invitation()
	r.says(exit.Protocol, "parley join '"+in.String()+"' --name bob", "bob", "y\n", "signup",
		"bob", "--server", address)
	r.says(0, "Signup successful!", "bob", "", "join", in.String(), "--name", "bob")
	r.says(0, "Signup successful!", "cy", "", "signup", "cy", "--server", address, "--insecure")
	for _, c := range []struct {
		answer string
		exit   int
	}{{"n\r", exit.No}, {"y\r", exit.OK}} {
		ada := sit(t, filepath.Join(r.dir, "ada"), nil, "signup", "ada", "--server", address)
		ada.see(in.Keys[0].String())
		ada.press(c.answer)
		r.ends(ada, c.exit)
	}
	r.says(0, "ada", "ada", "", "whoami")
}

// Line mode can confirm a key only at startup, so it exits if it can't reach the server of a first connection.
func TestLineModeBeforeServerStarts(t *testing.T) {
	t.Parallel()
	address := far(realnettest.FreeAddresses(t, 1)[0])
	ada := sit(t, filepath.Join(t.TempDir(), "ada"), nil, "--server", address)
	ada.see("parley: cannot reach any server: " + address)
	ada.see("the addresses in --server")
	(&remote{T: t}).ends(ada, exit.NotApplied)
}

// A command line that names one server keeps working while that server is down.
func TestNamedServerIsDown(t *testing.T) {
	tier.Slow(t)
	r := newRemote(t, 3, true)
	first := r.addresses()[0]
	realnettest.Until(t, "the keys of all servers", func() bool {
		keys, err := realnet.ReadKeys(r.nodes[0].home)
		return err == nil && len(keys.Servers) == 3
	})
	r.says(0, "", "ada", "", "join", r.invitation().String(), "--name", "ada")
	r.nodes[0].end()
	r.says(0, "S[#general] hello", "ada", "", "--server", first, "send", "#general", "hello")
	r.says(0, "", "ada", "", "--server", first, "logout")
	r.says(0, "Login successful!", "ada", "", "--server", first, "login", "ada")
}

// A changed key is refused with both keys, --insecure or not. An invite without a code brings the new
// one, and the login stays.
func TestChangedKey(t *testing.T) {
	tier.Slow(t)
	r := newRemote(t, 1, true)
	r.says(0, "", "ada", "", "signup", "ada", "--server", r.addresses()[0], "--insecure")
	before := r.invitation()
	home := r.nodes[0].home
	r.stop()
	r.says(exit.NotApplied, "first run parley join", "ada", "", "audit", "--timeout", "300ms")
	if err := errors.Join(
		os.Remove(filepath.Join(home, "key.pem")), os.Remove(filepath.Join(home, "keys.json")), r.start(),
	); err != nil {
		t.Fatal(err)
	}
	after := r.invitation()
	r.says(exit.Protocol, "from "+before.Keys[0].String()+" to "+after.Keys[0].String(), "ada", "", "send", "ada",
		"hello", "--timeout", "3s")
	r.says(exit.Protocol, "parley join", "ada", "", "audit", "--timeout", "1s")
	r.says(exit.Protocol, "hint: the server was reinstalled", "ada", "", "history", "#general", "--timeout", "3s")
	r.says(exit.Protocol, "its key has changed", "ada", before.String(), "join")
	r.says(exit.Refused, "already signed in", "ada", after.String(), "join", "--name", "ada")
	ada := sit(t, filepath.Join(r.dir, "ada"), nil, "join", after.String())
	ada.see("Has your cluster moved there?")
	ada.press("n\r")
	r.ends(ada, exit.No)
	r.says(0, "ada now uses cluster test", "ada", after.String(), "join")
	r.says(0, "", "ada", "", "send", "ada", "hello")
}

// far spells an address on loopback so that parley takes it for another machine's.
func far(address string) string { return strings.Replace(address, "127.0.0.1", "LOCALHOST", 1) }
