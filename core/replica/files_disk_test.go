package replica_test

import (
	"testing"
	"time"

	"parley/core/replica"
)

// A leader without the disk of its files takes none, lets the others take them, and declares nothing lost
// that its disk may have.
func TestLeaderWithoutItsFilesDisk(t *testing.T) {
	c := newSharers(t)
	f := c.upload(0, "a")
	c.pass(2 * time.Second)
	c.step(0, replica.FilesDisk{Away: true})
	want(t, "an upload there", c.ask(0, replica.MayUpload{Size: 1}).Code, string(replica.Unavailable))
	c.upload(1, "b")
	c.pass(5 * time.Second)
	c.files.good[0][f.Key()] = false // nobody can fetch it
	c.files.good[2][f.Key()] = false
	c.damage(1, f)
	c.damage(2, f)
	c.pass(10 * time.Second)
	want(t, "lost", c.machines[0].Status().Files.Lost.Files, 0)

	c.files.good[0][f.Key()] = true
	c.step(0, replica.FilesFound{List: []replica.FoundFile{{Key: f.Key(), Size: f.Size}}})
	c.pass(30 * time.Second)
	for _, m := range c.machines {
		want(t, "lacking", m.Status().Files.Lacking.Files, 0)
		want(t, "held", m.Status().Files.Held.Files, 2)
	}
}

// The room for files is that of their own disk, whether that is less or more than the store has.
func TestRoomOfTheFilesDisk(t *testing.T) {
	c := newSharers(t)
	c.step(0, replica.FilesDisk{Room: 1 << 30})
	c.step(0, replica.Disk{Free: 100 << 20})
	want(t, "beside a small store", c.ask(0, replica.MayUpload{Size: 50 << 20}).Code, "")
	c.step(0, replica.FilesDisk{})
	c.step(0, replica.Disk{Free: 1 << 40})
	want(t, "beside a large store", c.ask(0, replica.MayUpload{Size: 1}).Code, string(replica.NoSpace))
	want(t, "the status", c.machines[0].Status().Files.NoRoom, true)
}
