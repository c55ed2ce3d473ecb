// Package tzdb loads time zones from the newest rules that are available. Governments change the rules several times a
// year, and both Go's copy and the operating system's are often out of date, so Parley includes its own. It uses the
// system's copy only if that has a later version, or for a name that its own lacks.
//
// tools/timezones writes the built-in copy.
package tzdb

import (
	"archive/zip"
	"bytes"
	_ "embed" // for the built-in rules
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"sync"
	"time"

	"parley/internal/sys/bounded"
)

// zoneinfo contains a TZif file (RFC 9636) for each zone. Its comment is the version of the IANA Time Zone Database.
//
//go:embed zoneinfo.zip
var zoneinfo []byte

// Load is like time.LoadLocation, except that "" and "Local" are unknown names.
func Load(name string) (*time.Location, error) { return installed().load(name, name) }

// sources lists directories of TZif files, starting with the one that has the newest rules.
type sources []fs.FS

var installed = sync.OnceValue(func() sources {
	var system []fs.FS
	// Package time searches the same directories.
	for _, dir := range []string{os.Getenv("ZONEINFO"), "/usr/share/zoneinfo", "/usr/share/lib/zoneinfo", "/etc/zoneinfo"} {
		if dir != "" {
			system = append(system, os.DirFS(dir))
		}
	}
	return newestFirst(system)
})

// newestFirst adds the built-in rules to the system's. Rules without a version count as older.
func newestFirst(system []fs.FS) sources {
	builtIn, err := zip.NewReader(bytes.NewReader(zoneinfo), int64(len(zoneinfo)))
	if err != nil {
		panic(fmt.Sprintf("tzdb: the built-in rules are corrupt: %v", err))
	}
	list := sources{builtIn}
	newest := builtIn.Comment
	for _, dir := range system {
		if version := versionOf(dir); version > newest {
			newest = version
			list = append(sources{dir}, list...)
		} else {
			list = append(list, dir)
		}
	}
	return list
}

// versionPattern matches versions such as 2026f, which sort alphabetically.
var versionPattern = regexp.MustCompile(`^(?:# version )?(\d{4}[a-z]+)`)

// versionOf returns the version of a directory's rules, or "". Linux records it in tzdata.zi, and macOS in +VERSION.
func versionOf(dir fs.FS) string {
	for _, name := range []string{"tzdata.zi", "+VERSION"} {
		if found := versionPattern.FindSubmatch(readHead(dir, name, 32)); found != nil {
			return string(found[1])
		}
	}
	return ""
}

// readHead returns the first n bytes of a file, or nil if it can't be read.
func readHead(dir fs.FS, name string, n int64) []byte {
	f, err := dir.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	data, err := bounded.Head(f, n)
	if err != nil {
		return nil
	}
	return data
}

var errUnknown = errors.New("unknown time zone")

// load returns the named zone under the name shownAs.
func (s sources) load(name, shownAs string) (*time.Location, error) {
	if shownAs == "UTC" {
		return time.UTC, nil
	}
	for _, dir := range s {
		if zone, err := time.LoadLocationFromTZData(shownAs, readHead(dir, name, bounded.Config)); err == nil {
			return zone, nil
		}
	}
	return nil, fmt.Errorf("%w %.60q", errUnknown, name)
}
