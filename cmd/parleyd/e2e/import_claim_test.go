package e2e

import (
	"os"
	"testing"
	"testing/fstest"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/replica"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/tier"
)

// With --claim-by-email, also on a repeated import, a verified address that only one person has claims the account. The
// others get invites.
func TestImportedAccountsAreClaimedByAddress(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := startCompany(t, 1)
	export := t.TempDir()
	if err := os.CopyFS(export, fstest.MapFS{
		"users.json": {Data: []byte(`[{"id":"U1","name":"lovelace","profile":{"email":"Ada@Example.com"}},{"id":"U2","name":"robert","profile":{"email":"bob@example.com"}},
			{"id":"U3","name":"tim","profile":{"email":"twins@example.com"}},{"id":"U4","name":"tom","profile":{"email":"twins@example.com"}},
			{"id":"U5","name":"odd","profile":{"email":"none"}}]`)},
		"channels.json":       {Data: []byte(`[{"id":"C1","name":"ops","members":["U1"]}]`)},
		"ops/2020-09-13.json": {Data: []byte(`[{"user":"U1","ts":"1600000001.000100","text":"the plan"}]`)},
	}); err != nil {
		t.Fatal(err)
	}
	c.provider.Add("twins", nil)
	c.provider.Add("eve", oidctest.Claims{"email": "ada@example.com", "email_verified": false})
	gets := func(person, account string) {
		t.Helper()
		if r, err := c.signIn(c.redirect(0, person), "").Query(patient(t), replica.Whoami{}); err != nil ||
			r.Identity.Name != account {
			t.Errorf("%s is signed in as %+v, %v; want %s", person, r.Identity, err, account)
		}
	}
	o := c.operator(0)
	o.sees("sso set --issuer "+c.provider.Issuer+" --client-id parley --client-secret-file - --allow-everybody",
		cli.ExitOK, "")
	o.sees("import slack "+export, cli.ExitOK, "Personal invites")
	gets("bob", "bob") // no address is kept without the flag
	o.sees("import slack --claim-by-email "+export, cli.ExitOK, "2 accounts can be claimed")
	gets("eve", "eve")
	gets("twins", "twins")
	gets("ada", "lovelace")
	o.sees("import slack --claim-by-email "+export, cli.ExitOK, "odd none ")
}
