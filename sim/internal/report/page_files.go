package report

import (
	"embed"
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

//go:embed page/*.js page/*.css page/*.html
var pageFiles embed.FS

// sharedModules are the scripts of both pages. Each imports only those before it.
const sharedModules = "elements.js run.js scale.js lanes.js packets.js follow.js moment.js logs.js narration.js texts.js " +
	"player.js viewer.js"

// playModules are the scripts that only the playground has.
const playModules = "loading.js browser_simulator.js transport.js address.js aftermath.js controls.js play.js challenges.js start.js"

// A report loads nothing. The playground asks its own host for runs, or for the simulator as WebAssembly.
const (
	reportPolicy = "connect-src 'none'; script-src 'unsafe-inline'"
	playPolicy   = "connect-src 'self'; worker-src 'self'; script-src 'unsafe-inline' 'wasm-unsafe-eval'"
)

// WritePlayground writes the page of parleysim play. Its scripts begin with setup, and ask for pictures
// as transport.js says.
func WritePlayground(w io.Writer, setup any) error {
	return writePage(w, setup, playModules, pageFile("play.html")+challengeParts(), playPolicy)
}

// challengeParts are the dialogs and styles that only the playground has.
func challengeParts() string {
	return pageFile("challenges.html") + "<style>\n" + pageFile("challenges.css") + "</style>\n"
}

// writePage joins all parts into one file. policy is the part of the Content-Security-Policy that is about scripts.
func writePage(w io.Writer, data any, ownModules, controls, policy string) error {
	text, err := json.Marshal(data)
	if err != nil {
		return fmt.Errorf("write a report: %w", err)
	}
	var script strings.Builder
	for name := range strings.FieldsSeq(sharedModules + " " + ownModules) {
		for line := range strings.Lines(pageFile(name)) {
			if !strings.HasPrefix(line, "import ") { // the modules become one, so each import must fit a line
				script.WriteString(line)
			}
		}
	}
	styles := pageFile("page.css") + pageFile("picture.css") + pageFile("layout.css")
	parts := strings.NewReplacer("/*STYLE*/", styles, "/*DATA*/", string(text), "/*SCRIPT*/", script.String(),
		"<!--CONTROLS-->", controls, "/*POLICY*/", policy)
	_, err = parts.WriteString(w, pageFile("page.html"))
	return err
}

func pageFile(name string) string {
	text, err := pageFiles.ReadFile("page/" + name)
	if err != nil {
		panic(fmt.Sprintf("report: %v", err))
	}
	return string(text)
}
