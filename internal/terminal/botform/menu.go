package botform

import (
	"context"
	"errors"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
)

// Menus holds the choices in the menus of one version of a message. A click carries all of them, because a bot may read
// one menu when the user clicks a button next to it.
type Menus struct{ sheet }

// OpenMenus returns the choices that this terminal profile has made in a message.
func OpenMenus(s *cluster.Session, t *Terminal, version uint64, date int64, buttons []chat.Button) *Menus {
	list := chat.FieldsOf(buttons)
	for i, b := range buttons {
		list[i].Required = b.Input.Decode().Kind == chat.OverflowInput
	}
	m := &Menus{sheet{session: s, terminal: t}}
	m.load(version, date, list)
	return m
}

// Choose sets the menu with the given index. If there are no answers, it asks the user.
func (m *Menus) Choose(ctx context.Context, index int, answers []string) error {
	f := &m.fields[index]
	switch {
	case len(answers) > 0:
		m.setFromScript(f, answers)
		if err := f.CheckValue(m.value(f)); err != nil {
			return badValue(f, err.Error())
		}
		return nil
	case m.terminal == nil:
		return &problem.Error{Exit: exit.Usage, Text: "cannot ask for a choice without a terminal; nothing was sent",
			Hint: "pass --value with an option's label or value, which --json lists"}
	}
	err := m.askField(ctx, f, nil, m.set)
	if errors.Is(err, ErrPaused) {
		return &problem.Error{Exit: exit.No, Text: "cancelled; nothing was sent"}
	}
	return err
}

// Values returns the choices for a click.
func (m *Menus) Values() chat.EncodedValues { return m.values() }

// Describe lists the choices for the user. It is empty if there are none.
func (m *Menus) Describe() string {
	var parts []string
	for i := range m.fields {
		if f := &m.fields[i]; len(m.value(f)) > 0 {
			parts = append(parts, f.label()+": "+f.describe(m.value(f)))
		}
	}
	return strings.Join(parts, "; ")
}

// Save keeps the choices for the next click, once the bot has been sent them.
func (m *Menus) Save() {
	for i := range m.fields {
		if f := &m.fields[i]; !f.keepsValue() {
			delete(m.answers.Fields, f.key)
		}
	}
	if len(m.answers.Fields) > 0 {
		m.save()
	}
}
