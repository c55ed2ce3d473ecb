package tzdb

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"
)

var winter = time.Date(2027, time.January, 15, 12, 0, 0, 0, time.UTC)

func builtInFile(t *testing.T, name string) []byte {
	t.Helper()
	data, err := fs.ReadFile(newestFirst(nil)[0], name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// The built-in rules include the changes of 2026, and the old names that browsers still report.
func TestBuiltInRulesAreCurrent(t *testing.T) {
	for name, want := range map[string]string{
		"America/Vancouver": "-0700", "America/Edmonton": "-0600", "Africa/Casablanca": "+0000",
		"Europe/Berlin": "+0100", "Asia/Calcutta": "+0530", "US/Pacific": "-0800", "UTC": "+0000",
	} {
		zone, err := newestFirst(nil).load(name, name)
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range []time.Time{winter, winter.AddDate(20, 0, 0)} {
			if got := at.In(zone).Format("-0700"); got != want || zone.String() != name {
				t.Errorf("%s in %d is %s at %s, want %s", name, at.Year(), zone, got, want)
			}
		}
	}
}

// The system's rules are used only if their version is later than the built-in one.
func TestSystemRulesAreUsedOnlyIfNewer(t *testing.T) {
	const (
		builtIn = "+0100"
		system  = "+0900"
	)
	for _, c := range []struct{ file, text, want string }{
		{"tzdata.zi", "# version 2025b\n", builtIn},
		{"tzdata.zi", "# version 2099a-dirty\n", system},
		{"tzdata.zi", "# version unknown\n", builtIn},
		{"+VERSION", "2099a\n", system},
		{"README", "2099a\n", builtIn},
	} {
		list := newestFirst([]fs.FS{fstest.MapFS{
			c.file:          {Data: []byte(c.text)},
			"Europe/Berlin": {Data: builtInFile(t, "Asia/Tokyo")},
			"Europe/Paris":  {Data: []byte("corrupt")},
			"Asia/New_City": {Data: builtInFile(t, "Asia/Tokyo")},
		}})
		for name, want := range map[string]string{"Europe/Berlin": c.want, "Europe/Paris": builtIn, "Asia/New_City": system} {
			zone, err := list.load(name, name)
			if err != nil || winter.In(zone).Format("-0700") != want {
				t.Errorf("with %q in %s, %s is wrong (%v), want %s", c.text, c.file, name, err, want)
			}
		}
	}
}

// Only the names of zones can be loaded.
func TestLoadRejectsOtherNames(t *testing.T) {
	for _, name := range []string{"", ".", "Local", "Europe", "tzdata.zi", "../zoneinfo/UTC", "/etc/localtime", "Mars/Base"} {
		if zone, err := Load(name); err == nil {
			t.Errorf("%q is loaded as %s", name, zone)
		}
	}
}

// A machine's outdated zone file gets the newest rules, unless it contains another zone than its name says.
func TestLoadFileUpdatesTheRules(t *testing.T) {
	// Until 2026, Vancouver had the same rules as Los Angeles.
	for content, want := range map[string]string{"America/Los_Angeles": "-0700", "Asia/Tokyo": "+0900"} {
		dir := t.TempDir()
		file := filepath.Join(dir, "zoneinfo", "America", "Vancouver")
		link := filepath.Join(dir, "localtime")
		for _, err := range []error{
			os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, builtInFile(t, content), 0o600), os.Symlink(file, link),
		} {
			if err != nil {
				t.Fatal(err)
			}
		}
		zone, err := LoadFile(link)
		if err != nil || winter.In(zone).Format("-0700") != want {
			t.Errorf("a file with the rules of %s is wrong (%v), want %s", content, err, want)
		}
	}
}
