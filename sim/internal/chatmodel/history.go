package chatmodel

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/session"
	"parley/sim/internal/describe"
)

// History lists the entries about the things that the text of a failure names, the most telling first.
//
// An entry counts for more the more of these things it is about, the fewer other entries are about them, and the newer
// it is. It counts for less with each better entry of its kind, so that a hundred sends do not hide one change of a
// role.
func (m *Model) History(checker, text string) (list []uint64) {
	about := m.subjectsOfEntries()
	wanted, last := m.subjectsOfFailure(checker, text, about)
	mentions := map[thing]int{}
	for _, s := range about {
		for _, one := range s {
			mentions[one.thing] += when(one.weight > aside, 1)
		}
	}
	scores := make([]int, len(about))
	for index := last; index > 0; index-- {
		for _, one := range about[index] {
			rarity := max(2, 9-bits.Len(uint(mentions[one.thing])))
			scores[index] += 100 * one.weight * wanted.weightOf(one.thing) * rarity
		}
		if scores[index] > 0 {
			scores[index] /= 4 + bits.Len(uint(len(list)))
			scores[index] /= 1 + when(m.entry(index).result.Code != chat.OK, 2)
			list = append(list, index)
		}
	}
	byScore := func(a, b uint64) int { return cmp.Compare(scores[b], scores[a]) }
	slices.SortStableFunc(list, byScore)
	better := map[string]int{}
	for _, index := range list {
		kind := m.entry(index).kind()
		scores[index] /= 1 + better[kind]*better[kind]
		better[kind]++
	}
	slices.SortStableFunc(list, byScore)
	return list
}

// given returns the command without the envelope of an operator or a bot.
func (e *entry) given() chat.Command {
	switch c := e.command.(type) {
	case chat.ByOperator:
		return c.Command
	case chat.Post:
		if carried, err := chat.DecodeCommand([]byte(c.Command)); err == nil {
			return carried
		}
	}
	return e.command
}

// kind is the same for entries that do the same to different things.
func (e *entry) kind() string {
	set, _ := e.given().(chat.Set)
	return describe.Kind(e.given(), nil) + describe.Call(e.given()).Kind + set.Name
}

// CommandText says who gave an entry's command, and what came of it. It is empty if the entry has run none.
func (m *Model) CommandText(index uint64) string {
	e := m.entry(index)
	if e == nil {
		return ""
	}
	text := describe.Command(e.command)
	r := &e.result
	if e.caller != nil {
		text = e.caller.Name + ": " + text
	}
	switch v := m.Conversation(r.Conversation); {
	case r.Code != chat.OK:
		text += ", which the rules refuse with " + string(r.Code)
	case e.message != nil:
		text += unlessZero(", which writes message %d of ", e.message.Seq) + m.conversationText(e.message.Conversation)
	case v != nil:
		text += ", in " + m.conversationText(v.ID)
	}
	var ended []string
	for _, d := range m.everOpen() {
		ended = append(ended, when(d.until == index, m.DeviceName(d.ID)))
	}
	return text + unlessZero("; it closes %s", join(ended...))
}

// DeviceName is the label of a crowd's device. Others have their ids, for which a card shows the names of clients.
func (m *Model) DeviceName(id chat.DeviceID) string {
	if d := m.devices[id]; d != nil && strings.HasPrefix(d.Label(), "crowd.") {
		return d.Label()
	}
	return describe.Device(session.DeviceID(id))
}

func (m *Model) everOpen() (list []*Device) {
	for _, a := range m.accounts {
		list = append(list, a.everOpen...)
	}
	return list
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
