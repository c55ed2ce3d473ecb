package e2e

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"unicode/utf16"
	"unsafe"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/servertest"
	"parley/core/chat"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/backup/schedule"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

// loseEverything adds a message and an attachment that only continuous backup has, and destroys the server. It returns
// a new machine.
func (c *continuousSite) loseEverything() *servers {
	c.send(5000)
	c.say("say last words")
	c.s.Stop(0, syscall.SIGTERM)
	c.must(os.RemoveAll(c.s.Dirs[0]))
	return serversIn(c.t, filepath.Join(c.t.TempDir(), "new"))
}

// serveAndConfirm runs the other two commands of a restore, and requires that nothing is lost, and that the backups
// resume in the location only after the confirmation.
func (c *continuousSite) serveAndConfirm(next *servers) {
	c.t.Helper()
	data := next.Dirs[0]
	next.start(0)
	c.moveTo(next)
	c.wantMessages(chat.General, "say last words")
	c.compare()
	if said := wantOutput(c.t, cli.ExitOK, []string{"backup", "now", "--data", data}); strings.Contains(said, c.location) {
		c.t.Errorf("an unconfirmed restore uses the location: %s", said)
	}
	wantOutput(c.t, cli.ExitOK, []string{"confirm-restore", "--yes", "--data", data},
		"writes and prunes its backups in "+c.location, "Backups have resumed in "+c.location)
	if said := wantOutput(c.t, cli.ExitOK, []string{"status", "--data", data}); strings.Contains(said, "confirm-restore") {
		c.t.Errorf("the status still asks for the confirmation: %s", said)
	}
	c.say("say we are back")
	next.Stop(0, syscall.SIGTERM)
	c.restore()
	c.wantMessages(chat.General, "say last words", "say we are back")
}

// At a terminal, the restore needs only the location and the key, even if the key is on standard input. It asks for the
// address until it is valid, and for the access key only until one has worked.
func TestUsualRestoreAtATerminal(t *testing.T) {
	tier.Slow(t)
	c, _ := setUpBackups(newAlbum(t, 1), buckettest.NewFakeS3(t).URL+"/backups")
	next := c.loseEverything()
	_, wrongKey := newBackupKey(t)
	const address = "(HOST or HOST:PORT): "

	s := restoreAtTerminal(t, c.location, wrongKey, next.Dirs[0])
	s.answer(address, "https://chat.example.test")
	s.answer("use HOST:PORT", next.Addresses[0])
	s.answer("Access key ID: ", buckettest.BucketKey)
	s.answerSecretly(buckettest.BucketSecret)
	s.end(cli.ExitNo, "not encrypted for any key")

	s = restoreAtTerminal(t, c.location, c.key, next.Dirs[0])
	s.answer(address, next.Addresses[0])
	s.end(cli.ExitOK, "parleyd confirm-restore")
	c.serveAndConfirm(next)
}

// terminalSession is a command with a controlling terminal.
type terminalSession struct {
	t                *testing.T
	screen, terminal *os.File
	shown            proctest.Log
	wait             func() int
}

func restoreAtTerminal(t *testing.T, location, keyFile, data string) *terminalSession {
	s := &terminalSession{t: t}
	s.screen, s.terminal = proctest.OpenPTY(t)
	key, err := os.Open(keyFile)
	if err != nil {
		t.Fatal(err)
	}
	defer key.Close()
	cmd := parleyd("backup", "restore", location, "--identity", "-", "--data", data)
	cmd.Env = []string{"PARLEYD_TEST=1", "HOME=" + t.TempDir(), "TMPDIR=" + t.TempDir()}
	cmd.Stdin = key
	cmd.Stdout = s.terminal
	cmd.Stderr = s.terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 2}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	go func() { _, _ = io.Copy(&s.shown, s.screen) }() // ends when the test closes the terminal
	s.wait = func() int {
		_ = cmd.Wait() // the exit code is checked
		return cmd.ProcessState.ExitCode()
	}
	return s
}

func (s *terminalSession) await(text string) {
	s.t.Helper()
	defer func() {
		if s.t.Failed() {
			s.t.Log(&s.shown)
		}
	}()
	realnettest.Until(s.t, text, func() bool { return strings.Contains(s.shown.String(), text) })
}

func (s *terminalSession) answer(prompt, line string) {
	s.t.Helper()
	s.await(prompt)
	fmt.Fprintln(s.screen, line)
}

func (s *terminalSession) answerSecretly(line string) {
	realnettest.Until(s.t, "echo to be off", func() bool {
		var mode syscall.Termios
		proctest.Ioctl(s.t, s.terminal, syscall.TCGETS, unsafe.Pointer(&mode))
		return mode.Lflag&syscall.ECHO == 0
	})
	fmt.Fprintln(s.screen, line)
}

func (s *terminalSession) end(wantCode int, text string) {
	s.t.Helper()
	s.await(text)
	if code := s.wait(); code != wantCode || strings.Contains(s.shown.String(), buckettest.BucketSecret) {
		s.t.Fatalf("exit code %d, want %d and no secret:\n%s", code, wantCode, &s.shown)
	}
}

// Without a terminal, each error names the flag or variable to use and creates nothing. The backups resume in the bucket
// even if only the lost server's --backups named it.
func TestUsualRestoreInAScript(t *testing.T) {
	tier.Slow(t)
	s3 := buckettest.NewFakeS3(t)
	c := newContinuousSite(t, 1, s3.URL+"/backups")
	next := c.loseEverything()
	data := next.Dirs[0]
	restore := func(flags ...string) []string {
		return append([]string{"backup", "restore", c.location, "--identity", c.key, "--data", data}, flags...)
	}
	advertise := "--advertise=" + next.Addresses[0]
	credentials := "--credentials=" + filepath.Join(credentialsOnly(t), bucket.CredentialsFile)
	wantOutput(t, cli.ExitUsage, restore(), "--advertise HOST:PORT")
	wantOutput(t, cli.ExitUsage, restore("--advertise", ":2056"), "doesn't identify a machine")
	wantOutput(t, cli.ExitUsage, restore(advertise, "--peers", "n1=127.0.0.1:1"), "cannot be combined")
	wantOutput(t, cli.ExitNo, restore(advertise), "AWS_ACCESS_KEY_ID", "--credentials FILE")
	s3.Refuses.Store("list-type")
	wantOutput(t, cli.ExitNo, restore(advertise, credentials), "Check the URL and the access key")
	s3.Refuses.Store("")
	if cli.Exists(data, ".") {
		t.Fatal("a restore that failed has created the data directory")
	}
	occupied := filepath.Dir(c.key)
	wantOutput(t, cli.ExitConfig, restore(advertise, credentials, "--data", occupied), "never overwrites")
	if cli.Exists(occupied, bucket.CredentialsFile) {
		t.Error("the access key was left in a directory that belongs to something else")
	}
	mustEnd(t, cli.ExitOK, "Saved the access key", withAccessKey(parleyd(restore(advertise)...)))
	c.serveAndConfirm(next)
}

// The backups resume where the new machine has mounted their disk. The key may have passed through a Windows editor.
func TestUsualRestoreFromAMovedDirectory(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	c := &continuousSite{album: a, location: filepath.Join(t.TempDir(), "old")}
	c.must(os.Mkdir(c.location, 0o700))
	c.recipient, c.key = newBackupKey(t)
	for _, set := range schedule.SetupCommands(c.location, c.recipient) {
		c.must(cli.SubmitOperatorCommand(patient(t), a.s.Dirs[0], set))
	}
	c.until(0, c.location, "backup", "now")
	next := c.loseEverything()
	moved := filepath.Join(t.TempDir(), "moved")
	c.must(os.Rename(c.location, moved))
	wantOutput(t, cli.ExitNo, []string{"backup", "restore", c.location}, "its disk is mounted")
	c.location = moved
	restore := func(data string, flags ...string) []string {
		return append([]string{"backup", "restore", moved, "--advertise", next.Addresses[0], "--data", data}, flags...)
	}
	wantOutput(t, cli.ExitNo, restore(next.Dirs[0]), "needs --identity FILE")

	key, err := os.ReadFile(c.key)
	c.must(err)
	windows := "\ufeff# a comment\r\n" + strings.ReplaceAll(string(key), "\n", "\r\n")
	var wide []byte
	for _, unit := range utf16.Encode([]rune(windows)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for data, text := range map[string][]byte{next.Dirs[0]: []byte(windows), t.TempDir(): wide} {
		c.must(os.WriteFile(c.key, text, 0o600))
		wantOutput(t, cli.ExitOK, restore(data, "--identity", c.key), "Restored 1 file")
	}
	c.serveAndConfirm(next)
}

// A copy of the backups on the new data disk doesn't replace an off-site location. The confirmation says so beforehand, and
// the status keeps failing.
func TestResumedBackupsOnTheDataDiskAreNotOffSite(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	c, _ := setUpBackups(a, t.TempDir(), "--same-disk")
	says(t, cli.ExitOK, "", "set", "backup-off-site", "on", "--data", a.s.Dirs[0]) // as if it were on another disk
	next := c.loseEverything()
	data := next.Dirs[0]
	copied := filepath.Join(t.TempDir(), "copy")
	c.must(os.Rename(c.location, copied))
	says(t, cli.ExitOK, "", "backup", "restore", copied, "--identity", c.key, "--advertise", next.Addresses[0], "--data", data)
	next.start(0)
	c.moveTo(next)
	says(t, cli.ExitUsage, "doesn't count as off-site", "confirm-restore", "--data", data)
	wantOutput(t, cli.ExitOK, []string{"confirm-restore", "--yes", "--data", data},
		"Backups have resumed in "+copied, "parleyd backup setup LOCATION")
	c.until(0, "no server writes one now", "status")
	says(t, cli.ExitNo, "no server writes one now", "status", "--data", data)
}

// Unencrypted daily backups need no key. A location with several clusters stops the restore, even if the key opens only
// one of them, and the error says how to choose.
func TestUsualRestoreStopsAtSeveralClusters(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	location := t.TempDir()
	addCluster := func(recipient string) {
		a := &album{t: t, s: cluster(t, 1)}
		a.until(0, recipient, "set", "backup-recipient", recipient)
		a.restartWith("--backups", location)
		a.until(0, "Created and verified", "backup", "now")
		a.s.Stop(0, syscall.SIGTERM)
	}
	restore := func(data string, flags ...string) []string {
		return append([]string{"backup", "restore", location, "--advertise", "127.0.0.1", "--data", data}, flags...)
	}
	addCluster("off")
	for address, want := range map[string]string{"127.0.0.1": "127.0.0.1:2056", servertest.MissingAddress: ":2056"} {
		data := t.TempDir()
		wantOutput(t, cli.ExitOK, restore(data, "--advertise", address), "using the full backup")
		if home, err := serverdir.LoadHome(data); err != nil || home.Listen != want || home.Address(1) != address+":2056" {
			t.Errorf("with the address %s, the server is %+v: %v", address, home, err)
		}
	}

	data := filepath.Join(t.TempDir(), "new")
	recipient, key := newBackupKey(t)
	_, otherKey := newBackupKey(t)
	addCluster(recipient)
	wantOutput(t, cli.ExitNo, restore(data), "needs --identity FILE")
	wantOutput(t, cli.ExitUsage, restore(data, "--identity", otherKey), "holds several clusters", "--branch")
	said := wantOutput(t, cli.ExitUsage, restore(data, "--identity", key), "2 different histories", "--branch")
	if cli.Exists(data, ".") {
		t.Fatal("a restore that stopped has created the data directory")
	}
	_, choices, _ := strings.Cut(said, "--branch ")
	wantOutput(t, cli.ExitOK, restore(data, "--identity", key, "--branch", strings.Fields(choices)[0]), "Created server n1")
}

// After the restore of a single file, the confirmation saves the access key that the server lacks. Without one, it
// still succeeds, and warns that the backups have not resumed.
func TestConfirmationSuppliesTheAccessKey(t *testing.T) {
	tier.Slow(t)
	c, _ := setUpBackups(newAlbum(t, 1), buckettest.NewFakeS3(t).URL+"/backups")
	file := filepath.Join(t.TempDir(), "chat.backup")
	says(t, cli.ExitOK, "", "backup", "create", file, "--data", c.s.Dirs[0])
	c.s.Kill(0)
	next := serversIn(t, t.TempDir(), t.TempDir())
	confirm := func(i int) []string {
		says(t, cli.ExitOK, "", "backup", "restore", file, "--identity", c.key, "--advertise", next.Addresses[i],
			"--data", next.Dirs[i])
		next.start(i)
		c.s = next
		c.until(i, c.location, "set", "backup-location")
		return []string{"confirm-restore", "--yes", "--data", next.Dirs[i]}
	}
	wantOutput(t, cli.ExitOK, confirm(0), "Confirmed", "backups have not resumed", "parleyd backup setup")
	r := mustEnd(t, cli.ExitOK, "Saved the access key", withAccessKey(parleyd(confirm(1)...)))
	if !strings.Contains(r.Stdout, "Backups have resumed in "+c.location) {
		t.Errorf("the backups have not resumed:\n%s%s", r.Stdout, r.Stderr)
	}
}
