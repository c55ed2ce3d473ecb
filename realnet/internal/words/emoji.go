package words

import (
	"regexp"
	"strings"

	"parley/realnet/emoji"
)

// People see 🎉 where a text has :tada:. Such a text is indexed twice, as it is typed and as it is shown. A query is
// taken as it is shown.

var (
	emojiRun  = regexp.MustCompile(`(?::[a-z0-9_+-]+:)+`)
	emojiCode = regexp.MustCompile(`:[^:]+:(?::skin-tone-[2-6]:)?`)
)

// namedEmoji lists the emoji that a text has by their names. As in messages, 12:100:5 and a::b::c have none.
func namedEmoji(text string) (list []term) {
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

// withEmoji replaces the names of emoji.
func withEmoji(text string) string {
	shown := ""
	end := 0
	for _, e := range namedEmoji(text) {
		shown += text[end:e.Start] + e.text
		end = e.End
	}
	return shown + text[end:]
}

// shownWords gives the words of a text with each emoji in the place of its name. It gives nil if the text names none.
func shownWords(text string, typed []term) (shown []term) {
	named := namedEmoji(text)
	if named == nil {
		return nil
	}
	for _, e := range named {
		for ; len(typed) > 0 && typed[0].Start < e.End; typed = typed[1:] {
			if typed[0].Start < e.Start {
				shown = append(shown, typed[0])
			}
		}
		parts := scan(e.text)
		for _, w := range append(parts.words, parts.trademarks...) {
			shown = append(shown, term{w.text, e.Span})
		}
	}
	return append(shown, typed...)
}
