package serverdir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/filelock"
	"parley/realnet/trust"
)

// The copy that a killed recovery has left is removed, unless a recovery is at work or has begun to move files.
func TestAbandonedRecoveryIsRemoved(t *testing.T) {
	for _, state := range []string{"abandoned", "at work", "half done"} {
		dir := t.TempDir()
		old := filepath.Join(dir, recoveryWorkDirName, "old")
		err := errors.Join(os.MkdirAll(old, 0o700), os.WriteFile(filepath.Join(dir, homeName), nil, 0o600))
		switch state {
		case "at work":
			lock, err := filelock.LockDir(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer lock.Close()
		case "half done":
			err = errors.Join(err, os.Rename(filepath.Join(dir, homeName), filepath.Join(old, homeName)))
		}
		if err := errors.Join(err, RemoveAbandonedRecovery(dir)); err != nil || isMissing(old) != (state == "abandoned") {
			t.Errorf("%s: removed: %t, %v", state, isMissing(old), err)
		}
	}
}

// Wherever ReplaceHome is interrupted, no server starts with half of its files, and the same call finishes the work.
// People's files stay.
func TestReplaceHomeAfterCrash(t *testing.T) {
	create := func(dir string, epoch uint64) error {
		birth, err := NewBirth("test", []Member{{1, "127.0.0.1:1"}}, chat.DefaultSettings())
		birth.Epoch = epoch
		return errors.Join(err, CreateHome(dir, Home{Birth: birth, ID: 1}, func(store string, h *Home) error {
			return errors.Join(os.Mkdir(store, 0o700),
				os.WriteFile(filepath.Join(store, "data"), []byte{byte(h.Epoch)}, 0o600))
		}))
	}
	for done, all := 0, 1; done < all; done++ {
		dir := t.TempDir()
		err := errors.Join(create(dir, 1), MakeKey(dir),
			os.MkdirAll(filepath.Join(datadir.FilesPath(dir), "01"), 0o700))
		before := keysIn(t, dir)
		err = errors.Join(err, buildReplacement(dir, filepath.Join(dir, recoveryWorkDirName), func(next string) error {
			return create(next, 2)
		}))
		_, moves, listErr := remainingMoves(dir)
		all = len(moves)
		for _, m := range moves[:done] {
			err = errors.Join(err, m.renameDurably())
		}
		if err := errors.Join(err, listErr); err != nil {
			t.Fatal(err)
		}
		want := uint64(2)
		if _, err := LoadHome(dir); done == 0 {
			want = 3 // the old server may have run since
		} else if err == nil || !strings.Contains(err.Error(), "Run it again: parleyd recover") {
			t.Errorf("after %d moves a server is told: %v", done, err)
		}
		kept, err := ReplaceHome(dir, func(next, _ string, hold func() error) error {
			return errors.Join(hold(), create(next, 3))
		})
		if err != nil {
			t.Fatalf("after %d moves: %v", done, err)
		}
		if isMissing(datadir.FilesPath(dir), "01") {
			t.Errorf("after %d moves the files are gone", done)
		}
		for dir, epoch := range map[string]uint64{dir: want, kept: 1} {
			h, err := LoadHome(dir)
			data, _ := os.ReadFile(filepath.Join(datadir.StorePath(dir), "data"))
			keys := keysIn(t, dir)
			if err != nil || h.Epoch != epoch || string(data) != string(rune(epoch)) ||
				!keys.Has(before.Servers["127.0.0.1:1"]) {
				t.Errorf("after %d moves %s has data %v and keys %v, %v; want epoch %d and the old key",
					done, dir, data, keys, err, epoch)
			}
		}
	}
}

func keysIn(t *testing.T, dir string) trust.ClusterKeys {
	t.Helper()
	h, err := LoadHome(dir)
	if err != nil {
		t.Fatal(err)
	}
	keys, err := h.ClusterKeys()
	if err != nil {
		t.Fatal(err)
	}
	return keys
}
