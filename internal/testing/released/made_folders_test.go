package released

import (
	"errors"
	"fmt"
	"image"
	_ "image/jpeg"
	_ "image/png"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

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
		plan := newFile(t, "plan.txt", "the plan")
		s := r.made(t, "files-disk", 26500, func(t *testing.T, s site, old binaries) {
			s.serveWithAda(old).parley("send", "#general", "--file", plan)
			s.Stop(0, syscall.SIGTERM)
			files := s.path("n1", "files")
			check(t, errors.Join(os.Rename(files, s.path("disk")), os.Symlink(s.path("disk"), files)))
			s.serve(old)
			awaitFile(t, s.Dirs[0], "files-disk")
		})
		// The record of the folder's owner names the directory in which the archive was created.
		owner := fmt.Appendf(nil, `{"dir":%q,"inode":%d}`, s.Dirs[0], inodeOf(t, s.Dirs[0]))
		check(t, os.WriteFile(s.path("disk", "owner.json"), owner, 0o600))
		mountPoint := s.path("mount-point")
		check(t, errors.Join(os.Mkdir(mountPoint, 0o700), os.Symlink(mountPoint, s.path("n1", "files"))))
		contains(t, proctest.Run(t, today.command(t, "parleyd", "verify", "--data", s.Dirs[0])).Stderr,
			"is not mounted")

		check(t, errors.Join(os.Remove(mountPoint), os.Rename(s.path("disk"), mountPoint)))
		s.serve(today)
		ada := s.user(today, "ada")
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
		s := r.made(t, "former-backups", 26510, func(t *testing.T, s site, old binaries) {
			s.serveWithAda(old)
			for _, folder := range []string{s.path("former"), s.path("present")} {
				s.Stop(0, syscall.SIGTERM)
				check(t, os.Mkdir(folder, 0o700))
				s.serve(old, "--backups", folder)
				realnettest.Until(t, "a backup", func() bool { return s.remembered("last-backup-folder") == folder })
			}
		})
		// The list still has the directory in which the archive was created.
		list := textOf(t, s.dir, "n1", "former-backup-folders")
		list = strings.ReplaceAll(list, filepath.Dir(strings.TrimSpace(list)), s.dir)
		check(t, os.WriteFile(s.path("n1", "former-backup-folders"), []byte(list), 0o600))
		former := awaitFile(t, s.dir, "former", "*.backup")
		present := awaitFile(t, s.dir, "present", "*.backup")
		s.serveUpgraded("--backups", s.remembered("backups")) // the unpacked directory is a copy
		contains(t, s.operate(today, "backup", "delete"), former)
		s.operate(today, "backup", "delete", "--former-folders", "--yes")
		if _, err := os.Stat(former); !os.IsNotExist(err) {
			t.Errorf("%s is not deleted: %v", former, err)
		}
		contains(t, today.operate(t, "backup", "verify", present), "Verified")
	})
}

// An attachment that a release has declared lost stays lost, until today's server imports it from a backup.
func TestReleasedLostAttachment(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level13, func(t *testing.T, r release) {
		s := r.made(t, "lost-attachment", 26540, func(t *testing.T, s site, old binaries) {
			s.serveWithAda(old).parley("send", "#general", "--file", newFile(t, "plan.txt", "the plan"))
			s.operate(old, "backup", "create", s.path("backup"), "--unencrypted")
			s.Stop(0, syscall.SIGTERM)
			check(t, os.RemoveAll(s.Dirs[0]))
			s.operate(old, "backup", "restore", s.path("backup"), "--without-files", "--name", "n1",
				"--peers", proctest.Peers(s.Addresses))
			s.serve(old)
			ada := s.user(old, "restored")
			ada.parley("login", "ada")
			id := fmt.Sprint(objectsOf(t, ada.parley("files", "#general", "--json"))[0]["id"])
			realnettest.Until(t, "the release to declare the file lost", func() bool {
				return proctest.Run(t, old.command(t, "parleyd", "files", "lost", id, "--yes", "--data", s.Dirs[0])).Code == 0
			})
		})
		s.serve(today)
		download := []string{"download", "#general", "1", "--output", "-"}
		ada := s.user(today, "restored")
		ada.ends(67, download...)
		s.operate(today, "files", "import", s.path("backup"))
		realnettest.Until(t, "the imported file", func() bool { return ada.try(download...).Stdout == "the plan" })
	})
}

// A release's backup setup has made a directory the cluster's backup location. Today's server keeps that setting,
// and the backup verifies.
func TestReleasedBackupDirectorySetting(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level13, func(t *testing.T, r release) {
		key := filepath.Join(r.Data(t, "backup.key"), "backup.key")
		s := r.made(t, "backup-directory", 26550, func(t *testing.T, s site, old binaries) {
			s.serveWithAda(old)
			s.save("location", s.path("elsewhere"))
			s.operate(old, "backup", "setup", s.path("elsewhere"), "--identity", key)
		})
		s.serve(today, "--backups", "off") // the setting names the directory in which the archive was created
		s.hasSettings(map[string]string{"backup-location": saved[string](s, "location"), "backup-continuous": "on"})
		today.operate(t, "backup", "verify", s.path("elsewhere"), "--at", "latest", "--identity", key)
	})
}

// A picture whose previews a release has kept has previews of the same size today.
func TestReleasedPreviews(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Upkeep, func(t *testing.T, r release) {
		s := r.made(t, "previews", 26520, func(t *testing.T, s site, old binaries) {
			s.create(old)
			v := newVisitor(t, s.servePage(old))
			v.request(200, "POST", v.page+"/api/session", `{"signup":{"name":"ada"},"password":"right"}`)
			picture := textOf(t, r.Data(t, "sent"), "sent", "graph.png")
			key := objectsOf(t, v.request(200, "POST", v.page+"/api/files?key=1&name=graph.png", picture))[0]["key"]
			s.save("key", key)
			s.save("cookie", v.header.Get("Cookie"))
			s.save("sizes", v.previewSizes(key.(string)))
			awaitFile(t, s.Dirs[0], "files", "previews", "*", "*.square*")
		})
		v := newVisitor(t, s.servePage(today))
		v.header.Set("Cookie", saved[string](s, "cookie"))
		if got, want := v.previewSizes(saved[string](s, "key")), saved[[2]image.Point](s, "sizes"); got != want {
			t.Errorf("the previews have the sizes %v, want %v", got, want)
		}
	})
}

func (v *visitor) previewSizes(key string) (sizes [2]image.Point) {
	for i, shape := range []string{"", "?square"} {
		body := v.request(200, "GET", v.page+"/api/files/"+key+"/preview"+shape, "")
		preview, _, err := image.Decode(strings.NewReader(body))
		check(v.t, err)
		sizes[i] = preview.Bounds().Size()
	}
	return sizes
}

// inodeOf uses reflection because syscall.Stat_t doesn't exist on every system.
func inodeOf(t *testing.T, path string) uint64 {
	info, err := os.Stat(path)
	check(t, err)
	return reflect.ValueOf(info.Sys()).Elem().FieldByName("Ino").Uint()
}
