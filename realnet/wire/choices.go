package wire

import (
	"errors"

	"parley/core/chat"
	"parley/core/replica"
)

// choiceRows is the part of callRows for an account's choices.
var choiceRows = []*callRow{
	call(
		func(c chat.SetChoice) *Call_SetChoice { return &Call_SetChoice{&SetChoice{Key: c.Key, Value: c.Value}} },
		func(w *Call) (chat.SetChoice, error) {
			return chat.SetChoice{Key: w.GetSetChoice().GetKey(), Value: w.GetSetChoice().GetValue()}, nil
		},
		func(c chat.SetChoice) error { return checkChoice(chat.Choice(c)) },
	),
	call(
		func(replica.ListChoices) *Call_ListChoices { return &Call_ListChoices{&ListChoices{}} },
		func(*Call) (replica.ListChoices, error) { return replica.ListChoices{}, nil },
		noTexts[replica.ListChoices],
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
	return w
}

func decodeChoices(w *ChoiceList) (*replica.ChoiceList, error) {
	list, err := decodeEach("choices", w.GetList(), func(m *Choice) (chat.Choice, error) {
		c := chat.Choice{Key: m.GetKey(), Value: m.GetValue()}
		return c, checkChoice(c)
	})
	return &replica.ChoiceList{List: list}, err
}
