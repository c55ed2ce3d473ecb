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

// RelatedEntries returns the indexes of the log entries that relate to the objects named in a failure's text, most
// relevant first.
//
// An entry scores higher if it involves more of these objects, if few other entries involve them, and if it is recent.
// Its score falls with each better entry of the same kind, so that a hundred sends don't hide one role change.
func (m *Model) RelatedEntries(checker, text string) (list []uint64) {
	about := m.subjectsOfEntries()
	wanted, last := m.subjectsOfFailure(checker, text, about)
	mentions := map[entity]int{}
	for _, s := range about {
		for _, one := range s {
			mentions[one.entity] += valueIf(one.weight > incidental, 1)
		}
	}
	scores := make([]int, len(about))
	for index := last; index > 0; index-- {
		for _, one := range about[index] {
			rarity := max(2, 9-bits.Len(uint(mentions[one.entity])))
			scores[index] += 100 * one.weight * wanted.weightOf(one.entity) * rarity
		}
		if scores[index] > 0 {
			scores[index] /= 4 + bits.Len(uint(len(list)))
			scores[index] /= 1 + valueIf(m.entry(index).result.Code != chat.OK, 2)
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

// unwrapped returns the command without its operator or bot wrapper.
func (e *appliedEntry) unwrapped() chat.Command {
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

// kind returns a key that is equal for entries that perform the same operation on different objects.
func (e *appliedEntry) kind() string {
	set, _ := e.unwrapped().(chat.Set)
	return describe.Kind(e.unwrapped(), nil) + describe.Call(e.unwrapped()).Kind + set.Name
}

// CommandText describes an entry's command, its sender and its result. It returns "" if the entry ran no command.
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
		text += ", which the model rejects with " + string(r.Code)
	case e.message != nil:
		text += unlessZero(", which writes message %d of ", e.message.Seq) + m.conversationText(e.message.Conversation)
	case v != nil:
		text += ", in " + m.conversationText(v.ID)
	}
	var ended []string
	for _, d := range m.allDevices() {
		ended = append(ended, valueIf(d.until == index, m.DeviceName(d.ID)))
	}
	return text + unlessZero("; it closes %s", join(ended...))
}

// DeviceName returns the label of a device of the chat fuzzer. For other devices it returns the ID, which a failure
// report replaces with the client's name.
func (m *Model) DeviceName(id chat.DeviceID) string {
	if d := m.devices[id]; d != nil && strings.HasPrefix(d.Label(), "crowd.") {
		return d.Label()
	}
	return describe.Device(session.DeviceID(id))
}

func (m *Model) allDevices() (list []*Device) {
	for _, a := range m.accounts {
		list = append(list, a.allDevices...)
	}
	return list
}

// entries returns the indexes of the entries that changed the file's row.
func (f *File) entries() []uint64 {
	return slices.Concat(f.state.entries(), f.bucket.entries(), []uint64{f.attachedAt, f.until})
}

// entries returns the indexes of the entries that changed the value.
func (p versioned[T]) entries() (list []uint64) {
	for _, v := range p {
		list = append(list, v.since)
	}
	return list
}
