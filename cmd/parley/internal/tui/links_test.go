package tui

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/event"
)

var hyperlink = regexp.MustCompile(`\x1b]8;id=\w+;([^\a]+)\a(.*?)\x1b]8;;\a`)

// hyperlinks gives each target on the screen with all the text that leads there.
func (w *team) hyperlinks() map[string]string {
	screen := w.m.View().Content
	w.closesItsLinks(screen)
	shown := map[string]string{}
	for _, parts := range hyperlink.FindAllStringSubmatch(screen, -1) {
		shown[parts[1]] += ansi.Strip(parts[2])
	}
	return shown
}

// copied presses a key, and gives what that asks of the terminal.
func (w *team) copied(key string) string {
	w.m.Update(keyOf(key))
	return fmt.Sprint(w.m.cmds[0]())
}

var longLink = "https://example.com/" + strings.Repeat("path/", 30) + "?a=1;b=2"

// Each row of a link is a hyperlink, whose target is the text that is shown.
func TestLinksAreHyperlinks(t *testing.T) {
	for body, want := range map[string]map[string]string{
		"see *" + longLink + "*, ok":                {longLink: longLink},
		"www.example.com.":                          {"https://www.example.com": "www.example.com"},
		"[https://bank.example](https://a.example)": {"https://a.example": "https://a.example"},
		"[me](mailto:a@b.example)":                  {"mailto:a@b.example": "mailto:a@b.example"},
		"https://a.example/東京":                      {"https://a.example/%E6%9D%B1%E4%BA%AC": "https://a.example/東京"},
		"https://a.example/" + hostile:              {"https://a.example/": "https://a.example/"},

		"file:///etc/passwd [x](javascript:x) ssh://a \x1b]8;id=1;file:a\ab": {},
	} {
		w := newTeam(t)
		w.post(general, "bob", event.Event{Body: body})
		if got := w.start(80, 24).hyperlinks(); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%q: got %q, want %q", body, got, want)
		}
	}
}

// The links of a topic and of a command's output are hyperlinks too, and a key reaches them.
func TestLinksOutsideMessages(t *testing.T) {
	w := newTeam(t)
	topic := "https://topic.example/" + strings.Repeat("x", 80)
	w.room(general).Topic = topic
	w.start(80, 24).tell(linemode.CommandOutput{Lines: []string{"give them " + longLink}})
	if got := w.hyperlinks(); got[longLink] != longLink || got[topic] == "" {
		t.Errorf("the hyperlinks are %q", got)
	}
	w.press("alt+u down down enter alt+u down")
	if got := w.copied("enter"); got != longLink || w.did[0] != "open "+topic {
		t.Errorf("copied %q, and did %q", got, w.did)
	}
	const reset = "parley://chat.example:7400/reset#0123456789"
	w.tell(linemode.CommandOutput{Lines: []string{reset}})
	w.press("alt+u")
	w.sees("open parley", 0)
	if got := w.copied("enter"); got != reset {
		t.Errorf("copied %q", got)
	}
}

// A key opens a message's link or file, unless that could run a program.
func TestOpeningLinksAndFiles(t *testing.T) {
	files := func(name string) []event.File { return []event.File{{Name: name}} }
	for _, c := range []struct {
		message    event.Event
		keys, want string
	}{
		{event.Event{Body: longLink + " and " + longLink}, "^o", "open " + longLink},
		{event.Event{Body: "https://a.example www.b.example"}, "^o down enter", "open https://www.b.example"},
		{event.Event{Body: "https://a.example", Files: files("a.PDF")}, "^o down enter", "open a.PDF"},
		{event.Event{Body: "file:///a.pdf"}, "^o esc", ""},
		{event.Event{Body: "x", Files: files("a.pdf.desktop")}, "^o", ""},
		{event.Event{Body: "x", Files: files("a.html")}, "^o", ""},
		{event.Event{Body: "x", Files: files("a")}, "^o", ""},
	} {
		w := newTeam(t)
		w.post(general, "bob", c.message)
		w.start(80, 24).press("up " + c.keys)
		if got := strings.Join(w.did, "; "); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.message, got, c.want)
		}
	}
	w := newTeam(t)
	w.openErr = errors.New("no display")
	w.post(general, "bob", event.Event{Body: "see " + longLink + "."})
	w.start(80, 24).press("up ^o")
	w.sees("Could not open the link: no display", 1)
	if got := w.copied("^u"); got != longLink {
		t.Errorf("copied %q", got)
	}
}

// An address that is also the beginning of another, in a label or in code, is a hyperlink only in its own place.
func TestHyperlinkStandsWhereItsLinkIs(t *testing.T) {
	w := newTeam(t)
	for _, text := range []string{
		"[https://bank.com/login](https://bank.co)", "`https://bank.com/login` https://bank.co",
		"```\nhttps://bank.com/login\n```\nhttps://bank.co",
	} {
		for _, painted := range []string{w.m.formatted(text), addHyperlinks(text), addHyperlinks(faint(text[:9]) + text[9:])} {
			at := hyperlink.FindAllStringIndex(painted, -1)
			if len(at) != 1 || !strings.Contains(ansi.Strip(painted[:at[0][0]]), "https://bank.com/login") {
				t.Errorf("%q is painted as %q", text, painted)
			}
		}
	}
}
