package replica

import "parley/core/chat"

// ListChoices asks for the choices and sidebar sections of the device's account. Push.NotifyChanged says when to ask
// again.
type ListChoices struct{}

// ChoiceList answers ListChoices.
type ChoiceList struct {
	List     []chat.Choice  // the oldest key first
	Sections []chat.Section // see chat.State.Sections
}

func (ListChoices) level() uint8                         { return chat.Upkeep }
func (ListChoices) price(*Machine) (messages, bytes int) { return 0, chat.MaxChoices * 2 * perName }

func (ListChoices) answer(m *Machine, a asking) {
	m.answerList(a, Reply{Choices: &ChoiceList{m.chat.Choices(a.uid), m.chat.Sections(a.uid)}})
}
