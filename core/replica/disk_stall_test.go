package replica_test

import (
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// withStalledSave returns the only voter, whose disk has just been given a save that it does not answer,
// and a person with a feed.
func withStalledSave(t *testing.T) (*alone, *person) {
	a := start(t, nil)
	a.stallAfter = replica.SaveLimit
	a.restart()
	ann := a.signup(1, "ann")
	a.step(replica.Attach{Conn: 9, Sub: 1, Device: ann.dev, Token: ann.tok})
	a.slowRows = true
	a.want(a.do(ann, chat.Send{To: "ann", Body: "before"}), session.Applied, "")
	for a.unsaved == nil {
		a.wait(time.Millisecond)
	}
	return a, ann
}

func (a *alone) restart() {
	a.t.Helper()
	if err := a.store.Close(); err != nil {
		a.t.Fatal(err)
	}
	a.open()
}

func (a *alone) wantStalled(want bool) {
	a.t.Helper()
	s := a.m.Status()
	if stalled := s.Stalled != 0; stalled != want || (s.Raft.Role.Leader == 0) != want {
		a.t.Fatalf("at %v it is stalled for %v with the leader %v, want a stall: %t",
			a.now, s.Stalled, s.Raft.Role.Leader, want)
	}
}

// The only voter stops leading and serving when its disk stalls, and goes on when the disk answers, also after hours.
func TestStalledDiskIsWaitedFor(t *testing.T) {
	a, ann := withStalledSave(t)
	a.wait(replica.SaveLimit - time.Second)
	a.wantStalled(false)
	a.wait(time.Second)
	a.wantStalled(true)
	if len(a.closed) != 1 || a.closed[0].Why != replica.Resume {
		t.Errorf("its feeds end with %+v", a.closed)
	}
	a.wait(time.Hour)
	a.wantStalled(true)
	a.want(a.call(replica.Call{Device: ann.dev, Token: ann.tok, Query: replica.Barrier{}, Stale: true}),
		session.NotApplied, string(replica.Unavailable))

	a.slowRows = false
	saved, err := a.store.Save(*a.unsaved)
	if err != nil {
		t.Fatal(err)
	}
	a.step(replica.Stored{Saved: saved})
	a.wait(5 * time.Second)
	a.wantStalled(false)
	a.want(a.do(ann, chat.Send{To: "ann", Body: "after"}), session.Applied, "")
	for _, kind := range []replica.NoteKind{replica.DiskStalled, replica.DiskBack} {
		if !slices.Contains(a.notes, replica.Note{Kind: kind}) {
			t.Errorf("there is no note of kind %d", kind)
		}
	}
}

// The time in which the process stood still does not count against its disk.
func TestPauseIsNoStall(t *testing.T) {
	a, _ := withStalledSave(t)
	a.now += time.Hour
	a.step(replica.Tick{})
	a.wait(replica.SaveLimit / 2)
	a.wantStalled(false)
	a.wait(replica.SaveLimit / 2)
	a.wantStalled(true)
}

// A checkpoint on a disk whose syncs take five seconds is not a stall, but a longer wait still is.
func TestSlowDiskGetsLongerToSave(t *testing.T) {
	a := start(t, nil)
	a.stallAfter = replica.SaveLimit
	a.restart()
	a.slowDisk = true
	signup := replica.Call{Conn: 1, ID: 1, Device: [16]byte{9}, DSeq: 1, Command: chat.Signup{Name: "ann"}, Date: 1}
	a.step(replica.Calls{List: []replica.Call{signup}})
	a.wait(5 * time.Second)
	saved, err := a.store.Save(*a.unsaved)
	if err != nil {
		t.Fatal(err)
	}
	a.step(replica.Stored{Saved: saved})

	a.wait(31 * time.Second) // for the save of the account's rows
	a.wantStalled(false)
	a.wait(10 * time.Second)
	a.wantStalled(true)
}
