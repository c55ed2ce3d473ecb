package chat

import (
	"strings"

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

// Bots and webhooks can send text in which an @ is meant literally. EscapeMentions replaces it with a full-width ＠,
// but only where it would mention someone, so that a command such as "npm install @acme/widgets" can still be copied.
// Servers do this before the text enters the log.

// EscapeMentions keeps text that is meant literally from mentioning anyone, and truncates it to "most" bytes like TruncateText.
// literals holds the ascending offsets of the @ signs to check. Each is replaced with a full-width ＠ if mentions
// reports that the name after it would notify someone.
func EscapeMentions(text string, literals []int, most int, mentions func(name string) bool) string {
	for { // Repeat, because ＠ is longer than @, and truncating can shorten a name or break a code span or link.
		text, literals = escapeMentionsOnce(TruncateText(text, most), literals, mentions)
		if len(text) <= most {
			return text
		}
	}
}

// escapeMentionsOnce replaces each literal @ that would mention someone with a full-width ＠, parsing text like
// mentionedNames. It also returns the new offsets of the literals that it did not escape. It ignores what follows a
// name, because @adaé mentions ada below feature level 9.
func escapeMentionsOnce(text string, literals []int, mentions func(string) bool) (_ string, kept []int) {
	var out strings.Builder
	at := 0
	done := 0
	for _, literal := range literals {
		if literal >= len(text) {
			break
		}
		for at < literal {
			at += max(textscan.MentionLength(text, at), textscan.CodeOrLinkLength(text, at, mentionSyntax(NewestLevel)), 1)
		}
		reaches := false
		if at == literal {
			for name := range mentionedNames(text[at:at+textscan.MentionLength(text, at)], NewestLevel) {
				reaches = reaches || mentions(name)
			}
		}
		if reaches {
			out.WriteString(text[done:at] + "＠")
			done = at + 1
			at++
		} else {
			kept = append(kept, out.Len()+literal-done)
		}
	}
	return out.String() + text[done:], kept
}

// Mentionable returns a predicate that reports whether @name would notify anyone, in a message that the bot or webhook
// with this token hash sends to the given destination. The predicate does not access the state, so any goroutine may
// call it.
func (s *State) Mentionable(hash InviteHash, to string) func(name string) bool {
	r := s.rooms.find(Where{Name: to})
	keys := map[string]bool{}
	if p := s.bots.withToken(hash); p != nil && p.room != 0 {
		r = s.rooms.byID(p.room)
	}
	if r != nil {
		for _, m := range r.members {
			keys[m.account.key] = true
		}
	} else { // a direct conversation or a new group DM
		for name := range strings.SplitSeq(to, ",") {
			keys[chars.Fold(name)] = true
		}
	}
	for g := range s.userGroups.each {
		keys[g.key] = true
	}
	hasMembers := r != nil || IsGroup(to)
	return func(name string) bool {
		return keys[chars.Fold(name)] || (hasMembers && MentionScopeOf("@"+name) != ScopeNamed)
	}
}
