package web

import (
	"encoding/json"
	"fmt"
	"image/png"
	"net/http"
	"strings"
	"testing"

	"parley/realnet/realnettest"
)

// A stranger gets the manifest that index.html names, and small icons of the sizes that it states. The
// content policy allows them.
func TestManifestAndIcons(t *testing.T) {
	t.Parallel()
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0)
	answer, index := v.request("GET", "/", "")
	contains(t, index, `rel="manifest" href="`+manifestPath+`"`, `rel="apple-touch-icon" href="/icons/apple.png"`,
		"viewport-fit=cover")
	contains(t, answer.Header.Get("Content-Security-Policy"), "manifest-src 'self'")

	answer, text := v.request("GET", manifestPath, "")
	contains(t, fmt.Sprint(answer.Header), "application/manifest+json", "no-cache")
	v.with("If-None-Match", answer.Header.Get("ETag")).want(http.StatusNotModified, "GET", manifestPath, "")
	type icon struct{ Src, Sizes string }
	var manifest struct {
		Cluster string `json:"short_name"`
		Icons   []icon
	}
	check(t, json.Unmarshal([]byte(text), &manifest))
	contains(t, v.want(http.StatusOK, "GET", "/api/session", ""), fmt.Sprintf(`"clusterName":%q`, manifest.Cluster))

	named := append(manifest.Icons, icon{"/icons/apple.png", "180x180"})
	if len(named) != len(iconFiles()) {
		t.Errorf("%v are named, of %d icons", named, len(iconFiles()))
	}
	for _, want := range named {
		answer, text := v.request("GET", want.Src, "")
		size, err := png.DecodeConfig(strings.NewReader(text))
		check(t, err)
		if fmt.Sprintf("%dx%d", size.Width, size.Height) != want.Sizes || len(text) > 5000 ||
			answer.Header.Get("Content-Type") != "image/png" {
			t.Errorf("%v has %d×%d pixels, %d bytes and %v", want, size.Width, size.Height, len(text), answer.Header)
		}
		contains(t, answer.Header.Get("Cache-Control"), "max-age=604800")
	}
	v.want(http.StatusNotFound, "GET", "/icons/draw", "")
}

// The installed page has the cluster's name, unless nobody has chosen one.
func TestManifestName(t *testing.T) {
	contains(t, string(manifestOf("acme")), `"name":"Parley · acme"`, `"short_name":"acme"`)
	contains(t, string(manifestOf(unnamedCluster)), `"name":"Parley"`, `"short_name":"Parley"`)
}

// Browsers get the worker anew at each check. It may use data: URLs as icons, which the page may not.
func TestWorkerHeaders(t *testing.T) {
	t.Parallel()
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0)
	answer, _ := v.request("GET", "/worker.js", "")
	contains(t, fmt.Sprint(answer.Header), "no-cache", "default-src 'none'; connect-src 'self'; img-src 'self' data:")
	if answer, _ = v.request("GET", "/", ""); strings.Contains(answer.Header.Get("Content-Security-Policy"), "data:") {
		t.Error("the page's policy allows data: URLs")
	}
}
