package realnet_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// posting is a cluster whose servers take posts, as package web would bring them.
type posting struct {
	*realnettest.Cluster
	t        *testing.T
	ctx      context.Context
	gateways sync.Map // by the server's index
	ada      *realnettest.Person
}

func startPosting(t *testing.T, o realnettest.Options) *posting {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	t.Cleanup(cancel)
	p := &posting{t: t, ctx: ctx}
	o.NoSearch = true
	o.Web = func(_ context.Context, g *realnet.Gateway) { p.gateways.Store(int(g.Hello().GetId())-1, g) }
	p.Cluster = realnettest.Start(t, memory(o)).Upgraded()
	p.ada = p.person("ada", "password")
	p.ada.Signup(t)
	p.want(p.ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: alertsRoom}, "")
	return p
}

var alertsRoom = chat.Where{Name: "#alerts"}

func (p *posting) person(name, password string) *realnettest.Person {
	person := realnettest.NewPerson(name, password, p.Addresses())
	p.t.Cleanup(person.Close)
	return person
}

func (p *posting) want(who *realnettest.Person, cmd chat.Command, code string) replica.Reply {
	p.t.Helper()
	r, err := who.Command(p.ctx, cmd)
	if err != nil || r.Code != code {
		p.t.Fatalf("%s: %T: %q, %v; want %q", who.Name, cmd, r.Code, err, code)
	}
	return r
}

func (p *posting) operate(cmd chat.Command) {
	p.t.Helper()
	if _, err := operator.Operate(p.ctx, p.Dir(0), cmd); err != nil {
		p.t.Fatal(err)
	}
}

// poster gives a function that posts at the i-th server, on a connection of its own.
func (p *posting) poster(i int) func(context.Context, replica.Post) (replica.Reply, error) {
	p.t.Helper()
	var stored any
	p.Until("a gateway", func() (ok bool) {
		stored, ok = p.gateways.Load(i)
		return ok
	})
	g := stored.(*realnet.Gateway)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		p.t.Fatal(err)
	}
	defer listener.Close()
	sender, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		p.t.Fatal(err)
	}
	conn, err := g.LimitListener(listener, func(netip.Addr) bool { return false }).Accept()
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		_ = sender.Close()
		_ = conn.Close()
	})
	return func(ctx context.Context, q replica.Post) (replica.Reply, error) {
		return g.Post(ctx, conn.(*realnet.GatewayConn), netip.MustParseAddr("127.0.0.1"), q)
	}
}

// posted gives the texts that programs have written in the room, as "author: text".
func (p *posting) posted() (list []string) {
	p.t.Helper()
	r, err := p.ada.Query(p.ctx, replica.History{With: alertsRoom.Name})
	if err != nil || r.Thread == nil {
		p.t.Fatal(r.Code, err)
	}
	for i, m := range r.Thread.Messages {
		if m.Program {
			list = append(list, r.Thread.Author(i)+": "+m.Body)
		}
	}
	return list
}

// A post that is repeated at another server after the leader has died is stored once, whether it was answered before or
// was still on its way. Posts without a key are each stored.
func TestPostRepeatedAfterTheLeaderDies(t *testing.T) {
	tier.Slow(t)
	p := startPosting(t, realnettest.Options{})
	_, hash := trust.NewToken()
	p.want(p.ada, chat.CreateHook{Room: alertsRoom, Name: "alerts", Hash: hash}, "")
	leader := max(int(p.Status(0).GetLeader())-1, 0)
	atLeader := p.poster(leader)
	atSecond := p.poster((leader + 1) % 3)
	atThird := p.poster((leader + 2) % 3)
	answered := replica.Post{Hash: hash, Key: [16]byte{1}, Body: "answered"}
	open := replica.Post{Hash: hash, Key: [16]byte{2}, Body: "open"}
	first, err := atLeader(p.ctx, answered)
	if err != nil || first.Code != "" {
		t.Fatal(first.Code, err)
	}
	var senders sync.WaitGroup
	var relayed replica.Reply
	var relayErr error
	senders.Go(func() { _, _ = atLeader(p.ctx, open) }) // it may end either way
	senders.Go(func() { relayed, relayErr = atSecond(p.ctx, open) })
	p.Abort(leader)
	again, err := atThird(p.ctx, open)
	senders.Wait()
	if errors.Join(err, relayErr) != nil || again.Code != "" || relayed.Code != "" ||
		again.Result.Seq != relayed.Result.Seq {
		t.Errorf("two servers answer with %+v, %v and %+v, %v", relayed, relayErr, again, err)
	}
	if again, err := atThird(p.ctx, answered); err != nil || !again.Replayed || again.Result.Seq != first.Result.Seq {
		t.Errorf("the repeat of message %d: %+v, %v", first.Result.Seq, again, err)
	}
	for range 2 {
		if r, err := atSecond(p.ctx, replica.Post{Hash: hash, Body: "no key"}); err != nil || r.Code != "" {
			t.Fatal(r.Code, err)
		}
	}
	want := []string{"alerts (bot): answered", "alerts (bot): open", "alerts (bot): no key", "alerts (bot): no key"}
	if got := p.posted(); !slices.Equal(got, want) {
		t.Errorf("the room has %q, want %q", got, want)
	}
	if r, err := atLeader(p.ctx, answered); err == nil || r.Class != session.Unknown {
		t.Errorf("the dead server answers with %+v, %v", r, err)
	}
}

// A bot logs in and posts with its token. The revocation ends its feed, and after it the token opens nothing. The
// status counts the posts.
func TestRevokingABotsToken(t *testing.T) {
	p := startPosting(t, realnettest.Options{Size: 1})
	token, hash := trust.NewToken()
	p.operate(chat.CreateBot{Name: "robot", Hash: hash})
	login := chat.Login{Name: "robot", Takeover: true}
	post := p.poster(0)
	posts := func(key byte, code string) {
		t.Helper()
		if r, err := post(
			p.ctx, replica.Post{Hash: hash, Key: [16]byte{key}, To: alertsRoom.Name, Body: "beep"},
		); err != nil || r.Code != code {
			t.Fatalf("a post: %q, %v; want %q", r.Code, err, code)
		}
	}
	p.want(p.person("robot", token[1:]), login, "E_BAD_PASSWORD")
	robot := p.person("robot", token)
	p.want(robot, login, "")
	p.want(p.ada, chat.ChangeRoom{Op: chat.InviteMember, Room: alertsRoom, User: "robot"}, "")
	posts(1, "")
	posts(1, "")
	if r, err := robot.Query(p.ctx, replica.Whoami{}); err != nil || !r.Identity.Bot || len(p.posted()) != 1 {
		t.Fatalf("%+v, %v; the room has %q", r.Identity, err, p.posted())
	}
	feed, granted := (&guarded{Cluster: p.Cluster, t: t, ctx: p.ctx}).attach(robot)

	p.operate(chat.SetBotToken{Name: "robot"})
	if err := feed.Await(
		p.ctx, func(_ []replica.Attached, _ []replica.Push, c []replica.Closing) bool { return len(c) > 0 },
	); err != nil || !granted {
		t.Fatalf("feed granted: %t, ended: %v", granted, err)
	}
	p.want(robot, chat.Send{To: "ada", Body: "hi"}, "E_NO_SESSION")
	p.want(p.person("robot", token), login, "E_BAD_PASSWORD")
	posts(2, "E_NO_SUCH_HOOK")
	if n := p.Status(0).GetPosts(); n.GetStored() != 1 || n.GetRepeated() != 1 || n.GetRefused() != 1 ||
		n.GetFailed() != 0 {
		t.Errorf("the status counts %v", n)
	}
}

// Nobody logs in to an imported account before its personal invite is used, and the answer is that of a wrong password.
// The same holds for an imported bot, which has no token.
func TestLoginToAnImportedAccount(t *testing.T) {
	p := startPosting(t, realnettest.Options{Size: 1})
	p.operate(chat.ImportAccount{Source: "U1", Name: "bob", Role: chat.AsMember})
	p.operate(chat.ImportAccount{Source: "U2", Name: "robot", Role: chat.AsBot})
	wrong := p.want(p.person("ada", "wrong"), chat.Login{Name: "ada"}, "E_BAD_PASSWORD")
	for _, name := range []string{"bob", "robot"} {
		for _, password := range []string{"", "wrong"} {
			if r := p.want(p.person(name, password), chat.Login{Name: name}, wrong.Code); r.Class != wrong.Class ||
				r.Result != wrong.Result || r.Why != wrong.Why {
				t.Errorf("%s with %q: %+v, and a wrong password: %+v", name, password, r, wrong)
			}
		}
	}
	code, invite := trust.NewReset("bob", realnettest.Patience)
	p.operate(invite)
	bob := p.person("bob", "chosen")
	bob.Secrets.Invite = string(code)
	p.want(bob, chat.UseReset{Name: "bob"}, "")
	p.want(p.person("bob", "chosen"), chat.Login{Name: "bob", Takeover: true}, "")
}
