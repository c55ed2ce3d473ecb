package released

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// manual holds the user docs of a release, which define what is promised to programs: the README, the docs outside
// internals, and the package READMEs that those link to.
type manual struct {
	pages map[string]string // by path, including the example configurations
	words map[string]bool   // those in code spans, code blocks and example configurations
}

var (
	readmeLink = regexp.MustCompile(`\]\(([\w./]*README\.md)`)
	code       = regexp.MustCompile("(?s)```.*?```|`[^`\n]+`")
	codeWord   = regexp.MustCompile(`[\w-]+`)
)

func (r release) manual(t *testing.T) manual { return readManual(t, os.DirFS(r.Source(t))) }

func readManual(t *testing.T, source fs.FS) manual {
	m := manual{pages: map[string]string{}, words: map[string]bool{}}
	add := func(name string) {
		text, err := fs.ReadFile(source, name)
		check(t, err)
		m.pages[name] = string(text)
	}
	add("README.md")
	check(t, fs.WalkDir(source, "docs", func(name string, d fs.DirEntry, err error) error {
		if slices.Contains([]string{"docs/internals", "docs/images", "docs/diagrams"}, name) {
			return fs.SkipDir
		}
		if err == nil && !d.IsDir() {
			add(name)
		}
		return err
	}))
	for name, text := range maps.Clone(m.pages) {
		for _, link := range readmeLink.FindAllStringSubmatch(text, -1) {
			add(path.Join(path.Dir(name), link[1]))
		}
	}
	for name, text := range m.pages {
		if path.Ext(name) == ".md" {
			text = strings.Join(code.FindAllString(text, -1), " ")
		}
		for _, word := range codeWord.FindAllString(text, -1) {
			m.words[word] = true
		}
	}
	return m
}

// shows reports whether the manual has a command, flag, field or metric with this name. It doesn't know which command
// a flag or field belongs to, so it errs towards promising more.
func (m manual) shows(name string) bool { return m.words[name] }

// markdown returns the text of all pages.
func (m manual) markdown() string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(m.pages)) {
		if path.Ext(name) == ".md" {
			text.WriteString(m.pages[name])
		}
	}
	return text.String()
}

// The manual consists of the user docs, and shows only what they format as code.
func TestManualIsTheUserDocs(t *testing.T) {
	page := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	m := readManual(t, fstest.MapFS{
		"README.md":            page("Pass `--readme`, not --prose."),
		"docs/using/a.md":      page("```\nparley --block\n```\nSee [the package](../../linked/README.md#usage)."),
		"docs/alerts.yml":      page("expr: parley_ready"),
		"docs/internals/b.md":  page("`--internal`"),
		"linked/README.md":     page("`--linked`"),
		"not-linked/README.md": page("`--not-linked`"),
	})
	for name, want := range map[string]bool{"--readme": true, "--block": true, "parley_ready": true, "--linked": true,
		"--prose": false, "--internal": false, "--not-linked": false, "--read": false} {
		if m.shows(name) != want {
			t.Errorf("the manual shows %s: %t, want %t", name, !want, want)
		}
	}
}
