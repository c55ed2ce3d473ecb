package parley_test

import (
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
)

// hasAnchor reports whether a heading of the page has this anchor on GitHub.
func hasAnchor(page, anchor string) bool {
	text, _ := os.ReadFile(page) // a missing page has no headings
	return slices.ContainsFunc(heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(string(text), ""), -1), func(m []string) bool {
		return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor
	})
}

// brokenLinks lists the relative links in a page's text that lead nowhere.
func brokenLinks(page, text string) (broken []string) {
	for _, m := range linkTarget.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
		if strings.Contains(m[1], "://") {
			continue
		}
		target := page
		file, anchor, _ := strings.Cut(m[1], "#")
		if file != "" {
			target = filepath.Join(filepath.Dir(page), file)
		}
		if _, err := os.Stat(target); err != nil || anchor != "" && !hasAnchor(target, anchor) {
			broken = append(broken, m[1])
		}
	}
	return broken
}

// Every link and image in the manual leads to a file, and every anchor to a heading.
func TestDocsLinksResolve(t *testing.T) {
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md"} {
		pages, _ := filepath.Glob(pattern)
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			if broken := brokenLinks(page, string(text)); broken != nil {
				t.Errorf("%s has broken links: %q", page, broken)
			}
		}
	}
	planted := brokenLinks("README.md", `[a](#parley) [b](#none) [c](none.md) <img src="none.png">`)
	if want := []string{"#none", "none.md", "none.png"}; !slices.Equal(planted, want) {
		t.Errorf("of the planted links %q, found %q", want, planted)
	}
}
