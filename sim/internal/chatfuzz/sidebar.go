package chatfuzz

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// arrangeSidebar changes a user's sidebar sections, and sometimes refers to another user's sections.
func (c *fuzzer) arrangeSidebar(name string) {
	section := func() chat.SectionID {
		if a := c.account(pick(c, name, name, name, c.anyUserName())); a != nil {
			return pick(c, a.Sidebar(chatmodel.Now)...).ID
		}
		return 0
	}
	c.reopenFeed(name)
	for range 8 {
		c.sendAs(name, chat.ChangeSidebar{Op: chat.SidebarOp(max(1, c.randIntn(8))), Section: section(),
			Name:   c.randomProfileValue(80),
			Before: pick(c, 0, section(), section()), Conversation: chat.ConversationID(c.randIntn(4))})
		c.queryAs(pick(c, name, name, c.anyUserName()), replica.ListChoices{})
		c.commitRound()
	}
	c.sendAs(name, chat.ChangeSidebar{Op: chat.MoveToSection, Section: section()}) // without a conversation
	c.changeSettings("call-url", pick(c, "", "https://meet.example.com/{id}", "http://meet.example.com/{id}"))
}
