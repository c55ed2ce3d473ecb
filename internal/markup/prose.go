package markup

// The inner layer: lines, styles, emoji and #rooms.

import (
	"regexp"
	"strings"
)

// prose adds the text up to end, which has no pieces.
func (p *parser) prose(end int) {
	start := p.done
	s := p.text[start:end]
	for i := 0; i < len(s); {
		mark := markAt(s, i)
		if mark == "" {
			i++
			continue
		}
		p.add(Text, p.text[p.done:start+i])
		switch mark[0] {
		case '\n':
			p.newLine(mark)
		case ':':
			for _, name := range oneEmoji.FindAllString(mark, -1) {
				p.add(Emoji, name)
			}
		case '#':
			p.add(Name, mark)
		default:
			p.style(mark)
		}
		i += len(mark)
	}
	p.add(Text, p.text[p.done:end])
}

var (
	itemMarker = regexp.MustCompile(`^\n *(?:[-*•]|\d{1,2}\.) `)
	emojiRun   = regexp.MustCompile(`^(?::[\p{Ll}\p{Lm}\p{Lo}\p{M}\p{N}_+'-]+:)+`)
	roomName   = regexp.MustCompile(`^#(?:\p{N}[\p{N}._-]*)?\p{L}[\p{L}\p{M}\p{N}._-]*`)
	oneEmoji   = regexp.MustCompile(`:[^:]+:(?::skin-tone-[2-6]:)?`)
)

// markAt gives what has a meaning at s[i], or "".
func markAt(s string, i int) string {
	rest := s[i:]
	inWord := func(at int, also string) bool {
		return 0 <= at && at < len(s) && (isAlphanumeric(s[at]) || isOneOf(s[at], also))
	}
	switch c := rest[0]; {
	case c == '\n':
		return lineStart(rest)
	case c == ':' && !inWord(i-1, ":"): // not in 12:30:45 or std::thread::spawn
		if names := emojiRun.FindString(rest); !inWord(i+len(names), ":") {
			return names
		}
	case c == '#' && !inWord(i-1, "&/"): // nor is #123 a room
		return strings.TrimRight(roomName.FindString(rest), "._-")
	case isOneOf(c, "*_~"):
		return rest[:run(rest, c)]
	}
	return ""
}

// lineStart gives a newline with the marker of a quote or an item behind it. ">= 3", ">5" and ">_<" are no quotes.
func lineStart(s string) string {
	switch {
	case strings.HasPrefix(s, "\n> "):
		return "\n> "
	case strings.HasPrefix(s, "\n>") && (len(s) == 2 || !isOneOf(s[2], "=>_.<:0123456789-")):
		return "\n>"
	}
	return s[:max(len(itemMarker.FindString(s)), 1)]
}

func (p *parser) newLine(start string) {
	p.done += len(start)
	switch {
	case start == "\n":
		p.begin(Text, "")
	case start[1] == '>':
		p.begin(Quote, "")
	default:
		p.begin(Item, start[1:len(start)-1])
	}
}

// styles has no "__", so __init__ stays.
var styles = map[string]Style{"*": Bold, "**": Bold, "***": Bold | Italic, "_": Italic, "~": Struck, "~~": Struck}

// style takes a run of *, _ or ~. It closes the style that the same mark opened last in this line, or may open one.
func (p *parser) style(mark string) {
	before := p.text[:p.done]
	after := p.text[p.done+len(mark):]
	spans := p.line().Spans
	if first, open := p.open[mark]; open && closes(before, mark, after) {
		spans[first].Text = ""
		for i := first; i < len(spans); i++ {
			spans[i].Style |= styles[mark]
		}
		delete(p.open, mark)
		p.done += len(mark)
		return
	}
	if styles[mark] != 0 && opens(before, mark, after) {
		p.open[mark] = len(spans)
	}
	p.add(Text, mark)
}
