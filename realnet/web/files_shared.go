package web

// A browser spends more time on fetching fifty modules from its cache than on running them. So the server joins them
// into one file. That is a classic script, because Chromium compiles a module from the worker's cache anew at each
// visit.
//
// Each module becomes a function that returns its exports. These share one scope, so imports need no code. That works
// for modules without cycles whose exports are constants with unique names, and which rename none. TestSharedModule and
// TestPageImports check that.
//
// The modules of each part are joined in the same way, and so are its styles. One file compresses about a fifth better
// than many, and index.html needs only one hash for it.

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	// has all modules of the first visit but entryModules, and puts their exports into window.Shared
	sharedScript = "shared.js"
	sharedModule = partsFolder + "shared/exports.js" // exports these again, for the parts

	// The first line makes V8 compile all functions at once. Its code cache would otherwise lack those
	// that draw the messages.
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

// importsOf returns the modules that roots import, also through others, in the order in which a browser would run them.
func importsOf(sources map[string]string, roots ...string) (modules []string) {
	seen := map[string]bool{}
	var addImports func(name string)
	addImports = func(name string) {
		for _, m := range importStatement.FindAllStringSubmatch(sources[name], -1) {
			if target := path.Join(path.Dir(name), m[2]); m[2] != "" && !seen[target] {
				seen[target] = true
				addImports(target)
				modules = append(modules, target)
			}
		}
	}
	for _, name := range roots {
		addImports(name)
	}
	return modules
}

// joinModules replaces all that entryModules import by sharedScript and sharedModule, and returns the paths of these.
// sources have no comments.
func joinModules(sources map[string]string) []string {
	var code strings.Builder
	var exports []string
	joined := map[string]bool{}
	for _, name := range importsOf(sources, entryModules...) {
		call, names := asFunction(name,
			strings.ReplaceAll(sources[name], "import('../"+partsFolder, "import('./"+partsFolder))
		fmt.Fprintf(&code, "const {%s} = Object.assign(Shared, %s);\n", strings.Join(names, ","), call)
		exports = append(exports, names...)
		joined[name] = true
		delete(sources, name)
	}
	for name, text := range sources {
		sources[name] = importShared(name, text, joined)
	}
	sources[sharedScript] = sharedBegin + code.String() + sharedEnd
	sources[sharedModule] = fmt.Sprintf("export const {%s} = Shared;\n", strings.Join(exports, ","))
	return slices.Sorted(maps.Keys(joined))
}

// importShared rewrites a file's imports of joined modules. entryModules read Shared, so the page starts without
// sharedModule.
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

// partEntry returns the module that a part's loader imports: parts/find/find.js for every file in parts/find.
func partEntry(name string) string {
	folder := path.Dir(name)
	return folder + "/" + path.Base(folder) + ".js"
}

// joinParts leaves each part one script and at most one style sheet, which have the name of its folder.
// It follows joinModules.
func joinParts(sources map[string]string) {
	styles := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		switch {
		case !strings.HasPrefix(name, partsFolder):
		case path.Ext(name) == ".css":
			styles[strings.TrimSuffix(partEntry(name), ".js")+".css"] += sources[name]
			delete(sources, name)
		case name == partEntry(name):
			joinPart(sources, name)
		}
	}
	maps.Copy(sources, styles)
}

// joinPart puts the modules of a part into its entry, which then exports all that any of them exports.
func joinPart(sources map[string]string, entry string) {
	var code strings.Builder
	var shared []string
	for _, name := range append(importsOf(sources, entry), entry) {
		if name == sharedModule {
			continue
		}
		for _, m := range importStatement.FindAllStringSubmatch(sources[name], -1) {
			if strings.HasSuffix(m[2], sharedModule) {
				shared = append(shared, strings.Fields(strings.ReplaceAll(m[1], ",", " "))...)
			}
		}
		call, names := asFunction(name, sources[name])
		fmt.Fprintf(&code, "export const {%s} = %s;\n", strings.Join(names, ","), call)
		delete(sources, name)
	}
	slices.Sort(shared)
	sources[entry] = fmt.Sprintf("import {%s} from '../../%s';\n%s",
		strings.Join(slices.Compact(shared), ","), sharedModule, &code)
}

// asFunction returns an expression that runs a module, and gives its exports. It keeps the module's lines, below one
// that names it.
func asFunction(name, source string) (call string, exports []string) {
	source = importStatement.ReplaceAllStringFunc(source, func(statement string) string {
		return strings.Repeat("\n", strings.Count(statement, "\n"))
	})
	source = exportDeclaration.ReplaceAllStringFunc(source, func(declaration string) string {
		m := exportDeclaration.FindStringSubmatch(declaration)
		exports = append(exports, m[2])
		return m[1] + " " + m[2]
	})
	return fmt.Sprintf("(function () { // %s\n%sreturn {%s}; })()", name, source, strings.Join(exports, ",")), exports
}
