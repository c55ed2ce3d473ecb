package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/invites"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// An operator lists invites, and revokes one by its ID or by the invite itself.
func TestOperatorListsAndRevokesInvites(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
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
	var list struct{ Invites []invites.InviteJSON }
	if err := json.Unmarshal([]byte(run(cli.ExitOK, "", "invite", "list", "--json")), &list); err != nil ||
		len(list.Invites) != 2 || list.Invites[1].AdminUses != 3 {
		t.Fatalf("%+v, %v", list, err)
	}
	id := list.Invites[1].ID

	run(cli.ExitOK, "Revoked invite "+id, "invite", "revoke", strings.ToUpper(id))
	run(cli.ExitNo, "no active invite with ID "+id, "invite", "revoke", id)
	run(cli.ExitNo, "invalid invite; pass its 8-character ID", "invite", "revoke", text[:len(text)-3])
	run(cli.ExitOK, list.Invites[0].ID, "invite", "revoke", text, "--json")

	in, _ := trust.ParseInvitation(text)
	late := realnettest.NewPerson("eve", "secret", c.Addresses())
	t.Cleanup(late.Close)
	late.Secrets.Invite = string(in.Code)
	if r, err := late.Command(patient(t), chat.Signup{Name: "eve"}); err != nil || r.Code != string(chat.NoSuchInvite) {
		t.Errorf("a signup with the revoked invite: %q, %v", r.Code, err)
	}
}
