package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Porcupine alone ends with the usual exit codes, and draws its picture.
func TestCheckWithPorcupine(t *testing.T) {
	const history = `{"e":"meta","format":"parley-history","version":1,"clock":"mono","positions":"none","rules":{"login":"exclusive","expiry":"any"}}
{"e":"inv","id":1,"p":1,"t":1,"op":"signup","dev":"a","dseq":1,"name":"ann"}
{"e":"ok","id":1,"t":2,"uid":2}
{"e":"inv","id":2,"p":1,"t":3,"op":"signup","dev":"b","dseq":1,"name":"ann"}
ANSWER
{"e":"end","t":5,"lines":5}`
	const refused, accepted = `{"e":"err","id":2,"t":4,"code":"E_NAME_TAKEN"}`, `{"e":"ok","id":2,"t":4,"uid":3}`
	picture := filepath.Join(t.TempDir(), "out.html")
	for _, c := range []struct {
		answer, flag, want string
		exit               int
	}{
		{refused, "--budget=0", "PASS  2 operations, 0 pushes; Porcupine checked 2 operations", 0},
		{refused, "--json", `"t":"porcupine","file":"-","verdict":"Pass","findings":[],`, 0},
		{refused, "--budget=1", "left 2 unknown", 12},
		{accepted, "--html=" + picture, "ann creates account 3 (call 2), but at that point it belongs to ann (account 2)", 10},
		{"no line", "--budget=0", "is not a history file", 65},
	} {
		cmd := parley(t, t.TempDir(), nil, "check", "--porcupine", c.flag, "-")
		cmd.Stdin = strings.NewReader(strings.Replace(history, "ANSWER", c.answer, 1))
		if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), c.want) || cmd.ProcessState.ExitCode() != c.exit {
			t.Errorf("%s: want %q and exit code %d, got %d and %s", c.flag, c.want, c.exit, cmd.ProcessState.ExitCode(), out)
		}
	}
	if page, err := os.ReadFile(picture); err != nil || !strings.Contains(string(page), "ann creates account 3") {
		t.Errorf("the picture lacks the call: %v", err)
	}
}
