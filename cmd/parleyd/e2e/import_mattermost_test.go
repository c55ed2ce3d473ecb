package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// An operator imports an unpacked export, and then catches up from a piped one with a renamed channel and a new address.
func TestImportMattermostThroughAServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const lines = `{"type":"version","version":1}
{"type":"team","team":{"name":"acme","allow_open_invite":true}}
{"type":"channel","channel":{"team":"acme","name":"dev","type":"O"}}
{"type":"user","user":{"username":"ada","email":"ada@example.com","teams":[{"name":"acme","channels":[{"name":"dev"}]}]}}
{"type":"user","user":{"username":"bob","email":"bob@example.com","teams":[{"name":"sales"}]}}
{"type":"post","post":{"team":"acme","channel":"dev","user":"ada","create_at":1600000000000,"attachments":[{"path":"a/plan.txt"}]}}
`
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	c.Upgraded()
	o := operatorCLI{t: t, dir: c.Dir(0)}
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{"x/import.jsonl": {Data: []byte(lines)}, "x/data/a/plan.txt": {Data: []byte("move in")},
		"cut.jsonl": {Data: []byte(lines[:len(lines)-9])}})
	if err != nil {
		t.Fatal(err)
	}
	export := filepath.Join(dir, "x")
	o.sees("import mattermost "+filepath.Join(dir, "cut.jsonl"), cli.ExitNo, "line 6 is incomplete. Nothing was imported")
	o.sees("import slack "+export, cli.ExitNo, "run parleyd import mattermost")
	o.sees("import mattermost --renamed dev "+export, cli.ExitUsage, "NEW=OLD")
	o.sees("import mattermost --verify "+export, cli.ExitNo, "Closing Mattermost would lose 1 message")
	o.sees("import mattermost "+export, cli.ExitUsage, "would get access here: bob")
	o.sees("import mattermost --private-team acne "+export, cli.ExitNo, `no team named "acne"`)
	o.sees("import mattermost --private-team acme "+export, cli.ExitOK, "Files: 1 imported")
	o.sees("import mattermost --verify "+export, cli.ExitOK, "Left out: Mattermost never exports deleted posts")

	later := strings.NewReplacer(`"dev"`, `"ops"`, "ada@", "al@").Replace(lines)
	pipe := func(want int, text string, flags ...string) {
		t.Helper()
		var out bytes.Buffer
		code := run(append([]string{"import", "mattermost", "-", "--data", o.dir}, flags...),
			cli.Stdio{In: strings.NewReader(later), Out: &out, Err: &out})
		if code != want || !strings.Contains(out.String(), text) {
			t.Fatalf("exit %d, want %d and %q:\n%s", code, want, text, &out)
		}
	}
	pipe(cli.ExitNo, "add --renamed acme/ops=acme/dev --same ada")
	pipe(cli.ExitOK, "#dev: it is renamed to #ops, as in Mattermost", "--renamed", "acme/ops=acme/dev", "--same", "ada")
}
