package web

// This file serves the web app manifest and icons, which browsers need to install the web app. They are not versioned,
// and the web app starts without them.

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
	// Installed apps and the service workers of all versions refer to the files under iconsPath by name.
	iconsPath = "/icons/"
)

// unnamedCluster is the default value of parleyd init --cluster-name. It is left out of the app's name, where it would
// be a poor label.
const unnamedCluster = "home"

// iconFiles returns the icons by URL path.
func iconFiles() map[string]string {
	byPath := map[string]string{}
	entries, _ := icons.ReadDir("icons") // embedded files can't fail to read
	for _, e := range entries {
		png, _ := icons.ReadFile("icons/" + e.Name())
		byPath[iconsPath+e.Name()] = string(png)
	}
	return byPath
}

// manifest serves the web app manifest without requiring sign-in. It reveals the team's name, which the sign-in form
// also shows.
func (h *handler) manifest(w http.ResponseWriter, r *http.Request) {
	hello := h.gateway.Hello()
	newStaticFile("application/manifest+json",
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
		"theme_color": "#ffffff", "background_color": "#ffffff", // index.html sets the dark theme colour
		"icons": []object{
			icon("192.png", "192x192", "any"), icon("512.png", "512x512", "any"),
			icon("maskable.png", "512x512", "maskable"), icon("badge.png", "96x96", "monochrome"),
		},
	})
	return text
}
