package realnet

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
)

// BuildVersion tells this program from other builds. It is the git tag, or else the commit's pseudo-version.
// If there were uncommitted changes, or Go recorded no commit, it ends with a checksum of the build ID.
func BuildVersion() string { return buildVersion() }

var buildVersion = sync.OnceValue(func() string {
	recorded := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		recorded = info.Main.Version
	}
	return versionOf(recorded, buildSuffix)
})

func versionOf(recorded string, suffix func() string) string {
	switch {
	case recorded == "" || recorded == "(devel)":
		return "devel" + suffix()
	case strings.HasSuffix(recorded, "+dirty"):
		return recorded + suffix()
	}
	return recorded
}

// buildSuffix is empty if the program cannot be read. The linker puts the ID that `go tool buildid` prints near the start of the file.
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
