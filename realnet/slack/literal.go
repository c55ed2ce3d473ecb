package slack

// In plain text, Slack takes an @ literally. Whether Parley would read it as a mention depends on the finished text
// around it. So during the conversion a NUL follows each such @, and the last step turns these marks into offsets.

import (
	"regexp"
	"strings"
)

const literalAt = "@\x00"

// literal marks each @ of a text in which Slack mentions nobody.
func literal(text string) string { return strings.ReplaceAll(text, "@", literalAt) }

func unmarked(text string) string { return strings.ReplaceAll(text, literalAt, "@") }

var markedUser = regexp.MustCompile(`<@\x00([\pL\pN][\pL\pM\pN._-]*(?:\|[^<>]*)?>)`)

// verbatim is literal for mrkdwn in which only angle brackets mention.
func verbatim(text string) string { return markedUser.ReplaceAllString(literal(text), "<@$1") }

// takeLiterals removes the marks, and returns the offsets of those @ that can begin a name.
func takeLiterals(marked string) (text string, literals []int) {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(marked, literalAt)
		out.WriteString(before)
		if !found {
			return out.String(), literals
		}
		if !isAlphanumeric(lastRune(before)) {
			literals = append(literals, out.Len())
		}
		out.WriteByte('@')
		marked = after
	}
}
