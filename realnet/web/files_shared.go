package web

// A browser spends more time on fetching fifty modules from its cache than on running them. So the server joins them into one file.
// That is a classic script, because Chromium compiles a module from the worker's cache anew at each visit.
//
// Each module becomes a function that returns its exports. These share one scope, so imports need no code. That works for modules
// without cycles whose exports are constants with unique names, and which rename none. TestSharedModule and TestPageImports check that.

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	sharedScript = "shared.js"                       // has all modules of the first visit but entryModules, and puts their exports into window.Shared
	sharedModule = partsFolder + "shared/exports.js" // exports these again, for the parts

	// The first line makes V8 compile all functions at once. Its code cache would otherwise lack those that draw the messages.
	sharedBegin = "//# allFunctionsCalledOnLoad\nwindow.Shared = (function (Shared) { 'use strict';\n"
	sharedEnd   = "return Shared; })({});\n"

	// needShared stops a module if sharedScript has failed. page/start.js says why.
	needShared = "if (!window.Shared) await new Promise(() => {}); "
)

// entryModules are those that index.html runs. Only they may await at their top level.
var entryModules = []string{"main.js", "chat/update.js"}

var (
	// importStatement also matches a list of exports. Its groups are the names and the path. Either may be empty.
	importStatement   = regexp.MustCompile(`(?m)^(?:import|export) (?:\{([\w\s,$]*)\})?(?: from )?(?:'([^']+)')?;$`)
	exportDeclaration = regexp.MustCompile(`(?m)^export (const|class|function|async function) ([\w$]+)`)
)

// joinModules replaces all that entryModules import by sharedScript and sharedModule, and returns the paths of these. sources have no comments.
func joinModules(sources map[string]string) []string {
	var code strings.Builder
	var exports []string
	joined := map[string]bool{}
	var addImports func(name string)
	addImports = func(name string) { // in the order in which a browser would run them
		for _, m := range importStatement.FindAllStringSubmatch(sources[name], -1) {
			if target := path.Join(path.Dir(name), m[2]); m[2] != "" && !joined[target] {
				joined[target] = true
				addImports(target)
				function, names := asFunction(target, sources[target])
				code.WriteString(function)
				exports = append(exports, names...)
				delete(sources, target)
			}
		}
	}
	for _, name := range entryModules {
		addImports(name)
	}
	for name, text := range sources {
		sources[name] = importShared(name, text, joined)
	}
	sources[sharedScript] = sharedBegin + code.String() + sharedEnd
	sources[sharedModule] = fmt.Sprintf("export const {%s} = Shared;\n", strings.Join(exports, ","))
	return slices.Sorted(maps.Keys(joined))
}

// importShared rewrites a file's imports of joined modules. entryModules read Shared, so the page starts without sharedModule.
func importShared(name, source string, joined map[string]bool) string {
	isEntry := slices.Contains(entryModules, name)
	source = importStatement.ReplaceAllStringFunc(source, func(statement string) string {
		m := importStatement.FindStringSubmatch(statement)
		switch names, from := m[1], m[2]; {
		case !joined[path.Join(path.Dir(name), from)]:
			return statement
		case isEntry:
			return "const {" + names + "} = Shared;"
		default:
			return strings.Replace(statement, from, strings.Repeat("../", strings.Count(name, "/"))+sharedModule, 1)
		}
	})
	if isEntry {
		return needShared + source
	}
	return source
}

// asFunction keeps the lines of a module, below one that names it.
func asFunction(name, source string) (function string, exports []string) {
	source = strings.ReplaceAll(source, "import('../"+partsFolder, "import('./"+partsFolder)
	source = importStatement.ReplaceAllStringFunc(source, func(statement string) string {
		return strings.Repeat("\n", strings.Count(statement, "\n"))
	})
	source = exportDeclaration.ReplaceAllStringFunc(source, func(declaration string) string {
		m := exportDeclaration.FindStringSubmatch(declaration)
		exports = append(exports, m[2])
		return m[1] + " " + m[2]
	})
	return fmt.Sprintf("const {%s} = Object.assign(Shared, (function () { // %s\n%sreturn {%[1]s}; })());\n", strings.Join(exports, ","), name, source), exports
}
