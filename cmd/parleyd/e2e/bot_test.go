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
	o := operatorCLI{t: t, dir: c.Dir(0)}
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
	o.sees("bot list --json", cli.ExitOK, `"settings":{"repeat_window_sec":120,"backlog_sec":900}`)
	o.sees("bot revoke echo", cli.ExitOK, "Revoked the token of echo")
	o.sees("bot revoke echo --keep-created", cli.ExitOK, "Revoked the token of echo")
	o.sees("bot list", cli.ExitOK, "echo member offline no 0")
	logsIn(second, replica.BadPassword)
}

// An operator creates a bot from a manifest and manages its slash commands. A conflict creates nothing.
func TestOperatorManagesSlashCommands(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true})
	o := operatorCLI{t: t, dir: c.Dir(0)}
	const manifest = " --manifest ../../../internal/terminal/botsetup/testdata/manifest.json"
	o.sees("bot create deploy --manifest missing.json", cli.ExitUsage, "missing.json")
	o.sees("bot create deploy"+manifest, cli.ExitOK, "")
	o.sees("bot list --json", cli.ExitOK, `"events":"app_mention,reaction_added"`)
	o.sees("bot create other"+manifest, cli.ExitNo, "/deploy is already registered for deploy")
	o.sees("bot create other", cli.ExitOK, "")
	o.sees("bot command add other /deploy", cli.ExitNo, "another bot has the command /deploy")
	o.sees("bot command add other /a.b", cli.ExitUsage, "invalid command name")
	o.sees("bot command remove /deploy", cli.ExitOK, "Removed /deploy.")
	o.sees("bot command remove /deploy", cli.ExitNo, "no bot has the command")
	o.sees("bot command add other deploy Ship it --hint [service]", cli.ExitOK, "Registered /deploy for other.")
	o.sees("bot command list", cli.ExitOK, "/deploy [service] other Ship it")
	o.sees("bot command list --json", cli.ExitOK, `{"command":"/roll-back","description":"Undo the last deployment","bot":"deploy"}`)
}
