package wire

import (
	"strings"
	"testing"

	"parley/core/replica"
)

// A client that knows no rooms prints one of the two names beside each message of a history. Others get no such names.
func TestRoomHistoryTellsOlderClientsToUpgrade(t *testing.T) {
	w := encodeThread(&replica.Thread{Room: "#ops"})
	if w.NameA != w.NameB || !strings.Contains(w.NameA, "upgrade") {
		t.Errorf("the names are %q and %q", w.NameA, w.NameB)
	}
	if got, err := decodeThread(w); err != nil || got.Names != [2]string{} {
		t.Errorf("decoded as %+v, error %v", got, err)
	}
}
