package client

import (
	"errors"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// A server of version 0.1 would end the stream at a call of a later level. It never sees one, and other calls go on.
func TestLaterCallsAreKeptFromAnOlderServer(t *testing.T) {
	cluster := newFakeCluster(t, 1) // its hello names no level
	cluster.setFault(func(_ int, call *replica.Call) fakeFault {
		switch call.Command.(type) {
		case chat.Send, chat.Void:
		default:
			t.Errorf("the server is sent %T %T", call.Command, call.Query)
		}
		return honest
	})
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	wantRefused := func(_ replica.Reply, err error) {
		t.Helper()
		if e := (*NotAppliedError)(nil); !errors.As(err, &e) || e.Code != string(replica.OlderServer) || !strings.Contains(err.Error(), "n1 runs an older version") {
			t.Errorf("got %v, want E_OLDER_SERVER with the server's name", err)
		}
	}
	for _, cmd := range []chat.Command{chat.Block{Name: "eve"}, chat.Suspend{Name: "eve"}, chat.Unsend{Seq: 1}, chat.Send{To: "#ops", Body: "hi"}} {
		wantRefused(c.Do(t.Context(), cmd))
	}
	for _, q := range []replica.Query{replica.ListBlocked{}, replica.Search{Words: "hi"}, replica.ListRooms{}} {
		wantRefused(c.Ask(t.Context(), q, false))
	}
	mustDo(t, c, send("after"))
	wantSaid(t, cluster, "after")
}
