package web

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync"
)

//go:embed page
var embedded embed.FS

// file is one file of the page, ready to be sent.
type file struct {
	kind, etag     string
	plain, gzipped []byte
}

// kinds does not depend on the system's table, as package mime does.
var kinds = map[string]string{".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}

// files are by URL path. They are compressed at the first visit.
var files = sync.OnceValue(func() map[string]*file {
	byPath := map[string]*file{}
	entries, _ := embedded.ReadDir("page") // nothing here can fail: all is in memory
	for _, e := range entries {
		plain, _ := embedded.ReadFile("page/" + e.Name())
		var gzipped bytes.Buffer
		w := gzip.NewWriter(&gzipped)
		_, _ = w.Write(plain)
		_ = w.Close()
		byPath["/"+e.Name()] = &file{kinds[path.Ext(e.Name())], fmt.Sprintf(`W/"%.12x"`, sha256.Sum256(plain)), plain, gzipped.Bytes()}
	}
	byPath["/"], byPath["/join"] = byPath["/index.html"], byPath["/index.html"]
	return byPath
})

func serveFile(w http.ResponseWriter, r *http.Request) {
	f := files()[r.URL.Path]
	if f == nil {
		http.NotFound(w, r)
		return
	}
	h := w.Header()
	h.Set("Content-Type", f.kind+"; charset=utf-8")
	h.Set("Cache-Control", "no-cache") // so the page is upgraded with its server
	h.Set("ETag", f.etag)
	h.Set("Vary", "Accept-Encoding")
	switch {
	case r.Header.Get("If-None-Match") == f.etag:
		w.WriteHeader(http.StatusNotModified)
	case strings.Contains(r.Header.Get("Accept-Encoding"), "gzip"):
		h.Set("Content-Encoding", "gzip")
		_, _ = w.Write(f.gzipped)
	default:
		_, _ = w.Write(f.plain)
	}
}
