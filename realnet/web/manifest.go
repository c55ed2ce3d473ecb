package web

// What a browser needs to install the page: the manifest and its icons. They belong to no version, and the page starts
// without them.

import (
	"cmp"
	"embed"
	"encoding/json"
	"net/http"
)

//go:embed icons/*.png
var icons embed.FS

const (
	manifestPath = "/manifest.json"
	iconsPath    = "/icons/" // installed pages and the workers of all versions know these files by name
)

// unnamedCluster is the default of parleyd init --cluster-name. It would be a poor label for an icon.
const unnamedCluster = "home"

// iconFiles are by URL path.
func iconFiles() map[string]string {
	byPath := map[string]string{}
	entries, _ := icons.ReadDir("icons") // nothing here can fail: all is in memory
	for _, e := range entries {
		png, _ := icons.ReadFile("icons/" + e.Name())
		byPath[iconsPath+e.Name()] = string(png)
	}
	return byPath
}

// manifest needs no sign-in. It tells the team's name, as the form for signing in does.
func (h *handler) manifest(w http.ResponseWriter, r *http.Request) {
	hello := h.gateway.Hello()
	newFile("application/manifest+json",
		manifestOf(cmp.Or(hello.GetPolicy().GetTeamName(), hello.GetClusterName()))).serve(w, r, "no-cache")
}

func manifestOf(cluster string) []byte {
	name := "Parley · " + cluster
	short := cluster
	if cluster == unnamedCluster || cluster == "" {
		name = "Parley"
		short = "Parley"
	}
	icon := func(name, sizes, purpose string) object {
		return object{"src": iconsPath + name, "sizes": sizes, "type": "image/png", "purpose": purpose}
	}
	text, _ := json.Marshal(object{
		"name": name, "short_name": short, "id": "/", "start_url": "/", "scope": "/", "display": "standalone",
		"theme_color": "#ffffff", "background_color": "#ffffff", // index.html has the dark one
		"icons": []object{
			icon("192.png", "192x192", "any"), icon("512.png", "512x512", "any"),
			icon("maskable.png", "512x512", "maskable"), icon("badge.png", "96x96", "monochrome"),
		},
	})
	return text
}
