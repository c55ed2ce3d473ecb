// Package markup parses message formatting: styles, lists, quotes, code, links, names and emoji.
// docs/reference/message-syntax.md documents the syntax. The web app implements the same parser in markup.js, and
// FuzzPageAgrees compares the two.
//
// Parsing has two layers. The outer layer finds the elements that determine who is mentioned: code, links and @names.
// It must agree with core/chat/internal/textscan, so it uses no Unicode tables. The inner layer parses the prose between those
// elements and may use Unicode tables.
//
// Parsing takes linear time, because no scan goes past the point where the next scan of the same kind would start.
package markup

import (
	"regexp"
	"strings"

	"parley/core/chat"
)

// Line is one line of a message, or a whole code block.
type Line struct {
	Kind   Kind   // Text, Quote, Item or Code
	Marker string // an Item's indentation and bullet or number as typed, or a Code block's language
	Spans  []Span
}

// Span is a part of a line. A span with an empty Text takes the place of a delimiter that opened a style.
type Span struct {
	Kind   Kind // Text, Code, Link, Label, Name or Emoji
	Text   string
	Target string // the target of a Link or Label: an http, https or mailto URL
	Style  Style
}

// Kind is the type of a line or span.
type Kind string

// Values of Kind, which are the same as in markup.js.
const (
	Text  Kind = "text"
	Quote Kind = "quote"
	Item  Kind = "item"
	Code  Kind = "code"
	Link  Kind = "link"  // a bare URL
	Label Kind = "label" // the text of [text](url)
	Name  Kind = "name"  // @ada or #ops, whether or not it exists
	Emoji Kind = "emoji" // :wave: or :wave::skin-tone-3:, whether or not it exists
)

// Style is a set of the styles below.
type Style int

// Text styles.
const (
	Bold Style = 1 << iota
	Italic
	Strikethrough
)

type parser struct {
	text          string // the input, with a leading newline so that the first line is not special
	consumed      int    // number of bytes of text that are already in lines
	lines         []Line
	openStyles    map[string]int // the span index of each unclosed style delimiter in the current line
	mentionStarts []int          // indexes of the @ signs that may start a name
}

// Parse returns the lines of a message. A code block splits the line that it interrupts into two lines, which may be
// empty.
func Parse(typed string) []Line { return parse(strings.ReplaceAll(typed, "\r\n", "\n")).lines }

func parse(text string) *parser {
	p := &parser{text: "\n" + text, openStyles: map[string]int{}}
	for at := 1; at < len(p.text); {
		at += p.element(at)
	}
	p.prose(len(p.text))
	return p
}

var (
	labelledLink = regexp.MustCompile(
		`^\[([^\[\]\n]+)\]\(((?:[hH][tT][tT][pP][sS]?://|[mM][aA][iI][lL][tT][oO]:)(?:[^\x00- ()]|\([^\x00- ()]*\))+)\)`,
	)
	language = regexp.MustCompile(`^([\w+-]+)\n(?s:.)`)
)

// element parses the code, link or @name that starts at index at, if there is one, after adding the prose before it. It
// returns the number of bytes to advance.
func (p *parser) element(at int) int {
	rest := p.text[at:]
	before := p.text[at-1]
	switch {
	case rest[0] == '`':
		return p.code(at)
	case rest[0] == '[':
		return p.label(at)
	case isAlphanumeric(before):
	case rest[0] == '@':
		p.mentionStarts = append(p.mentionStarts, at)
		word := nameCharacters(rest[1:])
		if word != "" {
			p.prose(at)
		}
		if word != "" && isAlphanumeric(word[0]) && !chat.ContinuesWord(rest[1+len(word):]) {
			p.add(Name, "@"+strings.TrimRight(word, "._-"))
		}
		return 1 + len(word)
	case schemeLen(rest) > 0 || (hasPrefix(rest, "www.") && !isOneOf(before, "./-")):
		n := 1
		for n < len(rest) && continuesAddress(rest[n-1], rest[n]) {
			n++
		}
		p.links(at, rest[:n])
		return n
	}
	return 1
}

// continuesAddress reports whether c continues a URL whose last byte so far is previous.
func continuesAddress(previous, c byte) bool {
	return c > ' ' && !isOneOf(c, "<>\"`") && (c != '@' || previous < 0x80)
}

// code parses inline code or a code block that starts with backticks. One or two backticks must be closed by the same
// number on the same line. Three or more are closed by three or more anywhere.
func (p *parser) code(at int) int {
	opening := countLeading(p.text[at:], '`')
	rest := p.text[at+opening:]
	end := strings.IndexAny(rest, "`\n")
	if opening >= 3 {
		end = strings.Index(rest, "```")
	}
	closing := countLeading(rest[max(end, 0):], '`')
	if end < 0 || (opening < 3 && closing != opening) {
		return opening
	}
	p.prose(at)
	n := opening + end + closing
	if opening < 3 {
		p.add(Code, rest[:end])
		p.consumed = at + n
		return n
	}
	p.codeBlock(rest[:end])
	p.consumed = at + n + countLeading(p.text[at+n:], ' ')
	return n
}

// codeBlock adds a code block. As in Markdown, its first word is a language only if both fences are on their own lines.
func (p *parser) codeBlock(code string) {
	name := ""
	if m := language.FindStringSubmatch(code); m != nil && strings.HasSuffix(code, "\n") {
		name = m[1]
	}
	p.beginLine(Code, name)
	p.add(Code, strings.TrimSuffix(strings.TrimPrefix(code[len(name):], "\n"), "\n"))
	p.beginLine(Text, "")
}

// label parses [text](url).
func (p *parser) label(at int) int {
	if end := strings.IndexAny(p.text[at+1:], "[]\n"); end <= 0 || !strings.HasPrefix(p.text[at+1+end:], "](") {
		return 1
	}
	m := labelledLink.FindStringSubmatch(p.text[at:])
	switch {
	case m == nil:
		return 1
	case isLink(m[2]):
		p.prose(at)
		p.add(Label, m[1]).Target = m[2]
		p.consumed = at + len(m[0])
	default:
		p.links(at, m[0])
	}
	return len(m[0])
}

// links adds the links in piece, which starts at index start. A link can end before piece does, as in
// "https://a.example/x).", and the remainder is prose.
func (p *parser) links(start int, piece string) {
	p.prose(start)
	for i := 0; i < len(piece); i++ {
		www := i == 0 && hasPrefix(piece, "www.")
		if !www && (schemeLen(piece[i:]) == 0 || isAlphanumeric(p.text[start+i-1])) {
			continue
		}
		link := linkAt(piece[i:])
		if link == "" {
			continue
		}
		p.prose(start + i)
		if _, italic := p.openStyles["_"]; italic {
			link = strings.TrimSuffix(link, "_")
		}
		span := p.add(Link, link)
		span.Target = link
		if www {
			span.Target = "https://" + link
		}
		i += len(link) - 1
	}
}

func (p *parser) beginLine(kind Kind, marker string) {
	p.lines = append(p.lines, Line{Kind: kind, Marker: marker})
	clear(p.openStyles)
}

func (p *parser) line() *Line { return &p.lines[len(p.lines)-1] }

// add consumes the next bytes of the input as a span with the given text. It returns nil if text is empty.
func (p *parser) add(kind Kind, text string) *Span {
	if text == "" {
		return nil
	}
	l := p.line()
	l.Spans = append(l.Spans, Span{Kind: kind, Text: text})
	p.consumed += len(text)
	return &l.Spans[len(l.Spans)-1]
}

// countLeading returns the number of consecutive bytes c at the start of s.
func countLeading(s string, c byte) (n int) {
	for n < len(s) && s[n] == c {
		n++
	}
	return n
}

// nameCharacters returns the longest prefix of s that consists of characters allowed in a name.
func nameCharacters(s string) string {
	n := 0
	for n < len(s) && (isAlphanumeric(s[n]) || isOneOf(s[n], "._-")) {
		n++
	}
	return s[:n]
}

func isAlphanumeric(c byte) bool { return ('0' <= c && c <= '9') || ('a' <= c|0x20 && c|0x20 <= 'z') }

func isOneOf(c byte, list string) bool { return strings.IndexByte(list, c) >= 0 }

// hasPrefix is like strings.HasPrefix, but ignores the case of ASCII letters.
func hasPrefix(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}
