package web

import (
	"cmp"
	"fmt"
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
		"shared.js": sharedBegin +
			"const {n,f} = Object.assign(Shared, (function () { // lib/dom.js\nconst n = 1;\nasync function f() {}\nreturn {n,f}; })());\n" +
			"const {p} = Object.assign(Shared, (function () { // chat/row.js\n\n\n\nconst p = () => import('./parts/find/find.js');\nreturn {p}; })());\n" + sharedEnd,
	}
	joinModules(sources)
	if !maps.Equal(sources, want) {
		t.Errorf("got %q, want %q", sources, want)
	}
}

// A part becomes one script that exports all exports of its modules, and one style sheet.
func TestJoinParts(t *testing.T) {
	const shared = " from '../../parts/shared/exports.js';\n"
	sources := map[string]string{
		"parts/find/find.js":     "import { n, p }" + shared + "export { f } from './list.js';\n",
		"parts/find/list.js":     "import {\nn,\n}" + shared + "export function f() {}\n",
		"parts/find/find.css":    "a {}\n",
		"parts/find/forward.css": "b {}\n",
		sharedModule:             "export const {n,p} = Shared;\n",
	}
	want := map[string]string{
		"parts/find/find.js": "import {n,p}" + shared +
			"export const {f} = (function () { // parts/find/list.js\n\n\n\nfunction f() {}\nreturn {f}; })();\n" +
			"export const {} = (function () { // parts/find/find.js\n\n\nreturn {}; })();\n",
		"parts/find/find.css": "a {}\nb {}\n",
		sharedModule:          sources[sharedModule],
	}
	joinParts(sources)
	if !maps.Equal(sources, want) {
		t.Errorf("got %q, want %q", sources, want)
	}
}

var (
	leftStatement     = regexp.MustCompile(`(?m)^(import|export) .*`)
	renamingStatement = regexp.MustCompile(`(?m)^(import|export) \{[^}]* as .*`)
)

// joiningFaults returns what would go wrong when modules are joined. sources have no comments.
func joiningFaults(sources map[string]string) (faults []string) {
	report := func(format string, args ...any) { faults = append(faults, fmt.Sprintf(format, args...)) }
	shared := importsOf(sources, entryModules...)
	entries := slices.DeleteFunc(slices.Collect(maps.Keys(sources)), func(name string) bool {
		return name != partEntry(name)
	})
	inParts := append(importsOf(sources, entries...), entries...)
	origins := map[[2]string]string{} // by the joined file, and a name in its scope
	claim := func(file, name, origin string) {
		if other := cmp.Or(origins[[2]string{file, name}], origin); other != origin {
			report("%s has %s from %s and from %s: rename one", file, name, other, origin)
		}
		origins[[2]string{file, name}] = origin
	}
	for _, module := range slices.Sorted(maps.Keys(sources)) {
		file := sharedScript
		if strings.HasPrefix(module, partsFolder) && path.Ext(module) == ".js" {
			file = partEntry(module)
		} else if !slices.Contains(shared, module) {
			continue
		}
		if file != sharedScript && !slices.Contains(inParts, module) {
			report("%s does not import %s, so it never runs", file, module)
		}
		body, exports := asFunction(module, sources[module])
		for _, name := range exports {
			claim(file, name, module)
		}
		for _, m := range importStatement.FindAllStringSubmatch(sources[module], -1) {
			if file != sharedScript && strings.HasPrefix(m[2], "../") {
				for name := range strings.FieldsSeq(strings.ReplaceAll(m[1], ",", " ")) {
					claim(file, name, sharedScript)
				}
			}
		}
		if form := cmp.Or(leftStatement.FindString(body), renamingStatement.FindString(sources[module])); form != "" {
			report("%s has %q: import plain names, and export one constant with each declaration", module, form)
		}
	}
	return faults
}

// The page's modules keep to the forms that joinModules and joinParts know.
func TestSharedModule(t *testing.T) {
	sources := pageSources()
	for name, text := range sources {
		sources[name] = withoutComments(text)
	}
	for _, fault := range joiningFaults(sources) {
		t.Error(fault)
	}
	for _, c := range []struct{ file, line, want string }{
		{"lib/state.js", "export const a = 2;\n", "shared.js has a from lib/dom.js and from lib/state.js"},
		{"parts/find/list.js", "export const a = 2;\n", "find.js has a from shared.js and from parts/find/list.js"},
		{"parts/find/list.js", "export let b = 2;\n", "export one constant"},
		{"parts/find/list.js", "import { a as b } from '../../lib/dom.js';\n", "import plain names"},
		{"parts/find/date.js", "", "never runs"},
	} {
		planted := map[string]string{
			"main.js":            "import './lib/dom.js';\nimport './lib/state.js';\n",
			"lib/dom.js":         "export const a = 1;\n",
			"parts/find/find.js": "import { a } from '../../lib/dom.js';\nimport './list.js';\n",
		}
		planted[c.file] = c.line
		if got := joiningFaults(planted); len(got) != 1 || !strings.Contains(got[0], c.want) {
			t.Errorf("%q in %s: got %q, want %q", c.line, c.file, got, c.want)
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

// Every import still works after the modules are joined. A browser would notice a lost one only when a part loads, or
// the name is used.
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
	if want := []string{"main.js: b", "main.js: c",
		"parts/find/find.js: ../../lib/dom.js"}; !slices.Equal(planted, want) {
		t.Errorf("got %q, want %q", planted, want)
	}
}
