package serverdir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/sys/disk"
)

// A server whose key is gone or exchanged does not start, and makes no new one. One that others can read is closed.
func TestServerNeedsItsKey(t *testing.T) {
	dir := t.TempDir()
	birth, err := NewBirth("test", []Member{{1, "127.0.0.1:1"}}, chat.DefaultSettings())
	h := &Home{Birth: birth, ID: 1}
	if err := errors.Join(err, CreateHome(dir, *h, nil), MakeKey(dir)); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, keyName)
	refused := func(done error, want string) {
		t.Helper()
		if _, err := OpenKeys(disk.System{}, dir, h); done != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, %v; want %q", done, err, want)
		}
	}
	if err := errors.Join(os.Chmod(path, 0o644), MakeKey(dir)); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("the key stays open to others: %v", err)
	}
	refused(os.Remove(path), "no such file")
	_, err = makePrivateKey(disk.System{}, path)
	refused(err, "the other servers expect")
}
