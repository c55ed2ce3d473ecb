package storage

import (
	"bytes"
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/backup/schedule"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

const (
	day     = 24 * time.Hour
	someKey = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func homeOf(cluster byte, id raft.ID) *serverdir.Home {
	return &serverdir.Home{Birth: serverdir.Birth{Cluster: [16]byte{cluster}, Epoch: 1}, ID: id}
}

// writeBackup writes a backup with a real head and sum, and no rows.
func writeBackup(t *testing.T, file string, h *serverdir.Home, at time.Time, index raft.Index) {
	var b bytes.Buffer
	must(t, backup.Write(&b, h, store.Snapshot{Mark: raft.Mark{Index: index}, Size: 100},
		bytes.NewReader(make([]byte, 100)), at))
	must(t, os.WriteFile(file, b.Bytes(), 0o600))
}

// putBackup writes a backup under the name that a schedule would give it.
func putBackup(t *testing.T, dir string, h *serverdir.Home, at time.Time, index raft.Index) string {
	file := filepath.Join(dir, schedule.Prefix(h)+at.UTC().Format("20060102T150405Z")+".backup")
	writeBackup(t, file, h, at, index)
	return file
}

// backup delete --renamed spares the files of other clusters and programs. --unencrypted names the unencrypted backups
// that it leaves.
func TestDeleteSparesFilesOfOthers(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	data := t.TempDir()
	birth, err := serverdir.NewBirth("home", []serverdir.Member{{ID: 1, Address: "127.0.0.1:1"}}, chat.DefaultSettings())
	must(t, err)
	home := serverdir.Home{Birth: birth, ID: 1}
	must(t, serverdir.CreateHome(data, home, func(string, *serverdir.Home) error { return nil }))
	must(t, setup.Remember(data, setup.Remembered{"backups": setup.Off, schedule.RecipientKey: someKey}))
	must(t, os.WriteFile(filepath.Join(data, schedule.FormerFoldersFile), []byte(folder), 0o600))
	writeBackup(t, filepath.Join(folder, "ours.backup"), &home, time.Now(), 1)
	writeBackup(t, filepath.Join(folder, "theirs.backup"), homeOf(2, 1), time.Now(), 1)
	must(t, os.WriteFile(filepath.Join(folder, "postgres.backup"), []byte("PGDMP and a database"), 0o600))
	for _, c := range [][2]string{
		{"--unencrypted", "ours.backup stays: it is unencrypted too"}, {"--renamed", "theirs.backup stays"},
	} {
		var said strings.Builder
		cmd := newBackupDelete(cli.Stdio{Out: &said, Err: &said})
		cmd.SetArgs([]string{c[0], "--yes", "--data", data})
		if err := cmd.ExecuteContext(t.Context()); err != nil || !strings.Contains(said.String(), c[1]) {
			t.Errorf("%s: %v: %s", c[0], err, &said)
		}
	}
	for name, want := range map[string]bool{"ours.backup": false, "theirs.backup": true, "postgres.backup": true} {
		if cli.Exists(folder, name) != want {
			t.Errorf("%s exists: %v, want %v", name, !want, want)
		}
	}
}

// A backup from before backup-recipient was set brings back a cluster without it. The restore says so when it
// recommends the bucket.
func TestRestoreWarnsThatEncryptionIsOff(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	b := new(backup.Backup)
	b.Rows = make([]int, len(store.Catalogue()))
	reportNextEncryption(t.Context(), &said, "http://127.0.0.1:1/chat/old.backup", b)
	if !strings.Contains(said.String(), "won't be encrypted") {
		t.Error(said.String())
	}
}

// Files are found in a bucket by the URL of a backup as by that of its folder, with the credentials in
// the server's directory.
func TestFilesAreFoundByTheURLOfABackup(t *testing.T) {
	t.Parallel()
	s3 := buckettest.NewFakeS3(t)
	data := t.TempDir()
	buckettest.WriteCredentials(t, data, buckettest.BucketSecret)
	file := chat.File{ID: 1, Size: 1, Sum: sha256.Sum256([]byte("x"))}
	b, err := openBucket(data, s3.URL+"/backups?region=test")
	if err == nil {
		err = b.Put(t.Context(), "parley-files/01/"+file.Key().String(), 1, strings.NewReader("x"))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"", "/monday.backup", "/parley-files"} {
		from := fileSources{credentialsDir: data}
		if err := from.addSourcesFromFlag(t.Context(), []string{s3.URL + "/backups" + name + "?region=test"}); err != nil {
			t.Fatal(err)
		}
		if missing, err := backupfiles.Copy(
			t.Context(), "", []chat.File{file}, from.list, backupfiles.Discard,
		); len(missing) > 0 || err != nil {
			t.Errorf("backups%s: %v, %v", name, missing, err)
		}
	}
}

// Whoever names a folder sees the backup that holds most first, whatever the dates are.
func TestNewestBackupsFollowTheLog(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	now := time.Now()
	want := putBackup(t, folder, homeOf(1, 1), now.Add(-9*day), 40) + "\n  " + putBackup(t, folder, homeOf(1, 2), now.Add(-day), 30) + "\n  " +
		putBackup(t, folder, homeOf(1, 1), now.Add(day), 20) + "  # dated in the future"
	if hint, err := newestBackupsHint(t.Context(), objstore.Dir(folder)); !strings.Contains(hint, ":\n  "+want) {
		t.Errorf("%s (%v), want %s", hint, err, want)
	}
}

// A link to a backup on another disk is listed like the backup.
func TestNewestBackupsListLinks(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	dir := t.TempDir()
	file := putBackup(t, folder, homeOf(1, 1), time.Now().Add(-day), 40)
	link := filepath.Join(dir, filepath.Base(file))
	if err := os.Symlink(file, link); err != nil {
		t.Fatal(err)
	}
	if hint, err := newestBackupsHint(t.Context(), objstore.Dir(dir)); !strings.Contains(hint, link) {
		t.Errorf("%q (%v), want %s", hint, err, link)
	}
}
