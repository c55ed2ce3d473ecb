package e2e

import (
	"crypto/sha256"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/realnettest"
)

// An operator makes a bot, and replaces and revokes its token. Only the newest token logs in.
func TestOperatorManagesBots(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true})
	o := operator{t: t, dir: c.Dir(0)}
	newToken := func(verb string) string {
		var out, errs strings.Builder
		if code := run(
			[]string{"bot", verb, "echo", "--data", o.dir}, cli.Stdio{In: nil, Out: &out, Err: &errs},
		); code != cli.ExitOK {
			t.Fatalf("bot %s: exit %d: %s", verb, code, &errs)
		}
		return strings.TrimSuffix(out.String(), "\n")
	}
	logsIn := func(token string, want replica.Code) {
		t.Helper()
		p := realnettest.NewPerson("echo", token, c.Addresses())
		defer p.Close()
		if r, err := p.Command(
			t.Context(), chat.Login{Name: "echo", Token: sha256.Sum256(p.Secrets.Device[:])},
		); r.Code != string(want) || err != nil {
			t.Errorf("the login gives %q, %v; want %q", r.Code, err, want)
		}
	}
	first := newToken("create")
	second := newToken("token")
	logsIn(first, replica.BadPassword)
	logsIn(second, "")
	o.sees("bot create echo", cli.ExitNo, "parleyd bot token echo")
	o.sees("bot create a/b", cli.ExitUsage, "is not a valid bot name")
	o.sees("bot token nobody", cli.ExitNo, "no bot with that name exists")
	o.sees("bot list --json", cli.ExitOK, `"has_token":true`)
	o.sees("bot set echo repeat-window 120s", cli.ExitOK, "echo: repeat-window is 2m")
	o.sees("bot set echo repeat-window 2h", cli.ExitUsage, "from 1s to 1h")
	o.sees("bot set nobody backlog all", cli.ExitNo, "no bot with that name exists")
	o.sees("bot list --json", cli.ExitOK, `"settings":{"repeat_window_sec":120}`)
	o.sees("bot revoke echo", cli.ExitOK, "Revoked the token of echo")
	o.sees("bot revoke echo --hold-scheduled", cli.ExitOK, "Revoked the token of echo")
	o.sees("bot list", cli.ExitOK, "echo member offline no 0")
	logsIn(second, replica.BadPassword)
}
