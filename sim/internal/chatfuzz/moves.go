package chatfuzz

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file generates individual commands and queries. Arguments are usually valid, and occasionally must be rejected.

// randomRound commits a round of random commands. Users read the affected conversations during and after the round.
func (c *fuzzer) randomRound(commands int) {
	for range commands {
		if c.fuzzesErasure && c.oneIn(3) {
			c.addErasureCommand(c.anyUserName())
		} else if c.fuzzesThreads && !c.oneIn(3) {
			c.addThreadCommand(c.anyUserName())
		} else {
			c.addRandomCommand(c.anyUserName())
		}
	}
	for range 3 {
		c.queryAs(c.anyUserName(), c.randomQuery(c.anyUserName()))
	}
	c.commitRound()
	reader := c.anyUserName()
	c.queryAs(reader, replica.ListConversations{})
	c.acknowledge(c.anyUserName())
	if c.oneIn(3) {
		c.reopenFeed(reader)
	}
}

func (c *fuzzer) anyUserName() string { return pick(c, c.names...) }

// twoUsers returns the names of two different users.
func (c *fuzzer) twoUsers() (a, b string) {
	i := c.randIntn(len(c.names))
	return c.names[i], c.names[(i+1+c.randIntn(len(c.names)-1))%len(c.names)]
}

// varyCase occasionally changes the case of one letter of a name.
func (c *fuzzer) varyCase(name string) string {
	b := []byte(name)
	if i := c.randIntn(4 * len(b)); i < len(b) && 'a' <= b[i]|0x20 && b[i]|0x20 <= 'z' {
		b[i] ^= 0x20
	}
	return string(b)
}

// anyName returns a user's name, or occasionally a name that doesn't exist.
func (c *fuzzer) anyName() string {
	if c.oneIn(20) {
		return "nobody"
	}
	return c.varyCase(c.anyUserName())
}

// uniqueText returns a unique text. Half of the texts contain a mention or something that resembles one.
func (c *fuzzer) uniqueText() string {
	text := fmt.Sprint("c", c.nextSerial())
	for c.oneIn(2) && len(text) < 40 {
		form := pick(c, " @%s", " @%s", " @%s.", " (@%s)", " @%s, ", " x@%s", " @%sx", " %s")
		if strings.Contains(form, "x") && !strings.HasSuffix(text, "`") {
			// This form has the same length and is not a mention either, so choosing it doesn't change the run's
			// timing.
			form = "`@%s`"
		}
		if form == " @%s, " {
			// Only a Latin letter counts as part of the preceding name.
			form = [...]string{form, " @%sã", " @%sж"}[int(text[len(text)-1])%3]
		}
		text += fmt.Sprintf(form, c.anyName())
	}
	return text
}

// fillerText returns at least size bytes of text that mention nobody. It starts with names inside links and a code
// block.
func (c *fuzzer) fillerText(size int) string {
	const form = "https://a.example/@%s [@%s](https://a.example/(@%[1]s)) ```\n@%[3]s``` www.a.example/?to=@%[2]s "
	return fmt.Sprintf(form, c.names[0], c.names[1], c.names[2]) + strings.Repeat("x", size)
}

// anyText returns a text that is occasionally empty, invalid, or at or just over the size limit.
func (c *fuzzer) anyText(limit int) string {
	if text := c.uniqueText(); !c.oneIn(12) {
		return text
	}
	long := c.uniqueText() + " " + c.fillerText(limit)
	return pick(c, "", "", c.uniqueText()+"\x00", c.uniqueText()+"\xff", long[:limit], long[:limit+1])
}

// pickConversation usually returns one of the user's recent conversations, and otherwise any recent one. It returns nil
// if there is none.
func (c *fuzzer) pickConversation(name string, direct bool) *chatmodel.Conversation {
	a := c.account(name)
	anyOne := c.oneIn(5)
	var list []*chatmodel.Conversation
	for _, v := range slices.Backward(c.model.Conversations()) {
		if v.IsDirect() != direct {
			continue
		}
		isLive := direct || v.Active(chatmodel.Now)
		if anyOne || (v.Member(a, chatmodel.Now) != nil && (isLive || c.oneIn(3))) {
			if list = append(list, v); len(list) == 6 {
				break
			}
		}
	}
	if len(list) == 0 {
		return nil
	}
	return pick(c, list...)
}

func (c *fuzzer) roomName() string {
	return c.varyCase(pick(c, "#a", "#b", "#c", "#d", "#e", "#f", chat.General))
}

// referTo identifies a conversation by ID or by name. v may be nil.
func (c *fuzzer) referTo(name string, v *chatmodel.Conversation) chat.Where {
	isArchived := v != nil && !v.IsDirect() && !v.Active(chatmodel.Now)
	if v != nil && (c.oneIn(3) || (isArchived && !c.oneIn(4))) {
		return chat.Where{ID: v.ID}
	}
	return chat.Where{Name: c.conversationAddress(name, v)}
}

// anySeq returns a sequence number near the end of a conversation, near where the user joined, or anywhere in it.
func (c *fuzzer) anySeq(name string, v *chatmodel.Conversation) uint64 {
	if v == nil {
		return uint64(c.randIntn(3))
	}
	switch member := v.Member(c.account(name), chatmodel.Now); {
	case member != nil && c.oneIn(4):
		return member.Joined + uint64(c.randIntn(2))
	case c.oneIn(3):
		return uint64(c.randIntn(int(v.Last()) + 2))
	}
	return v.Last() + 1 - min(v.Last(), uint64(c.randIntn(4)))
}

// ownSeq usually returns the sequence number of one of the user's latest messages.
func (c *fuzzer) ownSeq(name string, v *chatmodel.Conversation) uint64 {
	if a := c.account(name); v != nil && a != nil && !c.oneIn(6) {
		for _, msg := range slices.Backward(v.Messages) {
			if msg.Author == a.UID && (!msg.Notice || c.oneIn(4)) && !c.oneIn(3) {
				return msg.Seq
			}
		}
	}
	return c.anySeq(name, v)
}

// addRandomCommand adds a random command from a user to the round, and sometimes a query from an affected user.
func (c *fuzzer) addRandomCommand(name string) {
	v := c.pickConversation(name, c.oneIn(3))
	switch n := c.randIntn(40); {
	case n < 12:
		c.sendAs(name, c.randomSend(name, v))
	case n < 17:
		c.sendAs(name, chat.Edit{In: c.referTo(name, v), Seq: c.ownSeq(name, v), Body: c.anyText(600)})
	case n < 19:
		c.sendAs(name, chat.Unsend{In: c.referTo(name, v), Seq: c.ownSeq(name, v)})
	case n < 23:
		c.sendAs(name, chat.MarkRead{In: c.referTo(name, v), Seq: c.anySeq(name, v), Back: c.oneIn(3)})
	case n < 35:
		v = c.pickConversation(name, c.oneIn(30))
		c.changeRoom(name, v)
	case n < 37:
		c.sendAs(name, pick[chat.Command](c, chat.Block{Name: c.anyName()}, chat.Unblock{Name: c.anyName()},
			chat.Unblock{Name: c.anyName()}))
	case n < 38:
		c.cleanUpRooms(name)
	default:
		c.addAccountCommand(name)
	}
	if c.oneIn(2) {
		c.queryAs(c.pickMemberName(v), c.randomQueryAbout(name, v))
	}
}

// pickMemberName returns a user's name, usually that of a member of v, which may be nil.
func (c *fuzzer) pickMemberName(v *chatmodel.Conversation) string {
	if v == nil || len(v.Members) == 0 || c.oneIn(5) {
		return c.anyUserName()
	}
	return v.Members[len(v.Members)-1-c.randIntn(min(len(v.Members), len(c.names)))].Account.Name
}

func (c *fuzzer) randomSend(name string, v *chatmodel.Conversation) chat.Send {
	cmd := chat.Send{To: c.referTo(name, v).Name, Body: c.anyText(600)}
	if v != nil && !v.IsDirect() {
		cmd.To = c.conversationAddress(name, v)
	} else if cmd.To == "" || c.oneIn(2) {
		cmd.To = c.anyName()
	}
	if c.oneIn(4) {
		cmd.ReplyTo = c.anySeq(name, v)
	}
	// The name may now belong to a different account or room.
	if v != nil && c.oneIn(4) {
		cmd.ToUID = chat.UID(v.ID)
		if v.IsDirect() {
			cmd.ToUID = v.Partner(c.account(name)).UID
		}
	}
	return cmd
}

func (c *fuzzer) changeRoom(name string, v *chatmodel.Conversation) {
	cmd := chat.ChangeRoom{Room: c.referTo(name, v),
		Op: pick(c, chat.CreateRoom, chat.CreateRoom, chat.JoinRoom, chat.JoinRoom, chat.LeaveRoom,
			chat.LeaveRoom, chat.InviteMember, chat.InviteMember, chat.InviteMember, chat.InviteMember,
			chat.RemoveMember, chat.RemoveMember,
			chat.SetMemberRole, chat.SetMemberRole, chat.SetTopic, chat.SetTopic, chat.ArchiveRoom)}
	switch cmd.Op {
	case chat.CreateRoom:
		cmd.Room = (chat.Where{Name: c.roomName()})
		cmd.Private = c.oneIn(2)
		if c.oneIn(10) {
			cmd.Room.Name = c.borderlineName("#")
		}
		if c.oneIn(2) {
			cmd.Topic = c.anyText(512)
		}
	case chat.JoinRoom:
		cmd.Room = pick(c, chat.Where{Name: c.roomName()}, c.referTo(name, c.pickConversation(c.anyUserName(), false)))
	case chat.SetTopic:
		cmd.Topic = c.anyText(512)
	case chat.InviteMember:
		cmd.User = c.anyName()
	case chat.RemoveMember, chat.SetMemberRole:
		cmd.User = c.varyCase(c.pickMemberName(v))
		cmd.Owner = cmd.Op == chat.SetMemberRole && c.oneIn(2)
	}
	c.sendAs(name, cmd)
}

// borderlineName returns a name at the boundary of what is valid.
func (c *fuzzer) borderlineName(prefix string) string {
	long := fmt.Sprintf("n%032d", c.nextSerial())
	return prefix + pick(c, "", "-x", "x y", "x:", "x@", "x[", "x{", "é", "System", "Parley", "parley", long, long[1:])
}

func (c *fuzzer) cleanUpRooms(name string) {
	whose := pick(c, c.anyName(), c.anyName(), "")
	if c.oneIn(2) {
		c.sendAs(name, chat.LeaveRooms{InvitedBy: whose})
	} else {
		c.sendAs(pick(c, name, c.administrator(), c.administrator()), chat.CleanRooms{Name: whose, Deleted: c.oneIn(3)})
	}
}

// addAccountCommand adds a random command about accounts, devices or invites to the round.
func (c *fuzzer) addAccountCommand(name string) {
	admin := pick(c, name, c.names[0], c.names[0])
	switch c.randIntn(12) {
	case 0, 1, 2:
		c.login(name, c.oneIn(2))
	case 3:
		c.sendAs(name, pick[chat.Command](c, chat.Logout{}, chat.Passwd{}, chat.Passwd{CloseOthers: true},
			chat.DeleteAccount{}))
	case 4:
		// Send a command from a device that may be fenced, because another device has taken over.
		if a := c.account(name); a != nil && len(a.Devices) > 0 {
			c.addCommand(Request{Device: pick(c, a.Devices...).ID,
				Command: pick[chat.Command](c, c.randomSend(name, nil), chat.Logout{},
					chat.Login{Name: c.anyName(), Label: c.newDeviceLabel()}, chat.Signup{Name: c.anyName(), Label: c.newDeviceLabel()})})
		}
	case 5, 6:
		c.sendAs(admin, chat.SetRole{Name: c.anyName(), Admin: c.oneIn(2)})
	case 7:
		c.sendAs(admin, pick[chat.Command](c, chat.Suspend{Name: c.anyName()}, chat.Resume{Name: c.anyName()},
			chat.ResetPassword{Name: c.anyName()}))
	case 8:
		c.sendAs(admin, c.newInvite())
	case 9:
		c.signup(pick(c, c.borderlineName(""), c.anyName()), c.someInvite())
	case 10:
		c.sendAs(admin, chat.Set{Name: "login-policy", Value: pick(c, "multi", "exclusive")})
	default:
		c.commitAsOperator(chat.Warn{Topic: pick(c, "disk", "backup"), Text: pick(c, "", c.uniqueText()), Date: int64(c.nextSerial())})
	}
}

func (c *fuzzer) newInvite() chat.CreateInvite {
	const year = 365 * 24 * time.Hour
	cmd := chat.CreateInvite{Hash: chat.InviteHash(TokenOf(c.newDeviceID())), Uses: uint64(1 + c.randIntn(2)),
		LifeNs: int64(pick(c, time.Hour, year)), Admin: c.oneIn(2)}
	switch c.randIntn(12) {
	case 0, 1:
		cmd.Hash = c.someInvite()
	case 2:
		cmd.Uses = pick[uint64](c, 0, 10_000, 10_001)
	case 3:
		cmd.LifeNs = int64(pick(c, 0, 1, year+1))
	}
	return cmd
}

// someInvite returns the hash of one of the two newest invites, or zero.
func (c *fuzzer) someInvite() (hash chat.InviteHash) {
	if !c.oneIn(5) {
		hash, _ = c.model.RecentInvite(c.randIntn)
	}
	return hash
}

// randomQuery returns a random query for a user.
func (c *fuzzer) randomQuery(name string) replica.Query {
	v := c.pickConversation(name, c.oneIn(3))
	if c.fuzzesThreads && c.oneIn(2) { // these queries work at any feature level
		return pick(c, c.threadQuery(name, v, c.pickThreadRoot(name, v)), c.threadQuery(name, v, c.pickThreadRoot(name, v)),
			replica.Query(c.withFilters(c.randomSearch(""))))
	}
	switch c.randIntn(10) {
	case 0:
		return replica.ListRooms{After: pick(c, "", "", c.roomName()), Limit: pick(c, 0, 1, 2)}
	case 1:
		q := replica.ListConversations{Limit: pick(c, 0, 1, 2)}
		if v != nil {
			q.After = v.ID
		}
		return q
	case 2:
		return replica.List{Prefix: pick(c, "", "", "B", "bob."), After: pick(c, "", c.anyName()), Limit: pick(c, 0, 1, 2)}
	case 3:
		return pick[replica.Query](c, replica.Whoami{}, replica.ListBlocked{}, replica.ListInvites{})
	case 4:
		return c.randomSearch("")
	case 5:
		if a, b := c.account(c.anyUserName()), c.account(c.anyUserName()); a != nil && b != nil {
			return replica.History{Members: [2]chat.UID{min(a.UID, b.UID), max(a.UID, b.UID)}, Latest: true, Limit: 4}
		}
	}
	return c.randomQueryAbout(name, v)
}

// randomQueryAbout returns a random query about a conversation, named as the given user would name it. v may be nil.
func (c *fuzzer) randomQueryAbout(name string, v *chatmodel.Conversation) replica.Query {
	in := c.referTo(name, v)
	page := replica.History{With: in.Name, Conversation: in.ID, Limit: pick(c, 0, 1, 3, 3, 6, 6)}
	switch c.randIntn(8) {
	case 0, 1:
		page.Latest = true
	case 2:
		page.After = c.anySeq(name, v) / uint64(1+c.randIntn(2))
	case 3:
		page.Before = c.anySeq(name, v)
	case 4, 5:
		return replica.ListConversations{Only: in}
	case 6:
		return replica.ListMembers{Room: in}
	default:
		if in.ID != 0 {
			in.Name = fmt.Sprint("#any:", in.ID)
		}
		return c.randomSearch(in.Name)
	}
	return page
}

func (c *fuzzer) randomSearch(in string) replica.Search {
	n := c.nextSerial()
	q := replica.Search{Words: fmt.Sprint("w", n), In: in, Limit: pick(c, 2, 8, 8, 0)}
	if n%3 == 0 {
		q.Forgiving = true
		trait := [...]replica.MessageTraits{replica.IsThread, replica.IsThread, replica.HasFile, replica.HasLink, 0}[n%5]
		if n%2 == 0 {
			q.With = trait
		} else {
			q.Without = trait
		}
	}
	if n%4 == 1 {
		q.NotFrom = pick(c, "", c.anyUserName(), c.anyUserName()+"\n"+c.anyUserName())
		q.NotIn = pick(c, "", chat.General, c.anyUserName()+"\n"+chat.General)
		q.Aliases = "alias " + q.Words
		q.ExcludeForms = q.Forgiving
		q.Partial = true
	}
	if v := c.pickConversation(c.anyUserName(), false); v != nil && v.Last() > 0 && c.oneIn(4) {
		q.Before = pick(c, v.Messages...).Index
	}
	return q
}
