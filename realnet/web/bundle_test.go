package web

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/evanw/esbuild/pkg/api"

	"parley/internal/testing/tier"
)

func smallApp() map[string]string {
	return map[string]string{
		"main.js":        "import './net/servers.js'; import { open } from './chat/row.js'; await open();",
		"chat/update.js": "",
		"chat/row.js": `import { ran } from '../lib/dom.js'; ran.push('row');
			export const open = () => globalThis.load('../parts/find/find.js');`,
		"net/servers.js":         "import { ran } from '../lib/dom.js'; ran.push('servers');",
		"lib/dom.js":             "export const ran = []; export const unused = 1;",
		"page.css":               "p { top: 0 }",
		"chat/people.css":        "i { top: 1px }",
		"parts/find/find.js":     "export { total } from './list.js';",
		"parts/find/list.js":     "import { ran as done } from '../../lib/dom.js'; export const total = () => done.length;",
		"parts/find/find.css":    "a { top: 0 }",
		"parts/find/forward.css": "b { left: 0 }",
	}
}

// A part becomes one script and one style sheet, and refers only to the shared names that it uses.
func TestBundle(t *testing.T) {
	got, err := bundle(smallApp(), api.SourceMapNone)
	check(t, err)
	want := []string{
		"chat/update.js", "main.js", sharedStyle, "parts/find/find.css", "parts/find/find.js", sharedScript,
	}
	if names := slices.Sorted(maps.Keys(got)); !slices.Equal(names, want) {
		t.Fatalf("got %q, want %q", names, want)
	}
	contains(t, got[sharedStyle], "p{top:0}i{top:1px}")
	contains(t, got["parts/find/find.css"], "a{top:0}b{left:0}")
	if strings.Contains(got["parts/find/find.js"], "unused") {
		t.Errorf("the part reads a name that it doesn't use: %s", got["parts/find/find.js"])
	}
}

// Mistakes that a browser would notice only when it loads a part are build errors.
func TestBundleReportsMistakes(t *testing.T) {
	for _, c := range []struct{ file, line, want string }{
		{"parts/find/list.js", "import { missing } from '../../lib/dom.js'; missing();", `for import "missing"`},
		{"net/servers.js", "export const open = 1;", `for import "open"`},
		{"parts/find/list.js", "import './date.js';", "date.js does not exist"},
		{"lib/dom.js", "await 1;", "Top-level await"},
		{"lib/dom.js", "f(", "lib/dom.js:1"},
		{"parts/find/forward.css", "p {", `Expected "}"`},
	} {
		sources := smallApp()
		sources[c.file] += c.line
		if _, err := bundle(sources, api.SourceMapNone); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q in %s: got %v, want %q", c.line, c.file, err, c.want)
		}
	}
}

// A source map describes the script that is served. Building twice gives the same scripts, as it must for the
// servers of a cluster to agree on the version.
func TestSourceMaps(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	get := func(at string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		serveFile(w, httptest.NewRequest("GET", at, nil))
		return w
	}
	for at, text := range currentWebApp().texts {
		inVersion, isVersioned := strings.CutPrefix(at, versionsPath)
		_, name, _ := strings.Cut(inVersion, "/")
		if isVersioned && sourceMaps()[name] != text {
			t.Errorf("%s differs between two builds", name)
		}
		if name == "net/outbox.js" {
			contains(t, get(at+".map").Body.String(), "function beginAnew")
		}
		if name == sharedScript {
			contains(t, get(at).Header().Get("SourceMap"), "shared.js.map")
			contains(t, get(at+".map").Body.String(), "page:lib/dom.js")
		}
	}
	if code := get("/v/0123456789abcdef/shared.js.map").Code; code != http.StatusNotFound {
		t.Errorf("another version's source map: %d", code)
	}
}
