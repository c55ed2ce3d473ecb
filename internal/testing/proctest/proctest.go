// Package proctest is the harness for tests that run programs as separate processes.
//
// [Build] compiles a program from the current source, and [Release] provides the programs and stored data of a released
// version. [Run] and [Output] run a command to completion. [Start] returns a [Process], which collects the command's
// output and is killed when the test ends. [Cluster] bootstraps and tracks a set of parleyd servers. On Linux, the
// package also provides pseudo-terminals and disks that a test can fill or freeze.
//
// To run servers inside the test's own process, use package realnettest instead.
package proctest

import (
	"archive/tar"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Build compiles a main package, such as "cmd/parleyd", from the current source into dir, unless the binary already
// exists. It returns the binary's path.
func Build(t testing.TB, dir, pkg string) string {
	t.Helper()
	program := filepath.Join(dir, path.Base(pkg))
	defer lockPath(program)()
	if _, err := os.Stat(program); err != nil {
		// Unlike go build, go run caches the linked binary, so all test packages share one link step.
		outputIn(t, moduleRoot(t), "go", "run", "-exec", "cp", "./"+pkg, program)
	}
	return program
}

var pathLocks sync.Map // maps a path to its *sync.Mutex

// lockPath prevents parallel tests in one process from creating the same file twice.
func lockPath(path string) (unlock func()) {
	mu, _ := pathLocks.LoadOrStore(path, new(sync.Mutex))
	mu.(*sync.Mutex).Lock()
	return mu.(*sync.Mutex).Unlock
}

// moduleRoot returns the module's root directory.
func moduleRoot(t testing.TB) string {
	t.Helper()
	dir, err := findRoot()
	check(t, err)
	return dir
}

// findRoot finds the module's root directory. It also reads every source directory, so that source changes invalidate
// go test's result cache, which tracks only what the test itself reads and not what the compiler reads.
var findRoot = sync.OnceValues(func() (string, error) {
	goMod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", err
	}
	dir := filepath.Dir(strings.TrimSpace(string(goMod)))
	return dir, filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && d.Name() == ".git" {
			return fs.SkipDir
		} else if os.IsNotExist(err) { // another process has just removed it
			return nil
		}
		return err
	})
})

// Untar extracts the directories, regular files and hard links of a tar archive into dir. If there are names, it
// extracts only those top-level files and directories.
func Untar(t testing.TB, archive io.Reader, dir string, only ...string) {
	t.Helper()
	into, err := os.OpenRoot(dir)
	check(t, err)
	defer into.Close()
	for r := tar.NewReader(archive); ; {
		h, err := r.Next()
		if err == io.EOF {
			return
		}
		check(t, err)
		name := path.Clean(h.Name)
		if top, _, _ := strings.Cut(name, "/"); len(only) > 0 && !slices.Contains(only, top) {
			continue
		}
		switch mode := h.FileInfo().Mode().Perm(); h.Typeflag {
		case tar.TypeDir:
			check(t, into.MkdirAll(name, mode))
		case tar.TypeLink:
			check(t, into.Link(h.Linkname, name))
		case tar.TypeReg:
			content, err := io.ReadAll(r)
			check(t, err)
			check(t, into.WriteFile(name, content, mode))
		}
	}
}

// outputIn is like Output, for a command that runs in dir.
func outputIn(t testing.TB, dir, name string, args ...string) []byte {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	return []byte(Output(t, cmd))
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
