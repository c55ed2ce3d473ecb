package chatmodel

import (
	"fmt"
	"strings"

	"parley/core/chat"
)

// This file models the rule that an edit never changes the meaning of a vote, as specified in
// docs/internals/rules/conversations.md. The model compares the texts themselves, so it detects a leader that attaches
// evidence about an outdated text. It knows only the polls that PollText writes.

// VoteEmoji returns the reactions that vote for the first options of a poll.
func VoteEmoji() []string { return []string{"1\ufe0f\u20e3", "2\u20e3", "3\ufe0f\u20e3"} }

// PollText returns the text of a poll.
func PollText(question string, options ...string) string {
	lines := []string{"Poll: " + question}
	for i, option := range options {
		lines = append(lines, fmt.Sprintf("%d. %s", i+1, option))
	}
	return strings.Join(lines, "\n")
}

// voteMeaning returns the question and the option with index i, or "" if the text has no such option.
func voteMeaning(text string, i int) string {
	lines := strings.Split(text, "\n")
	if !strings.HasPrefix(text, "Poll: ") || i+1 >= len(lines) {
		return ""
	}
	return lines[0] + "\n" + lines[i+1]
}

// validatePollEdit returns the error for an edit that would change what a number reaction means.
func (m *Model) validatePollEdit(e *Entry, msg *Message, body string) chat.Code {
	current := m.copyActivity(e, msg)
	for i, vote := range VoteEmoji() {
		switch {
		case len(current.reactors(vote)) == 0:
		case voteMeaning(msg.At(Now).Body, i) != voteMeaning(body, i):
			return chat.PollHasVotes
		}
	}
	return chat.OK
}
