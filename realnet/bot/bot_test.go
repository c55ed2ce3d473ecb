package bot

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// A message is for a bot if it names one of the bot's user groups, but not if it only calls the whole room.
func TestToMeThroughUserGroup(t *testing.T) {
	for want, m := range map[bool]chat.Message{
		true:  {Body: "@oncall", Mention: chat.Mentioned, MentionedAs: "oncall"},
		false: {Body: "@channel", Mention: chat.Mentioned},
	} {
		if got := newMessage(&m, "#ops", "ada", "echo").ToMe; got != want {
			t.Errorf("%s: ToMe is %t", m.Body, got)
		}
	}
}

// A bot answers in direct conversations, rooms, threads and groups, reacts, and sends and reads files. It
// hears no program.
func TestAnswersGoWhereTheMessageIs(t *testing.T) {
	w := newTeam(t, 1)
	w.person("bob")
	other := w.newBot("other")
	other.HearPrograms = true
	b := w.open(w.dir, w.login)
	second := w.open(t.TempDir(), other)
	file, err := second.Upload(w.ctx, "a.txt", io.MultiReader(strings.NewReader("some bytes")))
	w.must(err)
	w.must(second.Send(w.ctx, "#ops", "of a program", file))
	w.do(w.ada, chat.Unsend{In: ops, Seq: w.say("#ops", "taken back")})
	root := w.say("#ops", "@echo room")
	w.do(w.ada, chat.Send{To: "#ops", Body: "thread", ReplyTo: root, Placement: chat.InThread})
	w.say("bob,echo", "group")
	w.say("echo", "direct")

	var heard []string
	w.until(b, "direct", func(m *Message) {
		heard = append(heard, fmt.Sprintf("%s %s %v %s", m.Conversation, m.From, m.ToMe, m.Text))
		echo(m)
		if m.Text == "@echo room" {
			m.React("tada")
			file, err := b.Upload(w.ctx, "b.txt", strings.NewReader("other bytes"))
			w.must(err)
			m.ReplyInThread("file", file)
			m.Send("ada", "aside")
		}
	})
	w.same(heard, "#ops ada true @echo room", "#ops ada false thread", "ada,bob,echo ada false group",
		"ada ada true direct")
	w.same(w.answers(w.ada, "echo"), "aside", "re direct")
	w.same(w.answers(w.ada, "bob,echo"), "re group")
	var room []string
	for _, m := range w.history(w.ada, "#ops")[root-1:] {
		room = append(room, fmt.Sprintf("%v %v %s", m.ReplyTo == root, m.Placement == chat.InThread, m.Body))
		if m.Seq == root && (len(m.Activity.Reactions) != 1 || m.Activity.Reactions[0].Emoji != "🎉") {
			t.Errorf("the reactions are %+v", m.Activity.Reactions)
		}
	}
	w.same(room, "false false @echo room", "true true thread", "true false re @echo room",
		"true true file\n[file: b.txt]", "true true re thread")

	var content strings.Builder
	w.until(second, "file", func(m *Message) {
		if m.Program && len(m.Files) > 0 {
			w.must(second.Download(w.ctx, m.Files[0], &content))
		}
	})
	w.same([]string{content.String()}, "other bytes")
}

// A body that does not end has sent only what it has flushed. The next run gets the message again, and adds the rest.
func TestInterruptedBodyRunsAgain(t *testing.T) {
	w := newTeam(t, 1)
	w.say("echo", "work")
	var ids []string
	for run := range 3 {
		b := w.open(w.dir, w.login)
		ctx, cancel := context.WithCancel(w.ctx)
		for m := range b.Messages(ctx) {
			ids = append(ids, m.ID)
			m.Reply(fmt.Sprint("begun in run ", run))
			if run > 0 {
				w.must(m.Flush())
			}
			m.Reply(fmt.Sprint("done in run ", run))
			if run < 2 {
				cancel()
			}
			break
		}
		cancel()
		if errors.Is(b.Err(), context.Canceled) != (run < 2) {
			t.Fatalf("run %d ended with %v", run, b.Err())
		}
		w.must(b.Close())
		w.login = Config{} // the directory is enough
	}
	w.same(ids, ids[0], ids[0], ids[0])
	w.same(w.answers(w.ada, "echo"), "begun in run 1", "done in run 2")
}

// What the cluster refuses, or cannot even be sent, is dropped. The rest of the answer goes out.
func TestRefusalDoesNotStopTheBot(t *testing.T) {
	w := newTeam(t, 1)
	b := w.open(w.dir, w.login)
	w.say("echo", "one")
	w.until(b, "one", func(m *Message) {
		m.Send("nobody", "text")
		if refused := new(RefusedError); !errors.As(m.Flush(), &refused) || refused.Code != string(chat.NoSuchUser) {
			t.Errorf("Flush gives %v", refused)
		}
		for _, text := range []string{"", "\xff", "\x00", strings.Repeat("x", 20<<10), strings.Repeat("x", 5<<20)} {
			m.Reply(text)
		}
		m.React("no such emoji")
		m.Send("no name \xff", "text")
		m.Reply("the rest")
	})
	w.same(w.answers(w.ada, "echo"), "the rest")
	if err := b.Send(w.ctx, "#general", "text"); err == nil || !strings.Contains(err.Error(), "parley room invite") {
		t.Errorf("Send to a room of others gives %v", err)
	}
}

// Open says what is wrong, and a failed attempt does not spoil the directory.
func TestOpenRefuses(t *testing.T) {
	w := newTeam(t, 1)
	refuses := func(dir string, cfg Config, want string) {
		t.Helper()
		if _, err := Open(w.ctx, dir, cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	w.person("bob")
	w.operate(chat.EndDevices{Name: "bob", All: true})
	refuses(w.dir, Config{Server: w.login.Server}, "needs Config.Name and Config.Token")
	refuses(w.dir, Config{Server: "parley://cut", Name: "echo", Token: "x"}, "incomplete or corrupt")
	refuses(w.dir, Config{Server: w.login.Server, Name: "echo", Token: "wrong"}, "not the bot's token")
	refuses(w.dir, Config{Server: w.login.Server, Name: "bob", Token: "a password"}, "a user's account")
	b := w.open(w.dir, w.login)
	refuses(w.dir, w.login, "another process has it open")
	refuses(t.TempDir(), w.login, "another instance of the bot")
	w.must(b.Close())
	refuses(w.dir, Config{Name: "other"}, "belongs to echo")
	wrong := trust.Invitation{Servers: w.cluster.Addresses(), Keys: []trust.Key{{1, 2, 3}}}
	if _, err := Open(w.ctx, w.dir, Config{Server: wrong.String()}); !errors.As(err, new(*trust.TLSError)) {
		t.Errorf("a server with another key gives %v", err)
	}
	w.open(w.dir, Config{})
	files, _ := filepath.Glob(filepath.Join(w.dir, "*"))
	for _, name := range files {
		if data, _ := os.ReadFile(name); bytes.Contains(data, []byte(w.login.Token)) {
			t.Errorf("%s holds the token", name)
		}
	}
}

// A bot that died in the middle of an answer, and comes back with a new token, sends the rest of it and nothing twice.
func TestNewTokenKeepsThePlace(t *testing.T) {
	w := newTeam(t, 1)
	b := w.open(w.dir, w.login)
	w.say("echo", "one")
	w.until(b, "one", echo)

	next := b.state
	next.addPending(chat.Send{To: "ada", Body: "was on its way"}, true)
	next.addPending(chat.Send{To: "ada", Body: "was stored"}, true)
	w.must(b.save(next))
	outbox := b.dir.outbox(next.Device.ID)
	w.cluster.Abort(0)
	ctx, cancel := context.WithCancel(w.ctx)
	go func() {
		defer cancel()
		for len(b.client.Pending()) == 0 && w.ctx.Err() == nil { // each look waits for the client's goroutine
		}
	}()
	if _, err := b.sendPending(ctx); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	unanswered, err := os.ReadFile(outbox)
	w.must(err)
	w.cluster.Restart(0)
	w.cluster.Until("the message", func() bool { return len(w.answers(w.ada, "echo")) == 2 })
	w.must(b.Close())
	w.must(os.WriteFile(outbox, unanswered, 0o600)) // as if it had died before the cluster's answer came

	w.replaceToken()
	w.say("echo", "two")
	b = w.open(w.dir, w.login)
	w.same(w.until(b, "two", echo), "two")

	w.say("echo", "three")
	for m := range b.Messages(w.ctx) {
		echo(m)
		w.replaceToken()
	}
	if !errors.Is(b.Err(), ErrLoggedOut) {
		t.Fatalf("the loop ended with %v", b.Err())
	}
	w.must(b.Close())
	if _, err := Open(w.ctx, w.dir, Config{}); !errors.Is(err, ErrLoggedOut) {
		t.Fatalf("without a token: %v", err)
	}
	w.same(w.until(w.open(w.dir, w.login), "three", echo), "three")
	w.same(w.answers(w.ada, "echo"), "re one", "was on its way", "was stored", "re two", "re three")
}

// A bot that is taken over ends, and goes on with its token once the other device has left.
func TestTakenOverBotEnds(t *testing.T) {
	w := newTeam(t, 1)
	b := w.open(w.dir, w.login)
	w.say("echo", "one")
	other := realnettest.NewPerson("echo", w.login.Token, w.cluster.Addresses())
	defer other.Close()
	for m := range b.Messages(w.ctx) {
		echo(m)
		w.must(m.Flush())
		w.do(other, chat.Login{Name: "echo", Token: sha256.Sum256(other.Secrets.Device[:]), Takeover: true})
	}
	if err := b.Err(); !errors.Is(err, ErrLoggedOut) || !strings.Contains(err.Error(), "elsewhere") {
		t.Fatalf("the loop ended with %v", err)
	}
	w.must(b.Close())
	w.do(other, chat.Logout{})
	w.say("echo", "two")
	w.until(w.open(w.dir, w.login), "two", func(m *Message) { echo(m); w.must(m.Flush()) })
	w.same(w.answers(w.ada, "echo"), "re one", "re two")
}

// After a long absence one event names many messages. Each is yielded once, also if the bot stops among them.
func TestCatchUpIsExpanded(t *testing.T) {
	w := newTeam(t, 1)
	var want, got []string
	for i := range chat.RoomQueue + catchUpPageSize + 20 {
		want = append(want, fmt.Sprint(i))
		w.say("#ops", want[i])
	}
	for _, last := range []string{want[chat.RoomQueue+10], want[len(want)-1]} {
		b := w.open(w.dir, w.login)
		got = append(got, w.until(b, last, func(*Message) {})...)
		if b.state.Place.Seq == 0 {
			t.Errorf("message %s came in no catch-up", last)
		}
		w.must(b.Close())
	}
	w.same(got, want...)
}
