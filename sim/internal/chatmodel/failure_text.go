package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/describe"
)

// This file formats the model's values for failure reports.

// fail reports a rule violation. details are pairs of a label and a text, each printed on its own line.
func (m *Model) fail(checker string, rule string, details ...string) {
	for pair := range slices.Chunk(details, 2) {
		rule += valueIf(pair[1] != "", fmt.Sprintf("\n  %-9s %s", pair[0]+":", pair[1]))
	}
	m.observer.Fail(checker, rule)
}

// NameFor returns an account's name for a conversation at a log position: the other user's name, "#ops", or "#ops:57"
// once the room is archived.
func (v *Conversation) NameFor(a *Account, pos uint64) string {
	switch {
	case v.IsDirect():
		return v.Partner(a).displayedName(pos)
	case !v.Active(pos):
		return fmt.Sprintf("%s:%d", v.name.at(pos), v.ID)
	}
	return v.name.at(pos)
}

// parseWhere parses a name in the format of NameFor.
func parseWhere(name string) chat.Where {
	_, number, _ := strings.Cut(name, ":")
	id, _ := strconv.ParseUint(number, 10, 64)
	return chat.Where{Name: name, ID: chat.ConversationID(id)}
}

func (m *Model) accountText(uid chat.UID) string {
	if a := m.Account(uid); a != nil {
		return fmt.Sprintf("%s (account %d)", a.Name, uid)
	}
	return fmt.Sprint("account ", uid)
}

func (m *Model) deviceText(id chat.DeviceID) string {
	if d := m.devices[id]; d != nil {
		return fmt.Sprintf("device %q of %s", d.login.now().label, m.accountText(d.Account.UID))
	}
	return "a device that was never open"
}

func (m *Model) feedText(uid chat.UID) string {
	if a := m.Account(uid); a != nil {
		return fmt.Sprintf("of %s, with %d queued events (max-queue is %d)",
			m.accountText(uid), a.Waiting(), m.settings.maxQueue)
	}
	return "of " + m.accountText(uid)
}

func (m *Model) conversationText(id chat.ConversationID) string {
	switch v := m.Conversation(id); {
	case v == nil:
		return fmt.Sprint("conversation ", id)
	case v.IsDirect():
		return fmt.Sprintf("the conversation of %s and %s (%d)",
			m.Account(v.memberUIDs()[0]).Name, m.Account(v.memberUIDs()[1]).Name, id)
	default:
		return fmt.Sprintf("%s%s (%d)", valueIf(v.Private, "private "), v.Name, id)
	}
}

// entryText describes an entry's command and its sender.
func (m *Model) entryText(index uint64) string {
	e := m.entry(index)
	if e == nil {
		return fmt.Sprintf("%d, without a command", index)
	}
	by := ""
	if e.caller != nil {
		by = " by " + m.accountText(e.caller.UID)
	}
	return fmt.Sprintf("%d%s at level %d: %s", index, by, m.level.at(index-1), describe.Command(e.command))
}

// EntriesText describes the entries in [from, to], one per line.
func (m *Model) EntriesText(from, to uint64) (text string) {
	for index := from; index <= to; index++ {
		text += "\n  " + m.entryText(index)
	}
	return text
}

// describeLaterChanges lists the entries up to pos that changed an event's message or the recipient's right to see it.
func (m *Model) describeLaterChanges(e *chat.Event, pos uint64) string {
	v := m.Conversation(e.Conversation)
	a := m.Account(e.Account)
	var entries []uint64
	if e.Kind == chat.MessageEvent || e.Kind == chat.EditEvent {
		stored := v.Messages[e.From-1]
		for _, edit := range stored.Edits {
			entries = append(entries, edit.Index)
		}
		for _, b := range filter(a.blocks, func(b *blockRelation) bool { return b.other.UID == stored.Author }) {
			entries = append(entries, b.since, b.until)
		}
		entries = append(entries, cmp.Or(m.Account(stored.Author), a).until)
	}
	for _, member := range filter(v.memberships, func(member *Membership) bool { return member.Account == a }) {
		entries = append(entries, member.since, member.until)
	}
	var lines []string
	for _, index := range slices.Compact(slices.Sorted(slices.Values(entries))) {
		if e.Index < index && index <= pos {
			lines = append(lines, m.entryText(index))
		}
	}
	return strings.Join(lines, "\n            ")
}

func (m *Model) queryText(d *Device, q replica.Query, pos uint64) string {
	text := fmt.Sprintf("%s at entry %d", describe.ValueWithType(q), pos)
	if d != nil && d.token != (chat.InviteHash{}) {
		text += ", with the token of " + m.accountText(d.Account.UID)
	} else if d != nil {
		text += ", from " + m.deviceText(d.ID)
	}
	return text
}

func (m *Model) eventText(e *chat.Event) string {
	in := m.conversationText(e.Conversation)
	what := fmt.Sprint("unknown kind ", e.Kind)
	switch e.Kind {
	case chat.MessageEvent:
		what = fmt.Sprintf("message %d of %s", e.From, in)
	case chat.EditEvent:
		what = fmt.Sprintf("an edit of message %d (entry %d) of %s", e.From, e.Said, in)
	case chat.ErasedEvent:
		what = fmt.Sprintf("message %d of %s is erased", e.From, in)
	case chat.InteractionEvent:
		what = "a click or slash command"
	case chat.ReactionAddedEvent, chat.ReactionRemovedEvent:
		what = fmt.Sprintf("%s changed the reaction %s on message %d of %s", m.accountText(e.Actor), e.Emoji, e.From, in)
	case chat.CatchUpEvent:
		what = fmt.Sprintf("a catch-up of messages %d to %d of %s", e.From, e.To, in)
	case chat.UndeliverableEvent:
		what = fmt.Sprintf("messages %d to %d of %s were not delivered", e.From, e.To, in)
	case chat.JoinedEvent, chat.LeftEvent, chat.RemovedEvent, chat.OwnerEvent, chat.MemberEvent:
		did := [...]string{"joined", "left", "was removed from", "became an owner of",
			"became a plain member of"}[e.Kind-chat.JoinedEvent]
		what = fmt.Sprintf("%s %s after message %d", did, in, e.From)
	}
	return fmt.Sprintf("event %d of entry %d: %s", e.N, e.Index, what)
}

func (m *Model) eventsText(list []chat.Event) string {
	var texts []string
	for i := range list {
		texts = append(texts, m.eventText(&list[i]))
	}
	return cmp.Or(strings.Join(texts, "; "), "no event")
}

// join joins the non-empty texts with commas.
func join(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ", ")
}

// unlessZero formats a value, unless it is the zero value.
func unlessZero[T comparable](format string, value T) string {
	var zero T
	if value == zero {
		return ""
	}
	return fmt.Sprintf(format, value)
}

func (m *Model) messageText(msg *chat.Message) string {
	if msg.Index == 0 {
		return "no message"
	}
	return join(cmp.Or(unlessZero("%q", msg.Body), "no text"), unlessZero("edited by entry %d", msg.Edited),
		unlessZero("removed by %s", msg.RemovedBy), valueIf(msg.AuthorErased, "erased with its author"),
		valueIf(msg.Program, "by a bot or webhook"),
		fmt.Sprintf("%s %d of %s by %s", cmp.Or(valueIf(msg.Notice, "notice"), "message"), msg.Seq,
			m.conversationText(msg.Conversation), m.accountText(msg.Author)),
		unlessZero("a reply to %d", msg.ReplyTo), valueIf(msg.Placement != chat.InConversation, "in its thread"),
		valueIf(msg.Placement == chat.InBoth, "and outside"),
		fmt.Sprintf("from entry %d (time %d, date %d, chain %s)",
			msg.Index, msg.Time, msg.Date, describe.Hex(msg.Chain[:2])),
		valueIf(msg.Activity != nil, "with "+activityText(msg.Activity)))
}

func activityText(a *chat.Activity) string {
	if a == nil {
		return "no activity"
	}
	texts := []string{fmt.Sprint("the activity of entry ", a.Changed)}
	for _, r := range a.Reactions {
		texts = append(texts,
			fmt.Sprintf("%+q from %d %v%s", r.Emoji, r.Count, r.Names, valueIf(r.Mine, " including the reader")))
	}
	return join(append(texts, unlessZero("pinned by %s", a.PinnedBy),
		valueIf(a.Replies+a.LastReply > 0, fmt.Sprintf("%d replies up to %d (date %d) by %v",
			a.Replies, a.LastReply, a.LastReplyDate, a.Repliers)),
		valueIf(a.Following, "followed"), unlessZero("read up to %d", a.Read), unlessZero("%d unread", a.Unread))...)
}

func (m *Model) describePush(s *visiblePush) string {
	return join(m.eventText(&s.event), valueIf(s.message.Index != 0, "with "+m.messageText(&s.message)),
		unlessZero("in room %q", s.room),
		unlessZero("author %q", s.author), unlessZero("between %d", s.members), unlessZero("called %q", s.names),
		unlessZero("a warning about a reused name, deleted at %d", s.recreated))
}

func (m *Model) spanText(s *chat.Span) string {
	return fmt.Sprintf("a search of %s from message %d", m.conversationText(s.Conversation), s.First)
}

func (m *Model) hitText(h *replica.Hit) string {
	return fmt.Sprintf("%s, shown in %q by %q", m.messageText(&h.Message), h.In, h.Author)
}

func (m *Model) summaryText(s *chat.Summary) string {
	if *s == (chat.Summary{ID: s.ID}) {
		return "only the ID of " + m.conversationText(s.ID)
	}
	return join(fmt.Sprintf("%q (%d)", s.Name, s.ID), unlessZero("partner %d", s.Partner), valueIf(s.Private, "private"),
		valueIf(s.Archived, "archived"),
		valueIf(s.Group, "a group"), valueIf(s.SharedHistory, "history shared"),
		valueIf(s.OwnersOnly, "only owners write"), valueIf(s.RepliesOnly, "may only reply"),
		valueIf(s.AutoJoin, "newcomers join"), valueIf(s.Added, "newly added"),
		unlessZero("topic %q", s.Topic), unlessZero("%d members", s.Members), unlessZero("%d guests", s.Guests),
		valueIf(s.Member, "a member"), valueIf(s.Owner, "an owner"),
		fmt.Sprintf("messages %d to %d (entry %d), read up to %d, %d unread, %d mentions",
			s.First, s.Last, s.LastIndex, s.Read, s.Unread, s.Mentions),
		unlessZero("%d unread replies", s.UnreadReplies), unlessZero("erased up to %d", s.Erased),
		unlessZero("kept for %d s", s.RetentionSec))
}

func (m *Model) resultText(r chat.Result) string {
	return join(cmp.Or(string(r.Code), "done"), unlessZero("%q", r.Label),
		valueIf(r.UID != 0, "for "+m.accountText(r.UID)),
		valueIf(r.Conversation != 0, "in "+m.conversationText(r.Conversation)), unlessZero("between %d", r.Members),
		unlessZero("number %d", r.Seq),
		unlessZero("date %d", r.Date), unlessZero("chain %x", r.Chain), valueIf(r.Sent, "sent"),
		unlessZero("name deleted at %d", r.Recreated),
		unlessZero("epoch %d", r.Epoch), unlessZero("cursor %d", r.Cursor), unlessZero("%d queued", r.Queued),
		unlessZero("since %d", r.Since),
		unlessZero("%d discarded", r.Discarded), unlessZero("%d not reached", r.UnreachedCount),
		unlessZero("namely %s", r.Unreached))
}

func describeEndReason(why chat.EndReason, by string) string {
	reasons := [...]string{"the feed continues", chat.LoggedOut: "logged out", chat.TakenOver: "taken over",
		chat.AccountDeleted: "account deleted",
		chat.DeviceClosed:   "device closed", "another reason"}
	return reasons[min(int(why), len(reasons)-1)] + unlessZero(" by %q", by)
}

func (m *Model) describeEndings(closed, lapsed []chat.DeviceID, endings []chat.Ending) string {
	var texts []string
	for _, id := range closed {
		texts = append(texts, "closes "+m.deviceText(id))
	}
	for _, id := range lapsed {
		texts = append(texts, "ends the lease of "+m.deviceText(id))
	}
	for _, e := range endings {
		texts = append(texts,
			fmt.Sprintf("ends the feed of %s: %s", m.deviceText(e.Device), describeEndReason(e.Reason, e.By)))
	}
	return cmp.Or(strings.Join(texts, "; "), "ends nothing")
}
