//go:build linux

package storm

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// A copy must have each message once, with the text that it had at the copy's position.
func TestLedgerCompare(t *testing.T) {
	var l messageLedger
	for i, command := range []chat.Command{
		chat.Send{Body: "@bob first"}, chat.Edit{Body: "second"}, chat.Unsend{},
	} {
		reply := replica.Reply{Class: session.Applied, Pos: replica.Pos{Epoch: 1, Index: raft.Index(10 * (i + 1))},
			Result: chat.Result{Conversation: 1, Seq: 1}}
		l.observe("ann", &client.Observation{Kind: client.Called, Op: 1, Command: command})
		l.observe("ann", &client.Observation{Kind: client.Answered, Op: 1, Reply: reply})
	}
	for _, c := range []struct {
		position    uint64
		texts, want string
	}{
		{9, "", "<nil>"}, {10, "first", "<nil>"}, {29, "second other", "<nil>"}, {30, "", "<nil>"},
		{9, "first", `"first" 1 times, want 0`},
		{10, "", `"first" 0 times, want 1`},
		{10, "first first", `"first" 2 times, want 1`},
		{20, "first second", `"first" 1 times, want 0`},
		{30, "second", `"second" 1 times, want 0`},
	} {
		s := &backupContents{position: c.position, countByText: map[string]int{}}
		for text := range strings.FieldsSeq(c.texts) {
			s.countByText[text]++
		}
		if got := fmt.Sprint(l.compare(s, nil)); !strings.Contains(got, c.want) {
			t.Errorf("%q at position %d: got %s, want %s", c.texts, c.position, got, c.want)
		}
	}
}
