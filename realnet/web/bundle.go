package web

// The server bundles and minifies the web app with esbuild at the first request, so `go build` is the only build step.
//
// A browser spends more time fetching fifty modules from its cache than running them, so the modules in lib, net and
// chat become one file. That file is a classic script, because Chromium recompiles a module from the service worker's
// cache on every visit. It publishes its exports as window.Shared, where the other bundles read them.
//
// Each part becomes one script and one style sheet. One file compresses about a fifth better than many, and index.html
// needs only one hash for it. The other style sheets are appended to page.css for the same reasons.

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

const (
	sharedScript = "shared.js"
	sharedStyle  = "page.css"

	// The first line makes V8 compile all functions immediately. Its code cache would otherwise be missing the functions
	// that render messages.
	sharedBanner = "//# allFunctionsCalledOnLoad\nwindow.Shared=(function(){'use strict';"

	// requireSharedSnippet stops a module if sharedScript failed to load. page/start.js reports the cause.
	requireSharedSnippet = "if (!window.Shared) await new Promise(() => {});"
)

var (
	// entryModules are the modules that index.html runs.
	entryModules = []string{"main.js", "chat/update.js"}
	// classicScripts import nothing, and keep their top-level names.
	classicScripts = []string{"start.js", "worker.js", "net/outbox.js"}
	// eagerLayers are the directories that the first visit needs, lowest first.
	eagerLayers = []string{"lib", "net", "chat"}

	oldestBrowsers = []api.Engine{
		{Name: api.EngineSafari, Version: "16.4"},
		{Name: api.EngineChrome, Version: "111"},
		{Name: api.EngineFirefox, Version: "121"},
	}
)

// bundler turns the web app's sources into the files that browsers receive. Paths are relative to page/.
type bundler struct {
	sources   map[string]string
	sourceMap api.SourceMap
	files     map[string]string
	err       error
}

// bundle returns the files to serve. With api.SourceMapExternal, it also returns NAME.map for each bundled script.
func bundle(sources map[string]string, sourceMap api.SourceMap) (map[string]string, error) {
	b := &bundler{sources: sources, sourceMap: sourceMap, files: map[string]string{}}
	exports := b.buildShared()
	styles := map[string]string{sharedStyle: sources[sharedStyle]}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		inPart := strings.HasPrefix(name, partsFolder)
		switch isStyle := path.Ext(name) == ".css"; {
		case isStyle && inPart:
			styles[strings.TrimSuffix(partEntry(name), ".js")+".css"] += sources[name]
		case isStyle && name != sharedStyle:
			styles[sharedStyle] += sources[name]
		case slices.Contains(classicScripts, name):
			b.minify(name, sources[name], api.LoaderJS)
		case slices.Contains(entryModules, name) || (inPart && name == partEntry(name)):
			b.buildModule(name, exports)
		case !isStyle && path.Ext(name) != ".js":
			b.files[name] = sources[name]
		}
	}
	for name, text := range styles {
		b.minify(name, text, api.LoaderCSS)
	}
	return b.files, b.err
}

// isSharedModule reports whether a source is bundled into sharedScript.
func isSharedModule(name string) bool {
	return path.Ext(name) == ".js" && slices.Contains(eagerLayers, path.Dir(name)) &&
		!slices.Contains(entryModules, name) && !slices.Contains(classicScripts, name)
}

// partEntry returns the entry module of an on-demand part of the web app. For every file in parts/find, that is
// parts/find/find.js.
func partEntry(name string) string {
	folder := path.Dir(name)
	return folder + "/" + path.Base(folder) + ".js"
}

// exportShared returns statements that re-export the shared modules. JavaScript omits any name that two of them export,
// so importing such a name from another bundle is a build error.
func (b *bundler) exportShared() (code string) {
	for _, name := range slices.Sorted(maps.Keys(b.sources)) {
		if isSharedModule(name) {
			code += fmt.Sprintf("\nexport * from '/%s';", name)
		}
	}
	return code
}

// buildShared writes sharedScript, and returns the names that it exports.
func (b *bundler) buildShared() (exports []string) {
	b.writeBundle(sharedScript, b.entryImports()+b.exportShared(), "", sharedBanner)
	// esbuild lists the exported names only in a module's last statement: export{a as name,b as other};
	// Turning that into an assignment avoids building everything a second time as a classic script.
	code := b.files[sharedScript]
	last := strings.LastIndex(code, "export{")
	if last < 0 {
		return nil // the build failed
	}
	var fields []string
	for item := range strings.SplitSeq(strings.TrimSuffix(code[last+len("export{"):], "};\n"), ",") {
		// An item is "local as exported", or a single word if both names are the same.
		words := strings.Fields(item)
		exports = append(exports, words[len(words)-1])
		fields = append(fields, words[len(words)-1]+":"+words[0])
	}
	b.files[sharedScript] = fmt.Sprintf("%sreturn{%s}})();\n", code[:last], strings.Join(fields, ","))
	return exports
}

// entryImports repeats the imports of the entry modules, so that shared modules run in the order a browser would use.
func (b *bundler) entryImports() (code string) {
	for _, entry := range entryModules {
		result := api.Build(api.BuildOptions{Stdin: &api.StdinOptions{Contents: b.sources[entry]}, Metafile: true,
			Format: api.FormatESModule})
		var found struct {
			Outputs map[string]struct{ Imports []struct{ Path string } }
		}
		_ = json.Unmarshal([]byte(result.Metafile), &found) // empty after an error, which buildModule reports
		for _, output := range found.Outputs {
			for _, imported := range output.Imports {
				code += fmt.Sprintf("import '/%s';\n", path.Join(path.Dir(entry), imported.Path))
			}
		}
	}
	return code
}

// buildModule bundles one of index.html's entry modules, or a part of the web app that is loaded on demand. The bundle
// exports only what its entry module exports.
func (b *bundler) buildModule(entry string, exports []string) {
	code := b.sources[entry]
	if slices.Contains(entryModules, entry) {
		b.writeBundle(entry, code, sharedStub(exports, code), requireSharedSnippet)
		return
	}
	var part strings.Builder
	for name, text := range b.sources {
		if partEntry(name) == entry {
			part.WriteString(text)
		}
	}
	b.writeBundle(entry, code, sharedStub(exports, part.String()), "")
}

// sharedStub returns a module that reads names from window.Shared. Omitting those that don't occur in text speeds
// up the build, and the annotation lets esbuild drop any other unused names.
func sharedStub(exports []string, text string) string {
	occurs := map[string]bool{}
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(" \n,{}", r) }) {
		occurs[word] = true
	}
	var stub strings.Builder
	stub.WriteString("const get = (name) => Shared[name];\nexport {};\n")
	for _, name := range exports {
		if occurs[name] {
			fmt.Fprintf(&stub, "export const %s = /* @__PURE__ */ get('%[1]s');\n", name)
		}
	}
	return stub.String()
}

// writeBundle bundles and minifies the module name, whose text is code. If shared isn't empty, it replaces all the shared
// modules. Every import is resolved in memory, so the result doesn't depend on the machine.
func (b *bundler) writeBundle(name, code, shared, banner string) {
	result := api.Build(api.BuildOptions{
		Stdin:   &api.StdinOptions{Contents: fmt.Sprintf("export * from '/%s';", name)},
		Plugins: []api.Plugin{b.inMemoryPlugin(name, code, shared)},
		Bundle:  true, Format: api.FormatESModule, Engines: oldestBrowsers, Charset: api.CharsetUTF8,
		Outfile: path.Base(name), // required by esbuild, but never written to disk
		Banner:  map[string]string{"js": banner}, Sourcemap: b.sourceMap,
		Supported:        map[string]bool{"top-level-await": name != sharedScript},
		MinifyWhitespace: true, MinifySyntax: true,
		MinifyIdentifiers: name != "chat/update.js", // tests recognise its timers by their functions' names
	})
	b.recordErrors(result.Errors)
	for _, file := range result.OutputFiles {
		if path.Ext(file.Path) == ".map" {
			b.files[name+".map"] = string(file.Contents)
		} else {
			b.files[name] = string(file.Contents)
		}
	}
}

// inMemoryPlugin returns the esbuild plugin that resolves and loads imports from b.sources instead of the disk.
func (b *bundler) inMemoryPlugin(name, code, shared string) api.Plugin {
	resolve := func(args api.OnResolveArgs) (api.OnResolveResult, error) {
		target, isAbsolute := strings.CutPrefix(args.Path, "/")
		if !isAbsolute {
			target = path.Join(path.Dir(args.Importer), target)
		}
		switch {
		case args.Kind == api.ResolveJSDynamicImport:
			return api.OnResolveResult{Path: "./" + strings.Repeat("../", strings.Count(name, "/")) + target,
				External: true}, nil
		case shared != "" && isSharedModule(target):
			target = sharedScript
		}
		return api.OnResolveResult{Path: target, Namespace: "page"}, nil
	}
	load := func(args api.OnLoadArgs) (api.OnLoadResult, error) {
		text, exists := b.sources[args.Path]
		switch {
		case args.Path == name:
			text = code
		case args.Path == sharedScript:
			text = shared
		case !exists:
			return api.OnLoadResult{}, fmt.Errorf("%s does not exist", args.Path)
		}
		return api.OnLoadResult{Contents: &text}, nil
	}
	return api.Plugin{Name: "page", Setup: func(p api.PluginBuild) {
		p.OnResolve(api.OnResolveOptions{Filter: "."}, resolve)
		p.OnLoad(api.OnLoadOptions{Filter: "."}, load)
	}}
}

// minify writes a style sheet or a classic script. A script keeps its top-level names.
func (b *bundler) minify(name, text string, loader api.Loader) {
	options := api.TransformOptions{Sourcefile: name, Loader: loader, Engines: oldestBrowsers, Charset: api.CharsetUTF8,
		MinifyWhitespace: true, MinifySyntax: true, MinifyIdentifiers: true, Sourcemap: b.sourceMap}
	if name == "start.js" {
		// Old browsers must be able to run start.js, because it tells their users to upgrade.
		options.Target = api.ES2017
	}
	result := api.Transform(text, options)
	b.recordErrors(append(result.Errors, result.Warnings...)) // invalid CSS is only a warning
	b.files[name] = string(result.Code)
	if len(result.Map) > 0 {
		b.files[name+".map"] = string(result.Map)
	}
}

func (b *bundler) recordErrors(messages []api.Message) {
	for _, text := range api.FormatMessages(messages, api.FormatMessagesOptions{}) {
		b.err = errors.Join(b.err, errors.New(text))
	}
}
