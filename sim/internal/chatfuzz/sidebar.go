package chatfuzz

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// arrangeSidebar changes a user's sidebar sections, and sometimes refers to another user's sections.
func (c *fuzzer) arrangeSidebar(name string) {
	section := func() chat.SectionID {
		if a := c.account(pick(c, name, name, name, c.somebody())); a != nil {
			return pick(c, a.Sidebar(chatmodel.Now)...).ID
		}
		return 0
	}
	c.reopenFeed(name)
	for range 8 {
		c.do(name, chat.ChangeSidebar{Op: chat.SidebarOp(max(1, c.upTo(8))), Section: section(), Name: c.profileLine(80),
			Before: pick(c, 0, section(), section()), Conversation: chat.ConversationID(c.upTo(4))})
		c.ask(pick(c, name, name, c.somebody()), replica.ListChoices{})
		c.commit()
	}
	c.do(name, chat.ChangeSidebar{Op: chat.MoveToSection, Section: section()}) // without a conversation
	c.set("call-url", pick(c, "", "https://meet.example.com/{id}", "http://meet.example.com/{id}"))
}
