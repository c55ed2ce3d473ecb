package proctest

import (
	"bytes"
	"compress/gzip"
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

	"parley/internal/tier"
)

// Release is a released version, which has two compatibility guarantees: programs written against it keep working, and
// data stored by it opens intact.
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

// Source returns a directory that contains the release's source tree. .ci/promises uses the same directory, so Go
// compiles it only once.
func (r Release) Source(t testing.TB) string {
	t.Helper()
	return r.cached(t, "source", func(dir string) {
		if exec.Command(tier.Tool(t, "git"), "-C", moduleRoot(t), "cat-file", "-e", r.Commit+"^{commit}").Run() != nil {
			tier.Lacks(t, "the commit %s of release %s: run git fetch --unshallow", r.Commit, r.Name)
		}
		Untar(t, bytes.NewReader(outputIn(t, moduleRoot(t), "git", "archive", r.Commit)), dir)
	})
}

// Data returns a temporary directory with a copy of the data that the release stored.
func (r Release) Data(t testing.TB) string {
	t.Helper()
	packed, err := os.ReadFile(filepath.Join(moduleRoot(t), "realnet/released/testdata", r.Commit, "data.tar.gz"))
	check(t, err)
	archive, err := gzip.NewReader(bytes.NewReader(packed))
	check(t, err)
	dir := t.TempDir()
	Untar(t, archive, dir)
	return dir
}

// NightlyUnlessNewest restricts tests that run an older release's programs to the nightly tier, so that the per-change
// checks don't grow with each release. A test that covers several releases needs a subtest named after each one, and
// tier.Again. Commands and Programs call this method.
func (r Release) NightlyUnlessNewest(t testing.TB) {
	t.Helper()
	all := Releases(0)
	if _, isTest := t.(*testing.T); isTest && r != all[len(all)-1] {
		tier.NightlyCase(t, r.Name)
	}
}

// Commands returns a directory with the release's parley, parleyd, parleysim and parleybench.
func (r Release) Commands(t testing.TB) string {
	t.Helper()
	r.NightlyUnlessNewest(t)
	return r.cached(t, "commands-"+toolchain, func(dir string) {
		build(t, r.Source(t), dir, "./cmd/parley", "./cmd/parleyd", "./cmd/parleysim", "./cmd/parleybench")
	})
}

// Programs builds the main packages in sources against the release's packages, and returns a directory
// with the programs.
func (r Release) Programs(t testing.TB, sources fs.FS) string {
	t.Helper()
	r.NightlyUnlessNewest(t)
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
