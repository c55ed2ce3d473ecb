package crowd

import (
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// askForEmoji meets the refusals of custom emoji that need no upload. Workloads and the jobs on files have the rest.
func (c *crowd) askForEmoji(name string) {
	if c.model.Level() < chat.Everyday {
		return
	}
	c.operate(chat.Set{Name: "add-emoji", Value: pick(c, "members", "members", "admins")})
	emoji := pick(c, "e1", "é", "", "E1", "a b", strings.Repeat("e", 100+c.upTo(2)))
	c.do(name, chat.AddEmoji{Name: emoji, File: 1}, chat.AddEmoji{Name: "e1", File: 1}, chat.RemoveEmoji{Name: emoji})
	c.ask(pick(c, name, c.somebody()), replica.ListEmoji{Only: pick(c, "", emoji)})
	c.commit()
}

// nameFile is the command that keeps a waiting file: AddEmoji if it was uploaded for that, or else the given one.
func nameFile(file chat.File, otherwise chat.Command) chat.Command {
	if strings.HasSuffix(file.Type, chatmodel.ForEmoji) {
		return chat.AddEmoji{Name: file.Name, File: file.ID}
	}
	return otherwise
}
