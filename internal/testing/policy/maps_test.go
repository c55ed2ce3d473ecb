package policy

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// mappedPackages are too large to grasp from a list of files, so their doc.go is a map.
var mappedPackages = []string{"core/chat", "core/replica", "realnet"}

// A map names no file that is not there.
func TestMapsNameOnlyExistingFiles(t *testing.T) {
	for _, dir := range mappedPackages {
		files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
		for i := range files {
			files[i] = filepath.Base(files[i])
		}
		for _, fault := range mapFaults(mapOf(t, dir), files) {
			t.Errorf("%s/doc.go %s", dir, fault)
		}
	}
	planted := mapFaults("store_read.go, gone.go and core/raft/read.go.",
		[]string{"doc.go", "read.go", "read_test.go", "store_read.go"})
	if want := []string{"names gone.go, which is not there"}; !slices.Equal(planted, want) {
		t.Errorf("in a wrong map, found %q, want %q", planted, want)
	}
}

func mapOf(t *testing.T, dir string) string {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, "doc.go"), nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	return f.Doc.Text()
}

// filesNamedIn leaves out paths, which lead to other packages.
func filesNamedIn(text string) []string {
	names := regexp.MustCompile(`[\w/]+\.go\b`).FindAllString(text, -1)
	return slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "/") })
}

func mapFaults(text string, files []string) (faults []string) {
	for _, name := range filesNamedIn(text) {
		if !slices.Contains(files, name) {
			faults = append(faults, "names "+name+", which is not there")
		}
	}
	return faults
}
