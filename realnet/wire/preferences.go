package wire

import (
	"errors"

	"parley/core/chat"
	"parley/core/replica"
)

// preferenceCodecs encode, decode and validate the calls for an account's preferences and sidebar.
var preferenceCodecs = []*callCodec{
	newCallCodec(
		func(c chat.SetChoice) *Call_SetChoice { return &Call_SetChoice{&SetChoice{Key: c.Key, Value: c.Value}} },
		func(w *Call) (chat.SetChoice, error) {
			return chat.SetChoice{Key: w.GetSetChoice().GetKey(), Value: w.GetSetChoice().GetValue()}, nil
		},
		func(c chat.SetChoice) error { return checkChoice(chat.Choice(c)) },
	),
	newCallCodec(
		func(replica.ListChoices) *Call_ListChoices { return &Call_ListChoices{&ListChoices{}} },
		func(*Call) (replica.ListChoices, error) { return replica.ListChoices{}, nil },
		noTextToCheck[replica.ListChoices],
	),
	newCallCodec(
		func(c chat.ChangeSidebar) *Call_ChangeSidebar {
			return &Call_ChangeSidebar{&ChangeSidebar{Op: SidebarOp(c.Op), Section: uint64(c.Section), Name: c.Name,
				Before: uint64(c.Before), Conversation: uint64(c.Conversation)}}
		},
		func(w *Call) (chat.ChangeSidebar, error) {
			m := w.GetChangeSidebar()
			return chat.ChangeSidebar{Op: chat.SidebarOp(enumByte(m.GetOp())), Section: chat.SectionID(m.GetSection()),
				Name: m.GetName(), Before: chat.SectionID(m.GetBefore()),
				Conversation: chat.ConversationID(m.GetConversation())}, nil
		},
		func(c chat.ChangeSidebar) error {
			if !c.Op.IsValid() {
				return unknown("change of the sidebar: operation %d is not known", c.Op)
			}
			return text("name", c.Name)
		},
	),
}

func checkChoice(c chat.Choice) error { return errors.Join(text("key", c.Key), text("value", c.Value)) }

func encodeChoices(l *replica.ChoiceList) *ChoiceList {
	if l == nil {
		return nil
	}
	w := &ChoiceList{}
	for _, c := range l.List {
		w.List = append(w.List, &Choice{Key: c.Key, Value: c.Value})
	}
	for _, s := range l.Sections {
		section := &Section{Id: uint64(s.ID), Name: s.Name, Collapsed: s.Collapsed}
		for _, id := range s.Conversations {
			section.Conversations = append(section.Conversations, uint64(id))
		}
		w.Sections = append(w.Sections, section)
	}
	return w
}

func decodeChoices(w *ChoiceList) (*replica.ChoiceList, error) {
	list, err := decodeEach("choices", w.GetList(), func(m *Choice) (chat.Choice, error) {
		c := chat.Choice{Key: m.GetKey(), Value: m.GetValue()}
		return c, checkChoice(c)
	})
	if err != nil {
		return nil, err
	}
	sections, err := decodeEach("sections", w.GetSections(), decodeSection)
	return &replica.ChoiceList{List: list, Sections: sections}, err
}

func decodeSection(m *Section) (chat.Section, error) {
	ids, err := decodeEach("conversations", m.GetConversations(), func(id uint64) (chat.ConversationID, error) {
		return chat.ConversationID(id), nil
	})
	s := chat.Section{ID: chat.SectionID(m.GetId()), Name: m.GetName(), Collapsed: m.GetCollapsed(), Conversations: ids}
	return s, errors.Join(err, text("name", s.Name))
}
