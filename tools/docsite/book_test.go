package main

import (
	"maps"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// Links follow their targets into the site. External links, anchors and examples stay as they are.
func TestRewriteLinks(t *testing.T) {
	for text, want := range map[string]string{
		"[a](search.md#filters)":         "[a](../using/search.md#filters)",
		"[a](../README.md)":              "[a](../index.md)",
		"[`a`](../../sim/README.md) `b`": "[`a`](../source/sim/index.md) `b`",
		"[a](../../.ci/run)":             "[a](../source/ci/run.txt)",
		`<img src="a.png">`:              `<img src="../using/a.png">`,
		"```\n[a](b)\n```\n[a](b.md)":    "```\n[a](b)\n```\n[a](../using/b.md)",
		"`[a](b)` `` ` [a](b) ``":        "`[a](b)` `` ` [a](b) ``",
		"[a](#b) [c](https://d.example)": "[a](#b) [c](https://d.example)",
	} {
		if got, _ := rewriteLinks("docs/using/web.md", text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

// The site contains exactly the files reachable from the index, and the navigation lists each page once.
func TestCollect(t *testing.T) {
	got, err := collect(fstest.MapFS{
		indexPage:       {Data: []byte("## Use\n- [A](a.md): first\n- [Again](a.md)\n")},
		"docs/a.md":     {Data: []byte("[b](../sim/README.md)")},
		"sim/README.md": {Data: []byte("# Sim\n[a](../docs/a.md) [c](c.go)")},
		"sim/c.go":      {Data: []byte("f[T](x)")},
		"token.txt":     {},
	})
	want := map[string]string{
		"index.md":            "## Use\n- [A](a.md): first\n- [Again](a.md)\n",
		"a.md":                "[b](source/sim/index.md)",
		"source/sim/index.md": "# Sim\n[a](../../a.md) [c](../../source/sim/c.go.txt)",
		"source/sim/c.go.txt": "f[T](x)",
		"SUMMARY.md": "# Summary\n\n[Overview](index.md)\n\n# Use\n\n- [A](a.md)\n" +
			"- [Notes in the source tree]()\n  - [Sim](source/sim/index.md)\n",
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}

// A link to anything but a file in the repository fails the build, and the error names the page.
func TestBrokenLinkFailsTheBuild(t *testing.T) {
	for _, target := range []string{"missing.md", "../docs", "../../outside"} {
		_, err := collect(fstest.MapFS{indexPage: {Data: []byte("[a](" + target + ")")}})
		if err == nil || !strings.Contains(err.Error(), indexPage) {
			t.Errorf("link to %s: got %v", target, err)
		}
	}
}

// Every link in the real manual can be published. This needs no mdBook, so it runs for each change.
func TestManualCanBeCollected(t *testing.T) {
	if _, err := collect(os.DirFS("../..")); err != nil {
		t.Fatal(err)
	}
}
