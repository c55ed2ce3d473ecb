package policy

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pagePath matches the path of a script or style sheet behind "page/", in an import from the page's root, or with one
// of its folders.
var pagePath = regexp.MustCompile(
	`(?:\bpage/|import\('/|importFile\('|\b((?:lib|net|chat|parts)/))([a-z_/]+\.(?:js|css))\b`,
)

// missingPageFiles lists the paths in a text that lead to no file of the web page.
func missingPageFiles(text string) (missing []string) {
	for line := range strings.Lines(text) {
		if !strings.Contains(line, ".js") && !strings.Contains(line, ".css") {
			continue
		}
		for _, m := range pagePath.FindAllStringSubmatch(line, -1) {
			if _, err := os.Stat("realnet/web/page/" + m[1] + m[2]); err != nil {
				missing = append(missing, m[1]+m[2])
			}
		}
	}
	return missing
}

// Tests, linters, comments and docs name only files that the page has. Most browser tests run at night, and would
// notice a move too late.
func TestNamedPageFilesExist(t *testing.T) {
	madeUp := []string{"internal/testing/policy/error_codes_test.go", "internal/testing/policy/page_paths_test.go"}
	kinds := []string{".go", ".md", ".js", ".ts", ".css", ".html", ".json", ".patch"}
	err := fs.WalkDir(os.DirFS("."), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && (name == ".git" || name == "dist" || e.Name() == "node_modules"):
			return fs.SkipDir
		case slices.Contains(kinds, path.Ext(name)) && !slices.Contains(madeUp, name):
			if missing := missingPageFiles(readPage(t, name)); missing != nil {
				t.Errorf("%s names %q, which realnet/web/page does not have", name, missing)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	planted := missingPageFiles(
		"page/main.js page/outbox.js import('/lib/state.js') import('/state.js') `parts/admin/none.css`",
	)
	if want := []string{"outbox.js", "state.js", "parts/admin/none.css"}; !slices.Equal(planted, want) {
		t.Errorf("of the planted paths %q, found %q", want, planted)
	}
}
