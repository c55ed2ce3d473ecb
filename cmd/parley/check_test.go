package main

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
)

// What the collector is told for one file it forgets before the next.
func TestSpare(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	t.Setenv("GOGC", "")
	before := debug.SetMemoryLimit(-1)
	end := spare(600 << 20)
	if limit := debug.SetMemoryLimit(-1); limit != 525<<20 {
		t.Errorf("limit %d", limit)
	}
	end()
	spare(0)()
	if limit := debug.SetMemoryLimit(-1); limit != before {
		t.Errorf("limit %d, before %d", limit, before)
	}
}

// A packed file and one without a size may be of any length, so they are judged in a process of their own.
func TestPackedHistoryIsLarge(t *testing.T) {
	file := filepath.Join(t.TempDir(), "history")
	for text, want := range map[string]bool{"{}": false, "\x1f\x8b": true} {
		ok(t, os.WriteFile(file, []byte(text), 0o600))
		if isLarge([]string{file}) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
	if !isLarge([]string{os.DevNull}) {
		t.Error("a device is taken for small")
	}
}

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
