package linemode

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/realnet/client"
)

// A lost server is told at once; a client that is sent on by the only server it knows tells nothing, unless it
// finds no other.
func TestOnlyOutagesThatLastAreTold(t *testing.T) {
	lost := client.Note{Kind: client.ServerLost, Trying: []string{"n2"}}
	alone := client.Note{Kind: client.ServerLost}
	none := client.Note{Kind: client.NoMajority}
	back := client.Note{Kind: client.ServerBack}
	var o outage
	for i, x := range []struct {
		note client.Note
		say  int
		wait bool
	}{
		{lost, 1, false}, {none, 1, false}, {back, 1, false},
		{alone, 0, true}, {none, 0, false}, {back, 0, false},
		{alone, 0, true}, {none, 0, false},
	} {
		if say, wait := o.heard(x.note, "x"); len(say) != x.say || wait != x.wait {
			t.Errorf("note %d: says %q, waits: %t", i, say, wait)
		}
	}
	if say := o.flush(); !slices.Equal(say, []string{"x", "x"}) {
		t.Errorf("when it lasts it says %q", say)
	}
	if say, _ := o.heard(back, "back"); !slices.Equal(say, []string{"back"}) {
		t.Errorf("after that it says %q", say)
	}
}

// queryCounter is a link that counts queries and answers them with an empty reply.
type queryCounter struct {
	app.Link
	queries int
}

func (l *queryCounter) Ask(context.Context, replica.Query, bool) (replica.Reply, error) {
	l.queries++
	return replica.Reply{}, nil
}

// When the feed resumes after a reported outage, line mode sends one query, so that the client notices the new server.
func TestResumedFeedEndsTheOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := atDesk(t)
		link := &queryCounter{}
		m.Link = link
		m.noteConnected()
		m.Getenv = func(string) string { return "" }
		receive := func(want int) {
			t.Helper()
			m.received(cluster.Push{})
			synctest.Wait()
			if link.queries != want {
				t.Fatalf("%d queries, want %d", link.queries, want)
			}
		}
		receive(0)
		m.heard(client.Note{Kind: client.ServerLost, Trying: []string{"n2"}})
		receive(1)
		receive(1)
		m.heard(client.Note{Kind: client.ServerBack})
		receive(1)
	})
}

// A server that is down when the client starts was never connected, so it isn't reported as lost.
func TestFirstAttemptIsNoLostConnection(t *testing.T) {
	m := atDesk(t)
	news := make(chan client.Note, 2)
	m.news = news
	lost := client.Note{Kind: client.ServerLost, Server: "n1", Trying: []string{"n2"}}
	news <- lost
	m.noteConnected()
	if m.outage.told {
		t.Error("the first attempt is reported as a lost connection")
	}
	m.heard(client.Note{Kind: client.ServerBack})
	m.heard(lost)
	if !m.outage.told {
		t.Error("a lost connection is not reported")
	}
}
