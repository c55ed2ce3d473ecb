package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// continuousSite is a cluster with continuous backup.
type continuousSite struct {
	*album
	location, recipient, key string
}

func newContinuousSite(t *testing.T, servers int, location string, flags ...string) *continuousSite {
	c := &continuousSite{album: newAlbum(t, servers), location: location}
	c.recipient, c.key = newBackupKey(t)
	for i, data := range c.s.Dirs {
		buckettest.WriteCredentials(t, data, buckettest.BucketSecret)
		c.s.Stop(i, syscall.SIGTERM)
		c.s.Launch(i, parleyd(append([]string{"serve", "--data", data, "--ballast", "0", "--backups", location}, flags...)...))
	}
	c.until(0, "backup-recipient is off", "set", "backup-continuous", "on")
	c.until(0, "backup-recipient is age1", "set", "backup-recipient", c.recipient)
	c.until(0, "this changes erasure", "set", "backup-continuous", "on")
	for i := range servers {
		c.until(i, "parley-", "backup", "now")
	}
	return c
}

// flush restarts the servers, which makes them ship their last entries.
func (c *continuousSite) flush() {
	for i := range c.s.Dirs {
		c.s.Stop(i, syscall.SIGTERM)
	}
	for i := range c.s.Dirs {
		c.s.start(i)
	}
}

// say sends a message to #general and returns its log index.
func (c *continuousSite) say(text string) string {
	r, err := c.ada.Do(patient(c.t), chat.Send{To: chat.General, Body: text})
	c.must(err)
	return fmt.Sprint(r.Pos.Index)
}

// restore restores a point into a new data directory, and continues with that cluster.
func (c *continuousSite) restore(flags ...string) {
	c.t.Helper()
	data := c.t.TempDir()
	buckettest.WriteCredentials(c.t, data, buckettest.BucketSecret)
	s := serversIn(c.t, data)
	says(c.t, cli.ExitOK, "replayed to index", append([]string{"backup", "restore", c.location, "--identity", c.key,
		"--name", "n1", "--peers", "n1=" + s.Addresses[0], "--data", data}, flags...)...)
	s.Launch(0, parleyd("serve", "--data", data, "--ballast", "0", "--backups", c.location))
	c.moveTo(s)
}

func (c *continuousSite) wantMessages(room string, want ...string) {
	c.t.Helper()
	r, err := c.ada.Ask(patient(c.t), replica.History{With: room}, false)
	c.must(err)
	var got []string
	for _, m := range r.Thread.Messages {
		if strings.HasPrefix(m.Text(), "say ") {
			got = append(got, m.Text())
		}
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("%s has %q, want %q", room, got, want)
	}
}

type listedBranch struct {
	ID        string
	Abandoned bool
	Erasures  []struct {
		RestoreAt uint64 `json:"restore_at"`
		What      string
	}
}

func (c *continuousSite) history() []listedBranch {
	c.t.Helper()
	var history struct{ Branches []listedBranch }
	code, out, stderr := outcome(c.t, "backup", "history", "--json", "--identity", c.key, "--data", c.s.Dirs[0])
	if err := json.Unmarshal([]byte(out), &history); err != nil || code != cli.ExitOK {
		c.t.Fatalf("backup history: %d, %v: %s", code, err, stderr)
	}
	return history.Branches
}

func (c *continuousSite) segments() []string {
	found, _ := filepath.Glob(filepath.Join(c.location, "parley-log", "*", "*", "*.segment"))
	return found
}

// After a crash, a room comes back from just before its deletion. A bare machine restores the latest state with its
// attachments from a bucket. The restored cluster has a history of its own.
func TestContinuousBackupInABucket(t *testing.T) {
	tier.Slow(t)
	c := newContinuousSite(t, 1, buckettest.NewFakeS3(t).URL+"/backups")
	data := c.s.Dirs[0]
	says(t, cli.ExitNo, "cannot be off", "set", "backup-recipient", "off", "--data", data)
	c.flush()
	c.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#plans"}})
	c.do(chat.Send{To: "#plans", Body: "say a plan"})
	c.send(200_000)
	says(t, cli.ExitOK, "", "room", "delete", "plans", "--confirm", "plans", "--data", data)
	c.s.Kill(0) // before the segment is sealed, so the server must resume from its log
	c.s.start(0)
	c.say("say one")
	c.flush()
	branches := c.history()
	if len(branches) != 1 || len(branches[0].Erasures) != 1 || !strings.Contains(branches[0].Erasures[0].What, "#plans") {
		t.Fatalf("the history is %+v", branches)
	}
	c.until(0, "Restored #plans", "room", "restore", "plans", "--owner", "ada", "--yes", "--identity", c.key,
		"--at", fmt.Sprint(branches[0].Erasures[0].RestoreAt))
	c.wantMessages("#plans", "say a plan")
	c.say("say two")
	c.until(0, `"restorable":true`, "status", "--json")
	c.until(0, "checksums of 1 file", "backup", "verify", "--at", "latest", "--identity", c.key)
	c.s.Stop(0, syscall.SIGTERM)
	c.mustHide(filepath.Join(data, "backup-spool"))
	c.must(os.RemoveAll(data))

	c.restore("--at", "latest")
	c.wantMessages(chat.General, "say one", "say two")
	c.compare()
	c.until(0, "parley-", "backup", "now")
	c.until(0, "parley-log/", "backup", "delete", "--before-restore")
	says(t, cli.ExitOK, "it is an unconfirmed restore", "backup", "restore", c.location, "--at", "latest",
		"--identity", c.key, "--name", "n1", "--data", credentialsOnly(t))
}

func credentialsOnly(t *testing.T) string {
	data := t.TempDir()
	buckettest.WriteCredentials(t, data, buckettest.BucketSecret)
	return data
}

// A wrong key, a point out of range, a corrupt segment and a gap each get a clear error, and create nothing.
func TestPointInTimeErrorsChangeNothing(t *testing.T) {
	tier.Nightly(t, "servers")
	c := newContinuousSite(t, 1, t.TempDir())
	first := c.say("say one")
	time.Sleep(1100 * time.Millisecond) // full backups are dated to the second
	between := time.Now().Format(time.RFC3339Nano)
	c.flush()
	c.say("say two")
	c.flush()
	c.say("say three")
	c.s.Stop(0, syscall.SIGTERM)
	next := filepath.Join(t.TempDir(), "n1")
	refused := func(code int, text, at, key string) {
		t.Helper()
		says(t, code, text, "backup", "restore", c.location, "--name", "n1", "--data", next, "--at", at, "--identity", key)
		if cli.Exists(next, "") {
			t.Fatalf("--at %s has created %s", at, next)
		}
	}
	_, wrong := newBackupKey(t)
	refused(cli.ExitNo, "not encrypted for any key", "latest", wrong)
	says(t, cli.ExitNo, "not encrypted for any key", "backup", "history", c.location, "--identity", wrong)
	says(t, cli.ExitNo, "--at latest", "backup", "verify", c.location, "--identity", c.key)
	backups, _ := filepath.Glob(filepath.Join(c.location, "*.backup"))
	byName := []string{"backup", "restore", backups[len(backups)-1], "--name", "n1", "--data", next, "--identity", c.key}
	says(t, cli.ExitNo, "--at latest", byName...)
	says(t, cli.ExitOK, "Left out:", append(byName, "--accept-loss", "--data", t.TempDir())...)
	refused(cli.ExitUsage, "want latest", "yesterday", c.key)
	for _, at := range []string{"2001-01-01 00:00", "2999-01-01T00:00:00Z", "999999"} {
		refused(cli.ExitNo, "no backup covers that point", at, c.key)
	}
	says(t, cli.ExitOK, "replayed to index "+first+" ", "backup", "verify", c.location, "--at", between, "--identity", c.key)
	segments := c.segments()
	middle := segments[len(segments)-2]
	text, err := os.ReadFile(middle)
	c.must(err)
	text[len(text)/2] ^= 1
	c.must(os.WriteFile(middle, text, 0o600))
	refused(cli.ExitNo, "it is corrupt", "latest", c.key)
	c.must(os.Remove(middle))
	refused(cli.ExitNo, "has a gap", "latest", c.key)
	says(t, cli.ExitNo, "has a gap", "backup", "history", c.location, "--identity", c.key)

	// The server notices the gap, and closes it with a full backup.
	c.s.start(0)
	realnettest.Until(t, "a full backup after the gap", func() bool {
		code, _, _ := outcome(t, "backup", "verify", c.location, "--at", "latest", "--identity", c.key)
		return code == cli.ExitOK
	})
	c.s.Stop(0, syscall.SIGTERM)
	says(t, cli.ExitOK, "replayed to index "+first+" ",
		"recover", "--from", c.location, "--at", first, "--identity", c.key, "--data", c.s.Dirs[0])
	c.s.start(0)
	c.moveTo(c.s)
	c.wantMessages(chat.General, "say one")
	c.s.Stop(0, syscall.SIGTERM) // killing it would leave its first backup running
}

// recover restores the segments that were not uploaded. If it restores an earlier point, it keeps them for later.
func TestRecoverUsesTheSpool(t *testing.T) {
	tier.Nightly(t, "servers")
	c := newContinuousSite(t, 1, t.TempDir())
	data := c.s.Dirs[0]
	first := c.say("say one")
	c.flush()
	folder := filepath.Join(c.location, "parley-log")
	c.must(os.Rename(folder, folder+".away"))
	c.must(os.WriteFile(folder, nil, 0o600)) // uploads fail
	c.say("say two")
	c.s.Stop(0, syscall.SIGTERM)
	c.must(os.Remove(folder))
	c.must(os.Rename(folder+".away", folder))
	c.must(os.RemoveAll(filepath.Join(data, "store")))
	args := []string{"recover", "--from", c.location, "--identity", c.key, "--data", data, "--at"}
	code, out, stderr := outcome(t, append(args, first)...)
	_, hint, hasHint := strings.Cut(out, "--from LOCATION --at ")
	if code != cli.ExitOK || !hasHint {
		t.Fatalf("recover: %d: %s%s", code, out, stderr)
	}
	c.s.start(0)
	c.until(0, "parley-", "backup", "now")
	c.s.Stop(0, syscall.SIGTERM)
	says(t, cli.ExitOK, "replayed to index", append(args, strings.Fields(hint)[:3]...)...)
	c.s.start(0)
	c.moveTo(c.s)
	c.wantMessages(chat.General, "say one", "say two")
	c.s.Stop(0, syscall.SIGTERM)
}

// The latest point is never an older full backup, merely because the newest one can't be read.
func TestLatestPointNeedsTheNewestBackup(t *testing.T) {
	tier.Nightly(t, "servers")
	c := newContinuousSite(t, 1, t.TempDir())
	c.until(0, "is off", "set", "backup-continuous", "off")
	recipient, newKey := newBackupKey(t)
	c.until(0, "backup-recipient is age1", "set", "backup-recipient", recipient)
	c.say("say one")
	c.until(0, "parley-", "backup", "now")
	c.s.Stop(0, syscall.SIGTERM)
	says(t, cli.ExitNo, "not encrypted for any key", "backup", "verify", c.location, "--at", "latest", "--identity", c.key)
	says(t, cli.ExitOK, "replayed to", "backup", "verify", c.location, "--at", "latest", "--identity", newKey)
}

// A rollback can also revert the setting. The segments from before the rollback are still kept.
func TestRollbackToBeforeContinuousBackup(t *testing.T) {
	tier.Nightly(t, "servers")
	c := newContinuousSite(t, 1, t.TempDir())
	data := c.s.Dirs[0]
	snapshot := filepath.Join(t.TempDir(), "n1")
	c.until(0, "is off", "set", "backup-continuous", "off")
	c.s.Stop(0, syscall.SIGTERM)
	proctest.Output(t, exec.Command("cp", "-a", data, snapshot))
	c.s.start(0)
	c.until(0, "is on", "set", "backup-continuous", "on")
	c.until(0, "parley-", "backup", "now")
	lost := c.say("say lost")
	c.s.Stop(0, syscall.SIGTERM)
	c.must(os.RemoveAll(data))
	c.must(os.Rename(snapshot, data))
	c.s.Launch(0, parleyd("serve", "--data", data, "--ballast", "0",
		"--backups", c.location)) // unlike a disk snapshot, the copy has another inode
	c.until(0, "(abandoned branch)", "backup", "delete")
	c.until(0, "parley-", "backup", "now")
	c.until(0, "parley-", "backup", "now")
	c.until(0, "replayed to index "+lost+" ", "backup", "verify", "--at", lost, "--identity", c.key)
}

// After a rollback, a restore requires a choice between the branches. The abandoned one stays restorable after its full
// backup has expired, until an operator deletes it.
func TestRollbackKeepsTheAbandonedBranch(t *testing.T) {
	tier.Nightly(t, "servers")
	c := newContinuousSite(t, 1, t.TempDir(), "--backup-keep", "1", "--backup-every", "10s")
	data := c.s.Dirs[0]
	snapshot := filepath.Join(t.TempDir(), "n1")
	c.say("say before")
	c.s.Stop(0, syscall.SIGTERM)
	proctest.Output(t, exec.Command("cp", "-a", data, snapshot))
	c.s.start(0)
	c.say("say lost")
	c.s.Stop(0, syscall.SIGTERM)
	c.must(os.RemoveAll(data))
	c.must(os.Rename(snapshot, data))
	c.s.Launch(0, parleyd("serve", "--data", data, "--ballast", "0", "--backup-keep", "1", "--backup-every", "2s",
		"--backups", c.location)) // unlike a disk snapshot, the copy has another inode
	c.moveTo(c.s)
	c.say("say after")
	c.until(0, "before-rollback.backup", "backup", "delete")
	c.until(0, "(abandoned branch)", "backup", "delete")
	c.s.Stop(0, syscall.SIGTERM)
	says(t, cli.ExitUsage, "--branch", "backup", "verify", "--at", "latest", "--identity", c.key, "--data", data)
	branches := c.history()
	if len(branches) != 2 || branches[0].Abandoned == branches[1].Abandoned {
		t.Fatalf("the history is %+v", branches)
	}
	for _, b := range branches {
		c.restore("--at", "latest", "--branch", b.ID)
		c.wantMessages(chat.General, "say before", cli.Either(b.Abandoned, "say lost", "say after"))
		c.s.Stop(0, syscall.SIGTERM)
	}
	remove := []string{"backup", "delete", "--before-restore", "--yes", "--data", data}
	wantOutput(t, cli.ExitNo, remove, "before-rollback.backup has changes", "(abandoned branch) has changes", "--accept-loss")
	wantOutput(t, cli.ExitOK, append(remove, "--accept-loss"), "(abandoned branch)")
	says(t, cli.ExitOK, "", "backup", "verify", "--at", "latest", "--identity", c.key, "--data", data)
}

// Each server's segments suffice, and one file founds a new cluster.
func TestContinuousBackupOfACluster(t *testing.T) {
	tier.Nightly(t, "servers")
	c := newContinuousSite(t, 3, t.TempDir())
	c.send(100_000)
	last := c.say("say one")
	realnettest.Until(t, "every server's segment and attachment", func() bool {
		copies, _ := filepath.Glob(filepath.Join(c.location, "parley-log", "*", "*", "*.attachment"))
		return len(copies) == 3 && len(c.segments()) >= 3
	})
	c.s.KillAll()
	for _, segment := range c.segments() {
		if !strings.Contains(segment, "-n3/") {
			c.must(os.WriteFile(segment, []byte("corrupt"), 0o600))
		}
	}
	code, out, stderr := outcome(t, "backup", "cat", c.location, "--at", last, "--identity", c.key, "--recipient", c.recipient)
	if code != cli.ExitOK {
		t.Fatalf("backup cat: %d: %s", code, stderr)
	}
	file := filepath.Join(t.TempDir(), "point.backup")
	c.must(os.WriteFile(file, []byte(out), 0o600))
	says(t, cli.ExitOK, "log entry "+last+" ", "backup", "verify", file, "--identity", c.key)
	says(t, cli.ExitOK, "checksums of 1 file", "backup", "verify", file, "--identity", c.key)
}
