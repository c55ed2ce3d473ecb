package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	lin "parley/linearizability"
	"parley/realnet/realnettest"
)

// An operator makes guests and invites for guests. The lists show them, and so do
// recordings for the judge.
func TestOperatorMakesGuests(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	o := operatorCLI{t: t, dir: c.Dir(0)}
	gil := realnettest.NewPerson("gil", "password of gil", c.Addresses())
	defer gil.Close()
	gil.Signup(t)

	recorded := func(command, says, kind string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "history")
		o.sees(command+" --record "+file, cli.ExitOK, says)
		if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), `"`+kind+`"`) {
			t.Errorf("%s recorded %s, %v; want %s", command, text, err, kind)
		}
	}
	recorded("user role gil guest", "gil is now a guest.", lin.AdminMakeGuest)
	o.sees("user list", cli.ExitOK, "gil guest")
	o.sees("invite --guest --admin", cli.ExitUsage, "cannot be combined with --admin")
	recorded("invite --guest", "parley://", lin.AdminInviteGuest)
	o.sees("invite list --json", cli.ExitOK, `"guest":true`)

	o.sees("user reset gil --expires 0", cli.ExitUsage, "up to 7d")
	o.sees("set max-reactions 7", cli.ExitOK, "max-reactions is 7")
	o.sees("set", cli.ExitOK, "max-reactions 7")
}
