package render

// This file renders message markup for a terminal. All user-supplied text passes through safe.Text, and the only escape
// sequences added are for text attributes.

import (
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/safe"
	"parley/internal/text/markup"
	"parley/realnet/emoji"
)

// These are SGR attribute codes. Each ends in a semicolon so that they can be concatenated.
const (
	boldText   = "1;"
	faintText  = "2;"
	italicText = "3;"
	struckText = "2;9;" // also faint, for terminals without strikethrough
	codeText   = "36;"
	linkText   = "4;"
	nameText   = "35;"
)

// Text renders a message body for display after a line's prefix.
func (p Painter) Text(body string) string { return p.text(body, false) }

// A Linker receives a link's styled text and its target, and returns the text to display instead.
type Linker func(painted, target string) string

// LinkedText is like Text, but passes each link through link. If the painter does not render markup, link is never
// called.
func (p Painter) LinkedText(body string, link Linker) string { return p.linkedText(body, false, link) }

func (p Painter) text(body string, stressed bool) string {
	return p.linkedText(body, stressed, func(painted, _ string) string { return painted })
}

func (p Painter) linkedText(body string, stressed bool, link Linker) string {
	if !p.formats {
		if stressed {
			return p.bold(safe.Text(body))
		}
		return safe.Text(body)
	}
	var rows []string
	lines := markup.Parse(body)
	for i, l := range lines {
		besideCode := (i > 0 && lines[i-1].Kind == markup.Code) || (i+1 < len(lines) && lines[i+1].Kind == markup.Code)
		switch {
		case l.Kind == markup.Code:
			rows = append(rows, codeRows(l)...)
		case l.Kind != markup.Text || len(l.Spans) > 0 || !besideCode:
			rows = append(rows, linePrefix(l)+paintSpans(l.Spans, stressed, link))
		}
	}
	if first := lines[0]; len(rows) > 1 &&
		(first.Kind != markup.Text || (len(first.Spans) == 0 && lines[1].Kind == markup.Code)) {
		return safe.Continuation + strings.Join(rows, safe.Continuation) // start on a new row, aligned with the rest
	}
	return strings.Join(rows, safe.Continuation)
}

// codeRows renders a code block. It draws no border, so that the code can be copied.
func codeRows(l markup.Line) (rows []string) {
	if l.Marker != "" {
		rows = append(rows, "  "+paint(faintText, l.Marker))
	}
	for _, span := range l.Spans {
		for row := range strings.SplitSeq(span.Text, "\n") {
			rows = append(rows, "  "+paint(codeText, row))
		}
	}
	return rows
}

func linePrefix(l markup.Line) string {
	switch l.Kind {
	case markup.Quote:
		return "│ "
	case markup.Item:
		return strings.NewReplacer("-", "•", "*", "•").Replace(l.Marker) + " "
	}
	return ""
}

func paintSpans(spans []markup.Span, stressed bool, link Linker) string {
	var b strings.Builder
	for _, span := range spans {
		style := ""
		if stressed || span.Style&markup.Bold != 0 {
			style += boldText
		}
		if span.Style&markup.Italic != 0 {
			style += italicText
		}
		if span.Style&markup.Strikethrough != 0 {
			style += struckText
		}
		switch span.Kind {
		case markup.Code:
			b.WriteString(paint(style+codeText, span.Text))
		case markup.Link:
			b.WriteString(link(paint(style+linkText, span.Text), span.Target))
		case markup.Label:
			b.WriteString(paint(style, span.Text+" (") + link(paint(style+linkText, span.Target), span.Target) +
				paint(style, ")"))
		case markup.Name:
			b.WriteString(paint(style+nameText, span.Text))
		case markup.Emoji:
			b.WriteString(paint(style, emoji.Typed(span.Text)))
		default:
			b.WriteString(paint(style, span.Text))
		}
	}
	return b.String()
}

func paint(attributes, text string) string {
	if attributes == "" || text == "" {
		return safe.Text(text)
	}
	return "\x1b[" + strings.TrimSuffix(attributes, ";") + "m" + safe.Text(text) + "\x1b[0m"
}

// Excerpt strips the markup from a message body, for use in a quote.
func (p Painter) Excerpt(body string) string {
	body = chat.CopyOf(body)
	if !p.formats {
		return body
	}
	var b strings.Builder
	for _, l := range markup.Parse(body) {
		b.WriteString(l.Plain(emoji.Typed))
		b.WriteByte(' ')
	}
	return b.String()
}
