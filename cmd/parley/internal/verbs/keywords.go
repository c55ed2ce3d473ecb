package verbs

import (
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
	"parley/internal/terminal/safe"
)

// This file implements the keywords verb, which is one of the account-wide notification settings (see pause.go).

const keywordsHelp = `Show, add or remove your keywords. A message that contains one of them, in a room
that you are in, counts as a mention of you. You can have up to 20. Pass "off"
to remove them all.

A keyword matches whole words and ignores case. To add a phrase, separate the
keywords with commas, as in: add on call, outage`

func parseKeywords(words []string) (settingChange, error) {
	c := settingChange{part: chat.NotifyKeywords}
	if len(words) == 0 {
		return c, nil
	}
	action := words[0]
	named := typedKeywords(words[1:])
	isChange := (action == "add" || action == "remove") && len(named) > 0
	if !isChange && (action != "off" || len(words) > 1) {
		return c, verbUsageError("keywords", "expected add WORD…, remove WORD… or off, not %.40q", strings.Join(words, " "))
	}
	c.set = func(n *chat.NotifySettings, _ time.Time, _ func(string) string) error {
		var list []string
		if isChange {
			list = cleanKeywords(strings.FieldsFunc(n.Keywords, chat.IsKeywordComma))
		}
		for _, word := range named {
			isSame := func(own string) bool { return chat.SameKeyword(own, word) }
			switch isKnown := slices.ContainsFunc(list, isSame); {
			case action == "add" && !isKnown:
				list = append(list, word)
			case action == "remove" && !isKnown:
				return verbUsageError("keywords", "%.40q is not one of your keywords", word)
			case action == "remove":
				list = slices.DeleteFunc(list, isSame)
			}
		}
		n.Keywords = strings.Join(list, ",")
		if err := chat.CheckKeywords(n.Keywords); err != nil {
			return verbUsageError("keywords", "%v", err)
		}
		return nil
	}
	return c, nil
}

// typedKeywords splits arguments at their commas, or else takes each argument as one keyword.
func typedKeywords(words []string) []string {
	text := strings.Join(words, " ")
	if !strings.ContainsFunc(text, chat.IsKeywordComma) {
		return cleanKeywords(words)
	}
	if !strings.Contains(text, ",") {
		text = joinArguments(words)
	}
	return cleanKeywords(strings.FieldsFunc(text, chat.IsKeywordComma))
}

// joinArguments joins arguments with spaces, which makes phrases of them. Chinese and Japanese phrases have no spaces, so
// it puts a comma between two arguments in those scripts.
func joinArguments(words []string) (text string) {
	isUnspaced := func(r rune) bool { return r == 'ー' || unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana) }
	for _, word := range words {
		last, _ := utf8.DecodeLastRuneInString(text)
		if first, _ := utf8.DecodeRuneInString(word); isUnspaced(last) && isUnspaced(first) {
			text += ","
		}
		text += " " + word
	}
	return text
}

// cleanKeywords removes the invisible characters and extra spaces that come with pasted text, as the web app does.
func cleanKeywords(words []string) (list []string) {
	isInvisible := func(r rune) bool {
		return unicode.Is(unicode.Bidi_Control, r) || strings.ContainsRune("\u00ad\u200b\u2060\ufeff", r)
	}
	for _, word := range words {
		word = strings.Join(strings.FieldsFunc(word, isInvisible), "")
		if word = strings.Join(strings.Fields(word), " "); word != "" {
			list = append(list, word)
		}
	}
	return list
}

func keywordsSentence(keywords []string) string {
	if len(keywords) == 0 {
		return "You have no keywords."
	}
	return "Your keywords: " + safe.Text(strings.Join(keywords, ", "))
}
