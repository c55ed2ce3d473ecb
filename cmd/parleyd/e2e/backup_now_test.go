package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/tier"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

var attachmentCount = flag.Int("attachments", 10, "the number of attachments in TestBackupNowToS3")

// backup now follows settings that have just changed, includes the latest write, and explains why it can't run.
func TestBackupNow(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	says(t, cli.ExitConfig, "no backup location", "backup", "now", "--data", data)
	recipient, key := newBackupKey(t)
	says(t, cli.ExitOK, "", "set", "backup-every", "1d", "--data", data)
	says(t, cli.ExitOK, "not encrypted", "backup", "now", "--data", data)
	says(t, cli.ExitOK, "", "set", "backup-recipient", recipient, "--data", data)
	a.send(100)
	code, out, stderr := outcome(t, "backup", "now", "--json", "--data", data)
	var taken struct {
		Path      string
		Encrypted bool
	}
	if err := json.Unmarshal([]byte(out), &taken); code != cli.ExitOK || err != nil || !taken.Encrypted {
		t.Fatalf("backup now: exit %d, %v\n%s%s", code, err, out, stderr)
	}
	says(t, cli.ExitOK, "checksums of 1 file", "backup", "verify", taken.Path, "--identity", key)
	a.s.Kill(0)
	says(t, cli.ExitNoServer, "parleyd backup create FILE", "backup", "now", "--data", data)
}

// An unchanged backup to S3 takes a few requests, and can be restored with all its attachments.
func TestBackupNowToS3(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	for range *attachmentCount {
		a.send(100)
	}
	s3 := buckettest.NewFakeS3(t)
	buckettest.WriteCredentials(t, data, buckettest.BucketSecret)
	a.restartWith("--backups", s3.URL+"/backups?region=test&unencrypted=yes", "--backup-keep", "1")
	a.s.AwaitText(0, "backup created")
	says(t, cli.ExitOK, "", "backup", "now", "--data", data)
	before := s3.Requests.Load()
	_, out, stderr := outcome(t, "backup", "now", "--data", data)
	requests := s3.Requests.Load() - before
	t.Logf("%d requests with %d attachments", requests, *attachmentCount)
	url, ok := strings.CutPrefix(out, "Created and verified ")
	if !ok || requests > 18 {
		t.Fatalf("backup now took %d requests and printed\n%s%s", requests, out, stderr)
	}
	says(t, cli.ExitOK, "Verified the checksums", "backup", "verify", strings.Fields(url)[0], "--data", data)
}

// withNextLevel returns a valid backup that differs from the given one only in having an unknown feature level.
func withNextLevel(t *testing.T, text []byte, home *serverdir.Home) []byte {
	b, err := backup.Read(bytes.NewReader(text), int64(len(text)))
	if err != nil {
		t.Fatal(err)
	}
	rows := map[*row.Table][]row.Row{}
	err = store.ScanSnapshot(b.Snapshot, b.Load, store.Catalogue(), func(s []byte) string { return string(s) },
		func(r row.Row) error {
			r.Values = append([]row.Value{}, r.Values...)
			if chat.StoredLevel([]row.Row{r}) > chat.FirstLevel {
				r.Values[1] = row.I(int64(chat.NewestLevel) + 1)
			}
			rows[r.Table] = append(rows[r.Table], r)
			return nil
		})
	held, failed := store.Hold(func(put func([]byte) error) (store.Snapshot, error) {
		w := store.NewSnapshotWriter(b.Snapshot.Mark, put)
		for _, table := range store.Catalogue() {
			w.Table(table)
			for _, r := range rows[table] {
				err = errors.Join(err, w.Row(r))
			}
		}
		return w.Finish()
	})
	if err := errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	var next bytes.Buffer
	if err := backup.Write(&next, home, held.Of, bytes.NewReader(held.Data), time.Now()); err != nil {
		t.Fatal(err)
	}
	return next.Bytes()
}

// Every command that restores or verifies a backup rejects a newer format or feature level, and writes nothing.
func TestNewerBackupIsRejected(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	_, text, _ := outcome(t, "backup", "create", "-", "--data", data)
	home, err := serverdir.LoadHome(data)
	a.must(err)
	dir := t.TempDir()
	newer := map[string][]byte{
		"it is from a newer version": withNextLevel(t, []byte(text), home),
		"it has format 99":           []byte(strings.Replace(text, "PARLBKUP\x03", "PARLBKUP\x63", 1)),
	}
	rejects := func(unchanged string, args ...string) {
		t.Helper()
		for why, text := range newer {
			file := filepath.Join(dir, "newer.backup")
			a.must(os.WriteFile(file, text, 0o600))
			before := contents(t, unchanged)
			says(t, cli.ExitNo, why, append(args, file)...)
			if !maps.Equal(before, contents(t, unchanged)) {
				t.Errorf("parleyd %v changed %s", args, unchanged)
			}
		}
	}
	rejects(dir, "backup", "verify")
	rejects(dir, "backup", "restore", "--name", "n1", "--peers", "n1="+a.s.Addresses[0], "--data", filepath.Join(dir, "n1"))
	rejects(dir, "room", "restore", "general", "--owner", "ada", "--yes", "--data", data, "--scratch", dir, "--from")
	a.s.Kill(0)
	rejects(filepath.Join(data, "store"), "recover", "--data", data, "--from")
}
