package client

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/wire"
)

// An older server would misread a call of a later level. It never sees one, and other calls go on.
func TestLaterCallsAreKeptFromAnOlderServer(t *testing.T) {
	needsNewest := chat.MarkPrivate{ID: 1} // replace it when the newest level gets a command
	tier.NeedsCommandAtNewestLevel(t, chat.LevelOf(needsNewest), chat.NewestLevel)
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
		if e := (*NotAppliedError)(nil); !errors.As(err, &e) || e.Code != string(replica.OlderServer) ||
			!strings.Contains(err.Error(), "n1 runs an older version") {
			t.Errorf("got %v, want E_OLDER_SERVER with the server's name", err)
		}
	}
	wantRefused(c.Do(t.Context(), needsNewest))
	mustDo(t, c, send("after"))
	wantSaid(t, cluster, "after")
}

// sayUnknown adds an event of a later version to the feed, behind a push that is no event at all.
func (c *fakeCluster) sayUnknown() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.feeds {
		f.stream.send(&wire.ServerFrame{Pushes: []*wire.Push{{Sub: f.sub}}})
	}
	c.event(chat.Event{N: uint64(len(c.events) + 1), Kind: 200})
}

// wantAcked waits until event n is acknowledged, and demands that no later one is. The reply to a query comes behind
// all that the server has pushed, and an acknowledgement leaves with the next query at the latest.
func wantAcked(t *testing.T, cluster *fakeCluster, c *Client, n uint64) {
	t.Helper()
	for range 3 {
		if _, err := c.Ask(t.Context(), replica.List{}, false); err != nil {
			t.Fatal(err)
		}
	}
	cluster.mu.Lock()
	defer cluster.mu.Unlock()
	if cluster.acked != n {
		t.Fatalf("acknowledged up to %d, want %d", cluster.acked, n)
	}
}

// An unknown event is counted, skipped and acknowledged, but never before the events ahead of it are. The
// stream goes on.
func TestUnknownEventIsSkipped(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	f := mustWatch(t, c, WatchFrom{})
	cluster.sayUnknown()
	wantAcked(t, cluster, c, 1)
	cluster.say("2")
	cluster.sayUnknown()
	wantAcked(t, cluster, c, 1)
	wantEvents(t, f, 2, 2)
	wantAcked(t, cluster, c, 3)
	cluster.say("4")
	wantEvents(t, f, 4, 4)
}

// A reader that begins in the middle and acknowledges nothing leaves the earlier events waiting, whatever is skipped.
func TestSkippedEventAcknowledgesNothingBeforeTheBeginning(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	cluster.say("1", "2")
	f := mustWatch(t, c, WatchFrom{After: 2})
	cluster.sayUnknown()
	wantAcked(t, cluster, c, 0)
	f.Ack(2)
	wantAcked(t, cluster, c, 3)
}

// A reader that names its level gets the number of an unknown event, so that the place which it stores
// stays that of the feed.
func TestReaderWithALevelGetsTheNumberOfAnUnknownEvent(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	f := mustWatch(t, c, WatchFrom{Level: chat.NewestLevel})
	cluster.sayUnknown()
	wantAcked(t, cluster, c, 0)
	if p, err := f.Next(t.Context()); err != nil || p.Event != (chat.Event{N: 1}) || p.Message != nil {
		t.Errorf("got %+v, %v; want only the number 1", p, err)
	}
	if cluster.level != chat.NewestLevel {
		t.Errorf("the server was told level %d", cluster.level)
	}
}

// An unknown reason ends its feed, and not the stream.
func TestUnknownReasonEndsItsFeedAlone(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	f := mustWatch(t, c, WatchFrom{})
	cluster.closeFeeds(200, "")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := f.Next(ctx); !errors.As(err, new(*FeedEndedError)) {
		t.Errorf("got %v, want the end of the feed", err)
	}
}
