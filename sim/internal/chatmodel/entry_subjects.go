package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/session"
	"parley/sim/internal/describe"
)

// An entity is an object that entries and failures can refer to: an *Account, *Device, *Conversation, *Message or
// *File, the chat.InviteHash of an invite, link or token, or a settingKeyword.
type entity any

// A settingKeyword is a word that identifies cluster-wide state, such as one word of a setting's name.
type settingKeyword string

// These weights rank how closely a log entry or a failure relates to an object, such as an account or a room.
const (
	// The object is only involved, like the author of a message.
	incidental = 1
	named      = 3
	// The entry changed the object or, for a failure, the object is the one that is wrong.
	changed = 5
)

type weightedEntity struct {
	entity entity
	weight int
}

type weightedEntities []weightedEntity

func (s weightedEntities) weightOf(x entity) int {
	if i := slices.IndexFunc(s, func(w weightedEntity) bool { return w.entity == x }); i >= 0 {
		return s[i].weight
	}
	return 0
}

// add adds entities, keeping the highest weight for each. It ignores nil and zero values from failed lookups.
func (s *weightedEntities) add(weight int, list ...entity) {
	for _, x := range list {
		switch x {
		case (*Account)(nil), (*Device)(nil), (*Conversation)(nil), (*Message)(nil), (*File)(nil), chat.InviteHash{}:
			continue
		}
		if i := slices.IndexFunc(*s, func(w weightedEntity) bool { return w.entity == x }); i >= 0 {
			(*s)[i].weight = max((*s)[i].weight, weight)
		} else {
			*s = append(*s, weightedEntity{x, weight})
		}
	}
}

// addTopics adds each word of a text as a settingKeyword, without any plural "s".
func (s *weightedEntities) addTopics(weight int, text string) {
	for _, word := range strings.FieldsFunc(lowerASCII(text), func(r rune) bool { return r < 'a' || r > 'z' }) {
		if word != "max" {
			s.add(weight, settingKeyword(strings.TrimSuffix(word, "s")))
		}
	}
}

// subjectsOfEntries returns, for each log index, the entities that the command refers to or changes.
func (m *Model) subjectsOfEntries() []weightedEntities {
	about := make([]weightedEntities, len(m.entries)+1)
	for i, e := range m.entries {
		if e != nil {
			about[i+1] = m.subjectsOfCommand(e, uint64(i+1))
		}
	}
	m.forEachChangedObject(func(x entity, weight int, lists ...[]uint64) {
		for _, index := range slices.Concat(lists...) {
			if index > 0 && m.entry(index) != nil {
				about[index].add(weight, x)
			}
		}
	})
	return about
}

// subjectsOfCommand returns the entities that a command refers to. It finds them by the types of the command's fields,
// so a new command needs no case here.
func (m *Model) subjectsOfCommand(e *appliedEntry, index uint64) (s weightedEntities) {
	cmd := e.unwrapped()
	_, sends := cmd.(chat.Send)
	describe.Walk([]any{e.command, cmd, e.result.UID, e.result.Conversation}, func(field any) {
		switch x := field.(type) {
		case chat.UID:
			s.add(cmp.Or(valueIf(sends, incidental), named), m.Account(x))
		case chat.ConversationID:
			s.add(named, m.Conversation(x))
		case chat.FileID:
			s.add(named, m.File(x))
		case chat.InviteHash:
			s.add(named, x)
		case chat.DeviceID:
			if d := m.devices[x]; d != nil {
				s.add(named, d)
				s.add(incidental, d.Account)
			}
		case string:
			s.add(cmp.Or(valueIf(sends, incidental), named), m.AccountNamed(x, index-1))
			s.add(named, m.conversationsNamed(x, e.caller, index-1)...)
		}
	})
	call := describe.Call(cmd)
	for _, one := range s {
		if v, ok := one.entity.(*Conversation); ok {
			s.add(named, v.messageAt(call.Seq), v.messageAt(call.Root))
		}
	}
	s.addTopics(named, clusterTopics(e))
	_, void := cmd.(chat.Void)
	aboutCaller := e.result.Code == chat.OK && len(s) == 0 && !void && !sends
	s.add(cmp.Or(valueIf(aboutCaller, named), incidental), e.caller, m.devices[e.device])
	s.add(changed, e.message, e.activityChangedOn, e.invite)
	s.add(named, m.objectsReferencedByKey(cmd)...)
	return s
}

// clusterTopics returns the keywords for a command that changes cluster-wide state.
func clusterTopics(e *appliedEntry) string {
	switch c := e.unwrapped().(type) {
	case chat.Set:
		return c.Name + valueIf(strings.HasPrefix(c.Name, "push"), " notification") +
			valueIf(c.Name == "login-policy", " device")
	case chat.SetBucket:
		return "file bucket"
	case chat.ConfirmRestore:
		return "file notification provider"
	case chat.SetProvider, chat.MoveProvider:
		return "provider sign"
	case chat.Raise:
		return "level"
	}
	return valueIf(e.changesErasure, "erasure erased retention")
}

// objectsReferencedByKey returns the files and devices that a command refers to by upload key or by subscription.
func (m *Model) objectsReferencedByKey(cmd chat.Command) (list []entity) {
	switch c := cmd.(type) {
	case chat.ReserveFile:
		for _, f := range m.files {
			list = append(list, valueIf(f.upload.Key == c.Key && f.upload.Sum == c.Sum, f))
		}
	case chat.Notified:
		for _, item := range c.Items {
			list = append(list, firstMatch(m.allDevices(), func(d *Device) bool {
				return slices.Contains(d.subscription.entries(), item.Subscription)
			}))
		}
	}
	return list
}

// conversationsNamed returns the conversations that a name may refer to. If it names a user at a log position, that is
// the caller's direct conversation with that user. Otherwise it is all rooms that ever had the name.
func (m *Model) conversationsNamed(name string, by *Account, pos uint64) (list []entity) {
	if other := m.AccountNamed(name, pos); other != nil && by != nil {
		return []entity{firstMatch(by.directConversations, func(v *Conversation) bool { return v.Partner(by) == other })}
	}
	for _, v := range valueIf(chat.IsRoom(name), m.conversations) {
		if slices.ContainsFunc(v.name,
			func(had version[string]) bool { return lowerASCII(had.value) == lowerASCII(name) }) {
			list = append(list, v)
		}
	}
	return list
}

func (v *Conversation) messageAt(seq uint64) *Message {
	if seq == 0 || seq > uint64(len(v.Messages)) {
		return nil
	}
	return v.Messages[seq-1]
}

func (s logRange) bounds() []uint64 { return []uint64{s.since, s.until} }

// forEachChangedObject calls visit for each account, device, conversation, message, file and token, with the indexes of
// the log entries that changed it.
func (m *Model) forEachChangedObject(visit func(x entity, weight int, entries ...[]uint64)) {
	for _, a := range m.accounts {
		visit(a, changed, a.logRange.bounds(), a.admin.entries(), a.guest.entries(), a.suspended.entries(),
			a.profile.entries(), a.notifySettings.entries(), a.sidebar.entries(),
			a.preferences.entries(), a.resetLink.entries(), a.ssoIdentity.entries(), a.factors.entries(),
			a.ssoUnconfirmed.entries(),
			[]uint64{a.passwordSetAt, a.erasedAt})
		for _, b := range a.blocks {
			visit(a, changed, []uint64{b.since, b.until})
		}
		for _, d := range a.allDevices {
			visit(d, changed, d.logRange.bounds(), d.login.entries(), d.fenced.entries(), d.subscription.entries())
			visit(a, named, d.logRange.bounds())
		}
	}
	for _, v := range m.conversations {
		visit(v, changed, v.name.entries(), v.archived.entries(), v.sharedHistory.entries(), v.retention.entries(),
			v.erased.entries(),
			v.topic.entries(), v.ownersOnly.entries(), v.autoJoin.entries(), []uint64{uint64(v.ID), v.deletedAt})
		for _, member := range v.memberships {
			visit(v, named, member.logRange.bounds(), member.owner.entries())
			visit(member.Account, named, member.logRange.bounds(), member.owner.entries(), member.level.entries())
		}
		for _, msg := range v.Messages {
			visit(msg, changed, msg.activity.entries(), []uint64{msg.sweptAt})
			for _, e := range msg.versions() {
				visit(msg, changed, []uint64{e.Index})
			}
		}
	}
	for _, f := range m.files {
		visit(f, changed, f.entries())
	}
	for _, p := range m.integrations {
		for _, token := range p.token {
			visit(token.value, changed, p.token.entries())
		}
	}
}

// subjectsOfFailure returns the entities that a failure's text refers to by ID, name, quotation or log index. It also
// returns the last entry that can have caused the failure.
func (m *Model) subjectsOfFailure(checker, text string, about []weightedEntities) (s weightedEntities, last uint64) {
	last = uint64(len(m.entries))
	s.addTopics(incidental+1, checker+" "+text)
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,;:(){}[]\n\"", r) })
	var seqs []uint64
	for i := 1; i < len(words); i++ {
		n, _ := strconv.ParseUint(words[i], 10, 64)
		switch label := words[i-1]; {
		case n == 0:
		case label == "message" || label == "seq" || label == "root":
			seqs = append(seqs, n)
		case label == "entry" || label == "position" || (label == "after" && strings.Contains(text, "after: ")):
			isPosition := i >= 2 && (words[i-2] == "at" || words[i-2] == "to")
			if n < uint64(len(about)) && !isPosition {
				s.addEntrySubjects(about[n])
			}
		case slices.Contains(strings.Fields(idLabels), label) || strings.Contains(text, " ("+words[i]+")"):
			s.add(changed, m.Account(chat.UID(n)), m.Conversation(chat.ConversationID(n)), m.File(chat.FileID(n)))
		}
	}
	m.addNamed(&s, words, about)
	m.addQuoted(&s, text)
	m.addRelated(&s, seqs)
	return s, last
}

// idLabels are the words that precede an ID in sentences, fields and columns. An ID is the index of the entry that
// created the entity.
const idLabels = "id uid account author owner partner creator maker other conversation conv room file files"

func (s *weightedEntities) addEntrySubjects(entry weightedEntities) {
	for _, one := range entry {
		s.add(min(changed, one.weight+2), one.entity)
	}
}

// addNamed adds the entities whose names appear among words.
func (m *Model) addNamed(s *weightedEntities, words []string, about []weightedEntities) {
	for _, word := range words {
		s.add(named, m.conversationsNamed(word, nil, Now)...)
		for _, a := range filter(m.accounts, func(a *Account) bool { return lowerASCII(a.Name) == lowerASCII(word) }) {
			s.add(cmp.Or(valueIf(a.Exists(), named), incidental), a)
		}
	}
	for _, d := range m.allDevices() {
		names := []string{d.Label(), describe.Device(session.DeviceID(d.ID)), describe.Value(d.ID)}
		if slices.ContainsFunc(names, func(name string) bool { return slices.Contains(words, name) }) {
			s.add(named, d)
		}
	}
	for _, one := range slices.Concat(about...) {
		if hash, ok := one.entity.(chat.InviteHash); ok {
			whole := fmt.Sprintf("%x", hash[:])
			begins := func(word string) bool {
				return len(word) >= 8 && strings.HasPrefix(whole, strings.TrimSuffix(word, "…"))
			}
			s.add(changed, valueIf(slices.ContainsFunc(words, begins), hash))
		}
	}
}

// addQuoted adds, for each quoted string, the messages that ever had that text and the last file with that name.
func (m *Model) addQuoted(s *weightedEntities, text string) {
	for i, quoted := range strings.Split(text, `"`) {
		body, _ := strconv.Unquote(`"` + quoted + `"`)
		if i%2 == 0 || body == "" {
			continue
		}
		if files := filter(m.files, func(f *File) bool { return f.file.Name == body }); files != nil {
			s.add(named, files[len(files)-1])
		}
		for _, v := range m.conversations {
			for _, msg := range v.Messages {
				s.add(changed, valueIf(!msg.Notice && slices.ContainsFunc(msg.versions(), func(e Edit) bool {
					return e.Body == body
				}), msg))
			}
		}
	}
}

// addRelated adds the entities that contain those already found, and the messages with the sequence numbers seqs in
// their conversations.
func (m *Model) addRelated(s *weightedEntities, seqs []uint64) {
	for i := 0; i < len(*s); i++ {
		switch x := (*s)[i].entity.(type) {
		case *File:
			s.add(named, x.Message, settingKeyword("file"))
		case *Device:
			s.add(named, x.Account)
		case *Message:
			s.add(named, m.Conversation(x.Conversation), m.Account(x.Author))
		case *Conversation:
			for _, seq := range seqs {
				s.add(named, x.messageAt(seq))
			}
		case chat.InviteHash:
			if at := slices.IndexFunc(m.entries,
				func(e *appliedEntry) bool { return e != nil && e.addsSecret(x) }); at >= 0 {
				s.add(named, m.entries[at].caller, m.Account(m.entries[at].result.UID))
			}
		}
	}
}

// addsSecret reports whether a successful command added a hash to the log. The entry matters because its invite, link
// or token may be revoked when its creator loses rights.
func (e *appliedEntry) addsSecret(hash chat.InviteHash) (found bool) {
	describe.Walk(e.command, func(field any) { found = found || field == hash })
	return found && e.result.Code == chat.OK
}
