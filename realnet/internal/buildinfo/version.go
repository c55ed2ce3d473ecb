// Package buildinfo reports the version of the running program.
package buildinfo

import (
	"fmt"
	"hash/crc32"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"parley/internal/sys/bounded"
)

// nextRelease is the upcoming release. Builds without a git tag are named after it.
const nextRelease = "v0.10.0"

// Version returns a string that identifies this build. realnet.BuildVersion describes its format.
func Version() string { return buildVersion() }

var buildVersion = sync.OnceValue(func() string {
	recorded := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		recorded = info.Main.Version
	}
	return versionOf(recorded, buildSuffix)
})

// pseudoVersion matches the version that Go records for an untagged commit. It captures the commit's time and hash.
var pseudoVersion = regexp.MustCompile(`[-.](\d{14}-[0-9a-f]{12})$`)

// versionOf returns a build's version string, given the version that Go recorded in the binary.
func versionOf(recorded string, suffix func() string) string {
	if recorded == "" || recorded == "(devel)" {
		return nextRelease + "-dev+build" + suffix()
	}
	version, dirty := strings.CutSuffix(recorded, "+dirty")
	// After a tag such as v0.5.0-rc.1, keep Go's pseudo-version, because v0.5.0-dev would sort before that tag.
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
	return slices.Compare(versionNumbers(version), versionNumbers(nextRelease)) < 0
}

func versionNumbers(version string) []int {
	var major, minor, patch int
	_, _ = fmt.Sscanf(version, "v%d.%d.%d", &major, &minor, &patch) // a missing number counts as 0
	return []int{major, minor, patch}
}

// buildSuffix returns a checksum of the executable's build ID (see `go tool buildid`), which the linker puts near the
// start of the file. It returns "" if the executable cannot be read.
func buildSuffix() string {
	path, _ := os.Executable()
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	head, _ := bounded.Head(f, 32<<10)
	id := regexp.MustCompile(`/[\w-]{20}/[\w-]{20}/[\w-]{20}`).Find(head)
	if id == nil {
		return ""
	}
	return fmt.Sprintf(".%08x", crc32.ChecksumIEEE(id))
}
