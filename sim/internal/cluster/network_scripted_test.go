package cluster

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Every kind of peer message, including a new one, has its own name in plans and in event logs.
func TestEveryPacketHasAName(t *testing.T) {
	packets := map[string]*replica.PeerMessage{}
	for field := range reflect.TypeFor[replica.PeerMessage]().Fields() {
		if field.Type.Kind() == reflect.Pointer && field.Name != "Raft" {
			m := &replica.PeerMessage{}
			reflect.ValueOf(m).Elem().FieldByIndex(field.Index).Set(reflect.New(field.Type.Elem()))
			packets[field.Name] = m
		}
	}
	for kind := raft.PreVote; !strings.HasPrefix(kind.String(), "?"); kind++ {
		packets["Raft "+kind.String()] = &replica.PeerMessage{Raft: &raft.Message{Kind: kind}}
	}
	named := map[string]string{}
	for what, m := range packets {
		fact := tape.Fact{Say: sayingOf(m)}
		name := fact.Packet()
		if other, isTaken := named[name]; name == "" || isTaken {
			t.Errorf("%s is called %q, want a name of its own (compare %q)", what, name, other)
		}
		named[name] = what
	}
}

// A save in flight when its replica dies is lost in a still world, unless the plan keeps it.
func TestASaveInFlightIsKeptOnlyIfListed(t *testing.T) {
	for _, keep := range []bool{false, true} {
		p := calm(5)
		p.Still = true
		w := start(p)
		s := w.Servers[0]
		if !w.RunUntil(5*time.Second, func() bool { return s.Up && s.Disk.InFlight != nil }) {
			t.Fatal("nothing is ever saved")
		}
		seq := s.Disk.Seq
		if keep {
			w.scriptedNetwork.load([]plan.Deviation{{Do: plan.Keep, Saying: s.saving.Saying, Nth: s.saving.Nth}})
		}
		s.Crash()
		if kept := s.Disk.Seq == seq+1; kept != keep {
			t.Errorf("kept %t, want %t", kept, keep)
		}
	}
}
