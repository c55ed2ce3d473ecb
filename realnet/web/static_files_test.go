package web

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"parley/realnet/realnettest"
)

// index.html names every script and style with its version and hash, and the content policy allows its inline script.
func TestPageNamesItsFiles(t *testing.T) {
	t.Parallel()
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0)
	answer, index := v.request("GET", "/join", "")
	for at := range staticFiles() {
		if strings.HasPrefix(at, versionsPath) {
			contains(t, index, `"`+at+`" integrity="`+integrityHash(v.want(http.StatusOK, "GET", at, ""))+`"`)
		}
	}
	inline := regexp.MustCompile(`(?s)<script>(.*?)</script>`).FindAllStringSubmatch(index, -1)
	if len(inline) != 1 {
		t.Fatalf("%d inline scripts, want 1", len(inline))
	}
	contains(t, answer.Header.Get("Content-Security-Policy"),
		"script-src-elem 'self' '"+integrityHash(inline[0][1])+"'",
		"worker-src 'self'", "trusted-types service-worker")

	// Pages of other versions get none of these files, and no cache remembers that.
	for _, at := range []string{"/v/0123456789abcdef/lib/dom.js", "/chat/row.js", "/main.js", "/page.css"} {
		if answer, _ := v.request("GET", at, ""); answer.StatusCode != http.StatusNotFound ||
			answer.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: %s, %v", at, answer.Status, answer.Header)
		}
	}
}

// index.html links to the files of parts only in its template, so a browser starts without them.
func TestPartsLoadOnDemand(t *testing.T) {
	first, template, _ := strings.Cut(currentWebApp().texts["/index.html"], `<template id="on-demand">`+"\n")
	for at := range currentWebApp().texts {
		if isPart := strings.Contains(at, "/parts/"); strings.Contains(template, at) != isPart ||
			(isPart && strings.Contains(first, at+`" integrity`)) {
			t.Errorf("index.html has %s on the wrong side of the template", at)
		}
	}
}

// The table of emoji is no part of the page's first visit, and a browser fetches it once.
func TestEmojiTableIsServed(t *testing.T) {
	t.Parallel()
	get := func(etag string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		r := httptest.NewRequest("GET", "/emoji.json", nil)
		r.Header.Set("If-None-Match", etag)
		serveFile(w, r)
		return w
	}
	first := get("")
	contains(t, first.Header().Get("Content-Type"), "application/json")
	contains(t, first.Body.String(), `"🎉":"party_popper tada"`, `"people":"☝`)
	t.Logf("%d bytes, %d with gzip", first.Body.Len(), len(staticFiles()[emojiPath].gzipped()))
	if second := get(first.Header().Get("ETag")); second.Code != http.StatusNotModified {
		t.Errorf("the second answer is %d", second.Code)
	}
	if strings.Contains(currentWebApp().texts["/index.html"], emojiPath) {
		t.Error("index.html names the table")
	}
}

// A change to any file gives all files new paths.
func TestAnyChangeIsANewVersion(t *testing.T) {
	for _, changed := range []string{"index.html", "start.js", "shared.js", "page.css"} {
		sources := map[string]string{"index.html": "", "start.js": "", "shared.js": "", "page.css": ""}
		before := linkPage(sources).texts
		sources[changed] = " "
		for at := range linkPage(sources).texts {
			if _, same := before[at]; same && strings.HasPrefix(at, versionsPath) {
				t.Errorf("%s is still there after a change to %s", at, changed)
			}
		}
	}
}
