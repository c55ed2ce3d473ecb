package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Flags tell the judge the settings that a recording lacks.
func TestCheckWithClusterSettings(t *testing.T) {
	const history = `{"e":"meta","format":"parley-history","version":1,"clock":"mono","positions":"none","rules":{"login":"exclusive","expiry":"any"}}
{"e":"inv","id":1,"p":1,"t":1,"op":"signup","dev":"a","dseq":1,"name":"ann"}
{"e":"ok","id":1,"t":2,"uid":2}
{"e":"inv","id":2,"p":1,"t":3,"op":"login","dev":"b","dseq":1,"name":"ann","takeover":false}
{"e":"ok","id":2,"t":4,"uid":2,"epoch":2,"cursor":0}
{"e":"inv","id":3,"p":1,"t":5,"op":"logout","dev":"a","dseq":2}
{"e":"ok","id":3,"t":6}
{"e":"end","t":7,"lines":7}`
	for flag, want := range map[string]string{"--lease=0": "PASS", "--lease=30s": "lease ended early", "--max-devices=1": "E_NO_SESSION"} {
		cmd := parley(t, t.TempDir(), nil, "check", flag, "-")
		cmd.Stdin = strings.NewReader(history)
		if out, _ := cmd.Output(); !strings.Contains(string(out), want) {
			t.Errorf("%s: want %q, got %s", flag, want, out)
		}
	}
}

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
		{refused, "--budget=0", "PASS  Porcupine checked 2 operations", 0},
		{refused, "--json", `"verdict":"Pass","findings":[],"porcupine":{"checked":2,`, 0},
		{refused, "--budget=1", "left 2 unknown", 12},
		{accepted, "--html=" + picture, "it belongs to account 2, but call 2 of b signs up as account 3", 10},
		{refused, "--search", "cannot be combined with --porcupine", 64},
		{"no line", "--budget=0", "is not a history file", 65},
	} {
		cmd := parley(t, t.TempDir(), nil, "check", "--porcupine", c.flag, "-")
		cmd.Stdin = strings.NewReader(strings.Replace(history, "ANSWER", c.answer, 1))
		if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), c.want) || cmd.ProcessState.ExitCode() != c.exit {
			t.Errorf("%s: want %q and exit code %d, got %d and %s", c.flag, c.want, c.exit, cmd.ProcessState.ExitCode(), out)
		}
	}
	if page, err := os.ReadFile(picture); err != nil || !strings.Contains(string(page), "ann signs up as ann (account 3)") {
		t.Errorf("the picture lacks the call: %v", err)
	}
}
