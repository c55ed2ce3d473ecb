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
		if c.erasing && c.oneIn(3) {
			c.erasureMove(c.somebody())
		} else if c.conversational && !c.oneIn(3) {
			c.threadMove(c.somebody())
		} else {
			c.randomMove(c.somebody())
		}
	}
	for range 3 {
		c.ask(c.somebody(), c.query(c.somebody()))
	}
	c.commit()
	reader := c.somebody()
	c.ask(reader, replica.ListConversations{})
	c.acknowledge(c.somebody())
	if c.oneIn(3) {
		c.reopenFeed(reader)
	}
}

func (c *fuzzer) somebody() string { return pick(c, c.names...) }

// twoUsers returns the names of two different users.
func (c *fuzzer) twoUsers() (a, b string) {
	i := c.upTo(len(c.names))
	return c.names[i], c.names[(i+1+c.upTo(len(c.names)-1))%len(c.names)]
}

// varyCase occasionally changes the case of one letter of a name.
func (c *fuzzer) varyCase(name string) string {
	b := []byte(name)
	if i := c.upTo(4 * len(b)); i < len(b) && 'a' <= b[i]|0x20 && b[i]|0x20 <= 'z' {
		b[i] ^= 0x20
	}
	return string(b)
}

// anyName returns a user's name, or occasionally a name that doesn't exist.
func (c *fuzzer) anyName() string {
	if c.oneIn(20) {
		return "nobody"
	}
	return c.varyCase(c.somebody())
}

// text returns a unique text. Half of the texts contain a mention or something that resembles one.
func (c *fuzzer) text() string {
	text := fmt.Sprint("c", c.next())
	for c.oneIn(2) && len(text) < 40 {
		form := pick(c, " @%s", " @%s", " @%s.", " (@%s)", " @%s, ", " x@%s", " @%sx", " %s")
		if strings.Contains(form, "x") && !strings.HasSuffix(text, "`") {
			// This form has the same length and is not a mention either, so a seed's schedule doesn't depend on it.
			form = "`@%s`"
		}
		if form == " @%s, " {
			// Only a Latin letter continues a name.
			form = [...]string{form, " @%sã", " @%sж"}[int(text[len(text)-1])%3]
		}
		text += fmt.Sprintf(form, c.anyName())
	}
	return text
}

// filler returns at least size bytes of text that mention nobody. It starts with names inside links and a code block.
func (c *fuzzer) filler(size int) string {
	const form = "https://a.example/@%s [@%s](https://a.example/(@%[1]s)) ```\n@%[3]s``` www.a.example/?to=@%[2]s "
	return fmt.Sprintf(form, c.names[0], c.names[1], c.names[2]) + strings.Repeat("x", size)
}

// anyText returns a text that is occasionally empty, invalid, or at or just over the size limit.
func (c *fuzzer) anyText(limit int) string {
	if text := c.text(); !c.oneIn(12) {
		return text
	}
	long := c.text() + " " + c.filler(limit)
	return pick(c, "", "", c.text()+"\x00", c.text()+"\xff", long[:limit], long[:limit+1])
}

// conversation usually returns one of the user's recent conversations, and otherwise any recent one. It returns nil if
// there is none.
func (c *fuzzer) conversation(name string, direct bool) *chatmodel.Conversation {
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

// where identifies a conversation by ID or by name. v may be nil.
func (c *fuzzer) where(name string, v *chatmodel.Conversation) chat.Where {
	isArchived := v != nil && !v.IsDirect() && !v.Active(chatmodel.Now)
	if v != nil && (c.oneIn(3) || (isArchived && !c.oneIn(4))) {
		return chat.Where{ID: v.ID}
	}
	return chat.Where{Name: c.conversationAddress(name, v)}
}

// anySeq returns a sequence number near the end of a conversation, near where the user joined, or anywhere in it.
func (c *fuzzer) anySeq(name string, v *chatmodel.Conversation) uint64 {
	if v == nil {
		return uint64(c.upTo(3))
	}
	switch member := v.Member(c.account(name), chatmodel.Now); {
	case member != nil && c.oneIn(4):
		return member.Joined + uint64(c.upTo(2))
	case c.oneIn(3):
		return uint64(c.upTo(int(v.Last()) + 2))
	}
	return v.Last() + 1 - min(v.Last(), uint64(c.upTo(4)))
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

// randomMove adds a random command from a user to the round, and sometimes a query from an affected user.
func (c *fuzzer) randomMove(name string) {
	v := c.conversation(name, c.oneIn(3))
	switch n := c.upTo(40); {
	case n < 12:
		c.do(name, c.send(name, v))
	case n < 17:
		c.do(name, chat.Edit{In: c.where(name, v), Seq: c.ownSeq(name, v), Body: c.anyText(600)})
	case n < 19:
		c.do(name, chat.Unsend{In: c.where(name, v), Seq: c.ownSeq(name, v)})
	case n < 23:
		c.do(name, chat.MarkRead{In: c.where(name, v), Seq: c.anySeq(name, v), Back: c.oneIn(3)})
	case n < 35:
		v = c.conversation(name, c.oneIn(30))
		c.changeRoom(name, v)
	case n < 37:
		c.do(name, pick[chat.Command](c, chat.Block{Name: c.anyName()}, chat.Unblock{Name: c.anyName()},
			chat.Unblock{Name: c.anyName()}))
	case n < 38:
		c.clean(name)
	default:
		c.accountMove(name)
	}
	if c.oneIn(2) {
		c.ask(c.memberOf(v), c.queryOf(name, v))
	}
}

// memberOf returns a user's name, usually that of a member of v, which may be nil.
func (c *fuzzer) memberOf(v *chatmodel.Conversation) string {
	if v == nil || len(v.Members) == 0 || c.oneIn(5) {
		return c.somebody()
	}
	return v.Members[len(v.Members)-1-c.upTo(min(len(v.Members), len(c.names)))].Account.Name
}

func (c *fuzzer) send(name string, v *chatmodel.Conversation) chat.Send {
	cmd := chat.Send{To: c.where(name, v).Name, Body: c.anyText(600)}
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
	cmd := chat.ChangeRoom{Room: c.where(name, v),
		Op: pick(c, chat.CreateRoom, chat.CreateRoom, chat.JoinRoom, chat.JoinRoom, chat.LeaveRoom,
			chat.LeaveRoom, chat.InviteMember, chat.InviteMember, chat.InviteMember, chat.InviteMember,
			chat.RemoveMember, chat.RemoveMember,
			chat.SetMemberRole, chat.SetMemberRole, chat.SetTopic, chat.SetTopic, chat.ArchiveRoom)}
	switch cmd.Op {
	case chat.CreateRoom:
		cmd.Room = (chat.Where{Name: c.roomName()})
		cmd.Private = c.oneIn(2)
		if c.oneIn(10) {
			cmd.Room.Name = c.oddName("#")
		}
		if c.oneIn(2) {
			cmd.Topic = c.anyText(512)
		}
	case chat.JoinRoom:
		cmd.Room = pick(c, chat.Where{Name: c.roomName()}, c.where(name, c.conversation(c.somebody(), false)))
	case chat.SetTopic:
		cmd.Topic = c.anyText(512)
	case chat.InviteMember:
		cmd.User = c.anyName()
	case chat.RemoveMember, chat.SetMemberRole:
		cmd.User = c.varyCase(c.memberOf(v))
		cmd.Owner = cmd.Op == chat.SetMemberRole && c.oneIn(2)
	}
	c.do(name, cmd)
}

// oddName returns a name at the boundary of what is valid.
func (c *fuzzer) oddName(prefix string) string {
	long := fmt.Sprintf("n%032d", c.next())
	return prefix + pick(c, "", "-x", "x y", "x:", "x@", "x[", "x{", "é", "System", "Parley", "parley", long, long[1:])
}

func (c *fuzzer) clean(name string) {
	whose := pick(c, c.anyName(), c.anyName(), "")
	if c.oneIn(2) {
		c.do(name, chat.LeaveRooms{InvitedBy: whose})
	} else {
		c.do(pick(c, name, c.administrator(), c.administrator()), chat.CleanRooms{Name: whose, Deleted: c.oneIn(3)})
	}
}

// accountMove adds a random command about accounts, devices or invites to the round.
func (c *fuzzer) accountMove(name string) {
	admin := pick(c, name, c.names[0], c.names[0])
	switch c.upTo(12) {
	case 0, 1, 2:
		c.login(name, c.oneIn(2))
	case 3:
		c.do(name, pick[chat.Command](c, chat.Logout{}, chat.Passwd{}, chat.Passwd{CloseOthers: true},
			chat.DeleteAccount{}))
	case 4:
		// Send a command from a device that may be fenced, because another device has taken over.
		if a := c.account(name); a != nil && len(a.Devices) > 0 {
			c.order(Request{Device: pick(c, a.Devices...).ID,
				Command: pick[chat.Command](c, c.send(name, nil), chat.Logout{},
					chat.Login{Name: c.anyName(), Label: c.label()}, chat.Signup{Name: c.anyName(), Label: c.label()})})
		}
	case 5, 6:
		c.do(admin, chat.SetRole{Name: c.anyName(), Admin: c.oneIn(2)})
	case 7:
		c.do(admin, pick[chat.Command](c, chat.Suspend{Name: c.anyName()}, chat.Resume{Name: c.anyName()},
			chat.ResetPassword{Name: c.anyName()}))
	case 8:
		c.do(admin, c.newInvite())
	case 9:
		c.signup(pick(c, c.oddName(""), c.anyName()), c.someInvite())
	case 10:
		c.do(admin, chat.Set{Name: "login-policy", Value: pick(c, "multi", "exclusive")})
	default:
		c.commitAsOperator(chat.Warn{Topic: pick(c, "disk", "backup"), Text: pick(c, "", c.text()), Date: int64(c.next())})
	}
}

func (c *fuzzer) newInvite() chat.CreateInvite {
	const year = 365 * 24 * time.Hour
	cmd := chat.CreateInvite{Hash: chat.InviteHash(TokenOf(c.newDeviceID())), Uses: uint64(1 + c.upTo(2)),
		LifeNs: int64(pick(c, time.Hour, year)), Admin: c.oneIn(2)}
	switch c.upTo(12) {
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
		hash, _ = c.model.RecentInvite(c.upTo)
	}
	return hash
}

// query returns a random query for a user.
func (c *fuzzer) query(name string) replica.Query {
	v := c.conversation(name, c.oneIn(3))
	if c.conversational && c.oneIn(2) { // these queries work at any feature level
		return pick(c, c.threadQuery(name, v, c.pickRoot(name, v)), c.threadQuery(name, v, c.pickRoot(name, v)),
			replica.Query(c.withFilters(c.search(""))))
	}
	switch c.upTo(10) {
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
		return c.search("")
	case 5:
		if a, b := c.account(c.somebody()), c.account(c.somebody()); a != nil && b != nil {
			return replica.History{Members: [2]chat.UID{min(a.UID, b.UID), max(a.UID, b.UID)}, Latest: true, Limit: 4}
		}
	}
	return c.queryOf(name, v)
}

// queryOf returns a random query about a conversation, named as the given user would name it. v may be nil.
func (c *fuzzer) queryOf(name string, v *chatmodel.Conversation) replica.Query {
	in := c.where(name, v)
	page := replica.History{With: in.Name, Conversation: in.ID, Limit: pick(c, 0, 1, 3, 3, 6, 6)}
	switch c.upTo(8) {
	case 0, 1:
		page.Latest = true
	case 2:
		page.After = c.anySeq(name, v) / uint64(1+c.upTo(2))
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
		return c.search(in.Name)
	}
	return page
}

func (c *fuzzer) search(in string) replica.Search {
	n := c.next()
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
		q.NotFrom = pick(c, "", c.somebody(), c.somebody()+"\n"+c.somebody())
		q.NotIn = pick(c, "", chat.General, c.somebody()+"\n"+chat.General)
		q.Aliases = "alias " + q.Words
		q.ExcludeForms = q.Forgiving
		q.Partial = true
	}
	if v := c.conversation(c.somebody(), false); v != nil && v.Last() > 0 && c.oneIn(4) {
		q.Before = pick(c, v.Messages...).Index
	}
	return q
}
