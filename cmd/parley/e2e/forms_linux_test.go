package e2e

import (
	"os"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// parley slash opens the bot's form. After Ctrl+C, line mode continues it with the saved answers, and asks again only
// for what the bot has rejected or added.
func TestFormAtTerminal(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	bot, err := p.servers.startFormBot(t)
	ok(t, err)
	once := p.sit("ada", "slash", "#ops", "/incident", "--wait", "1m")
	once.see("New <i>incident</i> (form p")
	once.answer("Title: ", "")
	once.see("! Title: this field is required")
	once.answer("Title: ", "bad disk")
	once.see("   2  High")
	once.answer("Severity: ", "2")
	once.answer("Details (optional): ", "first")
	once.answer("> ", "  second")
	once.see("> ")
	ok(t, once.cmd.Process.Signal(os.Interrupt))
	once.see("Your answers are saved.")

	ada := p.sit("ada", "--timeout", "5m")
	ada.see("pager opened the form p")
	ada.press(`\form` + "\r")
	ada.answer("Title: bad disk", "")
	ada.answer("Severity [High]: ", "")
	ada.answer("[first second]: ", "")
	ada.answer("Since (YYYY-MM-DD, optional): ", "soon")
	ada.see("! Since: enter a date")
	ada.answer("[soon]: ", "-")
	ada.answer("Tell (separate with commas, optional): ", "1, customers")
	ada.see("Service (not available)")
	ada.answer("or discard: ", "y")
	bot.Receives("submit details=first\n  second severity=high tell=+support+customers title=bad disk")
	ada.see("! Title: Say what is <broken>.")
	ada.answer("Title: bad disk", "\x15Disk full")
	ada.answer("or discard: ", "6")
	ada.answer("Owner (account name): ", "bob")
	ada.answer("or discard: ", "y")
	bot.Receives("submit details=first\n  second owner=U severity=high tell=+support+customers title=Disk full")
	ada.see("was accepted.")

	ada.press("#ops\r/incident preview\r")
	ada.see("(Only you can see this) R[#ops pager] Publish")
	ada.see("[1 Status (menu)] [2 Publish]")
	ada.press(`\click . 1` + "\r")
	ada.answer("[y/N]: ", "y")
	ada.answer("Status (optional): ", "3")
	bot.Receives("status status=resolved")
	ada.see("Status: Resolved.")
	ada.press("/incident\r")
	ada.see("Title: ")
}

// The terminal UI opens a form by itself, and keeps a half-typed answer when the user presses Esc.
func TestFormInTUI(t *testing.T) {
	tier.Nightly(t, "tui")
	p := newInProcess(t)
	bot, err := p.servers.startFormBot(t)
	ok(t, err)
	w := openShell(t, p.servers.addresses())
	w.as("ada", "signup", "cy")
	w.as("bob", "signup", "di")
	w.as("bob", "send", "cy", "The disk is filling up.")
	w.write("tui", strings.Replace(w.read("tui"), "tui bob", "tui di", 1))
	w.line("./tui")
	w.see("filling up")
	w.line("/incident preview")
	w.see("Only you can see this")
	w.line("/incident")
	w.see("on-call")
	w.press("bad disk")
	w.see("bad disk")
	w.press("Escape")
	w.see("Your answers are saved")
	w.line("/form")
	w.see("› bad disk")
	for _, step := range [][2]string{{"Title", ""}, {"Severity", "2"}, {"Details", "It is full."}, {"Since", ""}, {"Tell", ""}} {
		w.see("─ " + step[0])
		w.line(step[1])
	}
	w.see("Type y for Create")
	t.Log("\n" + w.tmux("capture-pane", "-p"))
	w.line("y")
	bot.Receives("submit details=It is full. severity=high title=bad disk")
	w.see("! Title: Say what is <broken>.")
	t.Log("\n" + w.tmux("capture-pane", "-p"))
	w.press("C-u", "Disk full", "Enter")
	w.see("Type y for Create")
	w.line("y")
	bot.Receives("submit details=It is full. severity=high title=Disk full")
	w.see("was accepted")
	w.gone("fills it in")
}
