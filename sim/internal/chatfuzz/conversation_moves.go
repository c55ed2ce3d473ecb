package chatfuzz

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file generates the individual commands and queries of docs/internals/rules/conversations.md.

// addThreadCommand adds a random command about threads, reactions, room configuration, group DMs, profiles or guests to
// the round.
func (c *fuzzer) addThreadCommand(name string) {
	v := c.pickConversation(name, c.oneIn(4))
	root := c.pickThreadRoot(name, v)
	switch n := c.randIntn(20); {
	case n < 12:
		c.sendAs(name, c.activityCommand(name, v, root))
	case n < 15:
		c.sendAs(name, c.randomRoomConfiguration(name, c.pickConversation(name, c.oneIn(30))))
	case n < 17:
		c.sendAs(name, chat.Send{To: c.groupDMName(c.names[:2+c.randIntn(len(c.names)-1)]...), Body: c.anyText(600),
			ReplyTo: pick[uint64](c, 0, 0, 0, 1)})
	case n < 19:
		c.sendAs(name, chat.SetProfile{Parts: chat.ProfileParts(c.randIntn(8)), DisplayName: c.randomProfileValue(80),
			Title:  c.randomProfileValue(80),
			Status: c.randomProfileValue(140)})
	default:
		c.sendAs(c.names[0], chat.SetRole{Name: c.anyName(), Admin: c.oneIn(6), Guest: true})
	}
	if c.oneIn(2) {
		reader := c.pickMemberName(v)
		c.queryAs(reader, c.threadQuery(reader, v, root))
	}
}

// pickThreadRoot returns a message's sequence number, usually of a message that already has a reaction, pin, reply or
// follower.
func (c *fuzzer) pickThreadRoot(name string, v *chatmodel.Conversation) uint64 {
	if v != nil && !c.oneIn(3) {
		for _, msg := range slices.Backward(v.Messages) {
			if msg.HasActivity() && !c.oneIn(3) {
				return msg.Seq
			}
		}
	}
	return c.anySeq(name, v)
}

// markThread returns a command that sets the user's read marker in a thread. A third of them move the marker back.
func (c *fuzzer) markThread(in chat.Where, root, seq uint64) chat.MarkThread {
	return chat.MarkThread{In: in, Root: root, Seq: seq, Back: (root+seq)%3 == 0}
}

// activityCommand returns a random command that may change a message's reactions, pin or thread.
func (c *fuzzer) activityCommand(name string, v *chatmodel.Conversation, seq uint64) chat.Command {
	switch n, in := c.randIntn(12), c.referTo(name, v); {
	case n < 4:
		return chat.React{In: in, Seq: seq, Emoji: c.randomEmoji(), Remove: c.oneIn(3)}
	case n < 6:
		return chat.Pin{In: in, Seq: seq, Remove: c.oneIn(3)}
	case n < 7:
		return chat.Follow{In: in, Seq: seq, Stop: c.oneIn(2)}
	case n < 8:
		return c.markThread(in, seq, c.anySeq(name, v))
	}
	cmd := c.randomReply(c.conversationAddress(name, v), seq)
	if c.oneIn(8) {
		cmd.Body = c.anyText(600)
		cmd.ToUID = pick[chat.UID](c, 0, 1)
	}
	return cmd
}

func (c *fuzzer) randomReply(to string, root uint64) chat.Send {
	return chat.Send{To: to, Body: c.uniqueText(), ReplyTo: root,
		Placement: pick(c, chat.InThread, chat.InThread, chat.InThread, chat.InBoth)}
}

// randomEmoji returns a random emoji, which is occasionally invalid.
func (c *fuzzer) randomEmoji() string {
	if c.oneIn(12) {
		return pick(c, "", "x", ":tada:", "👍👍", "1", "\ufe0f", "👍\xff", strings.Repeat("👩\u200d", 9)+"💻")
	}
	return pick(c, chatmodel.Emoji()[:pick(c, 2, 4, len(chatmodel.Emoji()))]...)
}

// randomProfileValue returns a random value for a profile field. Occasionally it is at the length limit or invalid.
func (c *fuzzer) randomProfileValue(limit int) string {
	if c.oneIn(6) {
		return pick(c, strings.Repeat("ü", limit), strings.Repeat("ü", limit+1), " x", "\u200dx", "x\ny",
			"x\u202ey", "x\x1b", "x\xff")
	}
	return pick(c, "", "Zoë Müller", "李", "👩\u200d💻 busy", fmt.Sprint("p", c.nextSerial()))
}

// groupDMName joins names in random order and case, occasionally adding a duplicate or unknown name.
func (c *fuzzer) groupDMName(names ...string) string {
	var list []string
	for _, name := range names {
		list = slices.Insert(list, c.randIntn(len(list)+1), c.varyCase(name))
	}
	if c.oneIn(10) {
		list = append(list, pick(c, c.anyName(), list[0], ""))
	}
	return strings.Join(list, ",")
}

// conversationAddress returns a name for a conversation, which may be nil. It may be a former room name, or a group
// DM's members in a different order.
func (c *fuzzer) conversationAddress(name string, v *chatmodel.Conversation) string {
	switch {
	case v == nil:
		return pick(c, c.roomName(), c.anyName())
	case v.IsDirect():
		return c.varyCase(v.Partner(c.account(name)).Name)
	case v.IsGroup() && !c.oneIn(3):
		return c.groupDMName(slices.DeleteFunc(strings.Split(v.Name, ","), func(other string) bool {
			return chat.Key(other) == chat.Key(name)
		})...)
	}
	if old := v.OldNames(chatmodel.Now); len(old) > 0 && c.oneIn(2) {
		return c.varyCase(pick(c, old...))
	}
	return c.varyCase(v.Name)
}

// randomRoomConfiguration returns a random command that renames or unarchives a room, frees a name or changes history sharing.
func (c *fuzzer) randomRoomConfiguration(name string, v *chatmodel.Conversation) chat.ConfigureRoom {
	cmd := chat.ConfigureRoom{Room: c.referTo(name, v), Op: pick(c, chat.RenameRoom, chat.RenameRoom, chat.FreeRoomName,
		chat.UnarchiveRoom, chat.ShareHistory, chat.HideHistory)}
	switch {
	case v != nil && !v.IsDirect() && !v.Active(chatmodel.Now) && !c.oneIn(4):
		cmd.Op = chat.UnarchiveRoom
	case cmd.Op == chat.FreeRoomName:
		cmd.Name = c.conversationAddress(name, pick(c, v, v, c.pickConversation(name, false)))
	case cmd.Op == chat.RenameRoom:
		cmd.Name = pick(c, c.roomName(), c.roomName(), c.conversationAddress(name, v), c.borderlineName("#"),
			c.unicodeName())
	}
	return cmd
}

// unicodeName returns a room name at the boundary of what is valid.
func (c *fuzzer) unicodeName() string {
	long := fmt.Sprintf("%s%06d", strings.Repeat("ä", 75), c.nextSerial())
	return "#" + pick(c, "ärger", "日本", "🎉", "a\u200bb", "a\u00a0b", "a\u202eb", "a\xffb", "a,b,c",
		long, long[len("ä"):])
}

// threadQuery returns a random query: a history or thread page, a message list, a typing indicator or a list of users.
func (c *fuzzer) threadQuery(name string, v *chatmodel.Conversation, root uint64) replica.Query {
	in := c.referTo(name, v)
	page := replica.History{With: in.Name, Conversation: in.ID, Limit: pick(c, 0, 1, 2, 3, 6)}
	switch c.randIntn(12) {
	case 0, 1, 2:
		return c.listQuery(pick(c, replica.Mentions, replica.FollowedThreads, replica.Pins), in, v)
	case 3:
		return replica.Typing{In: in, Root: pick(c, 0, root)}
	case 4:
		return pick[replica.Query](c, replica.ListConversations{Groups: true},
			replica.ListPeople{Only: c.groupDMName(c.names...), Limit: pick(c, 0, 2)},
			replica.ListPeople{After: pick(c, "", c.anyName()), Limit: pick(c, 0, 1, 2)})
	case 5, 6, 7:
		page.Root = root
		page.WithoutReplies = c.oneIn(8)
	case 8, 9, 10:
		page.WithoutReplies = true
	}
	switch c.randIntn(4) {
	case 0:
		page.Latest = true
	case 1:
		page.After = c.anySeq(name, v) / uint64(1+c.randIntn(2))
	case 2:
		page.Before = c.anySeq(name, v)
	}
	return page
}

// listQuery returns a query for the first page of a message list, or for the page before a random message.
func (c *fuzzer) listQuery(kind replica.ListKind, in chat.Where, v *chatmodel.Conversation) replica.ListMessages {
	q := replica.ListMessages{Kind: kind, In: in, Limit: pick(c, 0, 1, 2)}
	q.Unread = kind == replica.FollowedThreads && c.commandsLeft%2 == 0
	if v != nil && v.Last() > 0 && c.oneIn(3) {
		if msg := pick(c, v.Messages...); kind == replica.Pins {
			q.Before = msg.Seq
		} else {
			q.Before = msg.Index
		}
	}
	return q
}

// withFilters randomly adds an author filter to a search, and date filters that fall exactly on a message.
func (c *fuzzer) withFilters(q replica.Search) replica.Search {
	if c.oneIn(2) {
		q.From = c.anyName()
	}
	if v := c.pickConversation(c.anyUserName(), false); v != nil && v.Last() > 0 {
		q.Since = pick(c, 0, 0, pick(c, v.Messages...).Date)
		q.Until = pick(c, 0, 0, pick(c, v.Messages...).Date)
	}
	return q
}
