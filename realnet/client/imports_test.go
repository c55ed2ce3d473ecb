package client_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// serverParts lists what a package links of the server and of SQLite. Of the packages below realnet, it
// allows those named here.
func serverParts(t *testing.T, pkg string) []string {
	t.Helper()
	list := exec.Command("go", "list", "-deps", pkg)
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	allowed := strings.Fields(`/client /emoji /recording /trust /wire
		/internal/filelock /internal/fingerprint /internal/hostport /internal/pasted /internal/socket /internal/transport /internal/searchtext`)
	return slices.DeleteFunc(strings.Fields(string(out)), func(path string) bool {
		if below, ok := strings.CutPrefix(path, "parley/realnet"); ok {
			return slices.Contains(allowed, below)
		}
		return !strings.Contains(path, "sqlite") && !strings.HasPrefix(path, "modernc.org/")
	})
}

// A program that only chats, or records what it saw, contains neither the server nor SQLite.
func TestClientLinksNoServer(t *testing.T) {
	tier.Slow(t)
	for _, pkg := range []string{".", "../recording"} {
		if parts := serverParts(t, pkg); len(parts) > 0 {
			t.Errorf("%s links %v", pkg, parts)
		}
	}
	parts := serverParts(t, "..")
	for _, want := range []string{"parley/realnet", "parley/realnet/sqlite", "modernc.org/sqlite"} {
		if !slices.Contains(parts, want) {
			t.Errorf("the check does not find %s in the server, only %v", want, parts)
		}
	}
}
