package tui

import (
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/event"
)

// This file handles the keys for stars, closed conversations, saved messages and "mark as unread". Each key runs the
// corresponding verb, which prints the result.

func (m *model) isMember() bool { return m.main.in.Member && m.main.in.ID != 0 }

func (m *model) toggleStar() {
	if m.main.in.indicator.Starred {
		m.runCommand("/unstar")
	} else {
		m.runCommand("/star")
	}
}

func (m *model) isClosed(c *conversation) bool { return m.list.facts.Preferences.Closed(&c.Summary) }

func (m *model) toggleClosed() {
	if m.isClosed(m.main.in) {
		m.runCommand("/reopen")
	} else {
		m.runCommand("/close")
	}
}

// leaveClosed switches conversation after /close. It picks one with nothing unread, so that nothing is marked as read
// unintentionally. It does nothing if the user has moved on or started typing, because a late result must not redirect
// their input.
func (m *model) leaveClosed(p linemode.CommandOutput) {
	isClose := p.Ends != nil && !p.Failed && strings.TrimSpace(p.Ends.Line[1:]) == "close"
	if !isClose || p.Ends.Place != m.active.toLineModePlace() || m.hasTyped() || m.dialog() != nil {
		return
	}
	var others []*conversation
	for _, visited := range m.recentPanes {
		others = append(others, visited.in)
	}
	shown := m.sidebarConversations()
	others = append(others, shown...)
	if i := slices.IndexFunc(others, func(c *conversation) bool {
		return c != m.main.in && !c.indicator.IsUnread() && slices.Contains(shown, c)
	}); i >= 0 {
		m.open(others[i])
	}
}

func (m *model) isSaved(e *event.Event) bool { return m.list.facts.Preferences.IsSaved(idOf(e)) }

func (m *model) toggleSaved(e event.Event) {
	if m.isSaved(&e) {
		m.runCommand(fmt.Sprint("/unsave ", e.Seq))
	} else {
		m.runCommand(fmt.Sprint("/save ", e.Seq))
	}
}

func (m *model) showSaved() {
	d := &dialog{kind: listDialog, title: "Saved"}
	m.pushDialog(d)
	m.loadMessageList(d, &resultList{}, "No saved messages. Select a message and press "+m.keys.keyName("save-for-later")+".",
		m.backend.savedMessages)
}

func (m *model) markUnread(e event.Event) {
	m.active.selected = 0
	m.runCommand(fmt.Sprint("/mark unread ", e.Seq))
}
