package released

import (
	"errors"
	"fmt"
	"image"
	_ "image/jpeg"
	_ "image/png"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/internal/proctest"
	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// The archives lack previews, and all that names a folder outside a server's directory. These tests make them with
// the released programs.

// awaitFile returns the first path that matches a pattern.
func awaitFile(t *testing.T, pattern ...string) string {
	t.Helper()
	var paths []string
	realnettest.Until(t, filepath.Join(pattern...), func() bool {
		paths, _ = filepath.Glob(filepath.Join(pattern...)) // the patterns are well formed
		return len(paths) > 0
	})
	return paths[0]
}

// Files that a release has put on another disk are read from there. An empty mount point does not pass for that disk.
func TestReleasedFilesOnAnotherDisk(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Upkeep, func(t *testing.T, r release) {
		old, s, ada := startReleased(t, r)
		plan := newFile(t, "plan.txt", "the plan")
		ada.parley("send", "#general", "--file", plan)
		s.Stop(0, syscall.SIGTERM)
		files := filepath.Join(s.Dirs[0], "files")
		disk := filepath.Join(t.TempDir(), "disk")
		check(t, errors.Join(os.Rename(files, disk), os.Symlink(disk, files)))
		s.serve(old)
		awaitFile(t, s.Dirs[0], "files-disk")
		s.Stop(0, syscall.SIGKILL)

		check(t, errors.Join(os.Rename(disk, disk+"-away"), os.Mkdir(disk, 0o700)))
		contains(t, proctest.Run(t, today.command(t, "parleyd", "verify", "--data", s.Dirs[0])).Stderr,
			"is not mounted")
		check(t, errors.Join(os.Remove(disk), os.Rename(disk+"-away", disk)))
		s.serve(today)
		ada.parley("send", "#general", "--file", plan)
		if n := ada.downloadsAll(filepath.Dir(plan), "#general"); n != 2 {
			t.Errorf("there are %d files, want one from before the upgrade and one from after it", n)
		}
	})
}

// Today's program finds the backups in a folder that a release has stopped using, and deletes them.
func TestReleasedFormerBackupFolder(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Upkeep, func(t *testing.T, r release) {
		old, s, _ := startReleased(t, r)
		backUpInto := func(folder string) (backup string) {
			s.Stop(0, syscall.SIGTERM)
			s.serve(old, "--backups", folder)
			backup = awaitFile(t, folder, "*.backup")
			realnettest.Until(t, "the server's note of its backup", func() bool {
				return objectsOf(t, textOf(t, s.Dirs[0], "serve.json"))[0]["last-backup-folder"] == folder
			})
			return backup
		}
		former := backUpInto(t.TempDir())
		present := backUpInto(t.TempDir())
		s.killAndUpgrade()

		contains(t, today.operate(t, "backup", "delete", "--data", s.Dirs[0]), former)
		today.operate(t, "backup", "delete", "--former-folders", "--yes", "--data", s.Dirs[0])
		if _, err := os.Stat(former); !os.IsNotExist(err) {
			t.Errorf("%s is not deleted: %v", former, err)
		}
		contains(t, today.operate(t, "backup", "verify", present), "verified")
	})
}

// A picture whose previews a release has kept has previews of the same size today.
func TestReleasedPreviews(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Upkeep, func(t *testing.T, r release) {
		old := r.commands(t)
		r.promised(t, dataOpens)
		s := found(t, old, 1, "init")
		v := newVisitor(t, s.servePage(old))
		v.request(200, "POST", v.page+"/api/session", `{"signup":{"name":"ada"},"password":"right"}`)
		picture := textOf(t, r.unpack(t), "sent", "graph.png")
		key := objectsOf(t, v.request(200, "POST", v.page+"/api/files?key=1&name=graph.png", picture))[0]["key"]
		sizes := func() (sizes [2]image.Rectangle) {
			for i, shape := range []string{"", "?square"} {
				body := v.request(200, "GET", fmt.Sprint(v.page, "/api/files/", key, "/preview", shape), "")
				preview, _, err := image.Decode(strings.NewReader(body))
				check(t, err)
				sizes[i] = preview.Bounds()
			}
			return sizes
		}
		want := sizes()
		awaitFile(t, s.Dirs[0], "files", "previews", "*", "*.square*")
		s.Stop(0, syscall.SIGKILL)
		v.page = s.servePage(today)
		v.header.Set("Origin", v.page)
		if got := sizes(); got != want {
			t.Errorf("the previews have the sizes %v, want %v", got, want)
		}
	})
}
