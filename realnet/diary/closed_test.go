package diary

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/store"
)

// The newest format that a release writes, and that release's feature level.
const (
	releasedFormat format = 11
	releasedLevel         = chat.Level13
)

// firstDescribed is the oldest format with a golden file.
const firstDescribed format = 5

// A released format does not grow. Its types keep their fields, a new type in an input log needs a new format, and a
// new table or column needs a new feature level too.
//
// A newly released format begins with an empty file in testdata, and this test prints its lines.
func TestReleasedFormatIsClosed(t *testing.T) {
	for f := firstDescribed; f < releasedFormat; f++ {
		f.compareWithGolden(t)
	}
	for _, line := range releasedFormat.compareWithGolden(t) {
		if newest == releasedFormat {
			t.Errorf("format %d is closed, so add one (see docs/internals/extending.md) for: %s", releasedFormat, line)
		} else if strings.HasPrefix(line, "column") && chat.NewestLevel == releasedLevel {
			t.Errorf("feature level %d is closed, so add one for: %s", releasedLevel, line)
		}
	}
}

// compareWithGolden fails the test for each line that f has lost, and returns the lines that its golden file lacks.
func (f format) compareWithGolden(t *testing.T) (added []string) {
	golden, err := os.ReadFile(fmt.Sprintf("testdata/format%d.txt", f))
	if err != nil {
		t.Fatal(err)
	}
	today := f.describe()
	for line := range strings.Lines(string(golden)) {
		if line = strings.TrimSpace(line); !today[line] {
			t.Errorf("format %d is closed, but this has changed or is gone: %s", f, line)
		}
		delete(today, line)
	}
	return slices.Sorted(maps.Keys(today))
}

// describe has a line for each column of today's tables, and for each struct in an input log with the
// fields that it has in f.
func (f format) describe() map[string]bool {
	lines := map[string]bool{}
	seen := map[reflect.Type]bool{tableType: true}
	for _, table := range store.Catalogue() {
		for i, c := range table.Columns {
			lines[fmt.Sprintf("column %s %d %s, kind %d", table.Name, i, c.Name, c.Kind)] = true
		}
	}
	var walk func(reflect.Type)
	walk = func(t reflect.Type) {
		if seen[t] {
			return
		}
		seen[t] = true
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array:
			walk(t.Elem())
		case reflect.Struct:
			words := []string{"type", t.Name()}
			for _, field := range f.layout(t) {
				words = append(words, field.Name+":"+field.Type.Kind().String())
				walk(field.Type)
			}
			lines[strings.Join(words, " ")] = true
		}
	}
	walk(reflect.TypeFor[replica.Output]())
	for _, t := range known {
		walk(t)
	}
	return lines
}
