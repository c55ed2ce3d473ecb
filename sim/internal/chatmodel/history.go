package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
)

// Subjects are the things that a failure is about.
type Subjects struct {
	Files         []*File
	Subscribers   []*Device
	Conversations []*Conversation
	Messages      []*Message
	Tokens        []chat.InviteHash
}

// AddEntry adds what an entry is about to some subjects.
func (m *Model) AddEntry(s *Subjects, index uint64) {
	e := m.entry(index)
	if e == nil {
		return
	}
	s.Files = append(s.Files, filter(m.files, func(f *File) bool { return slices.Contains(f.entries(), index) })...)
	s.Conversations = append(s.Conversations, filter(m.conversations, func(v *Conversation) bool { return v.ID == e.result.Conversation })...)
	if msg := cmp.Or(e.message, e.subject); msg != nil {
		s.Messages = append(s.Messages, msg)
	}
}

// AddText adds the messages that have ever had a text, and the last file of that name.
func (m *Model) AddText(s *Subjects, text string) {
	if named := filter(m.files, func(f *File) bool { return f.file.Name == text }); named != nil && s.Files == nil {
		s.Files = named[len(named)-1:]
	}
	for _, v := range when(text != "", m.conversations) {
		s.Messages = append(s.Messages, filter(v.Messages, func(msg *Message) bool {
			return !msg.Notice && slices.ContainsFunc(msg.versions(), func(e Edit) bool { return e.Body == text })
		})...)
	}
}

// History lists the entries that have made the subjects what they are, and those that have changed a setting that governs them. The most
// telling come first: the newest of each kind of command, then the one before that, and so on. Settings are many, so they go last in each turn.
func (m *Model) History(s Subjects) (list []uint64) {
	var own []uint64
	for _, f := range s.Files {
		own, s.Messages = append(own, f.entries()...), append(s.Messages, when(f.Message != nil, []*Message{f.Message})...)
	}
	for _, msg := range s.Messages {
		own = append(own, msg.swept, msg.activity.changed())
		for _, e := range msg.versions() {
			own = append(own, e.Index)
		}
		s.Conversations = append(s.Conversations, m.Conversation(msg.Conversation))
	}
	for _, d := range s.Subscribers {
		own = slices.Concat(own, d.subscription.entries(), d.fenced.entries(), d.Account.notify.entries(), []uint64{d.until})
	}
	for _, v := range s.Conversations {
		own = slices.Concat(own, v.name.entries(), v.archived.entries(), v.shared.entries(), v.retention.entries(), v.erased.entries(), []uint64{uint64(v.ID)})
	}
	for _, p := range m.programs {
		had := slices.ContainsFunc(p.token, func(v version[chat.InviteHash]) bool { return slices.Contains(s.Tokens, v.value) })
		own = append(own, when(had, p.token.entries())...)
	}
	later, rank := map[string]int{}, map[uint64]int{}
	for index := uint64(len(m.entries)); index > 0; index-- {
		e := m.entry(index)
		if e == nil {
			continue
		}
		cmd := e.command
		if by, ok := cmd.(chat.ByOperator); ok {
			cmd = by.Command
		}
		if isOwn := slices.Contains(own, index); isOwn || e.result.Code == chat.OK && s.concern(e, cmd) {
			set, _ := cmd.(chat.Set)
			kind := fmt.Sprintf("%T %s", cmd, set.Name)
			list, rank[index], later[kind] = append(list, index), 2*later[kind]+when(!isOwn && set.Name != "", 1), later[kind]+1
		}
	}
	slices.SortStableFunc(list, func(a, b uint64) int { return cmp.Compare(rank[a], rank[b]) })
	return list
}

// concern says that a command governs a subject, works on it, or uses one of its identifiers.
func (s *Subjects) concern(e *entry, cmd chat.Command) bool {
	in := func(id chat.ConversationID) bool {
		return slices.ContainsFunc(s.Conversations, func(v *Conversation) bool { return v.ID == id })
	}
	switch c := cmd.(type) {
	case chat.Set:
		ofFiles, ofPush := strings.Contains(c.Name, "file"), strings.HasPrefix(c.Name, "push")
		ofMessages := slices.Contains([]string{"take-back", "edit", "max-body", "max-queue", "max-reactions", "max-members", "page-messages"}, c.Name)
		return ofFiles && s.Files != nil || ofPush && s.Subscribers != nil || ofMessages && s.Conversations != nil
	case chat.SetBucket:
		return s.Files != nil
	case chat.ConfirmRestore:
		return s.Files != nil || s.Subscribers != nil
	case chat.ReserveFile:
		return slices.ContainsFunc(s.Files, func(f *File) bool { return f.upload.Key == c.Key && f.upload.Sum == c.Sum })
	case chat.Notified:
		return slices.ContainsFunc(c.Items, func(item chat.NotifiedItem) bool {
			return slices.ContainsFunc(s.Subscribers, func(d *Device) bool { return slices.Contains(d.subscription.entries(), item.Subscription) })
		})
	case chat.Post:
		return slices.Contains(s.Tokens, c.Hash)
	case chat.SetRetention:
		return c.Cluster && e.erases && s.Conversations != nil
	case chat.EraseUser, chat.DeleteAccount:
		return e.erases && s.Conversations != nil
	case chat.DeleteErased:
		return in(c.Conversation)
	case chat.BlankErased:
		return slices.ContainsFunc(c.Messages, func(b chat.Blanked) bool { return in(b.Message.Conversation) })
	case chat.ChangeRoom, chat.SetRoomOption, chat.SetNotifyLevel, chat.FinishImport:
		return in(e.result.Conversation)
	}
	return false
}

// entries are those that have changed the file's row.
func (f *File) entries() []uint64 {
	return slices.Concat(f.state.entries(), f.bucket.entries(), []uint64{f.named, f.until})
}

// entries are those that have changed the value.
func (p past[T]) entries() (list []uint64) {
	for _, v := range p {
		list = append(list, v.since)
	}
	return list
}
