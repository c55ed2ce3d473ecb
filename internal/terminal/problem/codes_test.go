package problem

import (
	"errors"
	"strings"
	"testing"

	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/exit"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// Exit code 69 tells a script to retry, so it is never used where retrying can't help.
func TestLastingProblemsAreNotRetried(t *testing.T) {
	causes := map[string][]error{
		"E_OLDER_SERVER": {nil},
		"E_NAME_NEEDED":  {nil},
		"E_NO_SEARCH":    {errors.New("this server runs with --no-search")},
	}
	for _, p := range []trust.TLSProblem{trust.NoTLS, trust.UnknownKey, trust.ChangedKey, trust.OtherCluster} {
		causes["E_UNAVAILABLE"] = append(causes["E_UNAVAILABLE"], &trust.TLSError{Problem: p})
	}
	for code, list := range causes {
		for _, cause := range list {
			if p := From(&client.NotAppliedError{Code: code, Cause: cause}); p.Exit == exit.NotApplied {
				t.Errorf("%s exits with 69: %s", code, p.Text)
			}
		}
	}
}

// The retry of an unconfirmed command names the limit on wrong passwords, and how long to wait.
func TestGuessLimitIsNotHidden(t *testing.T) {
	code := string(replica.Guesses)
	err := OfOutcome(client.Outcome{Reply: replica.Reply{Class: session.Unknown, Code: code, AfterMs: 90_000},
		Err: &client.UnknownError{DSeq: 1, Code: code}}, Details{})
	p := From(err)
	if p.Exit != exit.Unknown || !strings.Contains(p.Text, "too many failed") || !strings.Contains(p.Hint, "1m30s") {
		t.Errorf("%+v", p)
	}
	if !errors.As(err, new(*client.UnknownError)) {
		t.Error("the command no longer counts as unconfirmed")
	}
}

// Every error has a code in JSON, and no local code can be mistaken for one of the cluster's.
func TestEveryErrorHasACode(t *testing.T) {
	for status := range 256 {
		code := (&Error{Exit: status}).JSONCode()
		if _, isTaken := sentences[code]; !strings.HasPrefix(code, "E_") || isTaken {
			t.Errorf("exit code %d has the code %q", status, code)
		}
	}
}
