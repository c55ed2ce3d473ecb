package web

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

var (
	staticImport = regexp.MustCompile(
		`(?m)(?:^|;)\s*(?:import|(?:import|export)\b[\w\s{},*$]*\bfrom)\s*['"]([^'"]+)['"]`,
	)
	comment    = regexp.MustCompile(`(?ms)^ *//.*?$|/\*\*.*?\*/`)
	partLoader = regexp.MustCompile(`\bloader\('(\w+)', [^'\n]*import\('([^']+)'\)`)
)

// Each part, and the root with main.js, is above all layers.
func mayImport(folder, other string) bool {
	from, to := slices.Index(eagerLayers, folder), slices.Index(eagerLayers, other)
	return folder == other || (to >= 0 && (from < 0 || to < from))
}

// importFaults checks the page's sources. Imports of types stand in comments, and do not count.
func importFaults(sources map[string]string) (faults []string) {
	report := func(format string, args ...any) { faults = append(faults, fmt.Sprintf(format, args...)) }
	imports := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		folder := path.Dir(name)
		code := comment.ReplaceAllString(sources[name], "")
		if folder != "." && !slices.Contains(eagerLayers, folder) && path.Dir(folder)+"/" != partsFolder {
			report("%s is in no layer and no part", name)
		}
		if isSharedModule(name) && strings.Contains(code, "export let ") {
			report("%s exports a variable, but other bundles would see only its first value", name)
		}
		for _, m := range staticImport.FindAllStringSubmatch(code, -1) {
			target := path.Join(folder, m[1])
			switch _, exists := sources[target]; {
			case !exists || !strings.HasPrefix(m[1], "."):
				report("%s imports %s, which is not the relative path of a file", name, m[1])
			case !mayImport(folder, path.Dir(target)):
				report("%s imports %s, which is not in a lower layer", name, target)
			default:
				imports[name] = append(imports[name], target)
			}
		}
		dynamic := strings.Count(code, "import(")
		for _, m := range partLoader.FindAllStringSubmatch(code, -1) {
			if path.Join(folder, m[2]) == path.Join(partsFolder, m[1], m[1]+".js") {
				dynamic--
			}
		}
		if dynamic > 0 {
			report("%s calls import() outside the loader of that part", name)
		}
	}
	if cycle := findCycle(imports); cycle != nil {
		report("a cycle: %s", strings.Join(cycle, " → "))
	}
	return faults
}

// findCycle returns a chain of imports that ends where it begins, or nil.
func findCycle(imports map[string][]string) []string {
	done := map[string]bool{}
	var search func(chain, next []string) []string
	search = func(chain, next []string) []string {
		for _, name := range next {
			if i := slices.Index(chain, name); i >= 0 {
				return append(chain[i:], name)
			}
			if !done[name] {
				if cycle := search(append(chain, name), imports[name]); cycle != nil {
					return cycle
				}
			}
			done[name] = true
		}
		return nil
	}
	return search(nil, slices.Sorted(maps.Keys(imports)))
}

// A file imports only from its own folder and from lower layers, and never in a cycle. Only its loader imports a part.
func TestPageImports(t *testing.T) {
	for _, fault := range importFaults(webAppSources()) {
		t.Error(fault)
	}
}

// The check reports each of these lines when it is planted in the page.
func TestPageImportsFindPlantedFaults(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, c := range []struct{ file, line, want string }{
		{"chat/people.js", `import { textOf } from './attachments.js';`,
			"a cycle: chat/people.js → chat/attachments.js → chat/people.js"},
		{"parts/upload/store.js", `import './upload.js';`, "a cycle: parts/upload/"},
		{"net/refusals.js", "import {\n  fold,\n} from \"../chat/text.js\";",
			"net/refusals.js imports chat/text.js, which is not in a lower"},
		{"lib/state.js", `export * from '../net/failover.js';`, "not in a lower layer"},
		{"main.js", `import * as admin from './parts/admin/admin.js';`, "not in a lower layer"},
		{"parts/find/find.js", `export { showPicker } from '../picker/picker.js';`, "not in a lower layer"},
		{"parts/find/find.js", `import '../../main.js';`, "not in a lower layer"},
		{"chat/row.js", `import './dom.js';`, "not the relative path of a file"},
		{"chat/row.js", `await import('../parts/find/find.js');`, "outside the loader"},
		{"chat/row.js", `loader('files', () => import('../parts/find/find.js'));`, "outside the loader"},
		{"lib/state.js", `export let late = 0;`, "exports a variable"},
		{"extra/new.js", ``, "in no layer"},
	} {
		sources := webAppSources()
		sources[c.file] += c.line
		if got := importFaults(sources); len(got) != 1 || !strings.Contains(got[0], c.want) {
			t.Errorf("%s in %s: got %q, want %q", c.line, c.file, got, c.want)
		}
	}
}
