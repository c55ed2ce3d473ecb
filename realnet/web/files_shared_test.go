package web

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Modules are joined in the order of their imports, and other files import from the result.
func TestJoinModules(t *testing.T) {
	sources := map[string]string{
		"main.js":            "import { p } from './chat/row.js';\n",
		"chat/row.js":        "import {\nn } from '../lib/dom.js';\nexport { n };\nexport const p = () => import('../parts/find/find.js');\n",
		"lib/dom.js":         "export const n = 1;\nexport async function f() {}\n",
		"parts/find/find.js": "import { n } from '../../chat/row.js';\nimport './list.js';\n",
	}
	want := map[string]string{
		"main.js":                 needShared + "const { p } = Shared;\n",
		"parts/find/find.js":      "import { n } from '../../parts/shared/exports.js';\nimport './list.js';\n",
		"parts/shared/exports.js": "export const {n,f,p} = Shared;\n",
		"shared.js": sharedBegin + "const {n,f} = Object.assign(Shared, (function () { // lib/dom.js\nconst n = 1;\nasync function f() {}\nreturn {n,f}; })());\n" +
			"const {p} = Object.assign(Shared, (function () { // chat/row.js\n\n\n\nconst p = () => import('./parts/find/find.js');\nreturn {p}; })());\n" + sharedEnd,
	}
	joinModules(sources)
	if !maps.Equal(sources, want) {
		t.Errorf("got %q, want %q", sources, want)
	}
}

// The page's modules keep to the forms that joinModules knows.
func TestSharedModule(t *testing.T) {
	sources := pageSources()
	exporters := map[string]string{}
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
		body, _ := asFunction(name, sources[name])
		unknown := regexp.MustCompile(`(?m)^(import|export) .*`).FindString(body)
		renaming := regexp.MustCompile(`(?m)^(import|export) \{[^}]* as .*`).FindString(sources[name])
		if unknown+renaming != "" {
			t.Errorf("%s has %q: import plain names, and export one constant with each declaration", name, unknown+renaming)
		}
	}
}

// brokenImports returns the files and names that modules import, and that joinModules loses.
func brokenImports(sources map[string]string) (broken []string) {
	imports := regexp.MustCompile(`(?m)^(?:import|export) (?:(?:\{([^}]*)\}|\*.*) from )?['"](.+?)['"]`)
	importedName := regexp.MustCompile(`([\w$]+)(?: as [\w$]+)?`)
	served := maps.Clone(sources)
	joined := joinModules(served)
	exported := map[string]bool{}
	for _, file := range joined {
		for _, m := range exportDeclaration.FindAllStringSubmatch(sources[file], -1) {
			exported[m[2]] = true
		}
	}
	for file, text := range sources {
		for _, m := range imports.FindAllStringSubmatch(text, -1) {
			if !slices.Contains(joined, path.Join(path.Dir(file), m[2])) {
				continue
			}
			if strings.Contains(served[file], m[0]) {
				broken = append(broken, file+": "+m[2])
			}
			for _, name := range importedName.FindAllStringSubmatch(m[1], -1) {
				if !exported[name[1]] {
					broken = append(broken, file+": "+name[1])
				}
			}
		}
	}
	slices.Sort(broken)
	return broken
}

// Every import still works after the modules are joined. A browser would notice a lost one only when a part loads, or the name is used.
func TestImportsSurviveJoining(t *testing.T) {
	sources := pageSources()
	for name, text := range sources {
		sources[name] = withoutComments(text)
	}
	if broken := brokenImports(sources); len(broken) > 0 {
		t.Errorf("joinModules loses %q: import plain names, and export one with each declaration", broken)
	}
	planted := brokenImports(map[string]string{
		"main.js":            "import { a, b, c } from './lib/dom.js';\n",
		"lib/dom.js":         "export const a = 1, b = 2;\nconst c = 3;\nexport { c };\n",
		"parts/find/find.js": "import * as dom from '../../lib/dom.js';\n",
	})
	if want := []string{"main.js: b", "main.js: c", "parts/find/find.js: ../../lib/dom.js"}; !slices.Equal(planted, want) {
		t.Errorf("got %q, want %q", planted, want)
	}
}
