package chatfuzz

import (
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// tryCustomEmoji triggers the custom emoji errors that need no upload. Other workloads and the file jobs cover the
// rest.
func (c *fuzzer) tryCustomEmoji(name string) {
	c.commitAsOperator(chat.Set{Name: "add-emoji", Value: pick(c, "members", "members", "admins")})
	emoji := pick(c, "e1", "é", "", "E1", "a b", strings.Repeat("e", 100+c.randIntn(2)))
	c.sendAs(name, chat.AddEmoji{Name: emoji, File: 1}, chat.AddEmoji{Name: "e1", File: 1}, chat.RemoveEmoji{Name: emoji})
	c.queryAs(pick(c, name, c.anyUserName()), replica.ListEmoji{Only: pick(c, "", emoji)})
	c.commitRound()
}

// commandUsingFile returns the command that uses a pending file: AddEmoji if it was uploaded as an emoji, and the given
// command if not.
func commandUsingFile(file chat.File, otherwise chat.Command) chat.Command {
	if strings.HasSuffix(file.Type, chatmodel.ForEmoji) {
		return chat.AddEmoji{Name: file.Name, File: file.ID}
	}
	return otherwise
}
