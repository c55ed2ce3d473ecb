package main

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// tabsUntil types a word into an empty line and presses Tab, until the screen has a text.
func (s *sitter) tabsUntil(word, text string) {
	s.Helper()
	realnettest.Until(s, text, func() bool {
		s.press("\x15" + word + "\t")
		s.mu.Lock()
		defer s.mu.Unlock()
		return strings.Contains(string(s.screen), text)
	})
}

// At a terminal, a user group completes and tells who is not reached. Line mode follows its changes, and asks about a doubtful name.
func TestUserGroupAtTerminal(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("cy", 0, "signup cy")
	p.as("bob", 0, "me --name Dev")
	p.operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "dev", Description: "Builds it", People: "cy"})
	p.sit("ada", "send", "#ops", "@dev one").see("does not reach cy")
	doubt := p.sit("ada", "send", "#ops", "@Dev two")
	doubt.see("@Dev mentions the user group @dev, and not @bob (Dev). Send it?")
	doubt.press("n\r")

	line := p.sit("ada")
	line.see("ada")
	line.press("#ops\r")
	line.see("[#ops]")
	p.operate(chat.ChangeUserGroup{Op: chat.RenameUserGroup, Name: "dev", NewName: "oncall"})
	line.tabsUntil("@onc", "@oncall  Builds it; 1 member: cy")
	line.press("three\r")
	line.see("S[#ops] ")
	line.see("does not reach cy")
	p.play([]step{{"bob", 0, "history #ops", `@dev one\n.*@oncall +three\n\z`}})
}
