package e2e

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// withAccessKey puts the test buckets' credentials into a command's environment.
func withAccessKey(cmd *exec.Cmd) *exec.Cmd {
	cmd.Env = append(cmd.Env, "AWS_ACCESS_KEY_ID="+buckettest.BucketKey, "AWS_SECRET_ACCESS_KEY="+buckettest.BucketSecret)
	return cmd
}

// mustEnd runs a command, and requires an exit code and a text on standard error.
func mustEnd(t *testing.T, code int, want string, cmd *exec.Cmd) proctest.Result {
	t.Helper()
	r := proctest.Run(t, cmd)
	if r.Code != code || !strings.Contains(r.Stderr, want) || strings.Contains(r.Stdout+r.Stderr, buckettest.BucketSecret) {
		t.Fatalf("%s: exit code %d, want %d and %q:\n%s%s", cmd.Args[1:], r.Code, code, want, r.Stdout, r.Stderr)
	}
	return r
}

// setUpBackups runs parleyd backup setup on the first server, and keeps the key that it prints.
func setUpBackups(a *album, location string, flags ...string) (c *continuousSite, output string) {
	a.t.Helper()
	r := mustEnd(a.t, cli.ExitOK, "A test restore from that location with the secret key succeeded",
		withAccessKey(parleyd(append([]string{"backup", "setup", location, "--data", a.s.Dirs[0]}, flags...)...)))
	c = &continuousSite{album: a, location: location, key: filepath.Join(a.t.TempDir(), "parley-backups.key")}
	a.must(os.WriteFile(c.key, []byte(r.Stdout), 0o600))
	return c, r.Stderr
}

// restoreAsPrinted runs the restore command in the output of backup setup, after the first server's machine is lost.
func (c *continuousSite) restoreAsPrinted(output string) {
	c.t.Helper()
	printed := regexp.MustCompile(`(?m)^  parleyd (backup restore .*) < parley-backups.key$`).FindStringSubmatch(output)
	if printed == nil {
		c.t.Fatalf("there is no restore command in:\n%s", output)
	}
	c.must(os.RemoveAll(c.s.Dirs[0]))
	key, err := os.Open(c.key)
	c.must(err)
	defer key.Close()
	args := append(strings.Fields(strings.ReplaceAll(printed[1], "'", "")), "--advertise", c.s.Addresses[0])
	cmd := withAccessKey(parleyd(args...))
	cmd.Stdin = key
	mustEnd(c.t, cli.ExitOK, "replayed to index", cmd)
	c.s.start(0)
	c.moveTo(c.s)
}

// objectsAt returns the names of the objects below a URL.
func objectsAt(t *testing.T, url string) (names []string) {
	t.Helper()
	at, err := bucket.Parse(url)
	if err != nil {
		t.Fatal(err)
	}
	sizes, err := bucket.Open(at, bucket.StaticCredentials(buckettest.BucketKey, buckettest.BucketSecret)).List(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	for name := range sizes {
		names = append(names, name)
	}
	return names
}

// One command takes a running server to continuous backup, and stores the secret key nowhere. The command that it prints
// restores the lost server, which uses the location again once it is confirmed.
func TestBackupSetupFromOneCommandToRestore(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	a.send(5000)
	c, output := setUpBackups(a, buckettest.NewFakeS3(t).URL+"/backups")
	key, err := os.ReadFile(c.key)
	c.must(err)
	secret := regexp.MustCompile(`AGE-SECRET-KEY-\w+`).FindString(string(key))
	c.must(filepath.WalkDir(data, func(path string, e fs.DirEntry, _ error) error {
		if e != nil && e.Type().IsRegular() {
			if text, _ := os.ReadFile(path); strings.Contains(string(text)+output+c.s.Log(0), secret) {
				t.Errorf("the secret key is in %s, the log or standard error", path)
			}
		}
		return nil
	}))
	if again := mustEnd(t, cli.ExitOK, "Backups are on", parleyd("backup", "setup", "--data", data)); again.Stdout != "" {
		t.Errorf("a second run prints another key: %s", again.Stdout)
	}
	c.say("say after the setup")
	c.s.Stop(0, syscall.SIGTERM)

	c.restoreAsPrinted(output)
	c.wantMessages(chat.General, "say after the setup")
	c.compare()
	before := len(objectsAt(t, c.location))
	mustEnd(t, cli.ExitNo, "confirm-restore", withAccessKey(parleyd("backup", "setup", "--data", data)))
	if len(objectsAt(t, c.location)) != before {
		t.Error("the restored server has written to the location before the confirmation")
	}
	says(t, cli.ExitOK, "Backups have resumed in "+c.location, "confirm-restore", "--yes", "--data", data)
	mustEnd(t, cli.ExitOK, "with the secret key succeeded",
		withAccessKey(parleyd("backup", "setup", "--identity", c.key, "--data", data)))
	says(t, cli.ExitOK, c.location, "backup", "now", "--data", data)
}

// A setup that fails at any step leaves the settings, the credentials and the location as they were.
func TestFailedBackupSetupChangesNothing(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	a.send(5000)
	s3 := buckettest.NewFakeS3(t)
	location := s3.URL + "/backups"
	setup := func(args ...string) *exec.Cmd {
		return parleyd(append([]string{"backup", "setup", "--data", data}, args...)...)
	}
	recipient, _ := newBackupKey(t)
	_, otherKey := newBackupKey(t)
	_, settings, _ := outcome(t, "set", "--data", data)
	for _, c := range []struct {
		refused string
		code    int
		want    string
		cmd     *exec.Cmd
	}{
		{"", cli.ExitUsage, "no backup location yet", setup()},
		{"", cli.ExitUsage, "must not contain credentials", setup("https://id:secret@s3.test/chat")},
		{"", cli.ExitConfig, "there is no access key", setup(location)},
		{"", cli.ExitConfig, "it is larger than", setup(location, "--credentials", "/dev/zero")},
		{"", cli.ExitNo, "mount the disk", setup(filepath.Join(t.TempDir(), "unmounted", "backups"), "--same-disk")},
		{"", cli.ExitNo, "mount the backup disk first", setup(t.TempDir())},
		{"", cli.ExitNo, "has no secret key for", withAccessKey(setup(location, "--recipient", recipient, "--identity", otherKey))},
		{"PUT", cli.ExitNo, "write to bucket", withAccessKey(setup(location))},
		{"list-type", cli.ExitNo, "list bucket", withAccessKey(setup(location))},
		{"GET /chat/backups/parley-probe", cli.ExitNo, "read from bucket", withAccessKey(setup(location))},
		{"PUT /chat/backups/parley-files", cli.ExitNo, "nothing was changed, and the new key is not in use",
			withAccessKey(setup(location))},
		{"", cli.ExitNo, "the test restore failed", withAccessKey(setup(location, "--scratch", "/dev/null/scratch"))},
	} {
		s3.Refuses.Store(c.refused)
		mustEnd(t, c.code, c.want, c.cmd)
		s3.Refuses.Store("")
		_, now, _ := outcome(t, "set", "--data", data)
		if left := objectsAt(t, location); now != settings || len(left) > 0 || cli.Exists(data, bucket.CredentialsFile) {
			t.Fatalf("after %q, the bucket has %q, and the settings are:\n%s", c.want, left, now)
		}
		if code, out, _ := outcome(t, "status", "--data", data); code != cli.ExitOK || strings.Contains(out, location) {
			t.Fatalf("after %q, status exits with %d:\n%s", c.want, code, out)
		}
	}
	discarding := withAccessKey(setup(location)) // its standard output is the null device
	if err := discarding.Run(); discarding.ProcessState.ExitCode() != cli.ExitUsage {
		t.Errorf("a key that nobody receives is used: %v", err)
	}
	a.restartWith("--backups", t.TempDir())
	a.until(0, "would override the location", "backup", "setup", location)
}

// At a terminal, the command asks for the access key without echoing the secret, and changes no setting until the operator
// has saved the encryption key. An interruption at that point changes nothing.
func TestBackupSetupAtATerminal(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	location := buckettest.NewFakeS3(t).URL + "/backups"
	for _, isInterrupted := range []bool{true, false} {
		screen, terminal := proctest.OpenPTY(t)
		cmd := parleyd("backup", "setup", location, "--data", data)
		cmd.Stdin = terminal
		cmd.Stdout = terminal
		cmd.Stderr = terminal
		a.must(cmd.Start())
		t.Cleanup(func() { _ = cmd.Process.Kill() })
		var shown proctest.Log
		go func() { _, _ = io.Copy(&shown, screen) }() // ends when the test closes the terminal
		await := func(text string) {
			realnettest.Until(t, text, func() bool { return strings.Contains(shown.String(), text) })
		}
		await("Access key ID: ")
		fmt.Fprintln(screen, buckettest.BucketKey)
		realnettest.Until(t, "echo to be off", func() bool {
			var mode syscall.Termios
			proctest.Ioctl(t, terminal, syscall.TCGETS, unsafe.Pointer(&mode))
			return mode.Lflag&syscall.ECHO == 0
		})
		fmt.Fprintln(screen, buckettest.BucketSecret)
		await("Press Enter when you have saved the key.")
		says(t, cli.ExitOK, "off", "set", "backup-recipient", "--data", data)
		if isInterrupted {
			a.must(cmd.Process.Signal(os.Interrupt))
			await("nothing was changed")
		} else {
			fmt.Fprintln(screen)
			await("< parley-backups.key")
		}
		err := cmd.Wait()
		isSaved := cli.Exists(data, bucket.CredentialsFile)
		if (err != nil) != isInterrupted || isSaved == isInterrupted || strings.Contains(shown.String(), buckettest.BucketSecret) {
			t.Fatalf("%v; the access key is saved: %t\n%s", err, isSaved, &shown)
		}
	}
}

// A server doesn't create the cluster's directory, but reports that it is missing.
func TestClusterDirectoryIsNeverCreatedByAServer(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	dir := filepath.Join(t.TempDir(), "backups")
	says(t, cli.ExitOK, dir, "set", "backup-location", dir, "--same-disk", "--data", data)
	says(t, cli.ExitOK, "1d", "set", "backup-every", "1d", "--data", data)
	a.until(0, "lacks the cluster's backup directory", "status")
	if code, _, _ := outcome(t, "status", "--data", data); code != cli.ExitNo || cli.Exists(dir, ".") {
		t.Errorf("status exits with %d, and the directory exists: %t", code, cli.Exists(dir, "."))
	}
	setUpBackups(a, dir, "--same-disk")
	says(t, cli.ExitOK, "", "status", "--data", data)
}

// With --backup-setup, a new server backs up to the location from its first start. If init fails, it leaves nothing.
func TestInitSetsUpBackups(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s3 := buckettest.NewFakeS3(t)
	location := s3.URL + "/backups"
	s := serversIn(t, filepath.Join(t.TempDir(), "n1"))
	data := s.Dirs[0]
	recipient, _ := newBackupKey(t)
	create := func(flags ...string) *exec.Cmd {
		return withAccessKey(parleyd(append([]string{"init", "--auth", "open", "--data", data, "--listen", s.Addresses[0],
			"--backup-setup", location}, flags...)...))
	}
	mustEnd(t, cli.ExitUsage, "would end up in a log", create("--serve"))
	mustEnd(t, cli.ExitConfig, "nothing was changed", create("--backup-recipient", recipient, "--token-file", t.TempDir()))
	s3.Refuses.Store("PUT")
	mustEnd(t, cli.ExitNo, "nothing was changed", create())
	s3.Refuses.Store("")
	if cli.Exists(data, ".") {
		t.Fatal("a failed init has left the data directory")
	}

	r := mustEnd(t, cli.ExitOK, "Keep this command", create())
	c := &continuousSite{album: &album{t: t, s: s}, location: location, key: filepath.Join(t.TempDir(), "key")}
	c.must(os.WriteFile(c.key, []byte(regexp.MustCompile(`AGE-SECRET-KEY-\w+`).FindString(r.Stdout)), 0o600))
	s.start(0)
	c.use(s, chat.Signup{Name: "ada"})
	c.until(0, location, "backup", "now")
	c.say("say hello")
	s.Stop(0, syscall.SIGTERM)
	if cli.Exists(data, "backups") {
		t.Error("the server has taken a backup before it used the location")
	}
	c.restoreAsPrinted(r.Stderr)
	c.wantMessages(chat.General, "say hello")
}

// A single server moves to a new machine as docs/operating/servers.md describes. A client that sends throughout loses
// nothing, and the new server continues the backups.
func TestMovingToANewMachine(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	a.send(300_000)
	c, _ := setUpBackups(a, buckettest.NewFakeS3(t).URL+"/backups")
	old := c.s
	load := startSteadyLoad(t, c.ada)
	_, token, _ := outcome(t, "invite", "server", "--instead-of", "n1", "--data", old.Dirs[0])
	next := serversIn(t, filepath.Join(t.TempDir(), "n2"))
	data := next.Dirs[0]
	join := parleyd("join", "--no-serve", "--listen", next.Addresses[0], "--data", data)
	join.Stdin = strings.NewReader(token)
	mustEnd(t, cli.ExitOK, "", join)
	next.start(0)
	old.Wait(0)
	c.s = next
	c.untilEverywhere(0)
	c.must(os.RemoveAll(old.Dirs[0]))
	c.say("say from the same client")
	acknowledged := load.stop()
	wantAll := func(where string) {
		if kept := load.wantPrefix(t, c.loadMessages()); kept < len(acknowledged) || kept == 0 {
			t.Errorf("%s has %d of %d acknowledged messages", where, kept, len(acknowledged))
		}
		c.compare()
	}
	wantAll("the new server")

	c.until(0, "there are no credentials", "status")
	mustEnd(t, cli.ExitOK, "with the secret key succeeded",
		withAccessKey(parleyd("backup", "setup", "--identity", c.key, "--data", data)))
	says(t, cli.ExitOK, "", "members", "confirm-deleted", "n1", "--data", data)
	realnettest.Until(t, "a healthy status", func() bool {
		code, _, _ := outcome(t, "status", "--data", data)
		return code == cli.ExitOK
	})
	next.Stop(0, syscall.SIGTERM)
	c.restore("--at", "latest")
	wantAll("its backup")
}
