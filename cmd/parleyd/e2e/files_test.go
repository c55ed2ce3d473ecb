package e2e

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// album is the files that ada has sent to a cluster of processes.
type album struct {
	t       *testing.T
	s       *servers
	files   []chat.File
	content map[chat.FileID][]byte
	ada     *client.Client
}

func newAlbum(t *testing.T, servers int) *album {
	t.Parallel()
	a := &album{t: t, content: map[chat.FileID][]byte{}}
	s := cluster(t, servers)
	realnettest.Until(t, "the level of files", func() bool {
		return status.Ask(t.Context(), s.Addresses).Level >= uint32(chat.Teams)
	})
	a.use(s, chat.Signup{Name: "ada"})
	return a
}

// use turns to a cluster, on a new device.
func (a *album) use(s *servers, enter chat.Command) {
	a.t.Helper()
	cfg := client.Config{Servers: s.Addresses, Timeout: realnettest.Patience}
	_, _ = rand.Read(cfg.Device[:])
	_, _ = rand.Read(cfg.Secret[:])
	c, err := client.New(cfg)
	a.must(err)
	a.t.Cleanup(func() { _ = c.Close() })
	a.s = s
	a.ada = c
	a.do(enter)
}

func (a *album) moveTo(s *servers) {
	a.t.Helper()
	a.use(s, chat.Login{Name: "ada", Takeover: true})
}

func (a *album) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a *album) do(cmd chat.Command) {
	a.t.Helper()
	if r, err := a.ada.Do(patient(a.t), cmd); err != nil || r.Code != "" {
		a.t.Fatalf("%T: %q %v", cmd, r.Code, err)
	}
}

// upload stores a file, and send also names it in a message.
func (a *album) upload(size int) chat.File {
	a.t.Helper()
	content := make([]byte, size)
	_, _ = rand.Read(content)
	f, err := a.ada.Upload(patient(a.t), client.Upload{Name: fmt.Sprint("part ", len(a.content), ".bin"),
		Size: int64(size), Content: bytes.NewReader(content)})
	a.must(err)
	a.content[f.ID] = content
	return f
}

func (a *album) send(size int) chat.File {
	a.t.Helper()
	f := a.upload(size)
	a.do(client.Attach(chat.Send{To: "ada"}, f))
	a.files = append(a.files, f)
	return f
}

// compare downloads each file that was sent, but for some.
func (a *album) compare(except ...chat.File) {
	a.t.Helper()
	for _, f := range a.files {
		if slices.Contains(except, f) {
			continue
		}
		var got bytes.Buffer
		if _, err := a.ada.Download(patient(a.t), client.Download{File: f.Key(), To: &got}); err != nil ||
			!bytes.Equal(got.Bytes(), a.content[f.ID]) {
			a.t.Errorf("file %d: %d bytes, %v", f.ID, got.Len(), err)
		}
	}
}

func copyIn(folder string, f chat.File) string {
	return filepath.Join(folder, fmt.Sprintf("%02x", f.ID%256), f.Key().String())
}

func (a *album) copyOn(i int, f chat.File) string {
	return copyIn(filepath.Join(a.s.Dirs[i], "files"), f)
}

// spoil changes a byte of a file, somewhere in the bytes of f.
func (a *album) spoil(path string, f chat.File) {
	a.t.Helper()
	text, err := os.ReadFile(path)
	a.must(err)
	text[bytes.Index(text, a.content[f.ID])+int(f.Size/2)]++
	a.must(os.WriteFile(path, text, 0o600))
}

// until waits until a command on a server says something.
func (a *album) until(i int, want string, args ...string) string {
	a.t.Helper()
	var said string
	defer func() {
		if !strings.Contains(said, want) {
			a.t.Logf("parleyd %v said:\n%s", args, said)
		}
	}()
	realnettest.Until(a.t, want, func() bool {
		var out bytes.Buffer
		run(append(args, "--data", a.s.Dirs[i]), cli.Stdio{In: strings.NewReader(""), Out: &out, Err: &out})
		said = out.String()
		return strings.Contains(said, want)
	})
	return said
}

func (a *album) untilEverywhere(i int) {
	a.t.Helper()
	a.until(i, "All files are present on every server.", "files")
}

func missingLine(f chat.File) string { return fmt.Sprintf("missing: file %d %q", f.ID, f.Name) }

// A backup has all files, also if its server is stopped and has lost some. Damage to a server is found and mended. A
// damaged backup restores the rest, the cluster declares that file lost, and an import brings it back.
func TestStoredFilesSurviveDamageAndRestore(t *testing.T) {
	tier.Nightly(t, "servers")
	a := newAlbum(t, 3)
	dir := t.TempDir()
	s := a.s
	small := a.send(10)
	large := a.send(3 << 20)
	last := a.send(70_000)
	a.untilEverywhere(2)
	a.until(2, "Attachments: 3 files (3.1 MiB)", "status")
	good := filepath.Join(dir, "good")
	stopped := filepath.Join(dir, "stopped")
	says(t, cli.ExitOK, "checksums of 3 files (3.1 MiB)", "backup", "create", good, "--data", s.Dirs[1])

	s.Kill(2)
	a.spoil(a.copyOn(2, large), large)
	a.must(os.Remove(a.copyOn(2, small)))
	for _, flags := range [][]string{nil, {"--deep"}} {
		code, out, stderr := outcome(t, append([]string{"verify", "--data", s.Dirs[2]}, flags...)...)
		if code != cli.ExitNo || !strings.Contains(out, missingLine(small)) ||
			!strings.Contains(out, missingLine(large)) || strings.Contains(out, missingLine(last)) {
			t.Errorf("verify %v: %d %s%s", flags, code, out, stderr)
		}
	}
	code, piped, stderr := outcome(t, "backup", "create", "-", "--data", s.Dirs[2])
	a.must(os.WriteFile(stopped, []byte(piped), 0o600))
	if code != cli.ExitOK {
		t.Fatal(stderr)
	}
	says(t, cli.ExitOK, "checksums of 3 files", "backup", "verify", stopped)

	s.start(2)
	a.until(2, "n3 has 3 files", "status", "--only")
	outcome(t, "verify", "--data", s.Dirs[2]) // unless the server has found the damage itself
	a.until(2, "checksums of 3 files", "verify")
	a.untilEverywhere(2)
	a.must(os.Remove(a.copyOn(2, last)))
	says(t, cli.ExitNo, "no intact copy of 1 file", "verify", "--data", s.Dirs[2])
	a.until(2, "checksums of 3 files", "verify")

	s.KillAll()
	a.must(os.Remove(a.copyOn(2, last)))
	says(t, cli.ExitNo, "was written, but is missing 1 file",
		"backup", "create", filepath.Join(dir, "partial"), "--data", s.Dirs[2])
	says(t, cli.ExitOK, "checksums of 3 files", "backup", "verify", filepath.Join(dir, "partial"), "--files", s.Dirs[0])

	a.must(os.WriteFile(filepath.Join(dir, "cut"), []byte(piped[:len(piped)-1000]), 0o600))
	says(t, cli.ExitNo, "add --damaged", "backup", "restore", filepath.Join(dir, "cut"), "--name", "n1", "--data",
		filepath.Join(dir, "n1"))
	says(t, cli.ExitOK, "Restored 2 files", "backup", "restore", filepath.Join(dir, "cut"), "--name", "n1", "--data",
		filepath.Join(dir, "n1"), "--damaged")

	a.spoil(stopped, large)
	says(t, cli.ExitNo, "is missing a valid copy of 1 file", "backup", "verify", stopped)
	says(t, cli.ExitNo, "cannot restore 1 file", "backup", "restore", stopped, "--name", "n1", "--data", filepath.Join(dir, "n2"))
	if cli.Exists(dir, "n2") {
		t.Error("the failed restore has created its directory")
	}
	next := restored(t, stopped, 3, "--accept-loss")
	next.startAll()
	a.moveTo(next)
	a.compare(large)
	a.until(1, "no server has a copy of 1 file", "status")
	a.until(1, fmt.Sprintf("NAME\n%-2d  3.0 MiB  lost   -        n1 n2 n3  -          %q\nto import",
		large.ID, large.Name), "files")
	says(t, cli.ExitOK, fmt.Sprint("lost: file ", large.ID), "backup", "create", filepath.Join(dir, "later"),
		"--data", next.Dirs[0])
	says(t, cli.ExitNo, "is still missing 1 file", "files", "import", stopped, "--data", next.Dirs[1])
	says(t, cli.ExitOK, "imported 1 file", "files", "import", stopped, good, "--data", next.Dirs[1])
	a.untilEverywhere(0)
	a.compare()
}

// Scheduled backups share their files, and delete one with the last backup that names it. They restore
// with that folder.
func TestStoredFilesOfScheduledBackups(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	dir := t.TempDir()
	s := a.s
	shared := filepath.Join(dir, backupfiles.FolderName)
	kept := a.send(5000)
	dropped := a.upload(6000)
	s.Kill(0)
	s.Launch(0, parleyd("serve", "--data", s.Dirs[0], "--backups", dir, "--backup-every", "1s", "--backup-keep", "1"))
	s.AwaitText(0, "backup created")
	first, err := os.Stat(copyIn(shared, kept))
	a.must(err)
	if !cli.Exists(copyIn(shared, dropped), "") {
		t.Error("a stored file is not in the folder")
	}
	a.do(chat.DropFile{File: dropped.ID})
	realnettest.Until(t, "the file goes", func() bool { return !cli.Exists(copyIn(shared, dropped), "") })
	s.Kill(0)
	if now, err := os.Stat(copyIn(shared, kept)); err != nil || !os.SameFile(first, now) {
		t.Errorf("the file was copied again: %v", err)
	}
	backups, _ := filepath.Glob(filepath.Join(dir, "*.backup"))
	latest := slices.Max(backups)
	alone := filepath.Join(t.TempDir(), "moved")
	a.must(os.Link(latest, alone))
	says(t, cli.ExitNo, "in the folder parley-files next to it", "backup", "verify", alone)
	says(t, cli.ExitOK, "checksums of 1 file", "backup", "verify", alone, "--files", dir)
	next := restored(t, latest, 1)
	next.startAll()
	a.moveTo(next)
	a.compare()

	a.s = s
	s.Launch(0, parleyd("serve", "--data", s.Dirs[0], "--backup-every", "1h"))
	a.until(0, "The latest backup of n1", "status")
	a.must(os.RemoveAll(shared))
	s.AwaitText(0, "a restore of the latest backup would lack 1 file")
	realnettest.Until(t, "the copy to be replaced", func() bool { return cli.Exists(copyIn(shared, kept), "") })
}

// Recover keeps the server's files, takes more from another directory, lists the rest, and spares those
// that no row names.
func TestStoredFilesAreKeptByRecover(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 3)
	s := a.s
	a.send(100)
	elsewhere := a.send(200)
	gone := a.send(300)
	unnamed := a.upload(400)
	a.untilEverywhere(0)
	a.do(chat.DropFile{File: unnamed.ID})
	s.level()
	s.KillAll()
	a.must(os.Remove(a.copyOn(0, elsewhere)))
	a.spoil(a.copyOn(0, gone), gone)
	a.must(os.Remove(a.copyOn(1, gone)))
	report := s.on(0, "recover", "--files", s.Dirs[1])
	spared, _ := filepath.Glob(copyIn(filepath.Join(s.Dirs[0], "files-before-recover-*"), unnamed))
	if !strings.Contains(report, "Kept 2 files (300 B), including 1 copied") ||
		!strings.Contains(report, missingLine(gone)) || len(spared) != 1 {
		t.Errorf("%q are spared, and the report is\n%s", spared, report)
	}
	s.start(0)
	a.moveTo(s)
	a.compare(gone)
	a.until(0, "no server has a copy of 1 file", "status")
	s.Kill(0)
	says(t, cli.ExitOK, "imported 1 file", "files", "import", s.Dirs[2], "--data", s.Dirs[0])
	s.start(0)
	a.untilEverywhere(0)
	a.compare()
}

// While the only copy of a file is on a server that is down, a removal waits. It says why, and goes on
// once the operator gives the file up.
func TestStoredFilesKeepAChangeWaiting(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 3)
	s := a.s
	safe := a.send(100)
	only := a.send(200)
	a.untilEverywhere(0)
	s.KillAll()
	a.must(os.Remove(a.copyOn(0, only)))
	a.must(os.Remove(a.copyOn(1, only)))
	s.start(0)
	s.start(1)
	a.until(0, "missing 1 file (200 B)", "status")
	a.until(0, fmt.Sprintf(
		`"id":%d,"sha256":"%x","size":200,"name":%q,"lost":false,"held_by":[],"lacking":["n1","n2"],"not_heard":["n3"]`,
		only.ID, only.Sum, only.Name,
	), "files", "--json")

	remove := proctest.Start(t, parleyd("members", "remove", "n3", "--data", s.Dirs[0]))
	remove.AwaitText("waiting: a majority of n1, n2 must have all files")
	if members := a.until(1, "A membership change is waiting", "members"); !strings.Contains(members, "missing 1 file") ||
		!strings.Contains(members, "parleyd files lost ID --data") {
		t.Errorf("members says:\n%s", members)
	}
	says(t, cli.ExitUsage, "add --yes", "files", "lost", fmt.Sprint(only.ID), "--data", s.Dirs[0])
	says(t, cli.ExitUsage, "is not a file ID", "files", "lost", "all", "--data", s.Dirs[0])
	says(t, cli.ExitNo, "a majority or the bucket has it",
		"files", "lost", fmt.Sprint(only.ID), fmt.Sprint(safe.ID), "--yes", "--data", s.Dirs[0])
	says(t, cli.ExitOK, "marked 1 file as lost", "files", "lost", fmt.Sprint(only.ID), "--yes", "--data", s.Dirs[0])
	if code := remove.Wait(); code != cli.ExitOK {
		t.Errorf("the removal ended with %d", code)
	}
	says(t, cli.ExitOK, "imported 1 file", "files", "import", s.Dirs[2], "--data", s.Dirs[0])
	a.untilEverywhere(1)
	a.compare()
}
