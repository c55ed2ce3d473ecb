package serverdir_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/realnet/offline"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

func newHome(t *testing.T) serverdir.Home {
	t.Helper()
	members := []serverdir.Member{{ID: 1, Address: "127.0.0.1:1"}}
	birth, err := serverdir.NewBirth("test", members, realnettest.Settings())
	if err != nil {
		t.Fatal(err)
	}
	return serverdir.Home{Birth: birth, ID: 1, Listen: members[0].Address}
}

func namesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// A directory that is there is filled, not replaced: a link stays one, and mode and what a file system
// keeps there stay.
func TestCreateHomeFillsADirectory(t *testing.T) {
	root := t.TempDir()
	disk := filepath.Join(root, "disk")
	dir := filepath.Join(root, "n1")
	if err := errors.Join(
		os.MkdirAll(filepath.Join(disk, "lost+found"), 0o700), os.Chmod(disk, 0o750), os.Symlink(disk, dir),
	); err != nil {
		t.Fatal(err)
	}
	if err := serverdir.CreateHome(dir, newHome(t), nil); err != nil {
		t.Fatal(err)
	}
	if to, err := os.Readlink(dir); err != nil || to != disk {
		t.Errorf("the link leads to %q: %v", to, err)
	}
	if info, err := os.Stat(disk); err != nil || info.Mode().Perm() != 0o750 {
		t.Errorf("the directory has mode %v: %v", info.Mode(), err)
	}
	if names := namesIn(t, disk); !slices.Equal(names, []string{"lost+found", "node.json", "store"}) {
		t.Errorf("the directory has %v", names)
	}
	if _, rec, err := offline.Recover(dir); err != nil || rec.Boot != 1 {
		t.Errorf("opened %d times: %v", rec.Boot, err)
	}
}

// Wherever making a server ends, it is named and can be done again; a server that is whole is never touched.
func TestCreateHomeAgain(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "n1")
	h := newHome(t)
	if err := serverdir.CreateHome(dir, h, nil); err != nil {
		t.Fatal(err)
	}
	draft := filepath.Join(dir, ".init")
	for _, unfinished := range []struct {
		name string
		do   func() error
	}{
		{"node.json is not in its place", func() error {
			return os.Rename(filepath.Join(dir, "node.json"), filepath.Join(draft, "node.json"))
		}},
		{"the store is not either", func() error {
			return errors.Join(
				os.Rename(filepath.Join(dir, "node.json"), filepath.Join(draft, "node.json")),
				os.Rename(filepath.Join(dir, "store"), filepath.Join(draft, "store")))
		}},
		{"there is no node.json yet", func() error {
			return errors.Join(
				os.Remove(filepath.Join(dir, "node.json")),
				os.Rename(filepath.Join(dir, "store"), filepath.Join(draft, "store")))
		}},
	} {
		if err := errors.Join(os.Mkdir(draft, 0o700), unfinished.do()); err != nil {
			t.Fatal(err)
		}
		if _, err := serverdir.LoadHome(dir); err == nil || !strings.Contains(err.Error(), "did not finish") {
			t.Errorf("%s: %v", unfinished.name, err)
		}
		if err := serverdir.CreateHome(dir, h, nil); err != nil {
			t.Errorf("%s: %v", unfinished.name, err)
		}
		if names := namesIn(t, dir); !slices.Equal(names, []string{"node.json", "store"}) {
			t.Errorf("%s: the directory has %v", unfinished.name, names)
		}
	}
	before := namesIn(t, filepath.Join(dir, "store"))
	if err := os.Mkdir(draft, 0o700); err != nil { // the last step was missing
		t.Fatal(err)
	}
	if err := serverdir.CreateHome(dir, h, nil); !errors.Is(err, serverdir.ErrExists) ||
		!slices.Equal(before, namesIn(t, filepath.Join(dir, "store"))) {
		t.Errorf("made over a server: %v", err)
	}
	if err := os.Remove(filepath.Join(dir, "node.json")); err != nil { // somebody's, who has to say what became of it
		t.Fatal(err)
	}
	if err := serverdir.CreateHome(dir, h, nil); !errors.Is(err, serverdir.ErrExists) {
		t.Errorf("made over a store: %v", err)
	}
}

// What cannot become a server's directory is refused by name, and nothing is left of the attempt.
func TestCreateHomeElsewhere(t *testing.T) {
	root := t.TempDir()
	file := filepath.Join(root, "file")
	link := filepath.Join(root, "link")
	if err := errors.Join(
		os.WriteFile(file, nil, 0o600), os.Symlink(filepath.Join(root, "unmounted"), link),
	); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{
		file:                           "is a file, not a directory",
		filepath.Join(file, "n1"):      "is a file, not a directory",
		link:                           "doesn't exist. Check that its disk is mounted",
		filepath.Join(root, "a/b/c/d"): "on fire",
	} {
		err := serverdir.CreateHome(dir, newHome(t), func(string, *serverdir.Home) error { return errDisk })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", dir, err, want)
		}
	}
	if names := namesIn(t, root); !slices.Equal(names, []string{"file", "link"}) {
		t.Errorf("something is left: %v", names)
	}
}

// The files of a restore reach their place with the store. An attempt that did not finish takes away its
// own files, and no others.
func TestCreateHomeWithFiles(t *testing.T) {
	dir := t.TempDir()
	h := newHome(t)
	files := filepath.Join(dir, "files")
	draft := filepath.Join(dir, ".init")
	restore := func(store string, _ *serverdir.Home) error {
		return os.MkdirAll(filepath.Join(filepath.Dir(store), "files", "01"), 0o700)
	}
	interrupt := func() error {
		return errors.Join(os.Mkdir(draft, 0o700),
			os.Rename(filepath.Join(dir, "node.json"), filepath.Join(draft, "node.json")))
	}
	if err := errors.Join(serverdir.CreateHome(dir, h, restore), interrupt(),
		os.WriteFile(filepath.Join(draft, "had-files"), nil, 0o600),
		serverdir.CreateHome(dir, h, restore), interrupt()); err != nil {
		t.Fatal(err)
	}
	if err := serverdir.CreateHome(dir, h, restore); !errors.Is(err, serverdir.ErrExists) ||
		!slices.Equal(namesIn(t, files), []string{"01"}) {
		t.Errorf("files that no draft has brought: %v", err)
	}
}

// An empty folder of files may be prepared on another disk. An attempt that fails or is interrupted leaves it empty,
// and one that has finished makes it this directory's.
func TestCreateHomeWithPreparedFiles(t *testing.T) {
	dir := t.TempDir()
	other := t.TempDir()
	disk := t.TempDir()
	h := newHome(t)
	if err := errors.Join(
		os.Symlink(disk, filepath.Join(dir, "files")), os.Symlink(disk, filepath.Join(other, "files")),
	); err != nil {
		tier.Lacks(t, "symbolic links: %v", err)
	}
	restore := func(shard string, then func() error) error {
		return serverdir.CreateHome(dir, h, func(store string, _ *serverdir.Home) error {
			return errors.Join(os.Mkdir(filepath.Join(filepath.Dir(store), "files", shard), 0o700), then())
		})
	}
	if err := restore("01", func() error { return errors.New("full") }); err == nil || len(namesIn(t, disk)) > 0 {
		t.Errorf("a failed attempt leaves %q: %v", namesIn(t, disk), err)
	}
	draft := filepath.Join(dir, ".init")
	err := errors.Join(os.Mkdir(draft, 0o700), os.Symlink("../files", filepath.Join(draft, "files")),
		os.Mkdir(filepath.Join(disk, "02"), 0o700))
	if err = errors.Join(
		err, os.WriteFile(filepath.Join(disk, ".init"), nil, 0o600), restore("03", func() error { return nil }),
	); err != nil {
		t.Fatal(err)
	}
	if err := serverdir.CreateHome(other, h, nil); !errors.Is(err, serverdir.ErrExists) ||
		!slices.Equal(namesIn(t, disk), []string{"03", "owner.json"}) {
		t.Errorf("the folder has %q, and a second directory gets %v", namesIn(t, disk), err)
	}
}

var errDisk = errors.New("the disk is on fire")
