package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file models private replies, notices and public responses, as specified in docs/internals/rules/interactions.md.
// Workloads stay far below the limits in bytes and per bot.

// PrivateItem is a private reply, notice or form.
type PrivateItem struct {
	User, Bot *Account

	time int64
	// content is zero once the item is gone. For a failure, its Text is only the phrase that the real text must contain.
	content versioned[chat.PrivateItem]
	says    []string // what a notice must contain if it becomes a direct message
}

// At returns the item at a log position, or the zero value if it doesn't exist then.
func (p *PrivateItem) At(pos uint64) chat.PrivateItem {
	item := p.content.at(pos)
	return valueIf(p.User.has(pos) && (item.Kind == chat.PrivateNotice || p.Bot.has(pos)), item)
}

// PrivateItems returns the existing items that match, oldest first.
func (m *Model) PrivateItems(matches func(*PrivateItem, chat.PrivateItem) bool) []*PrivateItem {
	return filter(m.privateItems, func(p *PrivateItem) bool { return p.At(Now).ID != 0 && matches(p, p.At(Now)) })
}

// privateItem returns an existing item, or nil.
func (m *Model) privateItem(id uint64) *PrivateItem {
	return firstMatch(m.privateItems, func(p *PrivateItem) bool { return id != 0 && p.At(Now).ID == id })
}

func (m *Model) isShown(p *PrivateItem, pos uint64) bool {
	item := p.At(pos)
	isHidden := item.Kind != chat.PrivateNotice && (p.Bot.suspended.at(pos) || p.User.Blocks(p.Bot, pos))
	if item.ID == 0 || isHidden {
		return false
	}
	return item.Kind == chat.PrivateForm || m.Conversation(item.Conversation).Member(p.User, pos) != nil
}

func (m *Model) listPrivate(a *Account, pos uint64) *replica.PrivateList {
	list := &replica.PrivateList{}
	for _, p := range m.privateItems {
		if p.User == a && m.isShown(p, pos) {
			item := p.At(pos)
			item.BotName = p.Bot.displayedName(pos)
			item.Blocks = chat.Blocks{Buttons: item.Buttons()}.Encode()
			form := item.Form.Decode()
			item.Form = valueIf(item.Form != "",
				chat.Form{Title: form.Title, Submit: form.Submit, Close: form.Close, Fields: form.Fields}.Encode())
			list.Items = append(list.Items, item)
		}
	}
	return list
}

func privateItemsDiffer(got, want []chat.PrivateItem) *difference {
	return listsDifferBy(func(got, want chat.PrivateItem) bool {
		if want.Kind != chat.PrivateReply && want.Text != "" && strings.Contains(got.Text, want.Text) {
			got.Text = want.Text
		}
		return got == want
	}, got, want, formatFields)
}

// comparePrivateItems compares the items that the last entry changed with the real state.
func (m *Model) comparePrivateItems(s *chat.State) {
	for _, a := range m.expected.privateChanged {
		if d := privateItemsDiffer(s.PrivateItems().For(a.UID), m.listPrivate(a, Now).Items); d != nil {
			m.mismatch(ofInteractions, "an entry left an account with the wrong private items", d,
				"entry", m.entryText(m.stamp.Index))
		}
	}
}

// checkPrivatePushes checks that a feed is notified of each entry in the current step that changes its account's items.
func (s *Server) checkPrivatePushes(f *observedFeed) {
	for pos := max(s.appliedBefore, f.grantedAt) + 1; pos <= s.applied && f.Live; pos++ {
		tells := func(p *replica.Push) bool { return p.NotifyChanged && uint64(p.Pos.Index) == pos }
		if e := s.model.entry(pos); e != nil && slices.Contains(e.privateChanged, f.device.Account) && !s.hasPush(f, tells) {
			s.reportFeedViolation(f, "did not notify a device that its account's private items changed", pos, "nothing", "a push")
		}
	}
}

func (m *Model) setItem(p *PrivateItem, item chat.PrivateItem) {
	p.content.set(m.stamp.Index, item)
	m.expected.privateChanged = append(m.expected.privateChanged, p.User)
}

// addItem adds an item, and discards the user's oldest one of the same class if there are too many.
func (m *Model) addItem(p *PrivateItem, item chat.PrivateItem) {
	others := m.PrivateItems(func(other *PrivateItem, o chat.PrivateItem) bool {
		return other.User == p.User && (o.Kind == chat.PrivateForm) == (item.Kind == chat.PrivateForm)
	})
	if len(others) >= m.sizes.PrivateItems {
		m.discardItem(others[0])
	}
	m.setItem(p, item)
	// A notice has the ID of its interaction, so it may be older than other items.
	i := len(m.privateItems)
	for i > 0 && m.privateItems[i-1].content[0].value.ID > item.ID {
		i--
	}
	m.privateItems = slices.Insert(m.privateItems, i, p)
}

// discardItem removes an item without its user's consent, which must not lose an unseen notice.
func (m *Model) discardItem(p *PrivateItem) {
	if item := p.At(Now); item.Kind == chat.PrivateNotice && !item.Seen {
		m.expectNoticeAbout([]*Account{p.User}, p.Bot, p.says...)
	}
	m.setItem(p, chat.PrivateItem{})
}

func (m *Model) discardItems(matches func(*PrivateItem, chat.PrivateItem) bool) {
	for _, p := range m.PrivateItems(matches) {
		m.discardItem(p)
	}
}

// showFailure tells a user about a failed interaction, in place if possible. outcome is the truth about the bot.
func (m *Model) showFailure(in *Interaction, what, outcome string) {
	says := []string{in.Bot.Name, what, outcome}
	if p := m.submittedBy(in); p != nil {
		form := p.At(Now)
		form.State = chat.FormOpen
		form.Text = outcome
		m.setItem(p, form)
	}
	if m.stamp.Level < levelPrivateItems || in.in == nil || in.in.Member(in.User, Now) == nil {
		m.expectNoticeAbout([]*Account{in.User}, in.Bot, says...)
		return
	}
	after := cmp.Or(in.command.Seq, in.in.Last())
	if p := m.privateItem(in.item.ID); p != nil && in.item.Kind == chat.PrivateReply {
		after = p.At(Now).After
	}
	m.addItem(&PrivateItem{User: in.User, Bot: in.Bot, time: in.Time, says: says}, chat.PrivateItem{
		ID: in.ID(), Kind: chat.PrivateNotice, Version: m.stamp.Index, Bot: in.Bot.UID, Date: in.date,
		Conversation: in.in.ID, Thread: in.thread, After: after, Text: outcome, Trigger: in.ID()})
}

func (m *Model) markPrivate(by *Account, c chat.MarkPrivate) chat.Result {
	m.expected.checker = ofInteractions
	p := m.privateItem(c.ID)
	if p == nil || p.User != by {
		return chat.Result{}
	}
	switch item := p.At(Now); {
	case c.Dismiss && item.Form != "":
		return errorResult(m.closeForm(p))
	case c.Dismiss:
		m.setItem(p, chat.PrivateItem{})
	case !item.Seen:
		item.Seen = true
		m.setItem(p, item)
	}
	return chat.Result{}
}

// findRecipient checks that a bot may respond to a user in a conversation or thread.
func (m *Model) findRecipient(uid chat.UID, id chat.ConversationID, thread uint64) (*Account, *Conversation, chat.Code) {
	user := m.Account(uid)
	v := m.Conversation(id)
	switch {
	case user == nil || v == nil, !user.Exists() || user.IsIntegration() || v.Member(user, Now) == nil:
		return nil, nil, chat.NotMember
	case thread != 0 && (thread < v.FirstReadableSeq(user, Now) || thread > v.Last()):
		return nil, nil, chat.NoSuchMessage
	case v.archived.now():
		return nil, nil, chat.NoSuchRoom
	}
	return user, v, valueIf(v.IsDirect() && user.Blocks(v.Partner(user), Now), chat.Blocked)
}

func (m *Model) respond(bot *Account, c chat.Respond) chat.Result {
	m.expected.checker = ofInteractions
	if c.Item != 0 {
		return errorResult(m.replaceReply(bot, c))
	}
	user, v, code := m.findRecipient(c.User, c.In, c.Thread)
	if code == chat.OK && c.Trigger == 0 && v.Member(bot, Now) == nil {
		code = chat.NotMember
	}
	if code = cmp.Or(code, m.validateBody(c.Body)); code != chat.OK {
		return errorResult(code)
	}
	m.observer.RecordMark(coverage.RepliedPrivately)
	m.addItem(&PrivateItem{User: user, Bot: bot, time: m.stamp.Time}, chat.PrivateItem{
		ID: m.stamp.Index, Kind: chat.PrivateReply, Version: m.stamp.Index, Bot: bot.UID, Date: m.stamp.Date,
		Conversation: v.ID, Thread: c.Thread, After: v.Last(), Text: c.Body, Blocks: c.Blocks, Trigger: c.Trigger})
	return chat.Result{}
}

func (m *Model) replaceReply(bot *Account, c chat.Respond) chat.Code {
	p := m.privateItem(c.Item)
	if p == nil || p.Bot != bot || p.At(Now).Kind != chat.PrivateReply {
		return chat.ItemGone
	} else if code := m.validateBody(c.Body); c.Body != "" && code != chat.OK {
		return code
	}
	for _, in := range m.Interactions() {
		if in.item.ID == c.Item && in.withdrawnAt == 0 {
			in.withdrawnAt = m.stamp.Index
		}
	}
	item := p.At(Now)
	item.Version = m.stamp.Index
	item.Text = c.Body
	item.Blocks = c.Blocks
	item.Seen = false
	m.setItem(p, valueIf(c.Body != "", item))
	return chat.OK
}

func (m *Model) respondPublicly(e *Entry, bot *Account, c chat.RespondPublicly) chat.Result {
	m.expected.checker = ofInteractions
	user, v, code := m.findRecipient(c.User, c.In, c.Thread)
	if code != chat.OK || user.Suspended {
		return errorResult(cmp.Or(code, chat.NotMember))
	}
	send := chat.Send{To: v.Name, Body: c.Body, ReplyTo: c.Thread, Placement: valueIf(c.Thread != 0, chat.InThread)}
	if c.EchoOf != 0 {
		in := m.claimedInteraction(bot, c.EchoOf)
		isSame := in != nil && in.User == user && in.in == v && in.thread == c.Thread
		if !isSame || in.command.Command == "" || in.acknowledged {
			return errorResult(chat.InteractionExpired)
		} else if v.IsDirect() {
			send.To = v.Partner(user).Name
		}
		post := m.send
		if c.Thread != 0 {
			post = m.reply
		}
		r := post(e, user, send)
		if r.Code == chat.OK {
			r.Label = m.suspendedRecipients(v)
		}
		return r
	}
	switch {
	case v.IsDirect():
		return errorResult(chat.NotMember)
	case c.Thread == 0 && v.allowsOnlyReplies(user, Now):
		return chat.Result{Code: chat.NotAllowed, Label: "owners-only"}
	case m.validateBody(c.Body) != chat.OK:
		return errorResult(m.validateBody(c.Body))
	}
	post := func() chat.Result {
		m.markIf(v.Member(bot, Now) == nil, coverage.RespondedFromOutside)
		r := m.postToRoom(v, bot, chat.Message{Body: c.Body, ReplyTo: c.Thread, Placement: send.Placement})
		m.countMentions(v, bot, m.expected.message, nil)
		return m.withUnreachedMembers(r)
	}
	if c.Thread == 0 {
		return post()
	}
	return m.replyWith(e, user, bot, send, post)
}
