package realnet_test

import (
	"context"
	"net"
	"net/netip"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/server/latency"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// A message is counted once, at the server that it came to, whichever way it came. A device's history is no delivery.
func TestEachMessageIsTimedOnce(t *testing.T) {
	tier.Slow(t)
	p := startPosting(t, realnettest.Options{Tuning: realnettest.Patient})
	leader := p.Leader()
	follower := (leader + 1) % 3
	post := p.poster(follower)
	p.poster(leader) // waits for its gateway
	gateway := func(i int) *realnet.Gateway {
		g, _ := p.gateways.Load(i)
		return g.(*realnet.Gateway)
	}
	count := func(h *latency.Histogram) uint64 {
		n, _, _ := h.Read()
		return n
	}
	there := gateway(follower).Latencies()
	wantStored := func(way string, atLeader, atFollower uint64) {
		t.Helper()
		first := count(&gateway(leader).Latencies().Sends[latency.Stored])
		if second := count(&there.Sends[latency.Stored]); first != atLeader || second != atFollower {
			t.Errorf("after %s the leader has %d and the follower %d, want %d and %d",
				way, first, second, atLeader, atFollower)
		}
	}

	history := p.ada.Say(t, "ada", "history")
	wantStored("a terminal", 1, 0)
	feed := dial(t, p.Addresses()[follower])
	attach := wire.EncodeAttach(&replica.Attach{Sub: 1, Device: p.ada.Device, Pos: history.Pos,
		Level: chat.NewestLevel}, p.ada.Secrets.Device)
	if err := feed.Send(&wire.ClientFrame{Attaches: []*wire.Attach{attach}}); err != nil {
		t.Fatal(err)
	}
	var live uint64 // messages that came after the history
	awaitText := func(text string) {
		t.Helper()
		err := feed.Await(p.ctx, func(_ []replica.Attached, pushes []replica.Push, _ []replica.Closing) bool {
			live = 0
			for _, push := range pushes {
				if push.Message != nil && push.Pos.Index > history.Pos.Index {
					live++
				}
			}
			return len(pushes) > 0 && pushes[len(pushes)-1].Message != nil && pushes[len(pushes)-1].Message.Body == text
		})
		if err != nil {
			t.Fatal(text, err)
		}
	}
	awaitText("history")

	_, hook := trust.NewToken()
	_, bot := trust.NewToken()
	p.want(p.ada, chat.CreateHook{Room: alertsRoom, Name: "alerts", Hash: hook}, "")
	p.operate(chat.CreateBot{Name: "robo", Hash: bot})
	twice := replica.Post{Hash: hook, Key: [16]byte{1}, Body: "a"}
	for _, q := range []replica.Post{{Hash: hook, CheckOnly: true}, twice, twice} {
		if r, err := post(p.ctx, q); err != nil || r.Code != "" {
			t.Fatal(r.Code, err)
		}
	}
	wantStored("a webhook", 1, 1)
	byBot := replica.Post{Hash: bot, Key: [16]byte{2}, Command: chat.Send{To: "ada", Body: "b"}}
	if r := gateway(follower).QueryAsBot(p.ctx, bot, byBot); r.Class != session.Applied {
		t.Fatal(r.Code)
	}
	wantStored("the Web API", 1, 2)
	p.sendByPage(gateway(follower), "page")
	wantStored("a page", 1, 3)

	awaitText("page")
	p.Until("the last delivery", func() bool { return count(&there.Deliveries) >= live })
	if n := count(&there.Deliveries); n != live || count(&there.Saves) == 0 ||
		count(&there.Sends[latency.Repeated]) != 1 {
		t.Errorf("%d deliveries, %d saves, %d repeats; want %d, some and 1",
			n, count(&there.Saves), count(&there.Sends[latency.Repeated]), live)
	}
}

// sendByPage has ada write to herself through a gateway.
func (p *posting) sendByPage(g *realnet.Gateway, text string) {
	p.t.Helper()
	must := func(err error) {
		p.t.Helper()
		if err != nil {
			p.t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer listener.Close()
	browser, err := net.Dial("tcp", listener.Addr().String())
	must(err)
	defer browser.Close()
	conn, err := g.LimitListener(listener, func(netip.Addr) bool { return false }).Accept()
	must(err)
	defer conn.Close()
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	page := g.Open(ctx, conn.(*realnet.GatewayConn), netip.MustParseAddr("127.0.0.1"))
	defer page.Close()
	call := replica.Call{ID: 1, Device: p.ada.Device, DSeq: p.ada.DSeq + 1, Command: chat.Send{To: "ada", Body: text}}
	encoded, err := wire.EncodeCall(&call, &wire.Secrets{Device: p.ada.Secrets.Device})
	must(err)
	must(page.Send(&wire.ClientFrame{Calls: []*wire.Call{encoded}}))
	var replies []*wire.Reply
	for len(replies) == 0 {
		must(page.Receive(func(f *wire.ServerFrame) error {
			replies = f.GetReplies()
			return nil
		}))
	}
	if replies[0].GetCode() != "" {
		p.t.Fatal(replies[0].GetCode())
	}
}
