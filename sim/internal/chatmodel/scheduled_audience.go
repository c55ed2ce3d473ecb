package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models the audience rule of docs/internals/rules/later.md: when a scheduled item is due, either everyone
// whom it addresses is alerted as their settings allow, or someone responsible is notified of the reason.
//
// The model decides whom an item addresses from the user groups that its author meant, whatever they are called now.
// Each of those users must either be mentioned in core's own outcome, or be explained by an expectedNotice. The servers
// must send each expectedNotice within the deadlines of the "later" checker.

// expectedNotice is a line that the servers must send to a user in a notice.
type expectedNotice struct {
	recipient *Account
	// item is the scheduled message or reminder that the line reports on. For a bot's or webhook's post, it is a
	// placeholder.
	item    *ScheduledItem
	phrases []string // what the line must contain
	entry   uint64   // the entry that made the notice due
	// joinedRoom, if set, is a room whose members must be told that the account has joined. The account itself is not
	// told.
	joinedRoom *Conversation
}

func (d *expectedNotice) matches(line string) bool {
	return !slices.ContainsFunc(d.phrases, func(words string) bool { return !strings.Contains(line, words) })
}

// missedMentionNotice is the last notice that a bot's or webhook's post failed to alert someone. It is kept to suppress
// duplicates.
type missedMentionNotice struct {
	text string
	time int64
}

func (m *Model) expectNotice(to []*Account, about *ScheduledItem, says ...string) {
	for _, a := range to {
		m.scheduler.notices = append(m.scheduler.notices,
			&expectedNotice{recipient: a, item: about, phrases: says, entry: m.stamp.Index})
		m.scheduler.hadNotices = true
	}
}

func (m *Model) dropNotices(to *Account) {
	m.scheduler.notices = filter(m.scheduler.notices, func(d *expectedNotice) bool { return d.recipient != to })
}

// UsesScheduler reports whether the leader has ever had a scheduled item or a notice to process.
func (m *Model) UsesScheduler() bool { return len(m.scheduler.items) > 0 || m.scheduler.hadNotices }

// takeNotices removes and returns the lines that the account's next notice must contain. They come in log order,
// but those of one entry may come in any order, so it takes the order from the notice's actual lines.
func (m *Model) takeNotices(a *Account, lines []string) []*expectedNotice {
	own := filter(m.scheduler.notices, func(d *expectedNotice) bool { return d.recipient == a })
	n := min(len(own), linesInNotice)
	for i, line := range lines[max(len(lines)-n, 0):] {
		fits := func(d *expectedNotice) bool { return d.entry == own[i].entry && d.matches(line) }
		if j := i + slices.IndexFunc(own[i:], fits); j > i {
			own[i], own[j] = own[j], own[i]
		}
	}
	own = own[:n]
	m.scheduler.notices = filter(m.scheduler.notices, func(d *expectedNotice) bool { return !slices.Contains(own, d) })
	return own
}

// checkNoticeLines checks that a notice ends with one matching line for each expectedNotice.
func (m *Model) checkNoticeLines(debts []*expectedNotice, lines []string) {
	for i, d := range debts {
		line := lines[max(len(lines)-len(debts)+i, 0)]
		if !d.matches(line) {
			m.mismatch(ofLater, "a notice does not report what happened to an unattended scheduled item",
				textDifference(fmt.Sprintf("%q", line), fmt.Sprintf("a line with %q", d.phrases)),
				"entry", m.entryText(m.stamp.Index), "item", m.ItemText(d.item))
		}
	}
}

// compareNotices checks that core intends to notify exactly the users who are due a notice.
func (m *Model) compareNotices(s *chat.State) {
	var want []chat.UID
	about := m.NextDueItem(0)
	for _, a := range valueIf(about != nil, m.accounts) {
		hasUntold := firstMatch(m.scheduler.items, func(it *ScheduledItem) bool {
			return it.Author == a && it.exists() && it.pendingNotice != ""
		})
		if hasUntold != nil ||
			firstMatch(m.scheduler.notices, func(d *expectedNotice) bool { return d.recipient == a }) != nil {
			want = append(want, a.UID)
		}
	}
	got := s.Schedules().Untold()
	if slices.Equal(got, want) {
		return
	}
	why := ""
	if d := firstMatch(m.scheduler.notices,
		func(d *expectedNotice) bool { return !slices.Contains(got, d.recipient.UID) }); d != nil {
		why = fmt.Sprintf("%s must read %q about %s", m.accountText(d.recipient.UID), d.phrases, m.ItemText(d.item))
	}
	m.fail(ofLater, "the wrong people are due to be notified about scheduled items",
		"entry", m.entryText(m.stamp.Index), "got", fmt.Sprint(got), "expected", fmt.Sprint(want), "because", why)
}

func (a *Account) isActiveMember() bool {
	return a.Exists() && !a.Suspended && !a.Guest() && !a.IsIntegration()
}

// usersResponsibleFor returns the users to notify about what an account schedules or posts.
func usersResponsibleFor(a *Account) []*Account {
	if !a.IsIntegration() {
		return []*Account{a}
	}
	holder := a.integration.TokenIssuer()
	if holder == nil || !holder.isActiveMember() {
		return nil
	}
	return valueIf(a.integration.Room == nil || a.integration.Room.readableBy(holder, Now), []*Account{holder})
}

// responsibleIn is usersResponsibleFor for a message that was posted in a conversation.
func (m *Model) responsibleIn(v *Conversation, author *Account) []*Account {
	if list := usersResponsibleFor(author); list != nil || v.IsDirect() {
		return list
	}
	return m.notifiedManagers(v, nil)
}

// notifiedManagers returns the first ten users who manage a room, without except.
func (m *Model) notifiedManagers(v *Conversation, except *Account) []*Account {
	all := filter(m.accounts, func(a *Account) bool { return a != except && a.isActiveMember() && v.ManagedBy(a, Now) })
	return all[:min(len(all), 10)]
}

// groupsNamed lists the user groups that a text mentions now.
func (m *Model) groupsNamed(text string) []*UserGroup {
	names := m.mentionNamesIn(text)
	return filter(m.UserGroups(Now), func(g *UserGroup) bool { return slices.Contains(names, lowerASCII(g.Name())) })
}

// ignoredGroups lists the user groups that a text mentions after it has reached the limit.
func (m *Model) ignoredGroups(text string) []*UserGroup {
	var list []*UserGroup
	for _, name := range m.mentionNamesIn(text) {
		if g := m.userGroup(name); g != nil && !slices.Contains(list, g) {
			list = append(list, g)
		}
	}
	return list[min(len(list), m.sizes.MentionedUserGroups):]
}

// MentionsUserGroup reports whether the item's author mentioned the user group g, and g still exists.
func (it *ScheduledItem) MentionsUserGroup(g *UserGroup) bool {
	return g.has(Now) && slices.Contains(it.groups, g)
}

// explainUnalerted checks that the entry's message alerts the given users and group members. It returns the reasons why
// some are not alerted, as far as the author may know them.
func (m *Model) explainUnalerted(groups []*UserGroup, people []*Account, got *chat.Outcome) (why []string) {
	v := m.Conversation(m.expected.message.Conversation)
	author := m.Account(m.expected.message.Author)
	ignored := m.ignoredGroups(m.expected.message.Body)
	if len(ignored) > 0 {
		why = append(why, fmt.Sprintf("only the first %d user groups count", m.sizes.MentionedUserGroups))
	}
	for _, g := range filter(groups, func(g *UserGroup) bool { return !slices.Contains(ignored, g) }) {
		people = append(people, g.state.now().members...)
		if len(g.state.now().members) == 0 && !author.Guest() {
			why = append(why, "@"+g.Name()+" has no members")
		}
	}
	for _, a := range people {
		switch mention, _ := got.Mentions.For(a.UID, cmp.Or(got.Message, &chat.Message{})); {
		case a == author || !m.canSee(author, a, Now):
		case a.Suspended:
			why = append(why, a.Name+" is suspended")
		case v.Member(a, Now) == nil:
			why = append(why, a.Name+" is not in the conversation")
		case mention != chat.Mentioned && !a.Blocks(author, Now):
			m.fail(ofLater, "an unattended scheduled message did not alert one of its addressees, and nobody was told",
				"entry", m.entryText(m.stamp.Index), "message", m.messageText(cmp.Or(got.Message, &chat.Message{})),
				"missed", m.accountText(a.UID))
		}
	}
	return why
}

// firstReasons returns the reasons that a notice line must contain: the first ten in alphabetical order.
func firstReasons(why []string) []string {
	why = slices.Compact(slices.Sorted(slices.Values(why)))
	return why[:min(len(why), 10)]
}

// checkRecipientsAlerted verifies that a scheduled message or reminder that was just sent alerts everyone whom it
// addresses, and otherwise expects a notice that tells a responsible user why not.
func (m *Model) checkRecipientsAlerted(it *ScheduledItem, got *chat.Outcome) {
	if it.IsOwnReminder() {
		return
	}
	msg := m.expected.message
	v := m.Conversation(msg.Conversation)
	isRoom := !v.IsDirect() && !v.IsGroup()
	groups := append(m.groupsNamed(msg.Body), filter(m.userGroups, it.MentionsUserGroup)...)
	var named []*Account
	var why []string
	for _, name := range valueIf(isRoom, m.mentionNamesIn(msg.Body)) {
		if a := m.AccountNamed(name, Now); a != nil {
			named = append(named, a)
		} else if len(m.accountsEverNamed(name)) > 0 && m.userGroup(name) == nil && !it.Author.Guest() {
			why = append(why, "the account "+name+" was deleted")
		}
	}
	for _, member := range valueIf(!isRoom, v.Members) {
		if member.Account.Suspended {
			why = append(why, member.Account.Name+" is suspended")
		}
	}
	if why = append(why, m.explainUnalerted(groups, named, got)...); len(why) > 0 {
		m.observer.RecordMark(coverage.ItemMissedSomebody)
		m.expectNotice(m.responsibleIn(v, it.Author), it, append(firstReasons(why), it.title())...)
	}
	if !it.Author.IsIntegration() && m.addressesAuthor(it, v, groups) {
		m.observer.RecordMark(coverage.ItemAddressedAuthor)
		m.expectNotice([]*Account{it.Author}, it, it.title())
	}
}

func (m *Model) addressesAuthor(it *ScheduledItem, v *Conversation, groups []*UserGroup) bool {
	a := it.Author
	names := m.mentionNamesIn(m.expected.message.Body)
	says := func(name string) bool { return slices.Contains(names, name) }
	switch {
	case v.IsDirect() && v.Partner(a) == a:
		return true
	case v.Member(a, Now).level.now() == chat.NotifyNothing:
		return false
	case it.Kind != chat.Reminder || says(a.lowerName):
		return says(a.lowerName)
	}
	isInGroup := firstMatch(groups, func(g *UserGroup) bool { return slices.Contains(g.state.now().members, a) }) != nil
	isCalled := says("channel") || says("everyone") || (says("here") && a.leaseHolder() != nil)
	return isInGroup || (isCalled && !v.IsDirect())
}

// title returns the words with which a notice names the item.
func (it *ScheduledItem) title() string {
	return fmt.Sprintf("Scheduled %s %d ", cmp.Or(valueIf(it.Kind == chat.Reminder, "reminder"), "message"), it.ID)
}

// checkPost verifies that a bot's or webhook's post alerts the members of the user groups that it mentions, and
// otherwise expects a notice to a responsible user. A notice is suppressed if it repeats the last one about that bot or
// webhook within a day.
func (m *Model) checkPost(p *Integration, got *chat.Outcome) {
	msg := m.expected.message
	if msg == nil || msg.Notice {
		return
	}
	why := m.explainUnalerted(m.groupsNamed(msg.Body), nil, got)
	if len(why) == 0 {
		return
	}
	v := m.Conversation(msg.Conversation)
	says := append(firstReasons(why), p.Account.Name, v.Name)
	if text := fmt.Sprint(says); text != p.lastMissNotice.text || m.stamp.Time-p.lastMissNotice.time >= day {
		m.observer.RecordMark(coverage.PostMissedSomebody)
		p.lastMissNotice = missedMentionNotice{text, m.stamp.Time}
		post := &ScheduledItem{ID: chat.ScheduledID(m.stamp.Index), Kind: chat.ScheduledMessage, Author: p.Account,
			to: v.Name}
		m.expectNotice(m.responsibleIn(v, p.Account), post, says...)
	}
}

// updateGroupMentions updates the scheduled messages and reminders that mention a user group before it is renamed, or
// deleted if name is empty.
func (m *Model) updateGroupMentions(g *UserGroup, name string) {
	items := m.ScheduledItems()
	slices.SortStableFunc(items, func(x, y *ScheduledItem) int { return cmp.Compare(x.Author.UID, y.Author.UID) })
	for _, it := range valueIf(lowerASCII(name) != lowerASCII(g.Name()), items) {
		t := it.At(Now)
		isAffected := it.to != "" && slices.Contains(m.groupsNamed(t.Body), g)
		mayFollow := isAffected && m.shownGroup(it.Author, g, Now) != nil
		t.Body = m.withNewName(t.Body, lowerASCII(g.Name()), name)
		if mayFollow && name != "" && m.validateItemText(it, t.Body).Code == chat.OK {
			m.observer.RecordMark(coverage.ItemFollowedGroup)
			m.setScheduledFields(it, t)
			continue
		}
		it.groups = filter(it.groups, func(other *UserGroup) bool { return other != g })
		if mayFollow {
			m.observer.RecordMark(coverage.ItemLostGroup)
			m.expectNotice(usersResponsibleFor(it.Author), it, it.title(), "@"+g.Name(), "will notify nobody")
		}
	}
}

// withNewName replaces the mentions of old with name. An ambiguous mention such as "@dev.", which also names someone
// else, is kept and followed by the new name.
func (m *Model) withNewName(text, old, name string) string {
	exists := func(name string) bool { return m.AccountNamed(name, Now) != nil || m.userGroup(name) != nil }
	for i := strings.LastIndexByte(text, '@'); i >= 0; i = strings.LastIndexByte(text[:i], '@') {
		before := text[:i+1]
		after := strings.TrimLeft(text[i+1:], alphanumeric+punctuation)
		word := strings.TrimSuffix(text[i+1:], after)
		short := strings.TrimRight(word, punctuation)
		switch isMention := slices.Contains(m.mentionNamesIn(before+"probe"+after), "probe"); {
		case !isMention || (lowerASCII(word) != old && lowerASCII(short) != old):
		case word != short && exists(word) && exists(short):
			text = before + word + " @" + name + after
		case lowerASCII(word) == old:
			text = before + name + after
		default:
			text = before + name + valueIf(strings.TrimRight(name, punctuation) != name, " ") + word[len(short):] + after
		}
	}
	return text
}
