//go:build unix

package e2e

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/storage"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// linkFiles moves the folder of files to another place, as the manual says.
func (a *album) linkFiles(dir string) (folder string) {
	a.t.Helper()
	folder = filepath.Join(a.t.TempDir(), "disk")
	a.must(errors.Join(os.Rename(filepath.Join(dir, "files"), folder), os.Symlink(folder, filepath.Join(dir, "files"))))
	return folder
}

func (a *album) copyOf(dir string) (copied string) {
	a.t.Helper()
	copied = filepath.Join(a.t.TempDir(), "copy")
	a.must(exec.Command("cp", "-a", dir, copied).Run())
	return copied
}

// A copy of a server's directory keeps its link to the files. Neither a drill nor a server may use that, even while the
// original is stopped. The original may be renamed, and recovered.
func TestStoredFilesBelongToOneDirectory(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	s := a.s
	a.send(100)
	s.Kill(0)
	folder := a.linkFiles(s.Dirs[0])
	address := realnettest.FreeAddresses(t, 1)[0]
	says(t, cli.ExitConfig, "files is a link", "recover", "--trial", "--advertise", address,
		"--data", a.copyOf(s.Dirs[0]))
	says(t, cli.ExitConfig, "files is a link", "recover", "--data", a.copyOf(s.Dirs[0]))
	copied := a.copyOf(s.Dirs[0])
	if _, err := realnet.OpenServer(realnet.ServerConfig{Dir: copied}); err == nil ||
		!strings.Contains(err.Error(), "belongs to another") {
		t.Fatalf("the copy opens with %v", err)
	}
	says(t, cli.ExitConfig, filepath.Join("files", "owner.json"), "serve", "--data", copied)

	a.must(errors.Join(os.Remove(filepath.Join(copied, "files")),
		os.CopyFS(filepath.Join(copied, "files"), os.DirFS(folder))))
	says(t, cli.ExitOK, "Kept 1 file", "recover", "--trial", "--advertise", address, "--data", copied)

	a.must(os.Rename(s.Dirs[0], s.Dirs[0]+"-renamed"))
	s.Dirs[0] += "-renamed"
	s.on(0, "recover")
	s.start(0)
	a.moveTo(s)
	a.compare()
}

// A restore fills an empty folder that was prepared on another disk, or leaves the files out. Those are then lost,
// which is a problem until the operator imports them or gives them up.
func TestStoredFilesAreRestoredElsewhereOrLeftOut(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	file := filepath.Join(t.TempDir(), "backup")
	f := a.send(100)
	a.s.on(0, "backup", "create", file)
	a.s.KillAll()
	folder := t.TempDir()
	linked := t.TempDir()
	second := t.TempDir()
	a.must(errors.Join(os.Symlink(folder, filepath.Join(linked, "files")),
		os.Symlink(folder, filepath.Join(second, "files"))))
	says(t, cli.ExitOK, "Restored 1 file", "backup", "restore", file, "--name", "n1", "--data", linked)
	says(t, cli.ExitConfig, "is not empty", "backup", "restore", file, "--name", "n1", "--data", second)
	if !cli.Exists(copyIn(folder, f), "") {
		t.Error("the file is not in the prepared folder")
	}

	next := serversIn(t, t.TempDir())
	says(t, cli.ExitOK, "Skipped 1 file", "backup", "restore", file, "--name", "n1", "--data", next.Dirs[0], "--peers",
		"n1="+next.Addresses[0], "--without-files")
	next.startAll()
	a.moveTo(next)
	a.until(0, "parleyd files lost ID", "status")
	next.on(0, "files", "lost", fmt.Sprint(f.ID), "--yes")
	if said := a.until(0, "lost: 1 (1 acknowledged)", "status"); strings.Contains(said, "no server has a copy of") {
		t.Error(said)
	}
	next.on(0, "files", "import", file)
	a.untilEverywhere(0)
	a.compare()
}

// bucketAlbum is a cluster of one in this process, with a file in a bucket.
func bucketAlbum(
	t *testing.T, tuning replica.Config,
) (a *album, c *realnettest.Cluster, s3 *buckettest.FakeS3, f chat.File) {
	t.Parallel()
	s3 = buckettest.NewFakeS3(t)
	credentials := t.TempDir()
	buckettest.WriteCredentials(t, credentials, buckettest.BucketSecret)
	c = realnettest.Start(t,
		realnettest.Options{Size: 1, Tuning: tuning, OpenBucket: storage.BucketOpener(credentials)})
	c.Until("the newest level", func() bool { return c.Status(0).GetLevel() == uint32(chat.NewestLevel) })
	says(t, cli.ExitOK, "", "files", "bucket", s3.URL+"?region=test", "--data", c.Dir(0))
	a = &album{t: t, content: map[chat.FileID][]byte{}}
	ada, err := client.New(client.Config{Servers: c.Addresses(), Device: [16]byte{1}, Secret: [32]byte{1},
		Timeout: realnettest.Patience})
	a.must(err)
	t.Cleanup(func() { _ = ada.Close() })
	_, err = ada.Do(patient(t), chat.Signup{Name: "ada", Token: sha256.Sum256([]byte{0: 1, 31: 0})}, "a long password")
	a.must(err)
	a.s = serversAt(t, []string{c.Dir(0)}, nil)
	a.ada = ada
	return a, c, s3, a.upload(100)
}

// A missing copy is excused while its bucket is in force, and no longer after off.
func TestStoredFilesAreMissedAfterBucketOff(t *testing.T) {
	tier.Slow(t)
	a, c, s3, f := bucketAlbum(t, replica.Config{})
	s3.Refuses.Store("GET")
	a.must(os.Remove(a.copyOn(0, f)))
	says(t, cli.ExitOK, "checksums of 0 files", "verify", "--data", c.Dir(0))
	c.Stop(0)
	says(t, cli.ExitOK, "not checked: 1 file in the bucket", "verify", "--data", c.Dir(0))
	c.Restart(0)
	says(t, cli.ExitOK, "", "files", "bucket", "off", "--data", c.Dir(0))
	says(t, cli.ExitNo, "no intact copy of 1 file", "verify", "--data", c.Dir(0))
	c.Stop(0)
	says(t, cli.ExitNo, "is missing a valid copy of 1 file", "verify", "--data", c.Dir(0))
}

// A copy of a server's directory deletes nothing in the bucket, and says how a directory that was only
// moved gets that right back.
func TestStoredFilesInTheBucketOutlastACopy(t *testing.T) {
	tier.Slow(t)
	a, c, s3, f := bucketAlbum(t, replica.Config{FileGrace: 20 * time.Millisecond})
	outside, err := operator.ReadExternalServices(patient(t), c.Dir(0))
	a.must(err)
	credentials := t.TempDir()
	buckettest.WriteCredentials(t, credentials, buckettest.BucketSecret)
	folder, err := storage.BucketOpener(credentials)(outside.Bucket.FolderURL())
	a.must(err)
	objects := func() int {
		listed, err := folder.List(patient(t), f.Key().String())
		a.must(err)
		return len(listed)
	}
	c.Stop(0)
	copied := a.copyOf(c.Dir(0))
	a.must(errors.Join(os.Rename(c.Dir(0), copied+"-original"), os.Rename(copied, c.Dir(0))))
	c.Restart(0)
	a.do(chat.DropFile{File: f.ID})
	c.Until("a removal", func() bool {
		return strings.Contains(strings.Join(c.Status(0).GetWarnings(), ""), "deletes nothing from the bucket") ||
			objects() == 0
	})
	if objects() == 0 {
		t.Fatalf("the copy has deleted the object in %s", s3.URL)
	}
	c.Stop(0)
	a.must(os.Remove(filepath.Join(c.Dir(0), "contact.json")))
	c.Restart(0)
	c.Until("the object goes", func() bool { return objects() == 0 })
}
