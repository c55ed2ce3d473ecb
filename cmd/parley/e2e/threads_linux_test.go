package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// sit starts parley for somebody at a terminal.
func (p *inProcess) sit(name string, args ...string) *sitter {
	return sit(p.T, filepath.Join(p.dir, name), p.servers.addresses(), args...)
}

// At a terminal, replies stay in their threads, and authors have their display names. What happens to a message is told
// as it happens, and so is who types; the line being typed stays.
func TestThreadAtTerminal(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{
		{"bob", 0, "me --name Zoë]", ""},
		{"ada", 0, "send #ops deploy?", ""},
		{"bob", 0, "send #ops --thread 2 hidden", ""},
		{"bob", 0, "send #ops later", ""},
	})
	history := p.sit("ada", "history", "#ops", "--no-replies")
	history.see("S[#ops] deploy?\r\n   + thread 2: 1 reply (1 new) from bob, last ")
	if seen := history.see("R[#ops Zoë) (bob)] later\r\n"); strings.Contains(seen, "hidden") {
		t.Errorf("the history has a reply: %q", seen)
	}
	p.sit("ada", "history", "#ops").see("hidden")
	p.sit("ada", "unread").see("#ops  1 unread\r\nparley: new replies in 1 thread that you follow; run parley threads")

	ada := p.sit("ada")
	ada.see(`R[#ops Zoë) (bob)] (thread 2, ada: "deploy?") hidden`)
	ada.press("\\thread #ops 3\r")
	ada.see("R[#ops Zoë) (bob)] hidden\r\n")
	ada.see("[#ops thread 2] ")
	p.as("bob", 0, "react #ops 2 tada")
	ada.see("-- #ops: bob reacted 🎉 to message 2 (ada: \"deploy?\")\r\n")

	bob := p.sit("bob")
	bob.see("deploy?")
	bob.press("\\thread #ops 2\r")
	bob.see("[#ops thread 2] ")
	ada.press("so")
	bob.see("   (ada is typing)")
	ada.press("on\r")
	bob.see(`R[#ops ada] (thread 2, ada: "deploy?") soon`)
	ada.press("\\pin 2\r")
	bob.see("-- #ops: ada pinned message 2")
	ada.press("\\also . both\r\\thread\rplain\r")
	bob.see("R[#ops ada] plain\r\n")
	p.play([]step{{"bob", 0, "history #ops --no-replies --limit 3", `\A.* later\n.* both\n.* plain\n\z`}})
}

// At a terminal, a room of more than 20 asks before @channel. A script is not asked.
func TestLargeRoomAsksAtTerminal(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	for i := range 19 {
		name := fmt.Sprint("u", i)
		p.as(name, 0, "signup "+name)
	}
	ada := p.sit("ada", "send", "#general", "@channel", "oops")
	ada.see("This may notify all 21 members of #general. Send it? [y/N] ")
	ada.press("n\r")
	ada.see("nothing was sent")
	p.play([]step{{"ada", 0, "send #general @channel lunch --json", `"seq":1,`}})
}

// A reply is unread by its thread's mark, wherever the room's stands. Tab finds an account by its display name.
func TestUnreadRepliesAtTerminal(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{
		{"bob", 0, "me --name Müller", ""},
		{"ada", 0, "send #ops deploy?", ""},
		{"bob", 0, "send #ops --thread 2 known", ""},
		{"bob", 0, "send #ops --thread 2 early", ""},
		{"bob", 0, "send #ops later", ""},
		{"bob", 0, "send #ops --thread 2 last", ""},
		{"ada", 0, "mark read #ops 3 --thread 2", ""},
		{"ada", 0, "mark read #ops 5", ""},
	})
	ada := p.sit("ada", "--timeout", "5m")
	if seen := ada.see(") last\r\n"); !strings.Contains(seen, ") early\r\n") || strings.Contains(seen, "known") ||
		strings.Contains(seen, "later") {
		t.Errorf("line mode shows %q", seen)
	}
	ada.press("hi @mul\t")
	ada.see("bob ")
}

// unread --show prints each mention that it clears. A reply in a followed thread comes only there, below its root.
func TestUnreadShowsMentionsInThreads(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{
		{"ada", 0, "send #ops deploy?", ""},
		{"ada", 0, "send #ops --thread 2 quiet", ""},
		{"ada", 0, "send #ops --thread 2 @channel stop", ""},
		{"ada", 0, "send #ops lunch?", ""},
		{"ada", 0, "send #ops --thread 5 @bob come", ""},
	})
	seen := p.sit("bob", "unread", "--show").see(" come\r\n")
	if !strings.Contains(seen, " stop") || strings.Count(seen, "+ thread 5:") != 2 || strings.Contains(seen, "quiet") {
		t.Errorf("unread --show prints %q", seen)
	}
}

// Of a message that it has not shown, line mode tells no old reaction or pin as news. watch --live tells who types.
func TestChangesOfOldMessages(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{
		{"bob", 0, "send #ops one", ""},
		{"bob", 0, "send #ops two", ""},
		{"bob", 0, "pin #ops 2", ""},
		{"bob", 0, "react #ops 2 tada", ""},
		{"bob", 0, "pin #ops 3", ""},
		{"ada", 0, "read", ""},
		{"bob", 0, "send #ops ready", ""},
	})
	ada := p.sit("ada", "--timeout", "5m")
	ada.see("ready\r\n")
	p.play([]step{
		{"bob", 0, "send #ops --thread 2 reply", ""},
		{"bob", 0, "unpin #ops 3", ""},
		{"bob", 0, "react #ops 2 eyes", ""},
		{"bob", 0, "send #ops fresh", ""},
	})
	seen := ada.see("fresh\r\n")
	p.as("bob", 0, "pin #ops 6")
	seen += ada.see("-- #ops: bob pinned message 6")
	if !strings.Contains(seen, `message 3 (bob: "two") now has no pin and no reactions`) ||
		!strings.Contains(seen, "bob reacted 👀") ||
		strings.Contains(seen, "🎉") || strings.Contains(seen, "pinned message 2") {
		t.Errorf("line mode shows %q", seen)
	}

	until := p.watch("bob", "#ops", "--live")
	until("fresh")
	ada.press("\\thread #ops 2\r")
	ada.see("[#ops thread 2] ")
	ada.press("so")
	until(`{"v":1,"t":"typing","conv":"#ops","from":"ada","thread":2}`)
}
