package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// Changed keys, another layout, links, files, the editor and questions, with the real terminal and programs.
func TestTUIKeysInTmux(t *testing.T) {
	tier.Nightly(t, "tui")
	w := openWindow(t, runDemoCluster(t, t.Context()).Servers())
	w.write("ada/tui-keys", "\ufeffgo-to = f2\r\nserach = f4\r\n")
	w.write("xdg-open", "#!/bin/sh\ncat \"$1\" >shown\n")
	w.line("PATH=$PWD:$PATH SSH_CONNECTION= ./tui")
	w.see(`line 2: unknown action "serach"`)
	w.see("F2 go to")
	w.see("No messages yet")
	w.press("-l", "\x1b[1072;5u") // Ctrl+F in a Russian layout
	w.see("Search")
	w.press("C-c")

	link := "https://example.invalid/" + strings.Repeat("path/", 30) + "?a=$(touch$IFS'ran');b"
	w.as("bob", "send", "ada", link)
	w.see("example.invalid")
	w.until("it is a hyperlink", func(string) bool { return strings.Contains(w.read("raw"), ";"+link+"\a") })
	w.press("Up", "C-o")
	w.until("the browser has it", func(string) bool { return w.read("opened") == link+"\n" })

	w.write("my notes.txt", "some notes")
	w.tmux("set-buffer", "'"+filepath.Join(w.dir, "my notes.txt")+"'", ";", "paste-buffer", "-p")
	w.see("offers to send the file: my notes.txt")
	w.press("Enter", "Down", "Enter")
	w.see("↓ my notes.txt")
	w.press("Up", "C-o")
	w.until("the viewer has it", func(string) bool { return w.read("shown") == "some notes" })

	w.asksBeforeEndingAccess()

	w.write("editor", "#!/bin/sh\necho 'a long account' >\"$1\"\necho editing\nexec sleep 600\n")
	w.press("C-x")
	w.see("editing")
	w.hangUp()
	w.line("./tui")
	w.see("a long account")
	w.see("Rooms")
	w.press("Enter")
	w.until("it is sent", func(string) bool {
		return strings.Contains(w.as("bob", "history", "ada"), "a long account")
	})
	w.press("C-q")
	w.isRestored()
	for _, pattern := range []string{"editor-*", "opened.*"} {
		if left, _ := filepath.Glob(filepath.Join(w.dir, "ada", "*", pattern)); len(left) > 0 {
			t.Errorf("left behind: %s", left)
		}
	}
}

func (w window) asksBeforeEndingAccess() {
	w.line("/create #ops --private")
	w.see("Message #ops")
	w.as("ada", "room", "invite", "ops", "bob")
	for _, c := range [][2]string{
		{"/kick bob", "/remove bob"}, {"/part", "Leave the room?"}, {"/remove bob", "Remove bob from #ops?"},
	} {
		w.line(c[0])
		w.see(c[1])
		w.line("n")
		w.see("nothing was changed")
	}
	w.as("bob", "send", "#ops", "still here")
	w.line("/remove bob")
	w.see("Type y and press Enter")
	w.line("y")
	w.see("Removed bob")
	w.press("M-o")
	w.see("Message bob")
}

// A message that is withdrawn without a majority never arrives, although another process sends the outbox.
func TestTUIWithdrawsThroughAKill(t *testing.T) {
	tier.Nightly(t, "tui")
	c := runDemoCluster(t, t.Context())
	w := openWindow(t, c.Servers())
	w.as("bob", "send", "ada", "hello")
	w.line("./tui; code=$?; stty sane; echo ended-$code")
	w.see("hello")
	first, err := c.Leader(t.Context(), 0)
	ok(t, err)
	ok(t, c.Kill(first))
	second, err := c.Leader(t.Context(), first.Term)
	ok(t, err)
	ok(t, c.Kill(second))
	w.press("Up", "+", "tada", "Enter")
	w.see("lost its quorum")
	w.see("pending: react")
	w.line("mistake")
	w.see("2 pending") // two lines that arrive together count as a paste
	w.line("kept")
	w.see("3 pending")
	w.press("M-w", "Enter", "y")
	w.see("being withdrawn")
	w.until("the outbox has all", func(string) bool { return strings.Contains(w.as("ada", "outbox"), "kept") })
	w.signal(syscall.SIGKILL)
	w.see("ended-137")
	w.line("clear; ./tui; echo ended-$?")
	w.gone("ended-137")
	w.see("3 pending")
	w.press("M-w")
	w.see("withdraw: send bob")
	w.press("C-q")
	w.see(fmt.Sprint("ended-", exit.Unknown))
	ok(t, first.Node.Start())
	w.as("ada", "send", "bob", "last")
	if history := w.as("bob", "history", "ada"); strings.Contains(history, "mistake") ||
		!strings.Contains(history, "kept") {
		t.Errorf("the history is:\n%s", history)
	}
}
