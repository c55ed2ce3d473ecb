package policy

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock   = regexp.MustCompile("(?s)```.*?```")
	linkTarget  = regexp.MustCompile(`(?:\]\(|src=")([^)"\s]+)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)`)
	punctuation = regexp.MustCompile(`[^\w -]`)

	indexPage = filepath.Join("docs", "README.md")
)

// allPages lists the manual, and the pages beside the code.
func allPages(t *testing.T) []string {
	pages, _ := filepath.Glob("*.md") // a good pattern
	for _, root := range []string{"docs", "cmd", "core", "internal", "linearizability", "realnet", "sim"} {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if filepath.Ext(path) == ".md" {
				pages = append(pages, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return pages
}

func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// anchors caches the anchors of each page, because many links lead to the same page.
var anchors = map[string][]string{}

// hasAnchor reports whether a heading of the page has this anchor on GitHub.
func hasAnchor(page, anchor string) bool {
	if anchors[page] == nil {
		text, _ := os.ReadFile(page) // a missing page has no headings
		for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(string(text), ""), -1) {
			title := punctuation.ReplaceAllString(strings.ToLower(m[1]), "")
			anchors[page] = append(anchors[page], strings.ReplaceAll(title, " ", "-"))
		}
	}
	return slices.Contains(anchors[page], anchor)
}

// link is a relative link as it is written, with the path and the anchor that it leads to.
type link struct{ written, path, anchor string }

// linksIn lists the relative links in a page's text.
func linksIn(page, text string) (links []link) {
	for _, m := range linkTarget.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
		if strings.Contains(m[1], "://") {
			continue
		}
		path := page
		file, anchor, _ := strings.Cut(m[1], "#")
		if file != "" {
			path = filepath.Join(filepath.Dir(page), file)
		}
		links = append(links, link{m[1], path, anchor})
	}
	return links
}

// brokenLinks lists the relative links in a page's text that lead nowhere.
func brokenLinks(page, text string) (broken []string) {
	for _, l := range linksIn(page, text) {
		if _, err := os.Stat(l.path); err != nil || (l.anchor != "" && !hasAnchor(l.path, l.anchor)) {
			broken = append(broken, l.written)
		}
	}
	return broken
}

// unlistedPages lists the pages under docs that the text of the index has no link to.
func unlistedPages(t *testing.T, index string) (unlisted []string) {
	listed := map[string]bool{indexPage: true}
	for _, l := range linksIn(indexPage, index) {
		listed[l.path] = true
	}
	err := filepath.WalkDir("docs", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" && !listed[path] {
			unlisted = append(unlisted, filepath.ToSlash(path))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return unlisted
}

// The manual's index leads to every page.
func TestDocsIndexListsEveryPage(t *testing.T) {
	index, err := os.ReadFile(indexPage)
	if err != nil {
		t.Fatal(err)
	}
	if unlisted := unlistedPages(t, string(index)); unlisted != nil {
		t.Fatalf("add these pages to %s: %q", indexPage, unlisted)
	}
	planted := unlistedPages(t, strings.ReplaceAll(string(index), "(using/search.md)", ""))
	if want := []string{"docs/using/search.md"}; !slices.Equal(planted, want) {
		t.Errorf("without the link to %q, found %q unlisted", want, planted)
	}
}

// Every link and image in the manual leads to a file, and every anchor to a heading.
func TestDocsLinksResolve(t *testing.T) {
	for _, page := range allPages(t) {
		if broken := brokenLinks(page, readPage(t, page)); broken != nil {
			t.Errorf("%s has broken links: %q", page, broken)
		}
	}
	planted := brokenLinks("README.md", `[a](#parley) [b](#none) [c](none.md) <img src="none.png">`)
	if want := []string{"#none", "none.md", "none.png"}; !slices.Equal(planted, want) {
		t.Errorf("of the planted links %q, found %q", want, planted)
	}
}

// A test that a page names exists.
func TestDocsNameRealTests(t *testing.T) {
	_, packages := ours(t)
	tests := map[string]bool{}
	declared := regexp.MustCompile(`\nfunc ((?:Test|Fuzz)\w+)\(`) // a literal prefix is much faster than ^
	named := regexp.MustCompile(`\b(?:Test|Fuzz)[A-Z]\w+`)
	for _, p := range packages {
		files, _ := filepath.Glob(filepath.Join(p.Dir, "*_test.go"))
		for _, f := range files {
			text, err := os.ReadFile(f)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range declared.FindAllSubmatch(text, -1) {
				tests[string(m[1])] = true
			}
		}
	}
	for _, page := range allPages(t) {
		// generated, with the names that tests had when they ran
		if page == filepath.Join("sim", "mutants", "results.md") {
			continue
		}
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range named.FindAllString(string(text), -1) {
			if !tests[name] {
				t.Errorf("%s names %s: there is no such test", page, name)
			}
		}
	}
}
