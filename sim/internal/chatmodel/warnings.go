package chatmodel

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models the servers' warnings to administrators, as specified in docs/operating/monitoring.md.

const warningRoom = "#parley"

func (a *Account) receivesWarnings() bool { return a.Exists() && a.Admin() && !a.Suspended }

// warn notifies administrators once when a warning is raised, and once when it is resolved.
func (m *Model) warn(c chat.Warn) chat.Result {
	m.stamp.Date = c.Date
	i := slices.IndexFunc(m.warnings, func(w chat.Warn) bool { return w.Topic == c.Topic })
	known := i >= 0
	switch somebody := slices.ContainsFunc(m.accounts, (*Account).receivesWarnings); {
	case c.Text == "" && known:
		text := m.warnings[i].Text
		if c.Topic == chat.RuleWarningTopic {
			text += m.describeSignedOutUsers()
		}
		m.warnings = slices.Concat(m.warnings[:i], m.warnings[i+1:])
		if somebody {
			return m.postWarning("Resolved: " + text)
		}
	case c.Text == "" || known:
	case len(m.warnings) >= m.sizes.Warnings:
		return errorResult(chat.TooLarge)
	case !somebody:
		return errorResult(chat.NoSuchUser)
	default:
		m.warnings = append(m.warnings, c)
		return m.postWarning("Warning: " + c.Text)
	}
	return chat.Result{}
}

// repeatWarnings posts the open warnings again if the entry, whatever its command, has added an account that gets
// warnings. Both arguments are from before the entry.
func (m *Model) repeatWarnings(open []chat.Warn, warned []*Account) {
	if len(open) == 0 || firstMatch(m.accounts, func(a *Account) bool {
		return a.receivesWarnings() && !slices.Contains(warned, a)
	}) == nil {
		return
	}
	m.observer.RecordMark(coverage.WarningsRepeated)
	text := "Still open, repeated for a new administrator:\nWarning: " + open[0].Text
	left := open[1:]
	more := func() string {
		return valueIf(len(left) > 0, fmt.Sprintf("\n`parleyd status` shows %d more.", len(left)))
	}
	for len(left) > 0 && len(text+"\nWarning: "+left[0].Text+more()) <= m.settings.maxBody {
		text += "\nWarning: " + left[0].Text
		left = left[1:]
	}
	m.postWarning(text + more())
	// The account is new, so all events in its feed, including the repeated warnings, count as queued.
	if _, signsIn := m.expected.command.(chat.SignIn); signsIn {
		m.expected.result.Queued = m.Account(m.expected.result.UID).Length(Now)
	}
}

// postWarning makes the active administrators the only members of the warning room, and then posts a system message
// there.
func (m *Model) postWarning(text string) chat.Result {
	m.observer.RecordMark(coverage.AdministratorsWarned)
	v := m.findRoom(chat.Where{Name: warningRoom}, Now)
	if v == nil {
		v = m.addRoom(warningRoom, true)
		v.topic.set(m.stamp.Index, "Warnings of the servers, for administrators")
	}
	for _, a := range m.accounts {
		if a.receivesWarnings() && v.Member(a, Now) == nil {
			m.addMember(v, a, nil)
		}
	}
	for _, member := range v.Members {
		if !member.Account.receivesWarnings() {
			m.removeMember(member, true)
		}
	}
	return m.postToRoom(v, &Account{}, chat.Message{Body: chat.CurrentWording(text)})
}
