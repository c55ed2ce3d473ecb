package released

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/store"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/linearizability"
	"parley/realnet/backup"
	"parley/realnet/diary"
	"parley/realnet/offline"
)

// The tests of this file open what the releases stored in this process, and so need no program.

// The stores of the first and the latest release open.
func TestReleasedStores(t *testing.T) {
	t.Parallel()
	openStores(t, proctest.Named("0.1"), proctest.Latest())
}

// So do the stores of the releases in between.
func TestStoresOfOtherReleases(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	all := proctest.Releases(chat.FirstLevel)
	openStores(t, all[1:len(all)-1]...)
}

func openStores(t *testing.T, releases ...proctest.Release) {
	for _, r := range releases {
		t.Run(r.Name, named(r.Name).checkStores)
	}
}

// checkStores checks that each server's store opens, and that today's rules make the same rows of its log as the
// release did.
func (r release) checkStores(t *testing.T) {
	t.Parallel()
	r.promisedData(t)
	dir := r.Data(t, "n1", "n2", "n3", "n4", "backup.parley")
	replayed := 0
	b := readBackup(t, dir)
	for _, n := range r.servers {
		check(t, offline.ReadWhole(t.Context(), filepath.Join(dir,
			fmt.Sprint("n", n)), dir, func(w *offline.Whole) error {
			digest, err := w.Retrace(t.Context(), offline.Origin{Scratch: dir})
			if errors.As(err, new(*offline.NoLog)) { // the log was compacted
				digest, err = w.Retrace(t.Context(),
					offline.Origin{Snapshot: b.Snapshot, Load: b.Load, Scratch: dir})
			}
			if errors.As(err, new(*offline.NoLog)) { // also after the backup
				return nil
			}
			replayed++
			if err == nil && digest != w.Found.Digest {
				t.Errorf("the log of n%d gives the digest %v, and its rows have %v", n, digest, w.Found.Digest)
			}
			return err
		}))
	}
	if replayed == 0 {
		t.Error("no log was replayed")
	}
}

func readBackup(t *testing.T, dir string) *backup.Backup {
	return readBackupFile(t, filepath.Join(dir, "backup.parley"))
}

func readBackupFile(t testing.TB, path string) *backup.Backup {
	file := strings.NewReader(textOf(t, path))
	b, err := backup.Read(file, file.Size())
	check(t, err)
	return b
}

// A backup verifies, and has all its rows.
func TestReleasedBackupOpens(t *testing.T) {
	tier.Slow(t)
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		r.promisedData(t)
		b := readBackup(t, r.Data(t, "backup.parley"))
		check(t, b.Verify(t.TempDir()))
		rows := rowCounts(b)
		if lost := without(r.backupRows, rows); len(lost) > 0 {
			t.Errorf("the backup has %q, want %q", rows, lost)
		}
	})
}

// rowCounts returns each table's name with its number of rows, such as "message 49".
func rowCounts(b *backup.Backup) (rows []string) {
	for i, n := range b.Rows {
		rows = append(rows, fmt.Sprint(store.Catalogue()[i].Name, " ", n))
	}
	return rows
}

// A history that was recorded with a release gets the same verdict.
func TestReleasedHistory(t *testing.T) {
	tier.Slow(t)
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		r.promisedData(t)
		names := []string{"history.jsonl"}
		if r.Level >= chat.Level10 {
			names = append(names, "history-later.jsonl")
		}
		dir := r.Data(t, names...)
		for _, name := range names {
			h, err := linearizability.Read(strings.NewReader(textOf(t, dir, name)))
			check(t, err)
			if verdict := linearizability.Check(h, linearizability.Options{}).Verdict; verdict != linearizability.Pass {
				t.Errorf("%s: the verdict is %v, want a pass", name, verdict)
			}
		}
	})
}

// The input log of a server decodes to its end. That of 0.1 is in package diary.
func TestReleasedInputLog(t *testing.T) {
	tier.Slow(t)
	eachRelease(t, chat.Rooms, func(t *testing.T, r release) {
		r.promisedData(t)
		dir := r.Data(t, "diary")
		for i, want := range r.logs {
			name := fmt.Sprintf("n1-%d.diary", i+1)
			p, err := diary.Play(strings.NewReader(textOf(t, dir, "diary", name)))
			check(t, err)
			for err == nil {
				_, err = p.Next()
			}
			if err != io.EOF || int(p.Steps) != want {
				t.Errorf("%s: %v after %d inputs, want the end after %d", name, err, p.Steps, want)
			}
		}
	})
}
