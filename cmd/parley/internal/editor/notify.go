package editor

import (
	"strings"

	"parley/cmd/parley/internal/safe"
)

// Notification is the sequence that makes a terminal show a notification on the desktop. Terminals
// that know none ignore it. Most understand OSC 777, which has a title of its own; iTerm2 only has
// OSC 9. The environment tells which one it is, also through ssh, and whether tmux or screen stands
// in between: those pass it on if it is wrapped (tmux: with allow-passthrough on).
func Notification(title, text string, getenv func(string) string) string {
	title = strings.ReplaceAll(safe.Line(title, 60), ";", ",") // ';' ends the title
	text = safe.Line(text, 200)
	osc := "\x1b]777;notify;" + title + ";" + text + "\x1b\\"
	if getenv("LC_TERMINAL") == "iTerm2" || getenv("TERM_PROGRAM") == "iTerm.app" {
		osc = "\x1b]9;" + title + ": " + text + "\x1b\\"
	}
	switch {
	case getenv("TERM") == "linux": // the console has no desktop, and older ones would print it
		return ""
	case getenv("TMUX") != "":
		return "\x1bPtmux;" + strings.ReplaceAll(osc, "\x1b", "\x1b\x1b") + "\x1b\\"
	case getenv("STY") != "": // the end of the inner sequence would end the outer one
		return "\x1bP" + strings.TrimSuffix(osc, "\x1b\\") + "\a\x1b\\"
	}
	return osc
}
