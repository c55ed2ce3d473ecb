package e2e

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"filippo.io/age"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// newBackupKey returns a public key, and the file of its secret key.
func newBackupKey(t testing.TB) (recipient, file string) {
	key, _ := age.GenerateX25519Identity()
	file = filepath.Join(t.TempDir(), "key.txt")
	if err := os.WriteFile(file, []byte(key.String()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return key.Recipient().String(), file
}

func (a *album) restartWith(flags ...string) {
	a.s.Kill(0)
	a.s.Launch(0, parleyd(append([]string{"serve", "--data", a.s.Dirs[0]}, flags...)...))
}

// mustHide demands that nothing below dir has the bytes or the name of a file that was sent.
func (a *album) mustHide(dir string) {
	a.t.Helper()
	a.must(filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		text, _ := os.ReadFile(path)
		for _, f := range a.files {
			if bytes.Contains(text, a.content[f.ID][:50]) || bytes.Contains(text, []byte(f.Name)) {
				a.t.Errorf("%s shows file %d", path, f.ID)
			}
		}
		return nil
	}))
}

// Each command that reads a backup takes the key. Without the right one it says so, and changes nothing.
func TestEncryptedBackupNeedsItsKey(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	dir := t.TempDir()
	first, key := newBackupKey(t)
	second, _ := newBackupKey(t)
	_, wrong := newBackupKey(t)
	file := filepath.Join(dir, "b")
	data := a.s.Dirs[0]
	next := filepath.Join(t.TempDir(), "n1")
	small := a.send(100)
	_ = a.send(300_000)
	for bad, want := range map[string]string{
		"": "empty", first[:61]: "mistyped", "AGE-SECRET-KEY-1X": "that is the secret key",
	} {
		says(t, cli.ExitUsage, want, "backup", "create", file, "--data", data, "--recipient", bad)
	}
	says(t, cli.ExitOK, "if you lose the secret key",
		"backup", "create", file, "--data", data, "--recipient", first, "--recipient", second)
	a.mustHide(dir)
	_, piped, _ := outcome(t, "backup", "create", "-", "--data", data, "--recipient", first)
	a.s.Kill(0)
	a.must(os.Remove(a.copyOn(0, small)))
	for _, c := range [][]string{
		{"checksums of 2 files", "backup", "verify", file},
		{"imported 1 file", "files", "import", file, "--data", data},
		{"The database matches", "verify", "--since", file, "--data", data},
		{"Restored 2 files", "backup", "restore", file, "--name", "n1", "--data", next},
		{"Kept 2 files", "recover", "--files", file, "--data", data},
	} {
		says(t, cli.ExitNo, "needs --identity FILE", c[1:]...)
		says(t, cli.ExitNo, "not encrypted for any key", append(c[1:], "--identity", wrong)...)
		if kept, _ := filepath.Glob(filepath.Join(data, "before-recover-*")); kept != nil || cli.Exists(next, "") {
			t.Errorf("%s has changed something", c[1:])
		}
		says(t, cli.ExitOK, c[0], append(c[1:], "--identity", wrong, "--identity", key)...)
		a.must(os.RemoveAll(next))
	}
	a.must(os.WriteFile(file, []byte(piped[:len(piped)-1000]), 0o600))
	restore := []string{"backup", "restore", file, "--name", "n1", "--data", next, "--identity", key}
	says(t, cli.ExitNo, "with --damaged", restore...)
	says(t, cli.ExitOK, "Restored 1 file", append(restore, "--damaged")...)
}

// The setting encrypts the next backup at once. Status names what stays behind until it is deleted, and a bare machine
// restores from the bucket.
func TestScheduledBackupsAreEncrypted(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	dir := t.TempDir()
	url := buckettest.NewFakeS3(t).URL + "/backups"
	recipient, key := newBackupKey(t)
	data := a.s.Dirs[0]
	f := a.send(100_000)
	a.restartWith("--backups", dir)
	a.until(0, "The latest backup", "status")
	a.spoil(copyIn(filepath.Join(dir, "parley-files"), f), f)
	says(t, cli.ExitNo, "this server has no valid backup yet", "backup", "schedule", "--data", data)
	says(t, cli.ExitNo, "nothing was deleted", "backup", "delete", "--renamed", "--yes", "--data", data)

	says(t, cli.ExitOK, "if you lose the secret key", "set", "backup-recipient", recipient, "--data", data)
	says(t, cli.ExitNoServer, "has just changed", "backup", "create", "--scheduled",
		filepath.Join(t.TempDir(), "x.backup"), "--data", data)
	a.until(0, "unencrypted backups remain", "status")
	a.until(0, "were deleted too", "backup", "delete", "--unencrypted", "--yes")
	a.mustHide(dir)
	says(t, cli.ExitNo, "needs --identity FILE", "files", "import", dir, "--data", data)

	buckettest.WriteCredentials(t, data, buckettest.BucketSecret)
	a.restartWith("--backups", url)
	a.until(0, " --former-folders", "status")
	says(t, cli.ExitOK, "deleted "+dir, "backup", "delete", "--former-folders", "--yes", "--data", data)
	if left, _ := filepath.Glob(filepath.Join(dir, "*", "*", "*")); left != nil {
		t.Errorf("left are %q", left)
	}
	a.restoreFromBucket(url, key)
}

// restoreFromBucket goes on with a cluster that is restored into a directory which has only the bucket's key.
func (a *album) restoreFromBucket(url, key string) {
	latest := regexp.MustCompile(`parley-\S+\.backup`).FindString(a.until(0, "  good\n", "backup", "schedule"))
	a.s.Kill(0)
	data := a.t.TempDir()
	buckettest.WriteCredentials(a.t, data, buckettest.BucketSecret)
	says(a.t, cli.ExitOK, "parleyd confirm-restore",
		"backup", "restore", url+"/"+latest, "--identity", key,
		"--name", "n1", "--peers", "n1="+a.s.Addresses[0], "--data", data)
	a.s.Dirs[0] = data
	a.s.start(0)
	a.moveTo(a.s)
	a.compare()
	a.until(0, "age1", "set", "backup-recipient")
}

// The program age makes the key, and decrypts backups and their files.
func TestAgeDecryptsBackups(t *testing.T) {
	tier.Nightly(t, "buckets")
	tier.Tool(t, "age")
	a := newAlbum(t, 1)
	dir := t.TempDir()
	key := filepath.Join(t.TempDir(), "key")
	recipient := regexp.MustCompile(`age1\w+`).FindString(proctest.Run(t, exec.Command("age-keygen", "-o", key)).Stderr)
	a.send(1 << 16)
	a.send(200_000)
	a.s.on(0, "set", "backup-recipient", recipient)
	a.s.on(0, "backup", "create", filepath.Join(dir, "by-hand.backup"), "--recipient", recipient)
	a.restartWith("--backups", dir)
	a.until(0, "The latest backup", "status")
	backups, _ := filepath.Glob(filepath.Join(dir, "*.backup"))
	copies, _ := filepath.Glob(filepath.Join(dir, "*", "*", "*.age"))
	if len(backups) != 2 || len(copies) != 2 {
		t.Fatalf("there are %q and %q", backups, copies)
	}
	for _, file := range backups {
		proctest.Output(t, exec.Command("age", "-d", "-i", key, "-o", file+".plain", file))
		says(t, cli.ExitOK, "checksums of 2 files", "backup", "verify", file+".plain", "--identity", key)
	}
	for _, file := range copies {
		got := proctest.Run(t, exec.Command("age", "-d", "-i", key, file)).Stdout
		if !slices.ContainsFunc(a.files, func(f chat.File) bool { return got == string(a.content[f.ID]) }) {
			t.Errorf("%s decrypts to %d other bytes", file, len(got))
		}
	}
}
