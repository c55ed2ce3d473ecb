package markup

// This file is the inner layer of the parser, which handles lines, styles, emoji and #rooms.

import (
	"regexp"
	"strings"
)

// prose parses the input up to index end, which must contain no code, links or @names.
func (p *parser) prose(end int) {
	start := p.consumed
	s := p.text[start:end]
	for i := 0; i < len(s); {
		mark := markAt(s, i)
		if mark == "" {
			i++
			continue
		}
		p.add(Text, p.text[p.consumed:start+i])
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
	p.add(Text, p.text[p.consumed:end])
}

var (
	itemMarker = regexp.MustCompile(`^\n *(?:[-*•]|\d{1,2}\.) `)
	emojiRun   = regexp.MustCompile(`^(?::[\p{Ll}\p{Lm}\p{Lo}\p{M}\p{N}_+'-]+:)+`)
	roomName   = regexp.MustCompile(`^#(?:\p{N}[\p{N}._-]*)?\p{L}[\p{L}\p{M}\p{N}._-]*`)
	oneEmoji   = regexp.MustCompile(`:[^:]+:(?::skin-tone-[2-6]:)?`)
)

// markAt returns the markup token at s[i], or "" if there is none.
func markAt(s string, i int) string {
	rest := s[i:]
	inWord := func(at int, also string) bool {
		return 0 <= at && at < len(s) && (isAlphanumeric(s[at]) || isOneOf(s[at], also))
	}
	switch c := rest[0]; {
	case c == '\n':
		return lineStart(rest)
	case c == ':' && !inWord(i-1, ":"): // no emoji in 12:30:45 or std::thread::spawn
		if names := emojiRun.FindString(rest); !inWord(i+len(names), ":") {
			return names
		}
	case c == '#' && !inWord(i-1, "&/"): // roomName also excludes #123
		return strings.TrimRight(roomName.FindString(rest), "._-")
	case isOneOf(c, "*_~"):
		return rest[:countLeading(rest, c)]
	}
	return ""
}

// lineStart returns the newline at the start of s, together with any quote or list marker after it. ">= 3", ">5" and
// ">_<" are not quotes.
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
	p.consumed += len(start)
	switch {
	case start == "\n":
		p.beginLine(Text, "")
	case start[1] == '>':
		p.beginLine(Quote, "")
	default:
		p.beginLine(Item, start[1:len(start)-1])
	}
}

// styles maps delimiters to styles. It omits "__", so that __init__ is left unchanged.
var styles = map[string]Style{"*": Bold, "**": Bold, "***": Bold | Italic, "_": Italic, "~": Strikethrough, "~~": Strikethrough}

// style handles a run of *, _ or ~. It closes the style that the same delimiter last opened in this line, or else may
// open a new one.
func (p *parser) style(mark string) {
	before := p.text[:p.consumed]
	after := p.text[p.consumed+len(mark):]
	spans := p.line().Spans
	if first, open := p.openStyles[mark]; open && canCloseStyle(before, mark, after) {
		spans[first].Text = ""
		for i := first; i < len(spans); i++ {
			spans[i].Style |= styles[mark]
		}
		delete(p.openStyles, mark)
		p.consumed += len(mark)
		return
	}
	if styles[mark] != 0 && canOpenStyle(before, mark, after) {
		p.openStyles[mark] = len(spans)
	}
	p.add(Text, mark)
}
