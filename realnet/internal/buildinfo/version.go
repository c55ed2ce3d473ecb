// Package buildinfo reports the version of the running program.
package buildinfo

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// nextRelease is the release that this source leads to. Builds without a git tag are named after it.
const nextRelease = "v0.8.0"

// Version tells this program from other builds. realnet.BuildVersion describes its form.
func Version() string { return buildVersion() }

var buildVersion = sync.OnceValue(func() string {
	recorded := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		recorded = info.Main.Version
	}
	return versionOf(recorded, buildSuffix)
})

// pseudoVersion matches what Go records for a commit without a tag. Its group is the commit's time and hash.
var pseudoVersion = regexp.MustCompile(`[-.](\d{14}-[0-9a-f]{12})$`)

// versionOf names a build, given the version that Go has recorded in it.
func versionOf(recorded string, suffix func() string) string {
	if recorded == "" || recorded == "(devel)" {
		return nextRelease + "-dev+build" + suffix()
	}
	version, dirty := strings.CutSuffix(recorded, "+dirty")
	// After a tag such as v0.5.0-rc.1, Go's own name stays, because v0.5.0-dev would sort before that tag.
	if commit := pseudoVersion.FindStringSubmatch(version); commit != nil && isBeforeNextRelease(version) {
		version = nextRelease + "-dev." + commit[1]
	}
	if dirty {
		return version + "+dirty" + suffix()
	}
	return version
}

// isBeforeNextRelease compares only the major, minor and patch numbers.
func isBeforeNextRelease(version string) bool {
	return slices.Compare(numbers(version), numbers(nextRelease)) < 0
}

func numbers(version string) []int {
	var major, minor, patch int
	_, _ = fmt.Sscanf(version, "v%d.%d.%d", &major, &minor, &patch) // a missing number counts as 0
	return []int{major, minor, patch}
}

// buildSuffix is empty if the program cannot be read. The linker puts the ID that `go tool buildid` prints near the
// start of the file.
func buildSuffix() string {
	path, _ := os.Executable()
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 32<<10))
	id := regexp.MustCompile(`/[\w-]{20}/[\w-]{20}/[\w-]{20}`).Find(head)
	if id == nil {
		return ""
	}
	return fmt.Sprintf(".%08x", crc32.ChecksumIEEE(id))
}
