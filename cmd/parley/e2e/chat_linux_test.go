package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// Ada leaves, and comes back to what was written meanwhile: counted, with times, once. Tab finds bob, her
// answer stands on the screen once, and the bell she asked for rings in her next life too.
func TestTerminalReturn(t *testing.T) {
	tier.Slow(t)
	r := newRoom(t, true)
	r.enter()
	r.ada.press("\\notify bell\r")
	r.ada.see("-- New messages will ring the terminal bell.\r\n")
	r.ada.see("\a")
	r.ada.press("\x04")
	r.ada.exits(exit.OK)
	r.bob("send", "ada", "are you there?")
	r.bob("send", "ada", "hello?")

	r.ada = sit(t, filepath.Join(r.dir, "ada"), r.servers.addresses())
	r.ada.see(commands + "\r\n")
	r.ada.see("-- 2 new messages while you were away, from bob\r\n")
	r.ada.see(" R[bob] are you there?\r\n")
	r.ada.see(" R[bob] hello?\r\n")
	r.ada.press("@bo\t")
	r.ada.see("@bob ")
	r.ada.press("yes\r")
	r.ada.see("S[bob] yes\r\n")
	r.bob("send", "ada", "good")
	if seen := r.ada.see("R[bob] good\r\n"); strings.Contains(seen, "yes") {
		t.Errorf("the answer stands there twice: %q", seen)
	}
	r.ada.see("\a")
}

// After more messages than rooms write into a queue, the count still has them all, and a mention among the last.
func TestTerminalReturnAfterWeeks(t *testing.T) {
	tier.Nightly(t, "servers")
	r := newRoom(t, true)
	r.enter()
	r.ada.press("\x04")
	r.ada.exits(exit.OK)
	r.bob("room", "create", "ops")
	r.bob("room", "invite", "ops", "ada")
	send := parley(r, filepath.Join(r.dir, "bob"), r.servers.addresses(), "send", "#ops", "--lines")
	send.Stdin = strings.NewReader(strings.Repeat("noise\n", 499) + "please sign, @ada\n")
	if out, err := send.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	r.ada = sit(t, filepath.Join(r.dir, "ada"), r.servers.addresses())
	r.ada.see("please sign")
	r.ada.see("-- above: 455 new messages while you were away, from #ops; 1 mention of you; 45")
	r.ada.see(`\mentions lists`)
}
