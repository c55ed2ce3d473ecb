package realnet_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

func (p invitee) ask(q replica.Query) replica.Reply {
	p.t.Helper()
	r, err := p.Ask(p.t.Context(), q, false)
	if err != nil || r.Code != "" {
		p.t.Fatalf("%T: %q, %v", q, r.Code, err)
	}
	return r
}

func awaitRooms(c *realnettest.Cluster) {
	c.Until("rooms are in force", func() bool {
		return min(c.Status(0).GetLevel(), c.Status(1).GetLevel(), c.Status(2).GetLevel()) >= uint32(chat.Rooms)
	})
}

// A room, its edits and its read marks outlive the leader and a restart of all, on real stores and sockets.
func TestRoomSurvivesCrashes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{})
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	awaitRooms(c)
	ada := signUpWith(t, c, "ada", nil, chat.OK)
	bob := signUpWith(t, c, "bob", nil, chat.OK)
	ops := chat.Where{Name: "#ops"}
	ada.must(chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Topic: "on call", Private: true})
	ada.must(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"})
	ada.must(chat.Send{To: "#ops", Body: "helo @bob"})
	ada.must(chat.Send{To: "#ops", Body: "wrong window"})
	c.Level()
	leader := c.Leader()
	c.Abort(leader)
	ada.must(chat.Edit{In: ops, Seq: 3, Body: "hello @bob"})
	ada.must(chat.Unsend{In: ops, Seq: 4})
	c.Restart(leader)
	c.Level()
	for i := range 3 {
		c.Abort(i)
		c.Restart(i)
	}

	l := bob.ask(replica.ListMembers{Room: ops}).Listing
	room := l.Conversations[0]
	keptMarks := room.First == 2 && room.Unread == 2 && room.Mentions == 1
	keptMembers := len(l.Members) == 2 && l.Members[0].Owner
	if room.Topic != "on call" || !keptMarks || !keptMembers {
		t.Errorf("listed: %+v", l)
	}
	if msg, author, err := bob.Quote(ctx, room.ID, 3); err != nil || msg.Body != "hello @bob" ||
		msg.Edited == 0 || author != "ada" {
		t.Errorf("quote: %+v by %q, %v", msg, author, err)
	}
	if msg, _, err := bob.Quote(ctx, room.ID, 1); err != nil || msg != nil {
		t.Errorf("quote from before the join: %+v, %v", msg, err)
	}
	feed, err := bob.Watch(ctx, client.WatchFrom{Rooms: true})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	want := []string{"#ops 2 ada: added bob", "#ops 3 ada: hello @bob", "#ops 4 ada: ", "#ops 3 ada: hello @bob",
		"#ops 4 ada: "}
	for len(got) < len(want) {
		p, err := feed.Next(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if p.Message != nil {
			got = append(got, fmt.Sprintf("%s %d %s: %s", p.Room, p.Message.Seq, p.Author, p.Message.Body))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("feed: %q, want %q", got, want)
	}
}

// The time from sending 256 bytes to 1,000 members until all who are connected have them, 20 times a second. Three
// servers and all clients are in this process.
func BenchmarkRoomDelivery(b *testing.B) {
	for _, connected := range []int{200, 1000} {
		b.Run(fmt.Sprint(connected), func(b *testing.B) { benchmarkRoomDelivery(b, connected) })
	}
}

func benchmarkRoomDelivery(b *testing.B, connected int) {
	settings := realnettest.Settings()
	settings.OpenAuth = true
	c := realnettest.Start(b, realnettest.Options{Settings: &settings, Tuning: realnettest.Patient})
	awaitRooms(c)
	pool := client.NewPool(2, 1)
	defer pool.Close()
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	var clients []*client.Client
	var feeds []*client.Feed
	for i := range chat.MaxMembers {
		device, err := client.New(client.Config{Servers: c.Addresses(),
			Device: [16]byte{byte(i), byte(i >> 8), 1}, Pool: pool})
		must(err)
		defer device.Close()
		_, err = device.Do(b.Context(), chat.Signup{Name: fmt.Sprint("u", i)})
		must(err)
		if i >= connected {
			device.Close()
			continue
		}
		feed, err := device.Watch(b.Context(), client.WatchFrom{Rooms: true})
		must(err)
		clients = append(clients, device)
		feeds = append(feeds, feed)
	}
	var took []float64
	pace := time.Tick(time.Second / 20)
	for n := 0; b.Loop(); n++ {
		<-pace
		begin := time.Now()
		r, err := clients[n%len(clients)].Do(b.Context(), chat.Send{To: chat.General, Body: fmt.Sprintf("%256d", n)})
		must(err)
		if r.Code != "" {
			b.Fatal(r.Code)
		}
		for _, feed := range feeds {
			p, err := feed.Next(b.Context())
			must(err)
			if p.Message == nil || p.Message.Seq != r.Result.Seq {
				b.Fatalf("%+v instead of message %d", p.Event, r.Result.Seq)
			}
			feed.Ack(p.Event.N)
		}
		took = append(took, time.Since(begin).Seconds()*1000)
	}
	slices.Sort(took)
	b.ReportMetric(took[len(took)/2], "p50-ms")
	b.ReportMetric(took[len(took)*99/100], "p99-ms")
}
