package schedule

import (
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"parley/core/chat"
	"parley/realnet/serverdir"
)

// Redundant files from before a recovery outlast the backups of their time, and stay for as long as backups fail.
func TestOldDirectoryExpiresAfterItsBackups(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	birth, err := serverdir.NewBirth("home", []serverdir.Member{{ID: 1, Address: "127.0.0.1:1"}}, chat.DefaultSettings())
	n.must(err)
	old := serverdir.Home{Birth: birth, ID: 1}
	n.home.Epoch = uint64(n.clock.UnixMilli())
	n.home.Ancestors = []serverdir.Ancestor{{Cluster: hex.EncodeToString(old.Cluster[:]), Index: 10}}
	kept := filepath.Join(n.data.Path, fmt.Sprint("before-recover-", n.home.Epoch))
	n.must(serverdir.CreateHome(kept, old, func(string, *serverdir.Home) error { return nil }))
	n.must(serverdir.MarkExpirable(kept))
	oldBackup := n.put(&old, n.clock.Add(-time.Hour), 10)
	n.start(n.data.Path, nil)

	n.fails = errors.New("the disk is full")
	n.pass(10 * day)
	n.fails = nil
	n.pass(day, day)
	if !exists(kept, "") || !exists(oldBackup, "") {
		t.Fatalf("the old files expired before their backup: %q", n.files())
	}
	n.pass(day)
	if exists(kept, "") || exists(oldBackup, "") {
		t.Errorf("the old files or their backup remain: %q", n.files())
	}

	n.must(serverdir.CreateHome(kept, old, func(string, *serverdir.Home) error { return nil }))
	n.must(serverdir.MarkExpirable(kept))
	recovered := time.UnixMilli(int64(n.home.Epoch))
	for age, want := range map[time.Duration]int{6 * day: 0, 7 * day: 1} {
		if got := expiredDirectories(n.data.Path, Plan{}, recovered.Add(age)); len(got) != want {
			t.Errorf("without backups, after %v: %+v have expired", age, got)
		}
	}
}
