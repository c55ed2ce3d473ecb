package searchtext

import (
	"regexp"
	"strings"

	"parley/realnet/emoji"
)

// Users see 🎉 where a message contains the shortcode :tada:. Such a message is indexed twice, as typed and as
// displayed. A query is always converted to its displayed form.

var (
	emojiRun  = regexp.MustCompile(`(?::[a-z0-9_+-]+:)+`)
	emojiCode = regexp.MustCompile(`:[^:]+:(?::skin-tone-[2-6]:)?`)
)

// findShortcodes returns the emoji that text contains as shortcodes. As in message rendering, 12:100:5 and a::b::c
// contain none.
func findShortcodes(text string) (list []term) {
	touches := func(i int) bool {
		if i < 0 || i >= len(text) {
			return false
		}
		return ('0' <= text[i] && text[i] <= ':') || ('a' <= text[i]|' ' && text[i]|' ' <= 'z')
	}
	if strings.Count(text, ":") < 2 {
		return nil
	}
	for _, run := range emojiRun.FindAllStringIndex(text, -1) {
		if touches(run[0]-1) || touches(run[1]) {
			continue
		}
		for _, at := range emojiCode.FindAllStringIndex(text[run[0]:run[1]], -1) {
			span := Span{run[0] + at[0], run[0] + at[1]}
			if shown := emoji.Typed(text[span.Start:span.End]); shown[0] != ':' {
				list = append(list, term{shown, span})
			}
		}
	}
	return list
}

// expandShortcodes replaces the emoji shortcodes in text with the emoji themselves.
func expandShortcodes(text string) string {
	var shown strings.Builder
	end := 0
	for _, e := range findShortcodes(text) {
		shown.WriteString(text[end:e.Start] + e.text)
		end = e.End
	}
	return shown.String() + text[end:]
}

// displayedWords returns the words of text with each shortcode replaced by its emoji, or nil if text has no shortcodes.
func displayedWords(text string, typed []term) (shown []term) {
	named := findShortcodes(text)
	if named == nil {
		return nil
	}
	for _, e := range named {
		for ; len(typed) > 0 && typed[0].Start < e.End; typed = typed[1:] {
			if typed[0].Start < e.Start {
				shown = append(shown, typed[0])
			}
		}
		parts := tokenize(e.text)
		for _, w := range append(parts.words, parts.trademarks...) {
			shown = append(shown, term{w.text, e.Span})
		}
	}
	return append(shown, typed...)
}
