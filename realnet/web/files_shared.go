package web

// A browser spends more time on fetching fifty modules from its cache than on running them. So the server joins them into one.
//
// Each module becomes a function that returns its exports. These share one scope, so imports need no code. That works for modules
// without cycles whose exports have unique names, and which rename none. TestSharedModule and TestPageImports check that.

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// sharedModule has all modules of the first visit but entryModules.
const sharedModule = "shared.js"

// entryModules are those that index.html runs. Only they may await at their top level.
var entryModules = []string{"main.js", "chat/update.js"}

var (
	// importStatement also matches a list of exports. Its group is the path, if there is one.
	importStatement   = regexp.MustCompile(`(?m)^(?:import|export) (?:\{[\w\s,$]*\})?(?: from )?(?:'([^']+)')?;$`)
	exportDeclaration = regexp.MustCompile(`(?m)^export (const|let|class|function|async function) ([\w$]+)`)
)

// joinModules replaces all that entryModules import by sharedModule, and returns the paths of these. sources have no comments.
func joinModules(sources map[string]string) []string {
	var shared strings.Builder
	joined := map[string]bool{}
	var addImports func(name string)
	addImports = func(name string) { // in the order in which a browser would run them
		for _, m := range importStatement.FindAllStringSubmatch(sources[name], -1) {
			if target := path.Join(path.Dir(name), m[1]); m[1] != "" && !joined[target] {
				joined[target] = true
				addImports(target)
				shared.WriteString(asFunction(target, sources[target]))
				delete(sources, target)
			}
		}
	}
	for _, name := range entryModules {
		addImports(name)
	}
	for name, text := range sources {
		sources[name] = importStatement.ReplaceAllStringFunc(text, func(statement string) string {
			from := importStatement.FindStringSubmatch(statement)[1]
			if !joined[path.Join(path.Dir(name), from)] {
				return statement
			}
			return strings.Replace(statement, from, "./"+strings.Repeat("../", strings.Count(name, "/"))+sharedModule, 1)
		})
	}
	sources[sharedModule] = shared.String()
	return slices.Sorted(maps.Keys(joined))
}

// asFunction keeps the lines of a module, below one that names it. A variable is declared outside, so that importers see it change.
func asFunction(name, source string) string {
	var variables, constants []string
	source = strings.ReplaceAll(source, "import('../"+partsFolder, "import('./"+partsFolder)
	source = importStatement.ReplaceAllStringFunc(source, func(statement string) string {
		return strings.Repeat("\n", strings.Count(statement, "\n"))
	})
	source = exportDeclaration.ReplaceAllStringFunc(source, func(declaration string) string {
		m := exportDeclaration.FindStringSubmatch(declaration)
		if m[1] == "let" {
			variables = append(variables, declaration+"; ")
			return m[2]
		}
		constants = append(constants, m[2])
		return m[1] + " " + m[2]
	})
	return fmt.Sprintf("%sexport const {%s} = (function () { // %s\n%sreturn {%[2]s}; })();\n",
		strings.Join(variables, ""), strings.Join(constants, ","), name, source)
}
