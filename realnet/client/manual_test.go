package client_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// buildManualClient builds the program of docs/programming/client.md.
func buildManualClient(t *testing.T) string {
	page, err := os.ReadFile("../../docs/programming/client.md")
	if err != nil {
		t.Fatal(err)
	}
	_, source, _ := strings.Cut(string(page), "```go\n")
	source, _, _ = strings.Cut(source, "```")
	if n := strings.Count(source, "\n"); n > 40 {
		t.Errorf("the client has %d lines, want at most 40", n)
	}
	program := filepath.Join(t.TempDir(), "echo")
	if err := os.WriteFile(program+".go", []byte(source), 0o666); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(
		"go", "build", "-ldflags=-s -w", "-o", program, program+".go",
	).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}

// The client in the manual signs up, and answers each message once.
func TestManualClient(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	program := buildManualClient(t)
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	ada := realnettest.NewPerson("ada", "her password", c.Addresses())
	defer ada.Close()
	ada.Signup(t)
	keys, err := realnet.ReadKeys(c.Dir(0))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	echo := exec.CommandContext(ctx, program, keys.Invitation(nil).String())
	echo.Env = append(os.Environ(), "PASSWORD=its password")
	echo.Stderr = t.Output()
	if err := echo.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { cancel(); _ = echo.Wait() }()

	feed := realnettest.NewFeed(ada)
	var want []string
	for _, text := range []string{"one", "two"} {
		c.Until("an account named echo", func() bool {
			r, err := ada.Command(ctx, chat.Send{To: "echo", Body: text})
			return err == nil && r.Code == ""
		})
		want = append(want, text, text) // her own message, and the answer
		if err := feed.Until(ctx, len(want)); err != nil || !slices.Equal(feed.Bodies(), want) {
			t.Fatalf("ada's feed has %q, want %q: %v", feed.Bodies(), want, err)
		}
	}
}
