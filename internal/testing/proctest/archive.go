package proctest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// The data of every release must open, but only the latest release is ever built. State that a release's main archive
// lacks is therefore created once, while that release is the latest, and kept in a small archive of its own.

// archivedRoot replaces the directory in which an archive was created. Servers record their backup locations as
// absolute paths in serve.json.
const archivedRoot = "/srv/archive"

// Data returns a temporary directory with a copy of the release's main archive, or of only the named parts.
func (r Release) Data(t testing.TB, only ...string) string {
	t.Helper()
	dir := t.TempDir()
	extract(t, r.testdata(t, "data.tar.gz"), dir, only...)
	return dir
}

// Made returns a temporary directory with a copy of the named archive. If the archive is missing and PARLEY_ARCHIVE is
// set, a subtest first calls create, which must fill dir by running the release's programs and then stop them.
func (r Release) Made(t *testing.T, name string, create func(t *testing.T, dir string)) string {
	t.Helper()
	path := r.testdata(t, "made", name+".tar.gz")
	if _, err := os.Stat(path); err != nil {
		if os.Getenv("PARLEY_ARCHIVE") == "" {
			t.Fatalf("%v: run this test with PARLEY_ARCHIVE=1 to create the archive, and commit it", err)
		}
		dir := t.TempDir()
		if !t.Run("create", func(t *testing.T) { create(t, dir) }) {
			t.FailNow()
		}
		writeArchive(t, dir, path)
	}
	dir := t.TempDir()
	r.ExtractMade(t, name, dir)
	return dir
}

// ExtractMade extracts an archive that Made has created into dir.
func (r Release) ExtractMade(t testing.TB, name, dir string) {
	t.Helper()
	extract(t, r.testdata(t, "made", name+".tar.gz"), dir)
	paths, err := filepath.Glob(filepath.Join(dir, "*", "serve.json"))
	check(t, err)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		check(t, err)
		check(t, os.WriteFile(path, bytes.ReplaceAll(text, []byte(archivedRoot), []byte(dir)), 0o600))
	}
}

func (r Release) testdata(t testing.TB, path ...string) string {
	return filepath.Join(moduleRoot(t), "internal/testing/released/testdata", r.Commit, filepath.Join(path...))
}

func extract(t testing.TB, path, dir string, only ...string) {
	t.Helper()
	packed, err := os.ReadFile(path)
	check(t, err)
	archive, err := gzip.NewReader(bytes.NewReader(packed))
	check(t, err)
	Untar(t, archive, dir, only...)
}

// writeArchive stores the directories and regular files of dir. It fails if they are missing, as after a skipped test.
func writeArchive(t testing.TB, dir, path string) {
	var packed bytes.Buffer
	compressor, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	check(t, err)
	archive := tar.NewWriter(compressor)
	files := 0
	check(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir():
			return archive.WriteHeader(&tar.Header{Name: name, Typeflag: tar.TypeDir, Mode: 0o700})
		case !d.Type().IsRegular():
			return nil
		}
		files++
		return archiveFile(archive, dir, name)
	}))
	if files == 0 {
		t.Fatalf("create %s: no files were written", path)
	}
	check(t, errors.Join(archive.Close(), compressor.Close(), os.MkdirAll(filepath.Dir(path), 0o755)))
	check(t, os.WriteFile(path, packed.Bytes(), 0o644))
}

func archiveFile(archive *tar.Writer, dir, name string) error {
	content, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	if filepath.Base(name) == "serve.json" {
		content = bytes.ReplaceAll(content, []byte(dir), []byte(archivedRoot))
	}
	if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(content))}); err != nil {
		return err
	}
	_, err = archive.Write(content)
	return err
}

// HoldPort waits until no other test on this machine holds a loopback port, and holds it until the test ends. Archived
// servers have fixed addresses, so the tests of an archive use a nearby port as a lock.
func HoldPort(t testing.TB, port int) {
	t.Helper()
	address := fmt.Sprint("127.0.0.1:", port)
	lock, err := net.Listen("tcp", address)
	for tick := time.Tick(100 * time.Millisecond); errors.Is(err, syscall.EADDRINUSE); <-tick {
		lock, err = net.Listen("tcp", address)
	}
	check(t, err)
	t.Cleanup(func() { lock.Close() })
}
