package e2e

import (
	"path/filepath"
	"testing"

	"parley/core/chat"
	"parley/core/session"
	"parley/internal/terminal/profile"
	"parley/internal/testing/tier"
)

// leaveInOutbox stores commands as a process does that ends before they are answered.
func (p profiles) leaveInOutbox(name string, commands ...chat.Command) {
	p.Helper()
	device, err := profile.Open(profile.Dirs{State: filepath.Join(p.dir, "home")}, name)
	ok(p.T, err)
	box, _, err := device.OpenOutbox()
	ok(p.T, err)
	rec, err := box.Load()
	ok(p.T, err)
	save := session.Save{Next: rec.NextDSeq, Through: rec.Through, Pos: rec.Pos, History: rec.History}
	for _, cmd := range commands {
		_, void := cmd.(chat.Void)
		save.Add = append(save.Add, session.Line{DSeq: save.Next, Void: void, Command: chat.EncodeCommand(cmd)})
		save.Next++
	}
	ok(p.T, box.Save(&save, nil))
	ok(p.T, box.Close())
}

// A rollback or a command that was given up may leave Voids in the outbox. They hold up no command, and are no reason
// for exit code 75.
func TestVoidsLeftInTheOutbox(t *testing.T) {
	tier.Slow(t)
	p := startProfiles(t)
	p.run("ada signup ada", 0)
	p.run("bob signup bob", 0)
	p.leaveInOutbox("ada", chat.Void{}, chat.Send{To: "bob", Body: "wanted"})
	p.run("ada outbox retry", 0, "S[bob] wanted")
	p.leaveInOutbox("ada", chat.Void{}, chat.Send{To: "bob", Body: "unwanted"})
	p.run("ada outbox void", 0, "never happened")

	p.leaveInOutbox("ada", chat.Void{})
	p.servers.stop()
	p.run("ada --timeout 100ms", 0) // line mode, without input
}
