package bot

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

func TestMain(m *testing.M) {
	if os.Getenv(beTalkativeBot) != "" {
		talkativeBot()
	}
	slog.SetDefault(slog.New(slog.DiscardHandler))
	os.Exit(realnettest.Main(m))
}

// team is a cluster with ada, and the bot echo in her room #ops.
type team struct {
	*testing.T
	ctx     context.Context
	cluster *realnettest.Cluster
	ada     *realnettest.Person
	login   Config
	dir     string // echo's
}

var ops = chat.Where{Name: "#ops"}

func newTeam(t *testing.T, servers int) *team {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*realnettest.Patience)
	t.Cleanup(cancel)
	w := &team{T: t, ctx: ctx, cluster: realnettest.Start(t, realnettest.Options{Size: servers, NoSearch: true}).
		Upgraded(), dir: filepath.Join(t.TempDir(), "echo-state")}
	w.ada = w.person("ada")
	w.do(w.ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops})
	w.login = w.newBot("echo")
	return w
}

func (w *team) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *team) person(name string) *realnettest.Person {
	p := realnettest.NewPerson(name, "a password", w.cluster.Addresses())
	w.Cleanup(p.Close)
	p.Signup(w)
	return p
}

func (w *team) do(p *realnettest.Person, cmd chat.Command) chat.Result {
	w.Helper()
	r, err := p.Command(w.ctx, cmd)
	if err != nil || r.Code != "" {
		w.Fatalf("%+v: %q, %v", cmd, r.Code, err)
	}
	return r.Result
}

// say is a message of ada's. It gives its number.
func (w *team) say(to, text string) uint64 {
	w.Helper()
	return w.do(w.ada, chat.Send{To: to, Body: text}).Seq
}

func (w *team) operate(cmd chat.Command) {
	w.Helper()
	_, err := operator.Operate(w.ctx, w.cluster.Dir(0), cmd)
	w.must(err)
}

// newBot makes a bot in #ops.
func (w *team) newBot(name string) Config {
	token, hash := trust.NewToken()
	w.operate(chat.CreateBot{Name: name, Hash: hash})
	w.do(w.ada, chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: name})
	return Config{Server: w.invite(), Name: name, Token: token}
}

func (w *team) invite() string {
	keys, err := realnet.ReadKeys(w.cluster.Dir(0))
	w.must(err)
	return keys.Invitation(nil).String()
}

func (w *team) replaceToken() {
	token, hash := trust.NewToken()
	w.operate(chat.SetBotToken{Name: "echo", Hash: hash})
	w.login.Token = token
}

func (w *team) open(dir string, cfg Config) *Bot {
	w.Helper()
	b, err := Open(w.ctx, dir, cfg)
	w.must(err)
	w.Cleanup(func() { b.Close() })
	return b
}

func (w *team) stored() persistentState {
	s, err := (&stateDir{path: w.dir}).readState()
	w.must(err)
	return s
}

// outboxLines are the commands without an answer in the outbox of a bot that does not run.
func (w *team) outboxLines() []session.Line {
	d := &stateDir{path: w.dir}
	id := w.stored().Device.ID
	outbox, err := client.OpenOutbox(d.outbox(id), d.file("outbox.lock"), id)
	w.must(err)
	defer outbox.Close()
	recovered, err := outbox.Load()
	w.must(err)
	return recovered.Lines
}

// until runs the loop up to and including the message with the text last. It gives the texts that were yielded.
func (w *team) until(b *Bot, last string, body func(*Message)) (texts []string) {
	w.Helper()
	for m := range b.Messages(w.ctx) {
		texts = append(texts, m.Text)
		body(m)
		if m.Text == last {
			break
		}
	}
	w.must(b.Err())
	return texts
}

func echo(m *Message) { m.Reply("re " + m.Text) }

// history is all that p reads of a conversation.
func (w *team) history(p *realnettest.Person, with string) (all []chat.Message) {
	w.Helper()
	for q := (replica.History{With: with, Limit: 500}); ; q.After = all[len(all)-1].Seq {
		r, err := p.Query(w.ctx, q)
		w.must(err)
		if r.Thread == nil || len(r.Thread.Messages) == 0 {
			return all
		}
		all = append(all, r.Thread.Messages...)
	}
}

// answers are the texts that programs have written in a conversation of p's.
func (w *team) answers(p *realnettest.Person, with string) (texts []string) {
	w.Helper()
	for _, m := range w.history(p, with) {
		if m.Program {
			texts = append(texts, m.Body)
		}
	}
	return texts
}

func (w *team) same(got []string, want ...string) {
	w.Helper()
	if !slices.Equal(got, want) {
		w.Fatalf("got %q\nwant %q", got, want)
	}
}
