package serve

import (
	"strings"
	"testing"
)

// The summary shows each event once, and hides the noise of starting and stopping.
func TestDevSummary(t *testing.T) {
	var out strings.Builder
	s := newDevSummary(&out, 3)
	for _, step := range []struct {
		phase      devPhase
		line, want string
	}{
		{devStarting, `{"level":"WARN","msg":"cannot connect to peer","peer":"n1"}`, ""},
		{devStarting, `{"level":"INFO","msg":"peer connected","peer":"n1"}`, ""},
		{devStarting, `{"level":"INFO","msg":"leader elected","leader":"n1","term":1}`, ""},
		{devStarting, `{"level":"INFO","msg":"account created","name":"ada","index":4}`, ""},
		{devRunning, `{"level":"INFO","msg":"feature level activated","level":9}`, "n1  is the leader"},
		{devRunning, `{"level":"INFO","msg":"peer connected","peer":"n2"}`, ""},
		{devRunning, `{"level":"INFO","msg":"leader elected","leader":"n1","term":1}`, ""},
		{devRunning, `{"level":"INFO","msg":"signed in","name":"ada","index":5}`, "ada has signed in"},
		{devRunning, `{"level":"INFO","msg":"signed in","name":"ada","index":5}`, ""},
		{devRunning, `{"level":"WARN","msg":"cannot connect to peer","peer":"n1"}`,
			"n1  is down. With 2 of 3 servers, the chat keeps working"},
		{devRunning, `{"level":"WARN","msg":"cannot connect to peer","peer":"n1"}`, ""},
		{devRunning, `{"level":"WARN","msg":"cannot connect to peer","peer":"n2"}`,
			"n2  is down. With 1 of 3 servers, messages wait until a majority is back"},
		{devRunning, `{"level":"INFO","msg":"peer connected","peer":"n1"}`, "n1  is back"},
		{devRunning, `{"level":"WARN","msg":"wrong password","node":"n3","name":"\u001b"}`,
			`n3  warning: wrong password name="\u001b"`},
		{devStopping, `{"level":"WARN","msg":"a long pause"}`, ""},
		{devStopping, `{"level":"ERROR","msg":"the disk is full"}`, "n3  error: the disk is full"},
		{devStopping, `panic: a bug`, "n3  panic: a bug"},
	} {
		out.Reset()
		if step.phase != s.phase {
			s.setPhase(step.phase)
		}
		s.handleLine("n3", []byte(step.line))
		if got := strings.TrimSpace(out.String()); got != step.want {
			t.Errorf("%s shows %q, want %q", step.line, got, step.want)
		}
	}
}
