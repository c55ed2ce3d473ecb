// Command timezones updates Parley's built-in time zone rules from an installed or unpacked tzdata package:
//
//	go run -C tools ./timezones /usr/share/zoneinfo
//
// The same rules always produce the same file. It refuses to replace newer rules with older ones.
package main

import (
	"archive/zip"
	"bytes"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

const output = "../internal/sys/tzdb/zoneinfo.zip"

// These patterns match lines of tzdata.zi. A name is that of a zone ("Z NAME …") or of a link ("L TARGET NAME").
var (
	versionLine = regexp.MustCompile(`^# version (\d{4}[a-z]+)`)
	nameLine    = regexp.MustCompile(`(?m)^(?:Z|L \S+) (\S+)`)
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: go run -C tools ./timezones ZONEINFO_DIRECTORY")
	}
	if err := update(os.Args[1]); err != nil {
		log.Fatal("timezones: ", err)
	}
}

func update(dir string) error {
	index, err := os.ReadFile(filepath.Join(dir, "tzdata.zi"))
	if err != nil {
		return err
	}
	found := versionLine.FindSubmatch(index)
	if found == nil {
		return fmt.Errorf("%s/tzdata.zi has no version", dir)
	}
	version := string(found[1])
	if current, err := zip.OpenReader(output); err == nil {
		defer current.Close()
		if version < current.Comment {
			return fmt.Errorf("%s has version %s, but Parley already has %s", dir, version, current.Comment)
		}
	}
	var names []string
	for _, line := range nameLine.FindAllSubmatch(index, -1) {
		names = append(names, string(line[1]))
	}
	slices.Sort(names)
	packed, err := pack(dir, names, version)
	if err != nil {
		return err
	}
	fmt.Printf("%d zones, version %s\n", len(names), version)
	return os.WriteFile(output, packed, 0o644)
}

func pack(dir string, names []string, version string) ([]byte, error) {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	for _, name := range names {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, fmt.Errorf("%w. Some distributions have old names in the package tzdata-legacy", err)
		}
		if _, err := time.LoadLocationFromTZData(name, data); err != nil {
			return nil, fmt.Errorf("load %s: %w", name, err)
		}
		file, err := archive.Create(name)
		if err == nil {
			_, err = file.Write(data)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := archive.SetComment(version); err != nil {
		return nil, err
	}
	err := archive.Close()
	return packed.Bytes(), err
}
