package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A bucket gets no unencrypted backup, whether the setting or the flag names it, until its URL allows that.
func TestBucketNeedsAKeyOrAnOptOut(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	location := buckettest.NewFakeS3(t).URL + "/backups"
	buckettest.WriteCredentials(t, data, buckettest.BucketSecret)
	says(t, cli.ExitNo, "without encryption", "set", "backup-location", location, "--data", data)
	a.restartWith("--backups", location)
	a.until(0, "they would not be encrypted", "status")
	says(t, cli.ExitNo, "unencrypted=yes", "backup", "now", "--data", data)
	if names := objectsAt(t, location); len(names) > 0 {
		t.Fatalf("the bucket has %q", names)
	}
	setUpBackups(a, location)
	says(t, cli.ExitOK, "", "set", "backup-continuous", "off", "--data", data)
	says(t, cli.ExitNo, "without encryption", "set", "backup-recipient", "off", "--data", data)

	a.restartWith("--backups", "default")
	a.until(0, "backup-location is", "set", "backup-location", location+"?unencrypted=yes")
	says(t, cli.ExitOK, "", "set", "backup-recipient", "off", "--data", data)
	says(t, cli.ExitOK, "not encrypted", "backup", "now", "--data", data)
	a.untilWell()
}

// A directory on the data disk needs a flag, and never counts as off-site.
func TestDirectoryOnTheDataDiskNeedsAFlag(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	dir := t.TempDir()
	says(t, cli.ExitNo, "add --same-disk", "backup", "setup", dir, "--data", data)
	says(t, cli.ExitNo, "add --same-disk", "set", "backup-location", dir, "--data", data)
	says(t, cli.ExitNo, "add --backup-same-disk", "init", "--backup-setup", dir, "--data", filepath.Join(t.TempDir(), "n1"))
	setUpBackups(a, dir, "--same-disk")
	if _, value, _ := outcome(t, "set", "backup-off-site", "--data", data); value != "off\n" {
		t.Errorf("backup-off-site is %s", value)
	}
	says(t, cli.ExitOK, "would lose everything", "status", "--data", data)
}

// backup list shows the range and the last check. A deleted backup fails status and reaches the administrators without
// the usual delay, until an operator acknowledges it.
func TestLostBackupIsToldUntilAcknowledged(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	c, _ := setUpBackups(a, t.TempDir(), "--same-disk")
	a.s.on(0, "user", "role", "ada", "admin")
	c.say("say hello")
	says(t, cli.ExitOK, "", "backup", "now", "--data", data)
	c.flush()
	a.until(0, "Restorable: any point from index", "backup", "list")
	says(t, cli.ExitOK, "Last check: 2", "backup", "list", "--data", data)
	_, out, _ := outcome(t, "backup", "list", c.location, "--json")
	var list struct {
		Backups []struct{ Path string }
		Ranges  []struct{ From struct{ Time string } }
	}
	a.must(json.Unmarshal([]byte(out), &list))
	says(t, cli.ExitOK, "Verified", "backup", "verify", c.location, "--at", list.Ranges[0].From.Time, "--identity", c.key)

	oldest := list.Backups[len(list.Backups)-1].Path
	a.must(os.Remove(oldest))
	realnettest.Until(t, "the warning", func() bool {
		r, _ := a.ada.Ask(patient(t), replica.History{With: chat.WarningRoom}, false)
		return r.Thread != nil && slices.ContainsFunc(r.Thread.Messages, func(m chat.Message) bool { return strings.Contains(m.Body, oldest) })
	})
	says(t, cli.ExitOK, "", "backup", "now", "--data", data)
	says(t, cli.ExitNo, "backup list --acknowledge", "status", "--data", data)
	says(t, cli.ExitOK, oldest, "backup", "list", "--acknowledge", "--data", data)
	says(t, cli.ExitOK, "", "status", "--data", data)
}

// A post-quantum key encrypts and restores full backups, segments and attachments.
func TestPostQuantumKeyRestores(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	identity, err := age.GenerateHybridIdentity()
	a.must(err)
	other, err := age.GenerateHybridIdentity()
	a.must(err)
	key := filepath.Join(t.TempDir(), "key")
	a.must(os.WriteFile(key, []byte(identity.String()), 0o600))
	a.send(5000)
	c, _ := setUpBackups(a, t.TempDir(), "--same-disk", "--identity", key)
	c.key = key
	both := identity.Recipient().String() + "," + other.Recipient().String()
	says(t, cli.ExitOK, "backup-recipient is age1pq1", "set", "backup-recipient", both, "--data", data)
	file := filepath.Join(t.TempDir(), "chat.backup")
	says(t, cli.ExitOK, "", "backup", "create", file, "--recipient", both, "--data", data)
	says(t, cli.ExitOK, "Verified", "backup", "verify", file, "--identity", key)
	a.send(5000)
	c.say("say hello")
	c.flush()
	c.restore("--at", "latest")
	c.wantMessages(chat.General, "say hello")
	c.compare()
}

// On any server, backup list says which other server has found a loss, and what to run there. A location may be spelled
// in another way.
func TestBackupListNamesTheServerWithALoss(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 3)
	c, _ := setUpBackups(a, t.TempDir(), "--same-disk")
	a.until(1, c.location, "backup", "now")
	ofSecond, err := filepath.Glob(filepath.Join(c.location, "*-n2-*.backup"))
	a.must(err)
	a.must(os.Remove(ofSecond[0]))
	const advice = "run on n2:  parleyd backup list --acknowledge"
	a.until(0, advice, "status")
	wantOutput(t, cli.ExitOK, []string{"backup", "list", "--acknowledge", "--data", a.s.Dirs[0]},
		"Nothing was acknowledged", advice)
	link := filepath.Join(t.TempDir(), "link")
	a.must(os.Symlink(c.location, link))
	says(t, cli.ExitOK, "Acknowledged.", "backup", "list", link, "--acknowledge", "--data", a.s.Dirs[1])
	a.untilWell()
}
