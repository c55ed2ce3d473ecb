package serverdir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/sys/disk"
)

// A file with the members that cannot be read is named, with the way out.
func TestDamagedRosterFile(t *testing.T) {
	for _, text := range []string{"", "{}", `{"next":"n2","voters":["n7"]}`} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, rosterName), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := readRoster(disk.System{}, dir); err == nil || !strings.Contains(err.Error(), "Remove the file") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// Where a server listens follows its address, as far as it was the same.
func TestListenFollowsAddress(t *testing.T) {
	for listen, want := range map[string]string{"old:1": "new:2", "0.0.0.0:1": "0.0.0.0:2", "inside:9": "inside:9"} {
		h := Home{Members: []Member{{1, "old:1"}}, ID: 1, Listen: listen}
		if got := h.ListenFor("new:2"); got != want {
			t.Errorf("from %s to %s, want %s", listen, got, want)
		}
	}
}
