package main

import (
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
