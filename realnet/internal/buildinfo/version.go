// Package buildinfo names the build of the running program.
package buildinfo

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

// Version tells this program from other builds. realnet.BuildVersion describes its form.
func Version() string { return buildVersion() }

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
