package storage

import (
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/shell"
)

// This file describes, for the operator, the revocations and erasures that happened after a backup was taken.

// describeChange describes the access that a change revokes or the data that it erases, and how to lift a restriction.
func describeChange(c chat.PostBackupChange, server cli.ServerDir) string {
	if c.Kind.IsErasure() {
		return describeErasure(c)
	}
	text := cli.OneLine(c.Text)
	for _, r := range c.Remedies {
		words := make([]string, len(r.Command))
		for i, word := range r.Command {
			words[i] = shell.Word(word)
		}
		command := strings.Join(words, " ")
		if r.Command[0] == "parleyd" {
			command = server.Command(command)
		}
		text += cli.Either(len(c.Remedies) == 1, ". ", "\n    ") + r.Purpose + ":  " + cli.OneLine(command)
	}
	return text
}

func describeErasure(c chat.PostBackupChange) string {
	switch c.Kind {
	case chat.PostBackupRevisions:
		return "the earlier text of " + overview.Count(c.Count, "deleted or edited message")
	case chat.PostBackupExpiry:
		return overview.Count(c.Count, "message") + " past a changed retention period"
	case chat.PostBackupRoomDeletion:
		return "the room " + cli.OneLine(c.Name) + ", with " + overview.Count(c.Count, "message")
	case chat.PostBackupDeletion:
		return "the account " + c.Name + ", which was deleted without its messages"
	}
	return "the account " + c.Name + ", with its messages"
}
