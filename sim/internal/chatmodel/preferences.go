package chatmodel

import (
	"slices"
	"strings"

	"parley/core/chat"
)

// This file models an account's preferences (chat.Choice), as specified in docs/internals/rules/conversations.md.

func (a *Account) preferencesAt(pos uint64) []chat.Choice {
	if list := a.preferences.at(pos); list != nil {
		return *list
	}
	return nil
}

func (m *Model) setPreference(by *Account, c chat.SetChoice) chat.Result {
	if c.Key == "" || len(c.Key) > 48 || len(c.Value) > 32 ||
		strings.ContainsFunc(c.Key+c.Value, func(r rune) bool { return r < ' ' || r > '~' }) {
		return errorResult(chat.BadChoice)
	}
	list := slices.Clone(by.preferencesAt(Now))
	if i := slices.IndexFunc(list, func(old chat.Choice) bool { return old.Key == c.Key }); i >= 0 {
		list[i].Value = c.Value
	} else if c.Value != "" && len(list) >= m.sizes.Choices {
		return errorResult(chat.TooManyChoices)
	} else {
		list = append(list, chat.Choice(c))
	}
	by.preferences.set(m.stamp.Index, new(slices.DeleteFunc(list, func(c chat.Choice) bool { return c.Value == "" })))
	// Feeds learn of the change in the same way as for notification settings.
	m.push.used = true
	return chat.Result{}
}
