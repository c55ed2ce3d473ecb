package wording

import (
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/cmd/internal/plaintext/plaintexttest"
	"parley/core/chat"
	"parley/realnet"
)

// Every entry rewords a message that the source code still contains.
func TestNoWordingIsOrphaned(t *testing.T) {
	plaintexttest.Check(t, catalog(sourceWordings), "../..", "../../../internal", "../../../../realnet", "../../../../core",
		"../../../../internal/backup", "../../../../internal/daemon", "../../../../internal/health",
		"../../../../internal/remembered")
}

// Every composed entry matches the error that the real code returns.
func TestComposedWordingsMatchRealErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll(filepath.Join("used", "notes"), 0o700); err != nil {
		t.Fatal(err)
	}
	birth, err := realnet.NewBirth("home", []realnet.Member{{ID: 1, Address: "127.0.0.1:1"}}, chat.DefaultSettings())
	if err != nil {
		t.Fatal(err)
	}
	_, notEmpty := realnet.CreateFirst("used", realnet.Home{Birth: birth, ID: 1, Listen: "127.0.0.1:1"})
	_, notOpened := os.Open("none")
	_, notFound := os.Stat("none")
	cases := map[string]error{
		"used is not empty: it contains notes": notEmpty,
		"none doesn't exist":                   notOpened,
		"the file doesn't exist":               notFound,
		"cannot connect: connection refused": status.Error(codes.Unavailable,
			`connection error: desc = "transport: Error while dialing: dial tcp 127.0.0.1:1: connect: connection refused"`),
	}
	if len(cases) != len(composedWordings) {
		t.Errorf("%d cases for %d entries", len(cases), len(composedWordings))
	}
	for want, err := range cases {
		if got := Reword(err.Error()); got != want {
			t.Errorf("%q becomes %q, want %q", err, got, want)
		}
	}
}

// Values are copied unchanged, even if they look like a released message or a reference.
func TestUserTextIsNotReworded(t *testing.T) {
	for message, want := range map[string]string{
		`there is no room "no server answers"`: `no room named "no server answers" exists`,
		`there is no setting "{1} %s"`:         `unknown setting "{1} %s"`,
		"unknown flag: --x exists":             "unknown flag: --x exists",
	} {
		if got := Reword(message); got != want {
			t.Errorf("%q becomes %q, want %q", message, got, want)
		}
	}
}

// Durations in whole days, hours or minutes are spelled out.
func TestSpellDuration(t *testing.T) {
	for text, want := range map[string]string{"7d": "7 days", "1h0m0s": "1 hour", "15m": "15 minutes", "1m30s": "1m30s"} {
		if got := spellDuration(text); got != want {
			t.Errorf("%s becomes %q, want %q", text, got, want)
		}
	}
}
