package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models the audience rule of docs/internals/rules/later.md: when a scheduled item is due, either everyone whom it
// addresses is alerted as their settings allow, or someone responsible is told why not.
//
// The model decides whom an item addresses from the user groups that its author meant, whatever they are called now.
// Each of those users must either be mentioned in core's own outcome, or be explained by a dueNotice. The servers must
// send each dueNotice within the deadlines of the "later" checker.

// dueNotice is a line that the servers must send to a user in a notice.
type dueNotice struct {
	to *Account
	// about is the scheduled message or reminder that the line reports on. For a bot's or webhook's post, it is a
	// placeholder.
	about   *ScheduledItem
	phrases []string // what the line must contain
	entry   uint64   // the entry that made the notice due
	// arrivedIn, if set, is a room whose members must be told that the account has joined. The account itself is not told.
	arrivedIn *Conversation
}

func (d *dueNotice) matches(line string) bool {
	return !slices.ContainsFunc(d.phrases, func(words string) bool { return !strings.Contains(line, words) })
}

// missNotice is the last notice that a bot's or webhook's post missed someone. It suppresses duplicates.
type missNotice struct {
	text string
	time int64
}

func (m *Model) expectNotice(to []*Account, about *ScheduledItem, says ...string) {
	for _, a := range to {
		m.scheduler.notices = append(m.scheduler.notices, &dueNotice{to: a, about: about, phrases: says, entry: m.at.Index})
		m.scheduler.hadNotices = true
	}
}

func (m *Model) dropNotices(to *Account) {
	m.scheduler.notices = filter(m.scheduler.notices, func(d *dueNotice) bool { return d.to != to })
}

// UsesScheduler reports whether the leader has ever had a scheduled item or a notice to process.
func (m *Model) UsesScheduler() bool { return len(m.scheduler.items) > 0 || m.scheduler.hadNotices }

// takeNotices removes and returns the lines that the account's next notice must contain. They come in log order,
// but those of one entry may come in any order, so it takes the order from the notice's actual lines.
func (m *Model) takeNotices(a *Account, lines []string) []*dueNotice {
	own := filter(m.scheduler.notices, func(d *dueNotice) bool { return d.to == a })
	n := min(len(own), linesInNotice)
	for i, line := range lines[max(len(lines)-n, 0):] {
		fits := func(d *dueNotice) bool { return d.entry == own[i].entry && d.matches(line) }
		if j := i + slices.IndexFunc(own[i:], fits); j > i {
			own[i], own[j] = own[j], own[i]
		}
	}
	own = own[:n]
	m.scheduler.notices = filter(m.scheduler.notices, func(d *dueNotice) bool { return !slices.Contains(own, d) })
	return own
}

// checkNoticeLines checks that a notice ends with one matching line for each dueNotice.
func (m *Model) checkNoticeLines(debts []*dueNotice, lines []string) {
	for i, d := range debts {
		line := lines[max(len(lines)-len(debts)+i, 0)]
		if !d.matches(line) {
			m.mismatch(ofLater, "a notice does not report what happened to an unattended scheduled item",
				textDifference(fmt.Sprintf("%q", line), fmt.Sprintf("a line with %q", d.phrases)),
				"entry", m.entryText(m.at.Index), "item", m.ItemText(d.about))
		}
	}
}

// compareNotices checks that core intends to notify exactly the users who are due a notice.
func (m *Model) compareNotices(s *chat.State) {
	var want []chat.UID
	about := m.NextDueItem(0)
	for _, a := range when(about != nil, m.accounts) {
		hasUntold := first(m.scheduler.items, func(it *ScheduledItem) bool {
			return it.Writer == a && it.exists() && it.pendingNotice != ""
		})
		if hasUntold != nil || first(m.scheduler.notices, func(d *dueNotice) bool { return d.to == a }) != nil {
			want = append(want, a.UID)
		}
	}
	got := s.Schedules().Untold()
	if slices.Equal(got, want) {
		return
	}
	why := ""
	if d := first(m.scheduler.notices, func(d *dueNotice) bool { return !slices.Contains(got, d.to.UID) }); d != nil {
		why = fmt.Sprintf("%s must read %q about %s", m.accountText(d.to.UID), d.phrases, m.ItemText(d.about))
	}
	m.fail(ofLater, "the wrong people are due to be notified about scheduled items",
		"entry", m.entryText(m.at.Index), "got", fmt.Sprint(got), "expected", fmt.Sprint(want), "because", why)
}

func (a *Account) isActiveMember() bool {
	return a.Exists() && !a.Suspended && !a.Guest() && !a.IsIntegration()
}

// responsibleFor returns the users to notify about what an account schedules or posts.
func responsibleFor(a *Account) []*Account {
	if !a.IsIntegration() {
		return []*Account{a}
	}
	holder := a.program.TokenIssuer()
	if holder == nil || !holder.isActiveMember() {
		return nil
	}
	return when(a.program.Room == nil || a.program.Room.readableBy(holder, Now), []*Account{holder})
}

// responsibleIn is responsibleFor for a message that was posted in a conversation.
func (m *Model) responsibleIn(v *Conversation, author *Account) []*Account {
	if list := responsibleFor(author); list != nil || v.IsDirect() {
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
	return filter(m.UserGroups(Now), func(g *UserGroup) bool { return slices.Contains(names, lower(g.Name())) })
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

// MeansUserGroup reports whether the item's author mentioned the user group g, and g still exists.
func (it *ScheduledItem) MeansUserGroup(g *UserGroup) bool {
	return g.has(Now) && slices.Contains(it.groups, g)
}

// explainMissed checks that the entry's message alerts the given users and group members. It returns the reasons why
// some are not alerted, as far as the author may know them.
func (m *Model) explainMissed(groups []*UserGroup, people []*Account, got *chat.Outcome) (why []string) {
	v := m.Conversation(m.want.message.Conversation)
	author := m.Account(m.want.message.Author)
	ignored := m.ignoredGroups(m.want.message.Body)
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
				"entry", m.entryText(m.at.Index), "message", m.messageText(cmp.Or(got.Message, &chat.Message{})),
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

// checkAudience verifies that a scheduled message or reminder that was just sent alerts everyone whom it addresses, and
// otherwise expects a notice that tells a responsible user why not.
func (m *Model) checkAudience(it *ScheduledItem, got *chat.Outcome) {
	if it.IsOwnReminder() {
		return
	}
	msg := m.want.message
	v := m.Conversation(msg.Conversation)
	isRoom := !v.IsDirect() && !v.IsGroup()
	groups := append(m.groupsNamed(msg.Body), filter(m.userGroups, it.MeansUserGroup)...)
	var named []*Account
	var why []string
	for _, name := range when(isRoom, m.mentionNamesIn(msg.Body)) {
		if a := m.Named(name, Now); a != nil {
			named = append(named, a)
		} else if len(m.accountsEverNamed(name)) > 0 && m.userGroup(name) == nil && !it.Writer.Guest() {
			why = append(why, "the account "+name+" was deleted")
		}
	}
	for _, member := range when(!isRoom, v.Members) {
		if member.Account.Suspended {
			why = append(why, member.Account.Name+" is suspended")
		}
	}
	if why = append(why, m.explainMissed(groups, named, got)...); len(why) > 0 {
		m.observer.RecordMark(coverage.ItemMissedSomebody)
		m.expectNotice(m.responsibleIn(v, it.Writer), it, append(firstReasons(why), it.title())...)
	}
	if !it.Writer.IsIntegration() && m.addressesWriter(it, v, groups) {
		m.observer.RecordMark(coverage.ItemAddressedWriter)
		m.expectNotice([]*Account{it.Writer}, it, it.title())
	}
}

func (m *Model) addressesWriter(it *ScheduledItem, v *Conversation, groups []*UserGroup) bool {
	a := it.Writer
	names := m.mentionNamesIn(m.want.message.Body)
	says := func(name string) bool { return slices.Contains(names, name) }
	switch {
	case v.IsDirect() && v.Partner(a) == a:
		return true
	case v.Member(a, Now).level.now() == chat.NotifyNothing:
		return false
	case it.Kind != chat.Reminder || says(a.lowerName):
		return says(a.lowerName)
	}
	isInGroup := first(groups, func(g *UserGroup) bool { return slices.Contains(g.state.now().members, a) }) != nil
	isCalled := says("channel") || says("everyone") || (says("here") && a.leaseHolder() != nil)
	return isInGroup || (isCalled && !v.IsDirect())
}

// title returns the words with which a notice names the item.
func (it *ScheduledItem) title() string {
	return fmt.Sprintf("Scheduled %s %d ", cmp.Or(when(it.Kind == chat.Reminder, "reminder"), "message"), it.ID)
}

// checkPost verifies that a bot's or webhook's post alerts the members of the user groups that it mentions, and
// otherwise expects a notice to a responsible user. A notice is suppressed if it repeats the last one about that bot or
// webhook within a day.
func (m *Model) checkPost(p *Integration, got *chat.Outcome) {
	msg := m.want.message
	if msg == nil || msg.Notice {
		return
	}
	why := m.explainMissed(m.groupsNamed(msg.Body), nil, got)
	if len(why) == 0 {
		return
	}
	v := m.Conversation(msg.Conversation)
	says := append(firstReasons(why), p.Account.Name, v.Name)
	if text := fmt.Sprint(says); text != p.lastMissNotice.text || m.at.Time-p.lastMissNotice.time >= day {
		m.observer.RecordMark(coverage.PostMissedSomebody)
		p.lastMissNotice = missNotice{text, m.at.Time}
		post := &ScheduledItem{ID: chat.ScheduledID(m.at.Index), Kind: chat.ScheduledMessage, Writer: p.Account, to: v.Name}
		m.expectNotice(m.responsibleIn(v, p.Account), post, says...)
	}
}

// updateGroupMentions updates the scheduled messages and reminders that mention a user group before it is renamed, or
// deleted if name is empty.
func (m *Model) updateGroupMentions(g *UserGroup, name string) {
	items := m.Items()
	slices.SortStableFunc(items, func(x, y *ScheduledItem) int { return cmp.Compare(x.Writer.UID, y.Writer.UID) })
	for _, it := range when(lower(name) != lower(g.Name()), items) {
		t := it.At(Now)
		isAffected := it.to != "" && slices.Contains(m.groupsNamed(t.Body), g)
		mayFollow := isAffected && m.shownGroup(it.Writer, g, Now) != nil
		t.Body = m.withNewName(t.Body, lower(g.Name()), name)
		if mayFollow && name != "" && m.refuseItemText(it, t.Body).Code == chat.OK {
			m.observer.RecordMark(coverage.ItemFollowedGroup)
			m.setTerms(it, t)
			continue
		}
		it.groups = filter(it.groups, func(other *UserGroup) bool { return other != g })
		if mayFollow {
			m.observer.RecordMark(coverage.ItemLostGroup)
			m.expectNotice(responsibleFor(it.Writer), it, it.title(), "@"+g.Name(), "will notify nobody")
		}
	}
}

// withNewName replaces the mentions of old with name. An ambiguous mention such as "@dev.", which also names someone
// else, is kept and followed by the new name.
func (m *Model) withNewName(text, old, name string) string {
	exists := func(name string) bool { return m.Named(name, Now) != nil || m.userGroup(name) != nil }
	for i := strings.LastIndexByte(text, '@'); i >= 0; i = strings.LastIndexByte(text[:i], '@') {
		before := text[:i+1]
		after := strings.TrimLeft(text[i+1:], alphanumeric+punctuation)
		word := strings.TrimSuffix(text[i+1:], after)
		short := strings.TrimRight(word, punctuation)
		switch isMention := slices.Contains(m.mentionNamesIn(before+"probe"+after), "probe"); {
		case !isMention || (lower(word) != old && lower(short) != old):
		case word != short && exists(word) && exists(short):
			text = before + word + " @" + name + after
		case lower(word) == old:
			text = before + name + after
		default:
			text = before + name + when(strings.TrimRight(name, punctuation) != name, " ") + word[len(short):] + after
		}
	}
	return text
}
