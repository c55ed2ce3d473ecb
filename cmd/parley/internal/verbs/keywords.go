package verbs

import (
	"slices"
	"strings"
	"time"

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
			list = chat.SplitKeywords(n.Keywords)
		}
		for _, word := range named {
			switch i := slices.IndexFunc(list, func(own string) bool { return strings.EqualFold(own, word) }); {
			case action == "add" && i < 0:
				list = append(list, word)
			case action == "remove" && i < 0:
				return verbUsageError("keywords", "%.40q is not one of your keywords", word)
			case action == "remove":
				list = slices.Delete(list, i, i+1)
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
func typedKeywords(words []string) (list []string) {
	if text := strings.Join(words, " "); strings.Contains(text, ",") {
		words = strings.Split(text, ",")
	}
	for _, word := range words {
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
