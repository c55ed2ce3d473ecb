package chatmodel

import (
	"slices"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// The rules of docs/operating/monitoring.md.

const warningRoom = "#parley"

func (a *Account) isWarned() bool { return a.Lives() && a.Admin() && !a.Suspended }

// warn tells administrators once of a warning, and once of its end.
func (m *Model) warn(c chat.Warn) chat.Result {
	m.at.Date = c.Date
	text, known := m.warnings[c.Topic]
	switch somebody := slices.ContainsFunc(m.accounts, (*Account).isWarned); {
	case c.Text == "" && known:
		if delete(m.warnings, c.Topic); somebody {
			return m.tellAdministrators("Resolved: " + text)
		}
	case c.Text == "" || known:
	case !somebody:
		return refusal(chat.NoSuchUser)
	default:
		m.warnings[c.Topic] = c.Text
		return m.tellAdministrators("Warning: " + c.Text)
	}
	return chat.Result{}
}

// tellAdministrators makes them the only members of their room, and then writes there as nobody.
func (m *Model) tellAdministrators(text string) chat.Result {
	m.observer.Met(coverage.AdministratorsWarned)
	v := m.room(chat.Where{Name: warningRoom}, Now)
	if v == nil {
		v = m.openRoom(warningRoom, true)
		v.topic.set(m.at.Index, "Warnings of the servers, for administrators")
	}
	for _, a := range m.accounts {
		if a.isWarned() && v.Member(a, Now) == nil {
			m.addMember(v, a, nil)
		}
	}
	for _, member := range v.Members {
		if !member.Account.isWarned() {
			m.dismiss(member, true)
		}
	}
	return m.post(v, &Account{}, chat.Message{Body: text})
}
