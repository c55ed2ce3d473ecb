package storage

import (
	"bytes"
	"context"
	"encoding/hex"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/backup/backupfiles"
	"parley/realnet"
	"parley/realnet/backup"
)

// someKey is a public key. These tests need no secret one, as servers do not.
const someKey = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"

// encrypt starts the server again with a recipient. Its backups name files, of which nobody has a copy.
func (n *nights) encrypt(index uint64, files ...chat.File) {
	n.start(n.data, setup.Remembered{clusterRecipientKey: someKey})
	n.create = func(ctx context.Context, _, _ string) error {
		n.tries++
		c := creation{data: n.data, recipients: n.recipients}
		name := n.folder.nameAt(n.clock)
		b := &backup.Backup{
			Head: backup.Head{Cluster: hex.EncodeToString(n.home.Cluster[:]), Node: "n1", Taken: n.clock, Index: index},
		}
		b.Files = files
		return c.share(ctx, b, setup.RememberedFile(n.data), n.t.TempDir(), n.folder.attachmentFolder(), name,
			func(file string) error {
				text, err := os.ReadFile(file)
				n.must(err)
				return n.folder.Store().Put(ctx, name, int64(len(text)), bytes.NewReader(text))
			})
	}
	n.pass(time.Second)
}

func (n *nights) leftoversAre(want string) {
	n.t.Helper()
	var flags []string
	for _, l := range n.folder.leftovers {
		flags = append(flags, l.kind.flag)
	}
	if got := strings.Join(flags, " "); got != want {
		n.t.Errorf("the leftovers are %q, want %q", got, want)
	}
}

// Without the key a server replaces an encrypted backup that goes bad, and prunes. One that it cannot check stays.
func TestEncryptedBackupsArePrunedWithoutTheKey(t *testing.T) {
	t.Parallel()
	for _, n := range []*nights{newNights(t), newBucketNights(t).nights} {
		p := n.folder.Store()
		plain := n.latest()
		n.encrypt(20)
		n.shows(0, "", "unencrypted backups remain until they are pruned: "+plain)
		n.encrypt(10)
		n.pass(day)
		r, err := p.Get(t.Context(), n.plan.last)
		n.must(err)
		n.must(p.Put(t.Context(), n.plan.last, 200, io.LimitReader(r, 200)))
		n.must(r.Close())
		n.pass(time.Hour)
		n.shows(0, "", "it is damaged")
		n.must(p.Remove(t.Context(), n.plan.last))
		n.pass(time.Hour)
		n.shows(0, "", "it is gone")
		n.must(p.Remove(t.Context(), n.plan.last+backupfiles.ManifestSuffix))
		n.pass(time.Hour, day, day, day, day)
		n.leftoversAre("before-restore unchecked")
		if len(n.folder.names) != n.plan.keep+2 || len(n.folder.manifestSizes) != n.plan.keep+1 {
			t.Errorf("left are %q, and the manifests %v", n.folder.names, n.folder.manifestSizes)
		}
	}
}

// A backup that lacks files is not good. Status says where there is room, and such backups neither repeat nor pile up.
func TestBackupWithoutItsFilesIsNotGood(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	n.encrypt(10, chat.File{ID: 1, Size: 1, State: chat.FileStored})
	n.freeSpace = func(string) (int64, bool) { return 2*minServerFreeBytes + 1000, true }
	n.pass(day, day, day, time.Hour, time.Hour)
	n.shows(-1, "the chat needs the room that is left there. Make room, or start the server once with --backups",
		"it lacks 1 file")
	if n.tries != 5 || len(n.folder.names) != 3 {
		t.Errorf("%d attempts have left %q", n.tries, n.folder.names)
	}
}

// Status names the backups of removed servers and renamed ones, but not those that a member or another cluster prunes.
func TestBackupsThatNobodyPrunesAreNamed(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	data := t.TempDir()
	birth, err := realnet.NewBirth("home",
		[]realnet.Member{{ID: 1, Address: "127.0.0.1:1"}, {ID: 3, Address: "127.0.0.1:3"}}, chat.DefaultSettings())
	n.must(err)
	n.must(realnet.CreateHome(data, realnet.Home{Birth: birth, ID: 1},
		func(string, *realnet.Home) error { return nil }))
	n.start(data, setup.Remembered{"backups": n.dir})
	removed := n.put(homeOf(1, 2), n.clock, 1)
	work := "." + backupPrefix(homeOf(1, 2)) + "work"
	others := []string{n.put(homeOf(1, 3), n.clock, 1), n.put(homeOf(1, 4), n.clock, 1),
		n.put(homeOf(2, 2), n.clock, 1)}
	n.write(filepath.Join(n.dir, "monday.backup"), n.home, n.clock, 1)
	n.write(filepath.Join(n.dir, work, "backup"), n.home, n.clock, 1)
	n.pass(day)
	n.leftoversAre("renamed removed-servers")
	n.shows(0, "", removed+". To list and delete them:  parleyd backup delete --data "+data+" --removed-servers")
	n.shows(0, "", "on the server's own disk")
	n.must(n.folder.deleteLeftovers(t.Context(), cli.Stdio{Out: io.Discard, Err: io.Discard}))
	n.pass(time.Second)
	n.leftoversAre("")
	n.has(others...)
	if cli.Exists(n.dir, work) {
		t.Error("the unfinished backup of a removed server stays")
	}
}

// A former folder has leftovers, unless it is the present one by another name.
func TestFormerFolderIsNotThePresentOne(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	link := filepath.Join(t.TempDir(), "link")
	n.must(os.Symlink(n.dir, link))
	n.must(saveFormerFolder(n.data, n.dir))
	for dir, want := range map[string]int{link: 0, t.TempDir(): 1} {
		n.start(n.data, setup.Remembered{"backups": dir})
		n.pass(day)
		if folders, unlisted := formerFolders(t.Context(), n.data, n.home, n.plan); len(folders) != want ||
			unlisted != nil {
			t.Errorf("with %s there are %d former folders, want %d: %q", dir, len(folders), want, unlisted)
		}
	}
}

// Two folders are not taken for one because their newest backups were made in the same second.
func TestFormerFolderWithABackupOfTheSameSecond(t *testing.T) {
	t.Parallel()
	for _, n := range []*nights{newNights(t), newBucketNights(t).nights} {
		former := t.TempDir()
		n.must(saveFormerFolder(n.data, former))
		n.write(filepath.Join(former, n.plan.last), n.home, n.clock, 4711)
		if folders, _ := formerFolders(t.Context(), n.data, n.home, n.plan); len(folders) != 1 ||
			len(folders[0].leftovers) != 1 {
			t.Errorf("beside %s, the former folders are %v", n.plan.Dir, folders)
		}
	}
}

// backup delete --renamed spares the files of other clusters and programs. --unencrypted names the unencrypted backups
// that it leaves.
func TestDeleteSparesFilesOfOthers(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	data := t.TempDir()
	birth, err := realnet.NewBirth("home", []realnet.Member{{ID: 1, Address: "127.0.0.1:1"}}, chat.DefaultSettings())
	n.must(err)
	home := realnet.Home{Birth: birth, ID: 1}
	n.must(realnet.CreateHome(data, home, func(string, *realnet.Home) error { return nil }))
	n.must(setup.Remember(data, setup.Remembered{"backups": setup.Off, clusterRecipientKey: someKey}))
	n.must(saveFormerFolder(data, n.dir))
	n.write(filepath.Join(n.dir, "ours.backup"), &home, n.clock, 1)
	n.write(filepath.Join(n.dir, "theirs.backup"), homeOf(2, 1), n.clock, 1)
	n.must(os.WriteFile(filepath.Join(n.dir, "postgres.backup"), []byte("PGDMP and a database"), 0o600))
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
		if cli.Exists(n.dir, name) != want {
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
	b.Rows = make([]int, len(replica.Catalogue()))
	reportNextEncryption(t.Context(), &said, "http://127.0.0.1:1/chat/old.backup", b)
	if !strings.Contains(said.String(), "will not be encrypted") {
		t.Error(said.String())
	}
}
