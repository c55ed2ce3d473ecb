package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// untilWell waits until status exits with 0.
func (a *album) untilWell() {
	a.t.Helper()
	realnettest.Until(a.t, "a status without problems", func() bool {
		code, _, _ := outcome(a.t, "status", "--data", a.s.Dirs[0])
		return code == cli.ExitOK
	})
}

func (a *album) wantUploadRefused(why string) {
	a.t.Helper()
	bob := realnettest.NewPerson("bob", "a long password", a.s.Addresses)
	defer bob.Close()
	bob.Signup(a.t)
	if _, err := bob.Upload(patient(a.t), a.s.Addresses[0], 1, "note", []byte("text")); err == nil ||
		!strings.Contains(err.Error(), why) {
		a.t.Fatalf("the upload ends with %v, want %q", err, why)
	}
}

// While the disk of the files is away, nothing is stored in its place and nothing is lost. The server goes on when the
// disk is back, or when the operator gives the disk up.
func TestFilesDiskNotMounted(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	s := a.s
	dir := a.s.Dirs[0]
	a.send(100)
	s.Kill(0)
	folder := a.linkFiles(dir)
	note := filepath.Join(dir, "files-disk")
	s.start(0)
	a.until(0, "free on its attachment disk.", "status")
	a.send(200)
	s.Kill(0)
	a.must(errors.Join(os.Rename(folder, folder+"-away"), os.Mkdir(folder, 0o700)))
	says(t, cli.ExitConfig, "is not mounted", "verify", "--data", dir)
	says(t, cli.ExitConfig, "is not mounted", "recover", "--data", dir)
	s.start(0)
	a.wantUploadRefused("is not mounted")
	if said := a.until(0, "delete "+note, "status"); strings.Contains(said, "lost:") {
		t.Error(said)
	}
	a.must(errors.Join(os.Remove(folder), os.Rename(folder+"-away", folder))) // only an empty folder can be removed
	a.untilWell()
	a.send(300)
	a.compare()

	a.must(os.Rename(folder, folder+"-away")) // while the server runs
	a.until(0, "n1 is waiting for its attachment disk to be mounted.", "status")
	a.must(errors.Join(os.Mkdir(folder, 0o700), os.Remove(note)))
	a.until(0, "lost: 3", "status")
}

// Status warns before the disk of the files is full, when it is, and when it refuses writes.
func TestFilesDiskFillsUp(t *testing.T) {
	tier.Nightly(t, "disks")
	a := newAlbum(t, 1)
	folder := filepath.Join(a.s.Dirs[0], "files")
	a.s.Kill(0)
	a.must(os.MkdirAll(folder, 0o700))
	if err := syscall.Mount("tmpfs", folder, "tmpfs", 0, "size=32m"); err != nil {
		tier.Lacks(t, "root, to mount a disk: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(folder, syscall.MNT_DETACH) })
	a.s.start(0)
	leave := func(name string, bytes int64) {
		free, _ := realnet.FreeSpace(folder)
		a.must(os.WriteFile(filepath.Join(folder, name), make([]byte, free-bytes), 0o600))
	}
	leave("a", 6<<20)
	a.until(0, "MiB free, and uploads will stop", "status")
	a.send(100)
	leave("b", 1<<20)
	a.until(0, "n1 has no space for attachments", "status")
	a.must(os.Remove(filepath.Join(folder, "a")))
	a.untilWell()

	a.must(syscall.Mount("", folder, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	a.wantUploadRefused("read-only")
	a.until(0, "this server cannot store attachments", "status")
	a.must(syscall.Mount("", folder, "", syscall.MS_REMOUNT, ""))
	a.untilWell()
}

// Status warns when nine tenths of the cluster's quota are used.
func TestFileQuotaWarns(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	a.s.on(0, "set", "file-quota-cluster", "1000B")
	a.send(899)
	a.untilWell()
	a.send(1)
	says(t, cli.ExitNo, "900 B of the 1000 B", "status", "--data", a.s.Dirs[0])
}
