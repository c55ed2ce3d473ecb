package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"parley/cmd/internal/invites"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/tier"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// An operator lists invites at any level. Revoking waits for parleyd upgrade, and then takes an id or the
// invite itself.
func TestOperatorListsAndRevokesInvites(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1, Older: func(int) bool { return false }})
	run := func(code int, want string, args ...string) string {
		t.Helper()
		got, out, stderr := outcome(t, append(args, "--data", c.Dir(0))...)
		if got != code || !strings.Contains(out+stderr, want) {
			t.Fatalf("%v: %d, want %d and %q:\n%s%s", args, got, code, want, out, stderr)
		}
		return strings.TrimSpace(out)
	}
	run(cli.ExitOK, `"invites":[]`, "invite", "list", "--json")
	text := run(cli.ExitOK, "", "invite", "--expires", "1h")
	run(cli.ExitOK, "", "invite", "--admin", "--uses", "3")
	var list struct{ Invites []invites.Listed }
	if err := json.Unmarshal([]byte(run(cli.ExitOK, "", "invite", "list", "--json")), &list); err != nil ||
		len(list.Invites) != 2 || list.Invites[1].AdminUses != 3 {
		t.Fatalf("%+v, %v", list, err)
	}
	id := list.Invites[1].ID
	run(cli.ExitNo, "parleyd upgrade --data "+c.Dir(0), "invite", "revoke", id)
	if level := c.Status(0).GetLevel(); level != uint32(chat.Administrators) {
		t.Fatalf("level %d is in force", level)
	}
	run(cli.ExitOK, "waits for parleyd upgrade", "status")

	run(cli.ExitOK, "", "upgrade")
	run(cli.ExitOK, "revoked: "+id, "invite", "revoke", strings.ToUpper(id))
	run(cli.ExitNo, "no open invite has the id "+id, "invite", "revoke", id)
	run(cli.ExitNo, "neither an id", "invite", "revoke", text[:len(text)-3])
	run(cli.ExitOK, list.Invites[0].ID, "invite", "revoke", text, "--json")

	in, _ := trust.ParseInvitation(text)
	late := realnettest.NewPerson("eve", "secret", c.Addresses())
	t.Cleanup(late.Close)
	late.Secrets.Invite = string(in.Code)
	if r, err := late.Command(patient(t), chat.Signup{Name: "eve"}); err != nil || r.Code != string(chat.NoSuchInvite) {
		t.Errorf("a signup with the revoked invite: %q, %v", r.Code, err)
	}
}
