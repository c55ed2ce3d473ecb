package web

// The page's files, and how a page gets all of them from one version.
//
// A version is the hash of all files. index.html names scripts and styles as /v/VERSION/PATH, each with its own hash,
// and a server of another version does not have these. page/start.js then tries again. page/chat/update.js decides when
// a browser changes its version. The files below page/parts stand in a template, so a browser fetches them only when
// page/chat/on_demand.js asks for them.

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/evanw/esbuild/pkg/api"

	"parley/realnet/emoji"
)

//go:embed page
var embedded embed.FS

// emojiKeywords are for page/parts/picker, which fetches them when it is first used. tools/emoji-keywords
// writes the file.
//
//go:embed emoji_keywords.txt
var emojiKeywords string

// file is one file of the page, ready to be sent.
type file struct {
	kind, etag string
	plain      []byte
	gzipped    func() []byte // nil: the file is not compressed
}

// kinds does not depend on the system's table, as package mime does.
var kinds = map[string]string{
	".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml",
	".json": "application/json",
	".png":  "image/png", ".txt": "text/plain",
}

// relations say how index.html links to a file.
var relations = map[string]string{".css": "stylesheet", ".js": "modulepreload"}

// versionsPath is where the files are that never change.
const versionsPath = "/v/"

// emojiPath is where page/chat/emoji.js fetches its table. Pages of all versions do, so its form may only gain fields.
const emojiPath = "/emoji.json"

// partsFolder has a folder for each part that the page starts without.
const partsFolder = "parts/"

// pageVersion is the page as a server sends it.
type pageVersion struct {
	texts map[string]string // by URL path
	// the directive of the content policy that allows index.html's two inline scripts, by their hashes
	scriptPolicy string
}

var indentation = regexp.MustCompile(`\n +`)

// pageSources returns the embedded files by their path below page, such as lib/dom.js.
func pageSources() map[string]string {
	sources := map[string]string{}
	// nothing here can fail: all is in memory
	_ = fs.WalkDir(embedded, "page", func(name string, e fs.DirEntry, _ error) error {
		if !e.IsDir() {
			text, _ := embedded.ReadFile(name)
			// as a browser does before it hashes an inline script
			sources[strings.TrimPrefix(name, "page/")] = strings.ReplaceAll(string(text), "\r\n", "\n")
		}
		return nil
	})
	return sources
}

var thePage = sync.OnceValue(func() pageVersion { return linkPage(bundlePage(api.SourceMapNone)) })

// bundlePage panics if the embedded sources don't compile, which any test that starts a web server would notice.
func bundlePage(sourceMap api.SourceMap) map[string]string {
	sources := pageSources()
	sources["index.html"] = indentation.ReplaceAllString(sources["index.html"], "\n")
	bundled, err := bundle(sources, sourceMap)
	if err != nil {
		panic(fmt.Sprintf("bundle the web app: %v", err))
	}
	return bundled
}

// linkPage gives each file its path, and writes these into index.html. sources are by their path below page.
func linkPage(sources map[string]string) pageVersion {
	all, _ := json.Marshal(sources) // sorted by name
	version := fmt.Sprintf("%.8x", sha256.Sum256(all))
	texts := map[string]string{}
	index := sources["index.html"]
	imports := map[string]string{}
	onDemand := ""
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		text := sources[name]
		plain := "/" + name
		versioned := versionsPath + version + "/" + name
		if name == "index.html" || name == "start.js" {
			continue
		}
		if name == "worker.js" || name == "icon.svg" { // these serve every version
			texts[plain] = text
			continue
		}
		texts[versioned] = text
		link := fmt.Sprintf(`%q integrity=%q`, versioned, hashOf(text))
		tag := fmt.Sprintf("\n<link rel=%q href=%s>", relations[path.Ext(name)], link)
		switch {
		case strings.Contains(index, strconv.Quote(plain)):
			index = strings.ReplaceAll(index, strconv.Quote(plain), link)
		case strings.HasPrefix(name, partsFolder):
			onDemand += tag
		}
	}
	for name := range pageSources() {
		if isShared(name) {
			imports["/"+name] = versionsPath + version + "/" + sharedModule
		}
	}
	// lets the browser's console and tests import a shared module by its source path
	importMap, _ := json.Marshal(map[string]any{"imports": imports})
	texts["/index.html"] = strings.NewReplacer(
		"{{version}}", version,
		"<!-- start.js -->", "<script>"+sources["start.js"]+"</script>",
		"<!-- modules -->", `<script type="importmap">`+string(importMap)+"</script>",
		"<!-- on demand -->", onDemand,
	).Replace(index)
	return pageVersion{texts, fmt.Sprintf("script-src-elem 'self' '%s' '%s'",
		hashOf(sources["start.js"]), hashOf(string(importMap)))}
}

// hashOf is for integrity attributes and the content policy.
func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}

// files are by URL path. Each is compressed when it is first requested.
var files = sync.OnceValue(func() map[string]*file {
	byPath := map[string]*file{}
	texts := releasedScripts()
	maps.Copy(texts, thePage().texts)
	maps.Copy(texts, iconFiles())
	texts[emojiPath] = emoji.JSON()
	texts["/emoji-keywords.txt"] = emojiKeywords
	for at, text := range texts {
		f := newFile(kinds[path.Ext(at)], []byte(text))
		byPath[at] = f
		if f.isText() {
			f.gzipped = sync.OnceValue(f.compress)
		}
	}
	return byPath
})

func (f *file) compress() []byte {
	var gzipped bytes.Buffer
	w := gzip.NewWriter(&gzipped) // higher levels make these files no smaller
	_, _ = w.Write(f.plain)
	_ = w.Close()
	return gzipped.Bytes()
}

func newFile(kind string, plain []byte) *file {
	return &file{kind: kind, etag: fmt.Sprintf(`W/"%.12x"`, sha256.Sum256(plain)), plain: plain}
}

func (f *file) isText() bool { return f.kind != "image/png" }

// pagePaths are those at which index.html is served. page/worker.js has them too.
var pagePaths = []string{"/", "/join", "/reset", "/rescue", "/signin", "/approve", "/email"}

func serveFile(w http.ResponseWriter, r *http.Request) {
	at := r.URL.Path
	if slices.Contains(pagePaths, at) {
		at = "/index.html"
	}
	script, isMap := strings.CutSuffix(at, ".map")
	switch f := files()[at]; {
	case isMap && files()[script] != nil && strings.HasPrefix(at, versionsPath):
		serveSourceMap(w, r)
	case f == nil:
		http.NotFound(w, r)
	case strings.HasPrefix(at, versionsPath):
		if path.Ext(at) == ".js" {
			w.Header().Set("SourceMap", path.Base(at)+".map")
		}
		f.serve(w, r, "max-age=31536000, immutable")
	case strings.HasPrefix(at, iconsPath):
		f.serve(w, r, "max-age=604800")
	default:
		f.serve(w, r, "no-cache")
	}
}

// sourceMaps are built when a browser's developer tools first request one.
var sourceMaps = sync.OnceValue(func() map[string]string { return bundlePage(api.SourceMapExternal) })

func serveSourceMap(w http.ResponseWriter, r *http.Request) {
	_, name, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, versionsPath), "/")
	if text, exists := sourceMaps()[name]; exists {
		newFile(kinds[".json"], []byte(text)).serve(w, r, "no-cache")
	} else {
		http.NotFound(w, r)
	}
}

func (f *file) serve(w http.ResponseWriter, r *http.Request, caching string) {
	h := w.Header()
	body := f.plain
	kind := f.kind
	if f.isText() {
		kind += "; charset=utf-8"
	}
	h.Set("Content-Type", kind)
	h.Set("Cache-Control", caching+", no-transform") // a changed byte would fail its hash
	h.Set("ETag", f.etag)
	h.Add("Vary", "Accept-Encoding")
	if r.Header.Get("If-None-Match") == f.etag {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	if f.gzipped != nil && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		body = f.gzipped()
	}
	h.Set("Content-Length", strconv.Itoa(len(body)))
	_, _ = w.Write(body)
}
