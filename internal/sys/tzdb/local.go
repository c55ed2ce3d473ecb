package tzdb

import (
	"os"
	"strings"
	"time"

	"parley/internal/sys/bounded"
)

// LocalFile contains the machine's time zone, unless TZ is set. It is usually a symlink that shows the zone's name.
const LocalFile = "/etc/localtime"

// UpdateLocal replaces time.Local, which has the system's rules, with the same zone under the newest rules. Call it
// before starting any goroutine.
func UpdateLocal() {
	tz, isSet := os.LookupEnv("TZ")
	if !isSet {
		tz = LocalFile
	}
	var zone *time.Location
	var err error
	if tz = strings.TrimPrefix(tz, ":"); strings.HasPrefix(tz, "/") {
		zone, err = LoadFile(tz)
	} else {
		zone, err = Load(tz)
	}
	if err == nil {
		time.Local = zone
	}
}

// LoadFile loads a TZif file as the zone "Local". If the path shows the zone's name, it uses the newest rules for it.
func LoadFile(path string) (*time.Location, error) {
	data, err := bounded.ReadFile(path, bounded.Config)
	if err != nil {
		return nil, err
	}
	inFile, err := time.LoadLocationFromTZData("Local", data)
	if err != nil {
		return nil, err
	}
	if name := NameOfFile(path); name != "" {
		if named, err := installed().load(name, "Local"); err == nil && haveSameHistory(inFile, named) {
			return named, nil
		}
	}
	return inFile, nil
}

// NameOfFile returns the zone's name in a path such as /usr/share/zoneinfo/Europe/Berlin, following symlinks. It
// returns "" if there is none.
func NameOfFile(path string) string {
	for range 8 {
		if _, name, found := strings.Cut(path, "/zoneinfo/"); found {
			return strings.TrimPrefix(name, "posix/")
		}
		target, err := os.Readlink(path)
		if err != nil {
			break
		}
		path = target
	}
	return ""
}

// haveSameHistory reports whether two zones agree on years that even old rules know. A file's name can be wrong:
// mounting the host's /etc/localtime into a container replaces the symlink's target, which is usually named UTC.
func haveSameHistory(a, b *time.Location) bool {
	for month := 0; month < 10*12; month += 6 {
		at := time.Date(2010, time.January, 15, 0, 0, 0, 0, time.UTC).AddDate(0, month, 0)
		if at.In(a).Format("-0700") != at.In(b).Format("-0700") {
			return false
		}
	}
	return true
}
