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
	"parley/internal/proctest"
	"parley/internal/tier"
	"parley/realnet/diary"
	"parley/realnet/realnettest"
)

// A release has given up a part of its ballast, to erase on a full disk. Today's server keeps that room for erasing,
// and makes the ballast whole when the disk has space again. The release's input log, which records the released part,
// replays.
func TestReleasedServerWithAReleasedBallast(t *testing.T) {
	tier.Nightly(t, "disks")
	eachRelease(t, chat.Continuity, func(t *testing.T, r release) {
		const whole = 8 << 20
		old := r.commands(t)
		r.promised(t, dataOpens)
		disk := proctest.SmallDisk(t, "64m")
		logs := t.TempDir()
		s := newServers(t, []string{filepath.Join(disk, "n1")}, realnettest.FreeAddresses(t, 1))
		s.expectedError = "the disk is full"
		old.operate(t, "init", "--auth", "open", "--name", "n1", "--data", s.Dirs[0], "--peers", "n1="+s.Addresses[0])
		ballast := func() int64 {
			info, err := os.Stat(filepath.Join(s.Dirs[0], "ballast"))
			if err != nil {
				return 0
			}
			return info.Size()
		}
		awaitSpace := func(version binaries, want string) {
			realnettest.Until(t, "status to call the disk "+want, func() bool {
				status := proctest.Run(t, version.command(t, "parleyd", "status", "--json", "--data", s.Dirs[0]))
				return strings.Contains(status.Stdout, `"space":"`+want+`"`)
			})
		}
		ada := s.serve(old, "--ballast", "8MiB", "--diary", logs).person(old, "ada")
		ada.parley("signup", "ada")
		for _, room := range []string{"first", "second", "kept"} {
			ada.parley("room", "create", room)
			ada.parley("send", "#"+room, "before the disk was full")
		}
		realnettest.Until(t, "the ballast", func() bool { return ballast() == whole })
		filler := fillDiskUpTo(t, disk, 512<<10) // with nothing left, the server would restart, and delete its ballast
		awaitSpace(old, "full")
		old.operate(t, "room", "delete", "first", "--confirm", "first", "--data", s.Dirs[0])
		realnettest.Until(t, "the release of some ballast", func() bool { return ballast() < whole })
		s.Stop(0, syscall.SIGTERM)
		left := ballast()
		if released := replayReleasedBallast(t, awaitFile(t, logs, "*.diary")); left == 0 || released != whole-left {
			t.Fatalf("%d of %d bytes of ballast are left, and the input log says that %d are released",
				left, whole, released)
		}

		check(t, os.Remove(filler))
		fillDiskUpTo(t, disk, whole-left) // the server has freed a little by stopping
		s.start(0, today, "--ballast", "8MiB")
		awaitSpace(today, "full")
		if got := ballast(); got != left {
			t.Errorf("today's start has changed the ballast from %d to %d bytes", left, got)
		}
		today.operate(t, "room", "delete", "second", "--confirm", "second", "--data", s.Dirs[0])

		check(t, os.Remove(filler))
		realnettest.Until(t, "the whole ballast", func() bool { return ballast() == whole })
		awaitSpace(today, "ok")
		ada.parley("send", "#kept", "there is room again")
		sameObjects(t, ada.parley("history", "#kept", "--json"),
			`{"t":"notice"} {"body":"before the disk was full"} {"body":"there is room again"}`)
		rooms := ada.parley("room", "list")
		if !strings.Contains(rooms, "kept") || strings.Contains(rooms, "first") || strings.Contains(rooms, "second") {
			t.Errorf("want #kept without the deleted rooms in\n%s", rooms)
		}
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
