package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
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

// At a terminal, a user group completes and tells who is not reached. Line mode follows its changes, and asks about a
// doubtful name.
func TestUserGroupAtTerminal(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("cy", 0, "signup cy")
	p.as("bob", 0, "me --name Dev")
	p.operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "dev", Description: "Builds it", People: "cy"})
	p.sit("ada", "send", "#ops", "@dev one").see("did not notify cy")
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
	line.see("did not notify cy")
	p.operate(chat.ChangeUserGroup{Op: chat.RenameUserGroup, Name: "oncall", NewName: "dev"})
	line.tabsUntil("@de", "@dev  Builds it")
	line.press("\x15@Dev four\r")
	line.see("@Dev mentions the user group @dev")
	p.play([]step{{"bob", 0, "history #ops", `@dev one\n.*@oncall +three\n\z`}})
}

// A person is told whom a user group has missed, whichever way the text goes out.
func TestUnreachedAreToldEverywhere(t *testing.T) {
	tier.Slow(t)
	const told = "did not notify cy (not in #ops"
	p := newInProcess(t)
	p.as("cy", 0, "signup cy")
	p.operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", People: "cy"})
	file := filepath.Join(p.dir, "log.txt")
	ok(t, os.WriteFile(file, []byte("full"), 0o600))
	p.sit("ada", "send", "#ops", "--file", file, "@oncall").see(told)
	p.sit("ada", "send", "#ops", "--thread", "2", "@oncall").see(told)
	p.sit("ada", "send", "bob", "@oncall").see("not in the conversation with bob")
	p.sit("ada", "send", "oncall", "look").see("it is a user group")
	p.as("ada", 0, "send #ops look")
	p.sit("ada", "edit", "#ops", "last", "look, @oncall", "--plain").see(told)
	scheduled, _ := p.as("ada", 0, "send #ops --at 2h @oncall")
	p.sit("ada", "later", "send", strings.Fields(scheduled)[0]).see(told)

	plain := p.sit("ada", "--plain")
	plain.press("#ops @oncall\r")
	plain.see(told)

	p.as("bob", 0, "send #ops mine")
	screen := p.sit("bob", "tui", "#ops")
	screen.see("mine")
	screen.press("\x1b[A\x05 @oncall\r")
	screen.see("did not notify cy")
}
