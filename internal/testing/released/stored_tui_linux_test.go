package released

import (
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// parley tui opens where a release's has left off, and has its drafts: Enter sends each to its conversation or thread.
func TestReleasedTUIDrafts(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level9, func(t *testing.T, r release) {
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		s.startAll(today)
		s.level(today, 3)
		bob := s.storedPerson(dir, "home-bob")
		history := func() string { return bob.parley("history", "kim", "--json") }
		question := history()

		shows, press, _ := startTUI(t, s.storedPerson(dir, "home-kim"))
		sends := func(text string) {
			shows(text)
			press("\r")
			realnettest.Until(t, "bob to get "+text, func() bool { return strings.Contains(history(), text) })
		}

		shows(objectsOf(t, question)[0]["body"].(string))
		sends("halfwritten")
		const up = "\x1b[A"
		press(up + up + "\r") // selects the question above the sent draft, and opens its thread
		sends("halfanswered")
		sameObjects(t, history(),
			question+`{"from":"kim","body":"halfwritten"} {"from":"kim","body":"halfanswered","thread":1}`)
	})
}

// parley tui recovers a draft that a release left in an external editor, applies its key bindings, and does not send
// the message that was withdrawn there.
func TestReleasedTUIEditorAndKeys(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level10, func(t *testing.T, r release) {
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		s.startAll(today)
		s.level(today, 3)
		tia := s.storedPerson(dir, "home-tia")
		before := tia.parley("history", "wim", "--json")
		shows, press, exited := startTUI(t, s.storedPerson(dir, "home-wim"))
		shows("savedineditor")
		shows(objectsOf(t, before)[0]["body"].(string))
		press("\r")
		sameObjects(t, tia.awaitText("savedineditor", "history", "wim", "--json"), before+`{"body":"savedineditor"}`)
		const f10 = "\x1b[21~"
		press(f10)
		select {
		case <-exited:
		case <-time.After(realnettest.Patience):
			t.Error("F10 did not quit")
		}
	})
}

// startTUI runs parley tui in a terminal. shows waits for text on the screen, and done is closed when the
// process exits.
func startTUI(t *testing.T, p person) (shows, press func(string), done <-chan struct{}) {
	keyboard, terminal := proctest.OpenPTY(t)
	cmd := p.command("tui")
	cmd.Env = append(cmd.Env, "TERM=xterm", "LC_ALL=C.UTF-8", "TMUX=")
	cmd.Stdin = terminal
	cmd.Stdout = terminal
	cmd.Stderr = terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	check(t, cmd.Start())
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(exited)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited already
		<-exited
	})
	screen := new(proctest.Log)
	go io.Copy(screen, keyboard) // it ends when the terminal is closed
	shows = func(text string) {
		realnettest.Until(t, "the screen to show "+text, func() bool { return strings.Contains(screen.String(), text) })
	}
	press = func(keys string) {
		_, err := keyboard.WriteString(keys)
		check(t, err)
	}
	return shows, press, exited
}
