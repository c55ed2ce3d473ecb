package proctest

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// Release is a released version. The data of every release must open intact. Programs that follow the manual of the
// latest release must keep working, so only that release is ever built.
type Release struct {
	Name   string
	Commit string
	Level  uint8 // the highest feature level that it supports
}

// releasesFile is the list of releases, which .ci/released also reads.
//
//go:embed releases.txt
var releasesFile string

// Releases returns the releases that support a feature level, oldest first.
func Releases(level uint8) (releases []Release) {
	for line := range strings.Lines(releasesFile) {
		var r Release
		if _, err := fmt.Sscanf(line, "%s version %s level %d", &r.Commit, &r.Name, &r.Level); err != nil {
			panic(fmt.Sprintf("read %q in releases.txt: %v", line, err))
		}
		if r.Level >= level {
			releases = append(releases, r)
		}
	}
	return releases
}

// Named returns the release with a name such as "0.2". It panics if there is none.
func Named(name string) Release {
	all := Releases(0)
	return all[slices.IndexFunc(all, func(r Release) bool { return r.Name == name })]
}

// Latest returns the latest release, which is the only one whose programs must work with today's.
func Latest() Release {
	all := Releases(0)
	return all[len(all)-1]
}

// NightlyUnlessLatest restricts the slow tests of older releases' data to the nightly tier, so that the per-change
// checks don't grow with each release. The test needs a subtest named after each release, and tier.Again.
func (r Release) NightlyUnlessLatest(t testing.TB) {
	t.Helper()
	if r != Latest() {
		tier.NightlyCase(t, r.Name)
	}
}

// Source returns a directory that contains the source tree of the latest release.
func (r Release) Source(t testing.TB) string {
	t.Helper()
	return r.cached(t, "source", func(dir string) {
		if exec.Command(tier.Tool(t, "git"), "-C", moduleRoot(t), "cat-file", "-e", r.Commit+"^{commit}").Run() != nil {
			tier.Lacks(t, "the commit %s of release %s: run git fetch --unshallow", r.Commit, r.Name)
		}
		Untar(t, bytes.NewReader(outputIn(t, moduleRoot(t), "git", "archive", r.Commit)), dir)
	})
}

// Commands returns a directory with the release's parley, parleyd, parleysim and parleybench.
func (r Release) Commands(t testing.TB) string {
	t.Helper()
	return r.cached(t, "commands-"+toolchain, func(dir string) {
		build(t, r.Source(t), dir, "./cmd/parley", "./cmd/parleyd", "./cmd/parleysim", "./cmd/parleybench")
	})
}

// Programs builds the main packages in sources against the release's packages, and returns a directory
// with the programs.
func (r Release) Programs(t testing.TB, sources fs.FS) string {
	t.Helper()
	sum := sha256.New()
	check(t, fs.WalkDir(sources, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".go" {
			return err
		}
		text, err := fs.ReadFile(sources, name)
		fmt.Fprintf(sum, "%q %q\n", name, text)
		return err
	}))
	return r.cached(t, fmt.Sprintf("programs-%s-%.8x", toolchain, sum.Sum(nil)), func(dir string) {
		inModule, err := os.MkdirTemp(r.Source(t), "_programs") // the "_" prefix excludes it from ./...
		check(t, err)
		defer os.RemoveAll(inModule)
		check(t, os.CopyFS(inModule, sources))
		packages, err := filepath.Glob(filepath.Join(inModule, "*"))
		check(t, err)
		build(t, r.Source(t), dir, packages...)
	})
}

var toolchain = runtime.Version() + "-" + runtime.GOOS + "-" + runtime.GOARCH

// build compiles packages. It ignores GOFLAGS, because the result is cached for later runs that may have different
// flags.
func build(t testing.TB, module, into string, packages ...string) {
	t.Helper()
	outputIn(t, module, "env",
		append([]string{"GOFLAGS=-buildvcs=false", "go", "build", "-ldflags=-s -w", "-o", into}, packages...)...)
}

// cached returns a directory in the user's cache, calling fill to create its content if it does not exist. The
// directory appears atomically. If two processes fill it concurrently, both use the first result.
func (r Release) cached(t testing.TB, name string, fill func(dir string)) string {
	t.Helper()
	if r != Latest() {
		t.Fatalf("%s is older than the latest release, so tests don't build it: use its archives", r.Name)
	}
	cache, err := os.UserCacheDir()
	check(t, err)
	dir := filepath.Join(cache, "parley-releases", r.Commit, name)
	defer lockPath(dir)()
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	check(t, os.MkdirAll(filepath.Dir(dir), 0o755))
	unfinished, err := os.MkdirTemp(filepath.Dir(dir), "unfinished")
	check(t, err)
	defer os.RemoveAll(unfinished)
	fill(unfinished)
	if err := os.Rename(unfinished, dir); !os.IsExist(err) {
		check(t, err)
	}
	return dir
}
