package tui

import (
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/text/markup"
	"parley/internal/text/safename"
)

// link is a URL in a text. shown and target differ only by an https:// added before www, so a link can't hide its
// destination.
type link struct{ shown, target string }

// linksIn lists the links of a text, in order.
func linksIn(text string) []link {
	if !strings.ContainsAny(text, ":.") {
		return nil
	}
	return slices.DeleteFunc(linkSegments(text), func(l link) bool { return !isSafeLink(l.target) })
}

// isSafeLink allows only web and mailto links. Other schemes can launch arbitrary programs, and an opener would treat a
// target such as -x as a flag.
func isSafeLink(target string) bool {
	scheme, _, _ := strings.Cut(target, ":")
	return slices.Contains([]string{"http", "https", "mailto"}, strings.ToLower(scheme)) && safe.Text(target) == target
}

// uri returns the target percent-encoded as ASCII, which OSC 8 requires.
func (l link) uri() string {
	var b strings.Builder
	for _, c := range []byte(l.target) {
		if c > '~' {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

const (
	linkStart = "\x1b]8;"
	linkEnd   = linkStart + ";\a"

	maxHyperlinkBytes = 2048 // terminals ignore longer ones, and each row repeats the target
)

// asHyperlink wraps styled text in an OSC 8 hyperlink. The ID tells the terminal which rows belong to the same link.
func asHyperlink(painted, target string) string {
	uri := link{target: target}.uri()
	if !isSafeLink(target) || len(uri) > maxHyperlinkBytes {
		return painted
	}
	return ansi.SetHyperlink(uri, fmt.Sprintf("id=%x", crc32.ChecksumIEEE([]byte(uri)))) + painted + linkEnd
}

// addHyperlinks adds hyperlinks to sanitised text that still shows its markup and may contain styles. It consumes every
// segment before a link, because a label or code span may contain the same URL as part of another.
func addHyperlinks(text string) string {
	plain := ansi.Strip(text)
	if !strings.ContainsAny(plain, ":.") {
		return text
	}
	var b strings.Builder
	for _, part := range linkSegments(plain) {
		i := strings.Index(plain, part.shown)
		if i < 0 {
			break
		}
		plain = plain[i+len(part.shown):]
		before, rest := cutStyled(text, i)
		shown, rest := cutStyled(rest, len(part.shown))
		b.WriteString(before + asHyperlink(shown, part.target))
		text = rest
	}
	return b.String() + text
}

// linkSegments returns the segments of text between its markup characters, in order. Only links have a target.
func linkSegments(text string) (parts []link) {
	for _, line := range markup.Parse(text) {
		if line.Kind == markup.Code {
			parts = append(parts, link{shown: line.Marker})
		}
		for _, span := range line.Spans {
			if span.Kind == markup.Label { // a label is followed by its target
				parts = append(parts, link{shown: span.Text}, link{span.Target, span.Target})
			} else {
				parts = append(parts, link{span.Text, span.Target})
			}
		}
	}
	return parts
}

// cutStyled splits text after its first n bytes, not counting escape sequences.
func cutStyled(text string, n int) (before, after string) {
	i := 0
	for n > 0 && i < len(text) {
		if text[i] == '\x1b' {
			i += sequenceSize(text[i:])
		} else {
			i++
			n--
		}
	}
	return text[:i], text[i:]
}

// unclosedLink returns the escape sequence of the hyperlink that is still open at the end of text, or "".
func unclosedLink(text string) string {
	i := strings.LastIndex(text, linkStart)
	if i < 0 || strings.HasPrefix(text[i:], linkEnd) {
		return ""
	}
	return text[i : i+strings.IndexByte(text[i:], '\a')+1]
}

// linksOf returns the distinct links in a message.
func linksOf(e *event.Event) []link {
	text, _ := event.CutFiles(e.Body, e.Files)
	return distinctLinks(linksIn(text))
}

func distinctLinks(links []link) []link {
	seen := map[string]bool{}
	return slices.DeleteFunc(links, func(l link) bool {
		isRepeat := seen[l.target]
		seen[l.target] = true
		return isRepeat
	})
}

func hasLinks(e *event.Event) bool        { return len(linksOf(e)) > 0 }
func hasLinksOrFiles(e *event.Event) bool { return hasFiles(e) || hasLinks(e) }

// runOrChoose runs the action of the only list item, or lets the user choose if there are several.
func (m *model) runOrChoose(title string, items []item) {
	if len(items) == 1 {
		items[0].choose()
		return
	}
	m.showChoiceList(title, items)
}

func (m *model) showChoiceList(title string, items []item) {
	m.pushDialog(&dialog{kind: listDialog, title: title, items: items, height: min(len(items), longListRows)})
}

func (m *model) openLinkOrFile(e event.Event) {
	items := m.originalItems(&e)
	for _, l := range linksOf(&e) {
		items = append(items, item{left: l.shown, choose: func() { m.openLink(l) }})
	}
	for _, f := range e.Files {
		items = append(items,
			item{left: "↓ " + render.FileName(f), right: render.FileSize(f), choose: func() { m.openFile(f) }})
	}
	m.runOrChoose("Open", items)
}

func (m *model) copyLinkOf(e event.Event) {
	var items []item
	for _, l := range linksOf(&e) {
		items = append(items, item{left: l.shown, choose: func() { m.copyToClipboard(l.target) }})
	}
	m.runOrChoose("Copy", items)
}

// minTokenLength is the length from which a word in command output is offered for copying, such as a parley:// link, a
// token or a path.
const minTokenLength = 30

// showLinks lists the visible links, from the bottom up. This is the only way to reach the links in a topic or in
// command output.
func (m *model) showLinks() {
	printed := ansi.Strip(strings.Join(m.output.lines, "\n"))
	links := linksIn(printed)
	for _, p := range m.layout.panes {
		previous := uint64(0)
		for _, r := range slices.Backward(p.inView()) {
			if i, found := p.index(r.seq); found && r.seq != previous {
				links = append(links, linksOf(&p.messages[i].Event)...)
			}
			previous = r.seq
		}
	}
	var items []item
	for word := range strings.FieldsSeq(printed) {
		if len(word) >= minTokenLength && len(linksIn(word)) == 0 {
			items = append(items, item{left: faint("copy ") + word, choose: func() { m.copyToClipboard(word) }})
		}
	}
	for _, l := range distinctLinks(append(links, linksIn(m.main.in.Topic)...)) {
		items = append(items,
			item{left: faint("open ") + l.shown, choose: func() { m.openLink(l) }},
			item{left: faint("copy ") + l.shown, choose: func() { m.copyToClipboard(l.target) }})
	}
	if len(items) == 0 {
		m.flash("No links on the screen.")
		return
	}
	m.showChoiceList("Links", items)
}

// copyToClipboard sets the clipboard through the terminal, so it also works over SSH.
func (m *model) copyToClipboard(text string) {
	m.cmds = append(m.cmds, tea.SetClipboard(text))
	m.flash("Copied, if your terminal supports it.")
}

// openLink opens a link in the browser. If that fails, for example over SSH, it copies the link instead.
func (m *model) openLink(l link) {
	m.flash("Opening " + m.ruler.cut(l.shown, m.width/2))
	m.runAsync(func() error { return m.backend.openLink(l.uri()) }, func(err error) {
		if err != nil {
			m.cmds = append(m.cmds, tea.SetClipboard(l.target))
			m.print("Could not open the link: "+oneLine(problem.From(err).Text),
				"It is copied, if the terminal allows that.")
		}
	})
}

// safeFileExtensions lists the file types that a desktop only displays or plays. Other types may be executed, or
// contain scripts or macros.
var safeFileExtensions = strings.Fields(
	`.png .jpg .jpeg .gif .webp .avif .heic .bmp .tif .tiff .pdf .txt .log .md .json .diff .patch
	.mp3 .m4a .ogg .opus .wav .flac .mp4 .m4v .mov .webm .mkv`)

func (m *model) openFile(f event.File) {
	name := render.FileName(f)
	if ending := strings.ToLower(path.Ext(safename.Sanitize(f.Name))); !slices.Contains(safeFileExtensions, ending) {
		m.print(name + " was not opened, because this type of file can run code. " +
			m.keys.keyName("save-files") + " saves it.")
		return
	}
	m.flash("Opening " + name)
	m.runPendingChange(&pendingChange{description: "open " + name}, func() error {
		return m.backend.openFile(f)
	}, func(err error) {
		if err != nil {
			m.print("Could not open "+name+": "+oneLine(problem.From(err).Text),
				m.keys.keyName("save-files")+" saves it.")
		}
	})
}
