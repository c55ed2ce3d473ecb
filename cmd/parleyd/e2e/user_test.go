package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// An operator gives a role. The log shows it, the rows follow from the log, and a restored cluster has the roles, the
// invites and the registration of its backup.
func TestUserRoleSurvivesRestore(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	settings := realnettest.Settings()
	settings.InviteOnly = true
	settings.OpenAuth = true
	c := realnettest.Start(t, realnettest.Options{Size: 1, Settings: &settings})
	dir := c.Dir(0)
	file := filepath.Join(t.TempDir(), "backup")
	first := func(servers []string, cmd chat.Command, invite []byte, want chat.Code) *realnettest.Person {
		t.Helper()
		p := realnettest.NewPerson("", "", servers)
		t.Cleanup(p.Close)
		p.Secrets.Invite = string(invite)
		if r, err := p.Command(patient(t), cmd); err != nil || r.Code != string(want) {
			t.Fatalf("%+v: %q, %v; want %q", cmd, r.Code, err, want)
		}
		return p
	}
	prints := func(want string, args ...string) {
		t.Helper()
		if code, out, stderr := outcome(t, append(args, "--data", dir)...); code != cli.ExitOK ||
			!strings.Contains(out, want) {
			t.Fatalf("%v: %d %s%s", args, code, out, stderr)
		}
	}
	first(c.Addresses(), chat.Signup{Name: "ada"}, c.Birth.FirstInvite(), chat.OK)
	first(c.Addresses(), chat.Signup{Name: "bob"}, c.Birth.FirstInvite(), chat.OK)
	says(t, cli.ExitUsage, "admin|member", "user", "role", "bob", "king", "--data", dir)
	says(t, cli.ExitNo, "no account with that name exists", "user", "role", "eve", "admin", "--data", dir)
	for range 2 {
		prints("bob is now an administrator.", "user", "role", "bob", "admin")
	}
	c.Stop(0)
	says(t, cli.ExitNoServer, "start it", "user", "role", "bob", "member", "--data", dir)
	prints("setrole", "log", "inspect")
	follows(t, dir, "", "--deep")
	prints("", "backup", "create", file)

	next := restored(t, file, 2)
	next.startAll()
	first(next.Addresses, chat.Signup{Name: "eve"}, nil, chat.InviteNeeded)
	first(next.Addresses, chat.Signup{Name: "cat"}, c.Birth.FirstInvite(), chat.OK)
	bob := first(next.Addresses, chat.Login{Name: "bob", Takeover: true}, nil, chat.OK)
	if r, err := bob.Command(patient(t), chat.Suspend{Name: "cat"}); err != nil || r.Code != "" {
		t.Errorf("bob suspends cat: %q, %v", r.Code, err)
	}
}
