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

// sharedModules lists the scripts that the report and the playground share. Each imports only scripts before it.
const sharedModules = "elements.js run.js scale.js lanes.js packets.js follow.js moment.js logs.js narration.js texts.js " +
	"player.js viewer.js"

// playModules lists the scripts that only the playground uses.
const playModules = "loading.js browser_simulator.js transport.js address.js aftermath.js controls.js play.js challenges.js start.js"

// The content security policies. A report loads nothing. The playground requests runs, or the simulator as WebAssembly,
// from its own host.
const (
	reportPolicy = "connect-src 'none'; script-src 'unsafe-inline'"
	playPolicy   = "connect-src 'self'; worker-src 'self'; script-src 'unsafe-inline' 'wasm-unsafe-eval'"
)

// WritePlayground writes the HTML page for parleysim play. Its scripts start with the data in setup, and request runs
// as described in transport.js.
func WritePlayground(w io.Writer, setup any) error {
	return writePage(w, setup, playModules, pageFile("play.html")+playgroundHTML(), playPolicy)
}

// playgroundHTML returns the dialogs and styles that only the playground has.
func playgroundHTML() string {
	return pageFile("challenges.html") + "<style>\n" + pageFile("challenges.css") + "</style>\n"
}

// writePage combines the data, scripts and styles into a single HTML file. policy is the part of the
// Content-Security-Policy that applies to scripts.
func writePage(w io.Writer, data any, ownModules, controls, policy string) error {
	text, err := json.Marshal(data)
	if err != nil {
		return fmt.Errorf("write a report: %w", err)
	}
	var script strings.Builder
	for name := range strings.FieldsSeq(sharedModules + " " + ownModules) {
		for line := range strings.Lines(pageFile(name)) {
			// The modules are concatenated and their imports are dropped, so each import must fit on one line.
			if !strings.HasPrefix(line, "import ") {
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
