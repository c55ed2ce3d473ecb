package world

import (
	"reflect"
	"strings"
	"testing"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/tape"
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
