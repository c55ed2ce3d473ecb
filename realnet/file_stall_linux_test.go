package realnet_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/internal/datadir"
	"parley/realnet/realnettest"
)

func (c *fileCluster) awaitStallReport(i int, want bool) {
	c.t.Helper()
	c.Until("the state of the disk in the status", func() bool {
		s := c.Status(i)
		return s.GetFiles().GetDiskFailing() == want &&
			slices.Contains(s.GetWarningTopics(), "files disk stalled") == want
	})
}

// A server with a frozen attachment disk rejects what needs a write, serves what it has, reports the disk and recovers.
func TestFrozenFilesDisk(t *testing.T) {
	tier.Nightly(t, "disks")
	disk := proctest.NewLoopDisk(t)
	c := startForFiles(t, realnettest.Options{Size: 3})
	c.Stop(0)
	folder := datadir.FilesPath(c.Dir(0))
	if err := errors.Join(os.RemoveAll(folder), os.Symlink(disk.Dir(), folder)); err != nil {
		t.Fatal(err)
	}
	c.Restart(0)
	old, _ := c.share(0, "ada", someBytes(100))

	thaw := disk.Freeze()
	_, err := c.ada.Upload(patient(t), c.Addresses()[0], 1, "file", someBytes(200))
	wantRefusal(t, err, "E_DISK", "is not responding")
	_, err = c.ada.BeginUpload(patient(t), c.Addresses()[0], 1, "file", 200)
	wantRefusal(t, err, "E_DISK", "is not responding")
	c.awaitStallReport(0, true)
	missing, _ := c.share(1, "ada", someBytes(300))
	_, err = c.ada.Download(patient(t), c.Addresses()[0], missing.Key(), 0)
	wantRefusal(t, err, "E_DISK", "is not responding")
	c.wantFile(c.ada, 0, old, someBytes(100))

	thaw()
	c.awaitStallReport(0, false)
	c.wantFile(c.ada, 0, missing, someBytes(300))
	c.upload(0, 1, someBytes(200))
}

// A download does not wait for a disk whose reads hang. Opening a FIFO hangs in the same way.
func TestFilesDiskHangsOnRead(t *testing.T) {
	tier.Slow(t)
	c := startForFiles(t, realnettest.Options{Size: 3})
	file, _ := c.share(0, "ada", someBytes(100))
	c.awaitCopies(file, someBytes(100), 0, 1, 2)
	path := c.path(0, file)
	if err := errors.Join(os.Remove(path), syscall.Mkfifo(path, 0o600)); err != nil {
		t.Fatal(err)
	}
	_, err := c.ada.Download(patient(t), c.Addresses()[0], file.Key(), 0)
	wantRefusal(t, err, "E_DISK", "is not responding")
	c.awaitStallReport(0, true)

	// Move the FIFO away before releasing its reader, or the server may remove it first as a corrupt copy.
	moved := filepath.Join(t.TempDir(), "fifo")
	if err := os.Rename(path, moved); err != nil {
		t.Fatal(err)
	}
	writer, err := os.OpenFile(moved, os.O_RDWR, 0)
	if err := errors.Join(err, writer.Close()); err != nil {
		t.Fatal(err)
	}
	c.awaitStallReport(0, false)
	c.wantFile(c.ada, 0, file, someBytes(100))
}
