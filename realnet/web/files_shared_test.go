package web

import (
	"maps"
	"regexp"
	"strings"
	"testing"
)

// Modules are joined in the order of their imports, and other files import from the result.
func TestJoinModules(t *testing.T) {
	sources := map[string]string{
		"main.js":            "import './chat/row.js';\n",
		"chat/row.js":        "import {\nn } from '../lib/dom.js';\nexport { n };\nexport const p = () => import('../parts/find/find.js');\n",
		"lib/dom.js":         "export let n = 1;\nexport async function f() {}\n",
		"parts/find/find.js": "import { n } from '../../chat/row.js';\nimport './list.js';\n",
	}
	want := map[string]string{
		"main.js":            "import './shared.js';\n",
		"parts/find/find.js": "import { n } from './../../shared.js';\nimport './list.js';\n",
		"shared.js": "export let n; export const {f} = (function () { // lib/dom.js\nn = 1;\nasync function f() {}\nreturn {f}; })();\n" +
			"export const {p} = (function () { // chat/row.js\n\n\n\nconst p = () => import('./parts/find/find.js');\nreturn {p}; })();\n",
	}
	if joinModules(sources); !maps.Equal(sources, want) {
		t.Errorf("got %q, want %q", sources, want)
	}
}

// The page's modules keep to the forms that joinModules knows.
func TestSharedModule(t *testing.T) {
	sources, exporters := pageSources(), map[string]string{}
	for name, text := range sources {
		sources[name] = withoutComments(text)
	}
	for _, name := range joinModules(maps.Clone(sources)) {
		for _, m := range exportDeclaration.FindAllStringSubmatch(sources[name], -1) {
			if other := exporters[m[2]]; other != "" {
				t.Errorf("%s and %s both export %s: rename one", name, other, m[2])
			}
			exporters[m[2]] = name
		}
		_, body, _ := strings.Cut(asFunction(name, sources[name]), "\n")
		unknown := regexp.MustCompile(`(?m)^(import|export) .*`).FindString(body)
		renaming := regexp.MustCompile(`(?m)^(import|export) \{[^}]* as .*`).FindString(sources[name])
		if unknown+renaming != "" {
			t.Errorf("%s has %q: import plain names, and export one with each declaration", name, unknown+renaming)
		}
	}
}
