package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/offline"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// The servers of every release accept a message after their first start, without an operator. Each one first keeps a
// copy of data from below the floor, which a backup can be made of.
func TestFirstStartRaisesToTheFloor(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		if r.Level != chat.FloorLevel-1 { // the newest data that needs the raise is tested with every change
			r.NightlyUnlessLatest(t)
		}
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		began := time.Now()
		s.startAll(today)
		s.storedPerson(dir, "home-bob").parley("send", "bob", "after the upgrade", "--timeout", "1m")
		t.Logf("%s: the first message was accepted after %v", r.Name, time.Since(began).Round(10*time.Millisecond))

		for i := range s.Dirs {
			copies := floorCopies(t, s.Dirs[i])
			if r.Level >= chat.FloorLevel {
				if len(copies) > 0 {
					t.Errorf("data at level %d was copied to %v", r.Level, copies)
				}
				continue
			}
			if len(copies) != 1 {
				t.Fatalf("%s has the copies %v, want one", s.Dirs[i], copies)
			}
			contains(t, s.Log(i), copies[0])
			if _, err := os.Stat(filepath.Join(copies[0], "key.pem")); err != nil && r.Level >= chat.Rooms {
				t.Errorf("the copy lacks the server's key: %v", err)
			}
			if level := storedLevel(t, copies[0]); level > r.Level {
				t.Errorf("the copy is at level %d, which release %s can't open", level, r.Name)
			}
		}
		if copies := floorCopies(t, s.Dirs[0]); len(copies) > 0 {
			backup := filepath.Join(t.TempDir(), "old.backup")
			today.operate(t, "backup", "create", backup, "--unencrypted", "--data", copies[0])
			today.operate(t, "backup", "verify", backup)
		}
	})
}

// A server with old data and no majority can't raise the level. Its status says so, and it can still be backed up and
// recovered.
func TestOldServerWithoutAMajority(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	r := named("0.3")
	dir := r.unpack(t)
	s := r.storedServers(t, dir)
	s.start(0, today, "--backups", "off")
	realnettest.Until(t, "the status to name the feature level", func() bool {
		result := proctest.Run(t, today.command(t, "parleyd", "status", "--data", s.Dirs[0]))
		return result.Code != 0 &&
			strings.Contains(result.Stdout+result.Stderr, fmt.Sprint("from feature level 7 to ", chat.FloorLevel))
	})
	backup := filepath.Join(t.TempDir(), "stuck.backup")
	today.operate(t, "backup", "create", backup, "--alone", "--data", s.Dirs[0])
	today.operate(t, "backup", "verify", backup)
	s.Stop(0, syscall.SIGTERM)

	today.operate(t, "recover", "--data", s.Dirs[0])
	s.start(0, today)
	realnettest.Until(t, "the recovered server to raise the level", func() bool {
		_, err := operator.Operate(t.Context(), s.Dirs[0], chat.CreateBot{Name: "probe", Hash: chat.InviteHash{1}})
		return err == nil
	})
}

func floorCopies(t *testing.T, dir string) []string {
	copies, err := filepath.Glob(filepath.Join(dir, "before-upgrade-*"))
	check(t, err)
	return copies
}

// storedLevel returns the highest feature level in the rows and the log of a stopped server.
func storedLevel(t *testing.T, dir string) (level uint8) {
	check(t, offline.ReadWhole(t.Context(), dir, t.TempDir(), func(w *offline.Whole) error {
		level = chat.StoredLevel(w.Found.Hot)
		for _, e := range w.Found.Raft.Entries {
			if len(e.Data) > 0 {
				level = max(level, e.Data[0])
			}
		}
		return nil
	}))
	return level
}
