package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// fullServer is a single server with a large file in #videos, on a disk that something else has filled to the brim.
func fullServer(t *testing.T, ballast string) (a *album, hog string) {
	a = newAlbum(t, 1)
	s := a.s
	disk := proctest.SmallDisk(t, "64m")
	a.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#videos"}})
	a.do(client.Attach(chat.Send{To: "#videos"}, a.upload(16<<20)))
	s.Kill(0)
	dir := filepath.Join(disk, "n1")
	hog = filepath.Join(disk, "hog")
	_ = os.Remove(filepath.Join(s.Dirs[0], "admin.sock")) // which cannot be copied
	a.must(os.RemoveAll(filepath.Join(s.Dirs[0], "ballast")))
	copyTree(t, s.Dirs[0], dir)
	s.Dirs[0] = dir
	s.Launch(0, parleyd("serve", "--data", dir, "--ballast", ballast, "--file-grace", "1s", "--purge-after", "1s"))
	a.untilWell()
	realnettest.Until(t, "a full disk", func() bool {
		brim(t, hog)
		return s.hasSpace(0, "full")
	})
	return a, hog
}

// The operator of a single server with a full disk follows the hint of status, and people can write again.
func TestSingleServerErasesOnAFullDisk(t *testing.T) {
	tier.Nightly(t, "disks")
	a, _ := fullServer(t, "8MiB")
	dir := a.s.Dirs[0]
	a.until(0, "parleyd room delete", "status")
	says(t, cli.ExitNo, "the disk of "+dir, "export", filepath.Join(t.TempDir(), "all.zip"), "--data", dir)
	a.s.on(0, "backup", "create", filepath.Join(t.TempDir(), "backup"))
	a.s.on(0, "room", "delete", "videos", "--confirm", "videos")
	a.s.space(0, "ok")
	a.do(chat.Send{To: "ada", Body: "there is room again"})
}

// Without a ballast the refusal names the disk, and what helps.
func TestFullDiskWithoutBallast(t *testing.T) {
	tier.Nightly(t, "disks")
	a, hog := fullServer(t, "0")
	says(t, cli.ExitNo, "the disk of "+a.s.Dirs[0], "room", "delete", "videos", "--confirm", "videos",
		"--data", a.s.Dirs[0])
	a.must(os.Remove(hog))
	a.s.space(0, "ok")
	a.s.on(0, "room", "delete", "videos", "--confirm", "videos")
}
