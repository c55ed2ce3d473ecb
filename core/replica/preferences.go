package replica

import "parley/core/chat"

// ListChoices asks for the preferences (chat.Choice) and sidebar sections of the device's account. Push.NotifyChanged
// tells the client when to ask again.
type ListChoices struct{}

// ChoiceList is the response to ListChoices.
type ChoiceList struct {
	// List contains the preferences, ordered by the age of their keys, oldest first.
	List     []chat.Choice
	Sections []chat.Section // the account's sidebar sections
}

func (ListChoices) price(*Machine) (messages, bytes int) { return 0, chat.MaxChoices * 2 * perName }

func (ListChoices) answer(m *Machine, a asking) {
	m.respondWithList(a, Reply{Choices: &ChoiceList{m.chat.Preferences(a.uid), m.chat.Sections(a.uid)}})
}
