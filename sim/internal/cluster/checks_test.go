package cluster

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/internal/testing/tier"
	lin "parley/linearizability"
	"parley/sim/internal/disk"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// Every checker speaks when there is something to say: a bug is planted in the middle of a calm
// world, and the checker named must be the one that finds it. Package check has more of these.
func TestCheckersFindPlantedBugs(t *testing.T) {
	tier.Slow(t)
	for _, bug := range []struct {
		name    string
		checker string
		says    string
		plant   func(w *World)
	}{
		{"nothing", "", "", func(w *World) {}},
		{"a snapshot is not the state of an intact disk", "snapshots", "does not match its state", func(w *World) {
			w.Checks.ExportFailed(&w.Leader().Server, errors.New("the rows have another digest"))
		}},
		{"what is installed is no snapshot", "snapshots", "invalid snapshot", func(w *World) {
			w.Checks.SaveFailed(&w.Leader().Server, &store.Save{Install: new(store.Snapshot)},
				errors.New("its trailer does not match"))
		}},
		{"a machine breaks down, and what it committed has gone back", "order", "n1 moved backwards", func(w *World) {
			w.steppingServer = w.Servers[0]
			first, _ := w.View().FirstDisk().Recover()
			w.steppingServer.Machine, _ = replica.New(w.config(w.steppingServer).WithUnsetSafeguardsOff(), first, 0)
			w.checkPanickedServer()
		}},
		{"a disk reports saved what it has not", "durable-ack", "acknowledged entry", func(w *World) {
			f := follower(w)
			// so that no rows are due
			w.RunUntil(time.Second, func() bool { return f.Status.Durable == f.Status.Applied })
			f.Disk.DropsSaves = true
		}},
		{"a store is opened without a sync", "durable-ack", "before saving", func(w *World) {
			f := follower(w)
			f.Disk.OpensWithoutSync = true
			f.armedFaults.sync = []plan.Fault{{Kind: plan.FsyncError, Arg: 1}}
		}},
		{"a replica with nothing wrong halts for damage", "halt", "its data is intact", func(w *World) {
			follower(w).exitOnDiskError(&replica.Stop{Doing: "read rows", Err: (&disk.Disk{Wiped: true}).Reopen()})
		}},
		{"an intact store is found damaged", "repair", "contains exactly what was saved", func(w *World) {
			w.Checks.StoreOpened(w.views[0], &store.Recovered{Verdict: store.StateDamaged}, false)
		}},
		{"an orderly end does more than a crash", "repair", "but a crash would have left", func(w *World) {
			s := follower(w)
			s.Disk.WritesOnClose = true
			w.Strike(plan.Fault{ID: 1, Kind: plan.FsyncError, On: s.Name, Arg: 1})
		}},
		{"a row differs on one replica", "digest", "the first row that differs is message {", func(w *World) {
			s := w.Leader()
			s.Disk.Put(chat.MessageRow(chat.Message{Index: 1 << 40, Conversation: 1 << 40, Seq: 1, Body: "rot"}), nil)
		}},
		{"a hot row differs in memory", "digest", "", func(w *World) {
			s := w.Leader()
			at := chat.Stamp{Index: 1 << 40}
			var out chat.Outcome
			s.Machine.Chat().Apply(at, chat.DeviceID{1}, chat.Signup{Name: "ghost"}, chat.Evidence{}, &out)
		}},
		{"a snapshot is spoilt", "snapshots", "the snapshot of n1", func(w *World) {
			s := w.Servers[0]
			snap, _ := s.Disk.Snapshot()
			snap.Data[len(snap.Data)/2]++
			w.Checks.SnapshotExported(&s.Server, snap, 1)
		}},
		{"a snapshot lacks a row", "snapshots", "restored", func(w *World) {
			s := w.Servers[0]
			snap, _ := s.Disk.Snapshot()
			s.Disk.Put(chat.MessageRow(chat.Message{Index: 1 << 40, Conversation: 1 << 40, Seq: 1, Body: "more"}), nil)
			w.Checks.SnapshotExported(&s.Server, snap, 1)
		}},
		{"the committed log is another than was applied", "replay", "log is invalid", func(w *World) {
			w.Plan.Seed = 2 // even seeds replay their log
			w.Checks.Log[0].Time++
		}},
		{"a replica's parts disagree", "invariant", "compacted to", func(w *World) {
			s := follower(w)
			w.RunUntil(time.Minute, func() bool {
				return min(s.Status.Applied, s.Status.Raft.Saved) > s.Status.Durable
			})
			s.Machine.Raft().Step(0, raft.Compact{To: s.Status.Applied}, &raft.Output{})
			w.Without = []string{"digest", "replay"} // the replicas are not level
			w.Checks.Settled()
		}},
		{"a replica halts for no reason", "halt", "halted", func(w *World) {
			f := follower(w)
			st := f.Machine.Raft().Status()
			f.Take(replica.Peer{Message: &replica.PeerMessage{From: w.Leader().ID, To: f.ID, Raft: &raft.Message{
				Kind: raft.Append, From: w.Leader().ID, To: f.ID, Term: st.Role.Term,
				Index: st.Last.Index, LogTerm: st.Last.Term, Chain: raft.Chain{'z'},
				Entries: []raft.Entry{{Index: st.Last.Index + 1, Term: st.Role.Term}},
			}}})
		}},
		{"a call is dropped", "latency", "has not responded", func(w *World) {
			w.Checks.CallsArriving(&w.Leader().Server, replica.Calls{List: []replica.Call{{Command: chat.Void{}}}})
			w.Run(w.now + 3*time.Second)
		}},
		{"a leader does not notice that its disk hangs", "hung-disk", "still leads", func(w *World) {
			s := w.Leader()
			s.clock.run(w.now, -990_000)
			w.Strike(plan.Fault{ID: 1, Kind: plan.StallUnderLoad, On: s.Name, For: plan.Span(time.Minute)})
			w.Run(w.now + 2*timing.HungDiskLimit)
		}},
		{"a backup lacks a row", "restore", "from the backup", func(w *World) {
			d := w.Leader().Disk
			w.RunUntil(time.Minute, func() bool { return d.Applied > 5 })
			r, _ := d.AnyRow(session.Tables()[0], w.Dice.Roll(DiskPurpose, 0))
			d.Remove(r, nil)
			w.Strike(plan.Fault{ID: 1, Kind: plan.BackupRestore, On: plan.TheLeader})
			w.Epilogue()
		}},
		{"disks never finish again", "liveness", "clients are stuck", func(w *World) {
			w.Plan.Knobs.SaveMin = plan.Span(time.Hour)
			w.Plan.Knobs.SaveMax = plan.Span(2 * time.Hour)
		}},
		{"two messages have one number", "porcupine", "stored as message 1", func(w *World) {
			spoil(w, func(e *lin.Event) bool { return e.E == lin.OK && e.Seq == 2 }, func(e *lin.Event) { e.Seq = 1 })
		}},
		{"a push shows another body", "history", "", func(w *World) {
			spoil(w, func(e *lin.Event) bool { return e.E == lin.Push && e.Body != "" },
				func(e *lin.Event) { e.Body += "?" })
		}},
	} {
		t.Run(bug.name, func(t *testing.T) {
			w := start(calm(3))
			w.Run(1500 * time.Millisecond)
			if w.failure != nil {
				t.Fatalf("before the bug: %v", w.failure)
			}
			bug.plant(w)
			w.Run(2500 * time.Millisecond)
			w.Recover()
			r := w.Result()
			switch {
			case bug.checker == "":
				if r.Failure != nil {
					t.Errorf("a calm world fails: %v", r.Failure)
				}
			case r.Failure == nil:
				t.Error("nobody noticed")
			case r.Failure.Checker != bug.checker || !strings.Contains(r.Failure.Text, bug.says):
				t.Errorf("%v; want checker %q to say %q", r.Failure, bug.checker, bug.says)
			}
		})
	}
}

// spoil alters the first recorded event of a kind.
func spoil(w *World, which func(*lin.Event) bool, alter func(*lin.Event)) {
	for i := range w.History.Contents().Events {
		if e := &w.History.Contents().Events[i]; which(e) {
			alter(e)
			return
		}
	}
	w.Fail("test", "no event to spoil")
}
