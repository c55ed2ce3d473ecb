package editor

import (
	"strings"

	"parley/internal/terminal/safe"
)

// Notification returns the escape sequence that makes a terminal show a desktop notification. Terminals without support
// ignore it. Most support OSC 777, which has a separate title, but iTerm2 supports only OSC 9. Environment variables
// identify the terminal, even over ssh, and show whether tmux or screen is in use. Those two forward the sequence only
// if it is wrapped, and tmux also needs allow-passthrough on.
func Notification(title, text string, getenv func(string) string) string {
	title = strings.ReplaceAll(safe.Line(title, 60), ";", ",") // ';' ends the title
	text = safe.Line(text, 200)
	osc := "\x1b]777;notify;" + title + ";" + text + "\x1b\\"
	if getenv("LC_TERMINAL") == "iTerm2" || getenv("TERM_PROGRAM") == "iTerm.app" {
		osc = "\x1b]9;" + title + ": " + text + "\x1b\\"
	}
	switch {
	case getenv("TERM") == "linux": // the Linux console has no desktop, and old versions print the sequence
		return ""
	case getenv("TMUX") != "":
		return "\x1bPtmux;" + strings.ReplaceAll(osc, "\x1b", "\x1b\x1b") + "\x1b\\"
	case getenv("STY") != "": // screen: the inner terminator would also end the wrapper
		return "\x1bP" + strings.TrimSuffix(osc, "\x1b\\") + "\a\x1b\\"
	}
	return osc
}
