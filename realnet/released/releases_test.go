package released

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"parley/core/chat"
)

// release is a version whose users have the two promises.
type release struct {
	name   string
	commit string // also its directory in testdata
	level  uint8  // the newest feature level that it knows
	routes bool   // its servers speak HTTP

	port       int      // stored server nN listens on port+N. Tests hold port itself as a lock
	servers    []int    // the stored servers
	backupRows []string // as parleyd backup counts them
	people     func(t *testing.T, s *servers, dir string, who func(home string) person)

	commandCount, flagCount int // in the help of its four programs
	programs                []program
}

var (
	release01 = release{name: "0.1", commit: "0423539", level: chat.FirstLevel,
		port: 26100, servers: []int{1, 2, 3}, backupRows: []string{"account 5", "message 49"}, people: peopleOf01,
		commandCount: 61, flagCount: 515, programs: programsOf01}
	release02 = release{name: "0.2", commit: "1dd9770", level: chat.Rooms, routes: true,
		port: 26110, servers: []int{1, 2, 4}, backupRows: []string{"account 4", "message 29", "room 4", "edit 2"}, people: peopleOf02,
		commandCount: 107, flagCount: 1051, programs: programsOf02}

	releases = []release{release01, release02}
)

func eachRelease(t *testing.T, test func(*testing.T, release)) {
	for _, r := range releases {
		t.Run(r.name, func(t *testing.T) { test(t, r) })
	}
}

// What is promised to those who use a release.
const (
	programsWork = "programs written against it go on working"
	dataOpens    = "data stored by it opens whole"
)

// promised has a failing test name the promises that are broken.
func (r release) promised(t *testing.T, promises ...string) {
	t.Cleanup(func() {
		for _, promise := range promises {
			if t.Failed() {
				t.Logf("BROKEN PROMISE of %s (%s): %s", r.name, r.commit, promise)
			}
		}
	})
}

var releasedDir = flag.String("released", "", "`directory` with one for each released commit, into which .ci/promises builds its commands and programs")

// commands are those that were built from the release.
func (r release) commands(t *testing.T) binaries {
	if *releasedDir == "" {
		t.Skip(".ci/promises builds the released commands and runs this test")
	}
	return binaries(filepath.Join(*releasedDir, r.commit))
}

// No release in testdata is left out of the tests.
func TestEachReleaseIsListed(t *testing.T) {
	dirs, err := os.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range dirs {
		if !slices.ContainsFunc(releases, func(r release) bool { return r.commit == dir.Name() }) {
			t.Errorf("testdata/%s is not among the releases: add it there and to .ci/released", dir.Name())
		}
	}
}
