package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file models whom user group mentions reach, and which mention flag each reader gets with a message, as specified
// in docs/internals/rules/user-groups.md.

// mentionedText records whom one version of a message's text mentions.
type mentionedText struct {
	written  uint64
	accounts []*Account
	groups   []groupMention
	// stored is core's encoding of the groups. It identifies which version the leader read.
	stored string
	// onlyKeywords is set if the text can mention users only through their keywords. Other readers are told nothing.
	onlyKeywords bool
}

// groupMention is a user group's name in a text, with the accounts that it reached.
type groupMention struct {
	name    string
	reached []*Account
}

func groupsReach(groups []groupMention, a *Account) bool {
	return slices.ContainsFunc(groups, func(g groupMention) bool { return slices.Contains(g.reached, a) })
}

// mentionsAt returns the mentions of the text version written at an index. The result is empty if they are not reported
// to readers.
func (msg *Message) mentionsAt(written uint64) *mentionedText {
	return cmp.Or(firstMatch(msg.mentioned, func(t *mentionedText) bool { return t.written == written }), &mentionedText{})
}

// NamesUserGroup reports whether the message's current text mentions a user group.
func (msg *Message) NamesUserGroup() bool {
	return len(msg.mentionsAt(max(msg.Index, msg.At(Now).Edited)).groups) > 0
}

// mentionNamesIn returns the names that follow an '@' in a text.
func (m *Model) mentionNamesIn(text string) []string {
	return slices.DeleteFunc(mentionedNames(stripCodeAndLinks(text)), func(name string) bool {
		return strings.TrimRight(name, punctuation) == ""
	})
}

// groupsIn returns the user groups in a message's latest text, and records the group members whom they don't reach. A
// group that was already in the version that the leader read keeps the accounts that it reached then.
func (m *Model) groupsIn(v *Conversation, by *Account, msg *Message) (groups []groupMention) {
	names := m.mentionNamesIn(msg.At(Now).Body)
	var earlier []groupMention
	if versions := msg.versions(); len(versions) > 1 && len(names) > 0 {
		earlier = m.groupsReadByLeader(msg, versions[:len(versions)-1])
	}
	var missed []*Account
	for _, name := range names {
		hasName := func(g groupMention) bool { return g.name == name }
		switch kept, g := slices.IndexFunc(earlier, hasName), m.userGroup(name); {
		case slices.ContainsFunc(groups, hasName), len(groups) == m.sizes.MentionedUserGroups:
		case kept >= 0:
			m.markIf(g == nil || g.state.changed() > msg.Index, coverage.GroupKeptByEdit)
			groups = append(groups, earlier[kept])
		case g != nil:
			others := filter(g.state.now().members, func(a *Account) bool { return a != by })
			groups = append(groups,
				groupMention{name, filter(others, func(a *Account) bool { return v.Member(a, Now) != nil })})
			missed = append(missed, filter(others, func(a *Account) bool {
				return v.Member(a, Now) == nil || a.Suspended
			})...)
		}
	}
	m.expected.unreachedMembers = m.sortedNames(func(a *Account) bool { return slices.Contains(missed, a) && m.canSee(by, a, Now) })
	return groups
}

// groupsReadByLeader returns the user groups mentioned in the newest version of a message that the leader may have
// read. If that is not the last version, it records the log index from which the leader could have known the next one.
func (m *Model) groupsReadByLeader(msg *Message, versions []Edit) []groupMention {
	read := m.evidence.UserGroups
	if read == "" && msg.mentionsLost && msg.groupMentionCopyLost {
		return nil
	}
	for i, version := range slices.Backward(versions) {
		if t := msg.mentionsAt(version.Index); t.stored == read {
			if i+1 < len(versions) {
				m.expected.evidenceAvailableAt = min(cmp.Or(m.expected.evidenceAvailableAt, Now), versions[i+1].Index)
			}
			return t.groups
		}
	}
	m.fail(ofAccounts, "the leader attached user groups to an entry that its message never had",
		"entry", m.entryText(m.stamp.Index),
		"message", m.messageText(&msg.Message), "got", fmt.Sprintf("%q", read))
	return nil
}

// withUnreachedMembers adds to a result the group members whom the entry's text doesn't reach.
func (m *Model) withUnreachedMembers(r chat.Result) chat.Result {
	names := m.expected.unreachedMembers
	m.markIf(len(names) > 0, coverage.UnreachedMembersReported)
	r.Unreached = strings.Join(names[:min(len(names), m.sizes.NamedUnreached)], ",")
	r.UnreachedCount = uint64(len(names))
	return r
}

// recordMentions records whom a message's latest text mentions, if that is to be reported to readers.
func (m *Model) recordMentions(v *Conversation, msg *Message, accounts []*Account, groups []groupMention) {
	body := msg.At(Now).Body
	quotes := !v.IsDirect() && body != "" && msg.ReplyTo != 0 && msg.Placement == chat.InConversation
	isPlain := !quotes && len(m.mentionNamesIn(body)) == 0
	if isPlain && len(accounts) == 0 {
		return
	}
	t := &mentionedText{written: m.stamp.Index, accounts: accounts, onlyKeywords: isPlain}
	for _, g := range groups {
		t.groups = append(t.groups,
			groupMention{g.name, filter(g.reached, func(a *Account) bool { return slices.Contains(accounts, a) })})
	}
	msg.mentioned = append(msg.mentioned, t)
	m.expected.mentioned = t
}

// mentionPartner records whether a message in a direct conversation mentions the other member. Unlike a room, a direct
// conversation has no mention count.
func (m *Model) mentionPartner(v *Conversation, by *Account, msg *Message) {
	groups := m.groupsIn(v, by, msg)
	p := v.Partner(by)
	isMeant := slices.Contains(m.mentionNamesIn(msg.At(Now).Body), p.lowerName) || groupsReach(groups, p)
	hears := p != by && p.Exists() && !p.Blocks(by, Now)
	m.recordMentions(v, msg, valueIf(isMeant && hears, []*Account{p}), groups)
}

// followersViaGroups returns the members who start following a thread because of user group mentions.
func (v *Conversation) followersViaGroups(groups []groupMention, author *Account) (list []*Account) {
	for _, member := range v.Members {
		if a := member.Account; groupsReach(groups, a) && !a.Blocks(author, Now) {
			list = append(list, a)
		}
	}
	return list
}

// forReader returns the mention flag and group names that an account should receive with this text.
func (t *mentionedText) forReader(a *Account) (chat.Mention, string) {
	var names []string
	for _, g := range t.groups {
		if slices.Contains(g.reached, a) {
			names = append(names, g.name)
		}
	}
	switch {
	case t.written == 0:
		return chat.MentionUntold, ""
	case slices.Contains(t.accounts, a):
		return chat.Mentioned, strings.Join(names, ",")
	case t.onlyKeywords:
		return chat.MentionUntold, ""
	}
	return chat.NotMentioned, ""
}

func mentionText(mention chat.Mention, as string) string {
	return [...]string{"nothing", "it does not mention the reader", "it mentions the reader"}[mention] +
		unlessZero(" as %q", as)
}

// compareMentions checks that an entry has the right mention flag for every account, whether or not anyone reads the
// message.
func (m *Model) compareMentions(got *chat.Outcome) {
	want := cmp.Or(m.expected.mentioned, &mentionedText{})
	msg := cmp.Or(got.Message, got.Edited, &chat.Message{})
	want.stored = got.Mentions.UserGroups()
	for _, a := range valueIf(got.Mentions != nil || m.expected.mentioned != nil, m.accounts) {
		if is, due := mentionText(got.Mentions.For(a.UID, msg)), mentionText(want.forReader(a)); is != due {
			m.mismatch(ofFeed, "an entry's mentions differ from the chat model",
				textDifference(is, due),
				"entry", m.entryText(m.stamp.Index),
				"reader", m.accountText(a.UID))
			return
		}
	}
}

// checkMention checks that a reader's mention flag matches the text version that it receives, and calls checkLayout.
// Other comparisons ignore the flag and the layout by using withoutMention.
func (s *Server) checkMention(checker string, a *Account, got *chat.Message) {
	m := s.model
	want := &mentionedText{}
	// The substitute event that an older client gets is not a real message.
	source := valueIf(got.Conversation != 0, m.MessageOf(got.Index))
	s.checkLayout(checker, a, got, source)
	if source != nil && got.Body != chat.ReplacedBody {
		want = source.mentionsAt(max(got.Index, got.Edited))
	}
	isLost := got.Mention == chat.MentionUntold && source != nil && source.mentionsLost
	if is, due := mentionText(got.Mention, got.MentionedAs), mentionText(want.forReader(a)); is != due && !isLost {
		m.mismatch(checker, s.name+" told a reader incorrectly whether a message mentions them",
			textDifference(is, due),
			"message", m.messageText(got),
			"reader", m.accountText(a.UID))
	}
	if g := m.userGroup(got.MentionedAs); g != nil && !slices.Contains(g.state.now().members, a) {
		m.observer.RecordMark(coverage.FormerGroupMemberMentioned)
	}
}

// checkMentionsIn calls checkMention for every message in a reply.
func (s *Server) checkMentionsIn(a *Account, r *replica.Reply) {
	for _, msg := range cmp.Or(r.Thread, &replica.Thread{}).Messages {
		s.checkMention(ofAnswers, a, &msg)
	}
	for _, hit := range cmp.Or(r.Found, &replica.Found{}).Hits {
		s.checkMention(ofAnswers, a, &hit.Message)
	}
	for _, report := range cmp.Or(r.Reports, &replica.ReportList{}).Reports {
		s.checkMention(ofAnswers, a, &report.Message)
	}
}

func withoutMention(msg chat.Message) chat.Message {
	msg.Mention = chat.MentionUntold
	msg.MentionedAs = ""
	return withoutLayout(msg)
}
