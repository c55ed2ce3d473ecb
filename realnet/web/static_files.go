package web

// This file serves the web app's static files, and ensures that a browser never mixes files of different versions.
//
// A version is the hash of all files. index.html refers to scripts and styles as /v/VERSION/PATH, each with an
// integrity hash. A server with another version doesn't have those paths, in which case page/start.js retries.
// page/chat/update.js decides when a browser switches versions. The files under page/parts are listed in an HTML
// template, so a browser fetches them only when page/chat/on_demand.js requests them.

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

// emojiKeywords is the search index that page/parts/picker fetches on first use. tools/emoji-keywords generates the
// file.
//
//go:embed emoji_keywords.txt
var emojiKeywords string

// staticFile is one file of the web app, ready to be served.
type staticFile struct {
	contentType, etag string
	plain             []byte
	gzipped           func() []byte // nil if the file is never compressed
}

// contentTypes maps file extensions to media types. Package mime isn't used, because it depends on the system's table.
var contentTypes = map[string]string{
	".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml",
	".json": "application/json",
	".png":  "image/png", ".txt": "text/plain",
}

// linkRelations maps file extensions to the rel attribute with which index.html links to such a file.
var linkRelations = map[string]string{".css": "stylesheet", ".js": "modulepreload"}

// versionsPath is the URL prefix of the versioned, immutable files.
const versionsPath = "/v/"

// emojiPath is the URL from which page/chat/emoji.js fetches the emoji table. All versions of the web app use it, so
// the only permitted format change is adding fields.
const emojiPath = "/emoji.json"

// partsFolder contains one folder for each part of the web app that is loaded on demand.
const partsFolder = "parts/"

// webAppBuild is one built version of the web app, as the server sends it.
type webAppBuild struct {
	texts map[string]string // file contents by URL path
	// scriptPolicy is the Content Security Policy directive that allows the inline script of index.html by hash.
	scriptPolicy string
}

var indentation = regexp.MustCompile(`\n +`)

// webAppSources returns the web app's embedded source files by their path below the page directory, such as lib/dom.js.
func webAppSources() map[string]string {
	sources := map[string]string{}
	// The files are in memory, so nothing here can fail.
	_ = fs.WalkDir(embedded, "page", func(name string, e fs.DirEntry, _ error) error {
		if !e.IsDir() {
			text, _ := embedded.ReadFile(name)
			// Normalise line endings, as a browser does before it hashes an inline script.
			sources[strings.TrimPrefix(name, "page/")] = strings.ReplaceAll(string(text), "\r\n", "\n")
		}
		return nil
	})
	return sources
}

var currentWebApp = sync.OnceValue(func() webAppBuild { return linkPage(bundlePage(api.SourceMapNone)) })

// bundlePage bundles the web app's embedded sources. It panics if they don't compile, which any test that starts a web
// server would notice.
func bundlePage(sourceMap api.SourceMap) map[string]string {
	sources := webAppSources()
	sources["index.html"] = indentation.ReplaceAllString(sources["index.html"], "\n")
	bundled, err := bundle(sources, sourceMap)
	if err != nil {
		panic(fmt.Sprintf("bundle the web app: %v", err))
	}
	return bundled
}

// linkPage assigns each file its URL path and inserts those paths into index.html. sources is keyed by path relative to
// page/.
func linkPage(sources map[string]string) webAppBuild {
	all, _ := json.Marshal(sources) // map keys are sorted, so the hash is deterministic
	version := fmt.Sprintf("%.8x", sha256.Sum256(all))
	texts := map[string]string{}
	index := sources["index.html"]
	var onDemand strings.Builder
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		text := sources[name]
		plain := "/" + name
		versioned := versionsPath + version + "/" + name
		if name == "index.html" || name == "start.js" {
			continue
		}
		if name == "worker.js" || name == "icon.svg" { // shared by all versions, so not versioned
			texts[plain] = text
			continue
		}
		texts[versioned] = text
		link := fmt.Sprintf(`%q integrity=%q`, versioned, integrityHash(text))
		tag := fmt.Sprintf("\n<link rel=%q href=%s>", linkRelations[path.Ext(name)], link)
		switch {
		case strings.Contains(index, strconv.Quote(plain)):
			index = strings.ReplaceAll(index, strconv.Quote(plain), link)
		case strings.HasPrefix(name, partsFolder):
			onDemand.WriteString(tag)
		}
	}
	texts["/index.html"] = strings.NewReplacer(
		"{{version}}", version,
		"<!-- start.js -->", "<script>"+sources["start.js"]+"</script>",
		"<!-- on demand -->", onDemand.String(),
	).Replace(index)
	return webAppBuild{texts, fmt.Sprintf("script-src-elem 'self' '%s'", integrityHash(sources["start.js"]))}
}

// integrityHash returns the SHA-256 of text in the form that integrity attributes and Content Security Policies use.
func integrityHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}

// staticFiles returns all static files by URL path. Each file is compressed when it is first requested.
var staticFiles = sync.OnceValue(func() map[string]*staticFile {
	byPath := map[string]*staticFile{}
	texts := maps.Clone(currentWebApp().texts)
	maps.Copy(texts, iconFiles())
	texts[emojiPath] = emoji.JSON()
	texts["/emoji-keywords.txt"] = emojiKeywords
	for at, text := range texts {
		f := newStaticFile(contentTypes[path.Ext(at)], []byte(text))
		byPath[at] = f
		if f.isText() {
			f.gzipped = sync.OnceValue(f.compress)
		}
	}
	return byPath
})

func (f *staticFile) compress() []byte {
	var gzipped bytes.Buffer
	w, _ := gzip.NewWriterLevel(&gzipped, gzip.BestCompression) // the level is valid
	_, _ = w.Write(f.plain)
	_ = w.Close()
	return gzipped.Bytes()
}

func newStaticFile(kind string, plain []byte) *staticFile {
	return &staticFile{contentType: kind, etag: fmt.Sprintf(`W/"%.12x"`, sha256.Sum256(plain)), plain: plain}
}

func (f *staticFile) isText() bool { return f.contentType != "image/png" }

// pagePaths lists the URL paths that serve index.html. page/worker.js has a copy of this list.
var pagePaths = []string{"/", "/join", "/reset", "/rescue", "/signin", "/approve", "/email"}

func serveFile(w http.ResponseWriter, r *http.Request) {
	at := r.URL.Path
	if slices.Contains(pagePaths, at) {
		at = "/index.html"
	}
	script, isMap := strings.CutSuffix(at, ".map")
	switch f := staticFiles()[at]; {
	case isMap && staticFiles()[script] != nil && strings.HasPrefix(at, versionsPath):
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
		newStaticFile(contentTypes[".json"], []byte(text)).serve(w, r, "no-cache")
	} else {
		http.NotFound(w, r)
	}
}

func (f *staticFile) serve(w http.ResponseWriter, r *http.Request, caching string) {
	h := w.Header()
	body := f.plain
	kind := f.contentType
	if f.isText() {
		kind += "; charset=utf-8"
	}
	h.Set("Content-Type", kind)
	// Proxies must not transform the file, because any change would fail the integrity check.
	h.Set("Cache-Control", caching+", no-transform")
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
