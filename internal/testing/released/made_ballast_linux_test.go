package released

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/diary"
	"parley/realnet/realnettest"
)

const wholeBallast = 8 << 20

// A release has given up a part of its ballast, to erase on a full disk. Today's server keeps that room for erasing,
// and makes the ballast whole when the disk has space again. The release's input log, which records the released part,
// decodes.
func TestReleasedServerWithAReleasedBallast(t *testing.T) {
	tier.Nightly(t, "disks")
	eachRelease(t, chat.Level9, func(t *testing.T, r release) {
		s := r.made(t, "ballast", 26310, createReleasedBallast)
		disk := s.useSmallDisk()
		r.ExtractMade(t, "ballast", disk)
		left := s.ballast()
		released := replayReleasedBallast(t, awaitFile(t, s.dir, "logs", "*.diary"))
		if left == 0 || released != wholeBallast-left {
			t.Fatalf("%d of %d bytes of ballast are left, and the input log says that %d are released",
				left, wholeBallast, released)
		}

		filler := fillDiskUpTo(t, disk, wholeBallast-left)
		s.start(0, today, "--ballast", "8MiB")
		s.awaitSpace(today, "full")
		if got := s.ballast(); got != left {
			t.Errorf("today's start has changed the ballast from %d to %d bytes", left, got)
		}
		s.operate(today, "room", "delete", "second", "--confirm", "second")

		check(t, os.Remove(filler))
		realnettest.Until(t, "the whole ballast", func() bool { return s.ballast() == wholeBallast })
		s.awaitSpace(today, "ok")
		ada := s.user(today, "ada")
		ada.parley("send", "#kept", "there is room again")
		sameObjects(t, ada.parley("history", "#kept", "--json"),
			`{"t":"notice"} {"body":"before the disk was full"} {"body":"there is room again"}`)
		rooms := ada.parley("room", "list")
		if !strings.Contains(rooms, "kept") || strings.Contains(rooms, "first") || strings.Contains(rooms, "second") {
			t.Errorf("want #kept without the deleted rooms in\n%s", rooms)
		}
	})
}

func createReleasedBallast(t *testing.T, s site, old binaries) {
	disk := s.useSmallDisk()
	s.create(old, "--auth", "open")
	check(t, os.Mkdir(s.path("logs"), 0o700))
	s.serve(old, "--ballast", "8MiB", "--diary", s.path("logs"))
	ada := s.user(old, "ada")
	ada.parley("signup", "ada")
	for _, room := range []string{"first", "second", "kept"} {
		ada.parley("room", "create", room)
		ada.parley("send", "#"+room, "before the disk was full")
	}
	realnettest.Until(t, "the ballast", func() bool { return s.ballast() == wholeBallast })
	fillDiskUpTo(t, disk, 512<<10) // with nothing left, the server would restart, and delete its ballast
	s.awaitSpace(old, "full")
	s.operate(old, "room", "delete", "first", "--confirm", "first")
	realnettest.Until(t, "the release of some ballast", func() bool { return s.ballast() < wholeBallast })
	s.Stop(0, syscall.SIGTERM)
	check(t, os.CopyFS(s.path("server"), os.DirFS(s.Dirs[0])))
}

// useSmallDisk moves the server's directory to a new disk, and returns its mount point.
func (s site) useSmallDisk() string {
	disk := proctest.SmallDisk(s.t, "64m")
	s.Dirs[0] = filepath.Join(disk, "server")
	s.expectedError = "the disk is full"
	return disk
}

func (s site) ballast() int64 {
	info, err := os.Stat(filepath.Join(s.Dirs[0], "ballast"))
	if err != nil {
		return 0
	}
	return info.Size()
}

func (s site) awaitSpace(version binaries, want string) {
	realnettest.Until(s.t, "status to call the disk "+want, func() bool {
		status := proctest.Run(s.t, version.command(s.t, "parleyd", "status", "--json", "--data", s.Dirs[0]))
		return strings.Contains(status.Stdout, `"space":"`+want+`"`)
	})
}

// fillDiskUpTo makes a file that leaves so many bytes of a disk free, and returns its path.
func fillDiskUpTo(t *testing.T, disk string, free int64) string {
	var stat syscall.Statfs_t
	check(t, syscall.Statfs(disk, &stat))
	file, err := os.Create(filepath.Join(disk, "filler"))
	check(t, err)
	err = syscall.Fallocate(int(file.Fd()), 0, 0, int64(stat.Bavail)*int64(stat.Bsize)-free)
	check(t, errors.Join(err, file.Close()))
	return file.Name()
}

// replayReleasedBallast replays an input log to its end, and returns the most bytes of ballast that it
// records as released.
func replayReleasedBallast(t *testing.T, path string) (released int64) {
	player, err := diary.Play(strings.NewReader(textOf(t, path)))
	check(t, err)
	for {
		input, err := player.Next()
		if err == io.EOF {
			return released
		}
		check(t, err)
		if disk, ok := input.(replica.Disk); ok && disk.Ballast > 0 { // a first start has not made its ballast yet
			released = max(released, disk.Released)
		}
	}
}
