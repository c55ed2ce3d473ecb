package schedule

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

	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/localdisk"
	"parley/internal/server/remembered"
	"parley/realnet/serverdir"
)

// someKey is a public key. These tests need no secret one, as servers do not.
const someKey = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"

// encrypt starts the server again with a recipient. Its backups name files, of which nobody has a copy.
func (n *nights) encrypt(index uint64, files ...chat.File) {
	n.start(n.data.Path, remembered.Settings{RecipientKey: someKey})
	n.createBackup = func(ctx context.Context, _ BackupSpec) error {
		n.tries++
		name := n.folder.backupNameAt(n.clock)
		shared := n.folder.attachmentFolder()
		shared.Recipients = n.recipients
		shared.Manifest = backupfiles.Manifest{Cluster: hex.EncodeToString(n.home.Cluster[:]), Node: "n1", Taken: n.clock,
			Index: index}
		var text bytes.Buffer
		n.must(n.recipients.Encrypt(io.MultiWriter(&text, &shared.Manifest), func(w io.Writer) error {
			_, err := w.Write(make([]byte, 100))
			return err
		}))
		_, err := shared.Add(ctx, name, files, nil, func() error {
			return shared.Store.Put(ctx, name, int64(text.Len()), &text)
		})
		return err
	}
	n.pass(time.Second)
}

func (n *nights) leftoversAre(want string) {
	n.t.Helper()
	var flags []string
	for _, l := range n.folder.Leftovers {
		flags = append(flags, l.Kind.Flag)
	}
	if got := strings.Join(flags, " "); got != want {
		n.t.Errorf("the leftovers are %q, want %q", got, want)
	}
}

// Without the key a server replaces an encrypted backup that goes bad, and prunes. One that it cannot check stays.
func TestEncryptedBackupsArePrunedWithoutTheKey(t *testing.T) {
	t.Parallel()
	for _, n := range []*nights{newNights(t), newBucketNights(t).nights} {
		p := n.folder.store
		plain := n.latest()
		n.encrypt(20)
		n.shows(0, "", "unencrypted backups remain until they are pruned: "+plain)
		n.encrypt(10)
		n.pass(day)
		r, err := p.Get(t.Context(), n.plan.lastBackup)
		n.must(err)
		n.must(p.Put(t.Context(), n.plan.lastBackup, 200, io.LimitReader(r, 200)))
		n.must(r.Close())
		n.pass(time.Hour)
		n.shows(0, "it is corrupt", "it is corrupt")
		n.acknowledge(t)
		n.must(p.Remove(t.Context(), n.plan.lastBackup))
		n.pass(time.Hour)
		n.shows(0, "it no longer exists", "")
		n.must(p.Remove(t.Context(), n.plan.lastBackup+backupfiles.ManifestSuffix))
		n.pass(time.Hour, day, day, day, day)
		n.leftoversAre("before-restore unchecked")
		if len(n.folder.allBackupNames) != n.plan.Keep+2 || len(n.folder.manifests) != n.plan.Keep+1 {
			t.Errorf("left are %q, and the manifests %v", n.folder.allBackupNames, n.folder.manifests)
		}
	}
}

// A backup that lacks files is not good. Status says where there is room, and such backups neither repeat nor pile up.
func TestBackupWithoutItsFilesIsNotGood(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	n.encrypt(10, chat.File{ID: 1, Size: 1, State: chat.FileStored})
	n.freeSpace = func(string) (int64, bool) { return 2*localdisk.MinServerFreeBytes + 1000, true }
	n.pass(day, day, day, time.Hour, time.Hour)
	n.shows(-1, "reserved for the chat. Free up space, or move the backups",
		"it is missing 1 file")
	if n.tries != 5 || len(n.folder.allBackupNames) != 3 {
		t.Errorf("%d attempts have left %q", n.tries, n.folder.allBackupNames)
	}
}

// Status names the backups of removed servers and renamed ones, but not those that a member or another cluster prunes.
func TestBackupsThatNobodyPrunesAreNamed(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	data := t.TempDir()
	birth, err := serverdir.NewBirth("home",
		[]serverdir.Member{{ID: 1, Address: "127.0.0.1:1"}, {ID: 3, Address: "127.0.0.1:3"}}, chat.DefaultSettings())
	n.must(err)
	n.must(serverdir.CreateHome(data, serverdir.Home{Birth: birth, ID: 1},
		func(string, *serverdir.Home) error { return nil }))
	n.start(data, remembered.Settings{"backups": n.dir})
	removed := n.put(homeOf(1, 2), n.clock, 1)
	work := "." + Prefix(homeOf(1, 2)) + "work"
	others := []string{n.put(homeOf(1, 3), n.clock, 1), n.put(homeOf(1, 4), n.clock, 1),
		n.put(homeOf(2, 2), n.clock, 1)}
	n.write(filepath.Join(n.dir, "monday.backup"), n.home, n.clock, 1)
	n.write(filepath.Join(n.dir, work, "backup"), n.home, n.clock, 1)
	n.pass(day)
	n.leftoversAre("renamed removed-servers")
	n.shows(0, "", removed+". To list and delete them:  parleyd backup delete --data "+data+" --removed-servers")
	n.shows(0, "", "on the same disk")
	n.must(n.folder.DeleteLeftovers(t.Context(), func(string) {}))
	n.pass(time.Second)
	n.leftoversAre("")
	n.has(others...)
	if exists(n.dir, work) {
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
		n.start(n.data.Path, remembered.Settings{"backups": dir})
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
		n.write(filepath.Join(former, n.plan.lastBackup), n.home, n.clock, 4711)
		if folders, _ := formerFolders(t.Context(), n.data, n.home, n.plan); len(folders) != 1 ||
			len(folders[0].Leftovers) != 1 {
			t.Errorf("beside %s, the former folders are %v", n.plan.Dir, folders)
		}
	}
}
