package chatmodel

import (
	"slices"
	"strings"

	"parley/core/chat"
)

// This file models keywords, as specified in docs/internals/rules/notifications.md. It knows only the scripts and the
// links that workloads use.

// hasKeywordIn reports whether a text contains one of the account's current keywords, outside its links.
func (m *Model) hasKeywordIn(a *Account, text string) bool {
	keywords := a.notifySettings.now().Keywords
	if keywords == "" {
		return false
	}
	if m.Level() >= levelKeywordSpellings {
		keywords = plainSpellings.Replace(keywords)
		text = plainSpellings.Replace(visibleWords(text))
	}
	return slices.ContainsFunc(strings.Split(keywords, ","), func(keyword string) bool {
		return strings.Contains(normalizeWords(text), normalizeWords(keyword))
	})
}

// plainSpellings maps the spellings that workloads use to the plain ones.
var plainSpellings = strings.NewReplacer("’", "'", "\u00a0", " ", "u\u0308", "ü", "ＤＥＰＬＯＹ", "deploy", "、", ",", "*", "")

// visibleWords removes the lines that name attachments, and the www. addresses.
func visibleWords(text string) string {
	text, _, _ = strings.Cut("\n"+text, "\n[file: ")
	isAddress := func(part string) bool { return strings.HasPrefix(part, "www.") }
	return strings.Join(slices.DeleteFunc(strings.Split(text, " "), isAddress), " ")
}

// normalizeWords returns a text in lower case and without links, with a line break on both sides of each word and of
// each other character.
func normalizeWords(text string) string {
	parts := strings.Split(strings.ReplaceAll(lowerASCII(text), "Ü", "ü"), " ")
	parts = slices.DeleteFunc(parts, func(part string) bool { return strings.HasPrefix(part, "https://") })
	var spaced strings.Builder
	for _, r := range strings.Join(parts, " ") {
		if isLatin(r) || strings.ContainsRune(alphanumeric, r) {
			spaced.WriteRune(r)
		} else {
			spaced.WriteString("\n" + string(r) + "\n")
		}
	}
	return strings.ReplaceAll("\n"+spaced.String()+"\n", "\n\n", "\n")
}

// validateKeywords knows the invalid lists that workloads send: too many keywords, too long a one, and an empty one.
func validateKeywords(list string) chat.Result {
	words := valueIf(list != "", strings.Split(list, ","))
	isBad := len(words) > 20 || slices.ContainsFunc(words, func(word string) bool { return word == "" || len(word) > 40 })
	return valueIf(isBad, chat.Result{Code: chat.BadNotifySetting, Label: "keywords"})
}
