package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// An operator ends a device, manages a room without an owner, and makes a reset link. A restored cluster has that link,
// and it works once.
func TestOperatorManagesAccountsAndRooms(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	dir := c.Dir(0)
	file := filepath.Join(t.TempDir(), "backup")
	prints := func(want string, args ...string) string {
		t.Helper()
		code, out, stderr := outcome(t, append(args, "--data", dir)...)
		if code != cli.ExitOK || !strings.Contains(out, want) {
			t.Fatalf("%v: %d %s%s", args, code, out, stderr)
		}
		return out
	}
	bob := realnettest.NewPerson("bob", "forgotten", c.Addresses())
	t.Cleanup(bob.Close)
	bob.Signup(t)
	prints("", "upgrade")

	prints("members 1     owners: none", "room", "list")
	says(t, cli.ExitNo, "no room named \"#ops\" exists\nhint: to see all rooms, run parleyd room list --data ",
		"room", "owner", "ops", "bob", "--data", dir)
	prints("bob is now an owner of #general", "room", "owner", "general", "bob")
	says(t, cli.ExitNo, "has an owner", "room", "archive", "#general", "--yes", "--data", dir)

	id, _, _ := strings.Cut(prints(`"test"`, "user", "devices", "BOB"), " ")
	says(t, cli.ExitNo, "no account with that name exists", "user", "devices", "eve", "--data", dir)
	prints("Signed out 1 device", "user", "logout", "bob", id)
	if r, err := bob.Query(patient(t), replica.Whoami{}); err != nil || r.Why != "an operator" {
		t.Errorf("the device is told %s %q, %v", r.Code, r.Why, err)
	}

	says(t, cli.ExitUsage, "within 7 days", "user", "reset", "bob", "--expires", "8d", "--data", dir)
	link, err := trust.ResolveResetLink(t.Context(), prints("/reset#", "user", "reset", "bob"))
	if err != nil {
		t.Fatal(err)
	}
	prints("", "backup", "create", file)
	next := restored(t, file, 2)
	next.startAll()
	for _, want := range []string{"", "E_NO_SUCH_RESET"} {
		p := realnettest.NewPerson("bob", "chosen", next.Addresses)
		t.Cleanup(p.Close)
		p.Secrets.Invite = string(link.Invitation.Code)
		if r, err := p.Command(patient(t), chat.UseReset{Name: link.Name}); err != nil || r.Code != want {
			t.Errorf("the link is answered with %q, %v; want %q", r.Code, err, want)
		}
	}
}
