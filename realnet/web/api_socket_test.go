package web

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// apiSocket is a program's end of Socket Mode.
type apiSocket struct{ testSocket }

func (b apiBot) connect() apiSocket {
	b.t.Helper()
	return b.connectWith(&websocket.DialOptions{HTTPHeader: http.Header{"Origin": {"https://other.example"}}})
}

func (b apiBot) connectWith(options *websocket.DialOptions) apiSocket {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), 2*realnettest.Patience)
	b.t.Cleanup(cancel)
	ws, _, err := websocket.Dial(ctx, b.ok("apps.connections.open").get("url"), options)
	check(b.t, err)
	b.t.Cleanup(func() { _ = ws.CloseNow() })
	s := apiSocket{testSocket{ws, b.t, ctx}}
	s.next().has("type", "hello", "debug_info.host", strings.TrimPrefix(b.url, "http://"))
	return s
}

func (s apiSocket) next() apiJSON {
	s.t.Helper()
	_, text, err := s.Read(s.ctx)
	check(s.t, err)
	return parseAPIJSON(s.t, string(text))
}

func (s apiSocket) ack(envelope apiJSON) apiJSON {
	check(s.t, s.Write(s.ctx, websocket.MessageText,
		fmt.Appendf(nil, `{"envelope_id":%q}`, envelope.get("envelope_id"))))
	return envelope
}

const (
	eventText = "payload.event.text"
	eventID   = "payload.event_id"
)

// A socket brings messages and mentions, but not the bot's own, and ends with its token.
func TestSocketModeEvents(t *testing.T) {
	room, b := botInOps(t, 1)
	me := b.ok("auth.test").get("user_id")
	own := b.ok("chat.postMessage", "channel", "ops", "text", "@echo")
	room.do(chat.Send{To: "#ops", Body: "@echo 1<2", ReplyTo: 3, Placement: chat.InThread})
	s := b.connect()
	for _, kind := range []string{"message", "app_mention"} {
		s.ack(s.next()).has("payload.event.type", kind, eventText, "<@"+me+"> 1&lt;2", "payload.event.thread_ts",
			own.get("ts"), "payload.event.channel", own.get("channel"))
	}
	room.do(chat.Send{To: "echo", Body: "@echo"})
	direct := s.next().has("payload.event.channel_type", "im")
	b.ok("reactions.add", "channel", direct.get("payload.event.channel"), "timestamp",
		direct.get("payload.event.ts"), "name", "eyes")
	unused := b.ok("apps.connections.open").get("url")
	operateOn(t, room.c, chat.SetBotToken{Name: "echo"})
	s.next().has("type", "disconnect", "reason", "link_disabled")
	if _, answer, _ := websocket.Dial(s.ctx, unused, nil); answer.StatusCode != http.StatusForbidden {
		t.Errorf("the ticket of a revoked token gets %s", answer.Status)
	}
}

// What a program has not acknowledged comes again at another server, with the same id. A socket outlasts an election.
func TestSocketModeRepeatsWhatIsNotAcknowledged(t *testing.T) {
	tier.Slow(t)
	room, b := botInOps(t, 3)
	c := room.c
	leader := c.Leader()
	atFollower := b.at(c, (leader+1)%3).connect()
	room.do(chat.Send{To: "echo", Body: "one"})
	id := atFollower.next().get(eventID)
	c.Abort(leader)
	room.do(chat.Send{To: "echo", Body: "two"})
	atFollower.ack(atFollower.next()).has(eventText, "two")
	_ = atFollower.CloseNow()
	b = b.at(c, (leader+2)%3)
	again := b.connect()
	again.ack(again.next()).has(eventID, id, eventText, "one")
	room.do(chat.Send{To: "echo", Body: "three"})
	c.Until("the cluster to note the place", func() bool {
		s := b.connect()
		defer s.CloseNow()
		return s.next().get(eventText) == "three"
	})
}

// An unanswered envelope holds back no others. When the leader dies, it comes again at another server, and the
// acknowledged one behind it does not.
func TestSocketModeRepeatsOnlyWhatIsUnanswered(t *testing.T) {
	tier.Slow(t)
	room, b := botInOps(t, 3)
	c := room.c
	leader := c.Leader()
	s := b.at(c, leader).connect()
	const chatter = 40
	for i := range chatter {
		room.do(chat.Send{To: "#ops", Body: fmt.Sprint(i)})
		s.next().has(eventText, fmt.Sprint(i), "retry_attempt", "0", "retry_reason", "")
	}
	room.do(chat.Send{To: "#ops", Body: "deploy"})
	s.ack(s.next()).has(eventText, "deploy")
	c.Until("the cursor to pass all", func() bool { return botAccount(t, room).Queued == 0 })
	room.do(chat.Unsend{In: chat.Where{Name: "#ops"}, Seq: room.do(chat.Send{To: "#ops", Body: "taken back"}).Seq})
	c.Abort(leader)
	again := b.at(c, (leader+1)%3).connect()
	room.do(chat.Send{To: "#ops", Body: "last"})
	for i := range chatter {
		again.next().has(eventText, fmt.Sprint(i))
	}
	again.next().has(eventText, "last")
}

// A program that reads and handles in one loop finds a ping after at most 32 envelopes of its backlog.
// Its pongs bring the rest.
func TestSocketModePingsWithinABacklog(t *testing.T) {
	room, b := botInOps(t, 1)
	const backlog = 50
	for i := range backlog {
		room.do(chat.Send{To: "#ops", Body: fmt.Sprint(i)})
	}
	sincePing := 0
	options := &websocket.DialOptions{OnPingReceived: func(context.Context, []byte) bool { // within Read
		sincePing = 0
		return true
	}}
	s := b.connectWith(options)
	for i := range backlog {
		s.next().has(eventText, fmt.Sprint(i))
		sincePing++
		if sincePing > 32 {
			t.Fatalf("%d envelopes have come without a ping", sincePing)
		}
	}
}

func botAccount(t *testing.T, room *hookedRoom) chat.Account {
	for a, err := range operator.ReadAccounts(room.patient(), room.c.Dir(room.c.Leader()), "echo") {
		check(t, err)
		return a
	}
	return chat.Account{}
}

// A bot gets only the events that its setting names.
func TestSocketModeBringsChosenEvents(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c,
		chat.SetBotOption{Name: "echo", Option: chat.BotEvents, Value: uint64(chat.AppMentions | chat.DirectMessages)})
	s := b.connect()
	room.do(chat.Send{To: "#ops", Body: "chatter"})
	room.do(chat.Send{To: "#ops", Body: "@echo one"})
	room.do(chat.Send{To: "echo", Body: "two"})
	s.next().has("payload.event.type", "app_mention")
	s.next().has(eventText, "two")
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotEvents, Value: uint64(chat.ChannelMessages)})
	room.do(chat.Send{To: "echo", Body: "unheard"})
	room.do(chat.Send{To: "#ops", Body: "@echo three"})
	room.do(chat.Send{To: "#ops", Body: "four"})
	s.next().has("payload.event.type", "message", "payload.event.channel_type", "channel")
	s.next().has(eventText, "four")
}

// A bot that was away gets all messages in order, also those for which its feed had no room.
func TestSocketModeCatchesUp(t *testing.T) {
	tier.Slow(t)
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.Set{Name: "max-queue", Value: "20"})
	for i := range 100 {
		room.do(chat.Send{To: "#ops", Body: fmt.Sprint(i)})
	}
	s := b.connect()
	for i := range 100 {
		s.ack(s.next()).has(eventText, fmt.Sprint(i))
	}
}

// Sockets are a device of the bot, so the sign-in policy decides whether a terminal can be in use beside them.
func TestSocketModeBesideATerminal(t *testing.T) {
	room, b := botInOps(t, 1)
	signIn := func(takeover bool, want chat.Code) *realnettest.Person {
		terminal := realnettest.NewPerson("echo", b.token, room.c.Addresses())
		t.Cleanup(terminal.Close)
		if r, err := terminal.Command(room.patient(), chat.Login{Name: "echo", Takeover: takeover}); err != nil ||
			r.Result.Code != want {
			t.Fatalf("got %q, %v; want %q", r.Code, err, want)
		}
		return terminal
	}
	s := b.connect()
	signIn(false, chat.LoggedInElsewhere)
	terminal := signIn(true, chat.OK)
	s.next().has("type", "disconnect")
	b.fails("restricted_action", "apps.connections.open")
	room.do(chat.Send{To: "echo", Body: "meanwhile"})
	operateOn(t, room.c, chat.Set{Name: "login-policy", Value: "multi"})
	b.connect().next().has(eventText, "meanwhile")
	terminal.Say(t, "#ops", "not fenced")
}

// Each event goes to one of a bot's sockets, and another socket takes over when that one closes.
func TestEachEventGoesToOneSocket(t *testing.T) {
	tier.Slow(t)
	room, b := botInOps(t, 3)
	older := b.connect()
	room.do(chat.Send{To: "#ops", Body: "one"})
	older.ack(older.next()).has(eventText, "one")
	newer := b.at(room.c, 1).connect()
	room.do(chat.Send{To: "#ops", Body: "two"})
	newer.ack(newer.next()).has(eventText, "two")
	check(t, newer.Close(websocket.StatusNormalClosure, ""))
	room.do(chat.Send{To: "#ops", Body: "three"})
	older.next().has(eventText, "three")
}

// A socket takes over from one whose server has died without releasing the feed.
func TestSocketTakesOverFromADeadServer(t *testing.T) {
	tier.Slow(t)
	room, b := botInOps(t, 3)
	older := b.connect()
	b.at(room.c, 1).connect()
	room.c.Abort(1)
	room.do(chat.Send{To: "#ops", Body: "one"})
	older.next().has(eventText, "one")
}

// A new bot starts at its first connection, and what it skips is counted. It then catches up after a reconnection.
func TestNewBotStartsAtItsFirstConnection(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotBacklog, Value: 900})
	room.do(chat.Send{To: "echo", Body: "deploy"})
	room.do(chat.Send{To: "#ops", Body: "deploy"})
	b.ok("apps.connections.open")
	room.do(chat.Send{To: "echo", Body: "new"})
	b.connect().next().has(eventText, "new")
	room.c.Until("the skipped events to be counted", func() bool { return botAccount(t, room).Skipped == 2 })
}

// An edit that adds a mention causes one app_mention, also if the bot was offline for both the message and the edit.
func TestMentionAddedByAnEdit(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotEvents, Value: uint64(chat.AppMentions)})
	mention := "<@" + b.ok("auth.test").get("user_id") + "> "
	edit := func(text string) {
		seq := room.do(chat.Send{To: "#ops", Body: text}).Seq
		room.do(chat.Edit{In: ops, Seq: seq, Body: "@echo " + text})
	}
	edit("offline")
	s := b.connect()
	s.next().has("payload.event.type", "app_mention", eventText, mention+"offline")
	edit("online")
	s.next().has("payload.event.type", "app_mention", eventText, mention+"online")
	room.do(chat.Edit{In: ops, Seq: room.lastMessage("#ops").Seq, Body: "@echo corrected"})
	room.do(chat.Send{To: "#ops", Body: "@echo last"})
	s.next().has(eventText, mention+"last")
}
