package chat

import (
	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/textscan"
)

// Mentions reports whether a body mentions an account name, under the rules of the newest feature level.
func Mentions(body, name string) bool { return mentionsAt(NewestLevel, body, name) }

func mentionsAt(level uint8, body, name string) bool {
	for other := range mentionedNames(body, level) {
		if chars.Fold(other) == chars.Fold(name) {
			return true
		}
	}
	return false
}

// mentionedNames iterates over the names that a body mentions at a feature level. See textscan.Mentions.
func mentionedNames(body string, level uint8) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		textscan.Mentions(body, mentionSyntax(level))(func(_ int, name string) bool { return yield(name) })
	}
}

func mentionSyntax(level uint8) textscan.Syntax {
	return textscan.Syntax{SkipsCode: level >= levelMentionsSkipCode, WholeWords: level >= levelWholeWordMentions}
}

// ContinuesWord reports whether text begins with a Latin letter, an accent or a digit, so that a name directly before it
// is not a mention. Clients use it to highlight the same names as the server.
func ContinuesWord(text string) bool { return textscan.ContinuesWord(text) }
