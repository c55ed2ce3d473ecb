package released

import (
	"io"
	"strings"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/internal/proctest"
	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// parley tui opens where a release's has left off, and has its drafts: Enter sends each to its conversation or thread.
func TestReleasedTUIDrafts(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Continuity, func(t *testing.T, r release) {
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promised(t, dataOpens)
		s.startAll(today)
		s.level(today, 3)
		bob := s.storedPerson(dir, "home-bob")
		history := func() string { return bob.parley("history", "kim", "--json") }
		question := history()

		keyboard, terminal := proctest.OpenPTY(t)
		cmd := s.storedPerson(dir, "home-kim").command("tui")
		cmd.Env = append(cmd.Env, "TERM=xterm", "LC_ALL=C.UTF-8", "TMUX=")
		cmd.Stdin = terminal
		cmd.Stdout = terminal
		cmd.Stderr = terminal
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
		check(t, cmd.Start())
		t.Cleanup(func() {
			_ = cmd.Process.Kill() // if it has ended by itself, the test has failed already
			_ = cmd.Wait()
		})
		screen := new(proctest.Log)
		go io.Copy(screen, keyboard) // it ends when the terminal is closed
		shows := func(text string) {
			realnettest.Until(t, "the screen to show "+text, func() bool { return strings.Contains(screen.String(), text) })
		}
		press := func(keys string) {
			_, err := keyboard.WriteString(keys)
			check(t, err)
		}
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
		sameObjects(t, history(), question+`{"from":"kim","body":"halfwritten"} {"from":"kim","body":"halfanswered","thread":1}`)
	})
}
