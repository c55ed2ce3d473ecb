package bot

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/client"
)

func (w *team) registerDeploy() {
	w.operate(chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/deploy", Bot: "echo"}})
}

func (w *team) lastInOps() *chat.Message {
	all := w.history(w.ada, "#ops")
	return &all[len(all)-1]
}

// handleOne runs the loop for one event.
func (w *team) handleOne(b *Bot, body func(Event)) {
	w.Helper()
	for e := range b.Events(w.ctx) {
		body(e)
		break
	}
	w.must(b.Err())
}

// A bot asks in response to a slash command, and learns who clicked which button and whether the message has changed.
func TestCommandAndClick(t *testing.T) {
	w := newTeam(t, 1)
	w.registerDeploy()
	b := w.open(w.dir, w.login)
	w.do(w.ada, client.SlashCommand(ops, "/deploy", "v2"))
	w.handleOne(b, func(e Event) {
		c := e.(*Command)
		c.Ask(fmt.Sprint(c.From, c.Conversation, c.Name), Button{Label: "Yes", Value: c.Text}, Button{Label: "No", ID: "deny"})
	})
	w.same(w.answers(w.ada, "#ops"), "ada#ops/deploy")
	w.do(w.ada, client.Click(ops, w.lastInOps(), 0))
	w.do(w.ada, client.Click(ops, w.lastInOps(), 1))
	for range 2 {
		w.handleOne(b, func(e Event) {
			c := e.(*Click)
			c.ReplyPrivately(fmt.Sprint(c.Button, ",", c.Value, ",", c.Changed))
			c.Update("done")
		})
	}
	w.same(w.answers(w.ada, "echo"), "Only for you, from #ops:\nYes,v2,false", "Only for you, from #ops:\ndeny,,true")
	if m := w.lastInOps(); m.Body != "done" || m.Blocks != "" {
		t.Errorf("the message is %q with %d buttons", m.Body, len(m.Buttons()))
	}
}

// The reply to a slash command from a room that the bot isn't in goes to the user.
func TestCommandFromAnotherRoom(t *testing.T) {
	w := newTeam(t, 1)
	w.registerDeploy()
	b := w.open(w.dir, w.login)
	w.do(w.ada, client.SlashCommand(chat.Where{Name: "#general"}, "/deploy", ""))
	w.handleOne(b, func(e Event) { e.(*Command).Reply(e.(*Command).Conversation) })
	w.same(w.answers(w.ada, "echo"), "#general")
}

// The reply to a slash command that was typed in a thread is in that thread.
func TestCommandInAThread(t *testing.T) {
	w := newTeam(t, 1)
	w.registerDeploy()
	b := w.open(w.dir, w.login)
	w.must(b.Ask(w.ctx, "#ops", "root"))
	command := client.SlashCommand(ops, "/deploy", "")
	command.Thread = w.lastInOps().Seq
	w.do(w.ada, command)
	w.handleOne(b, func(e Event) { e.(*Command).Reply("started") })
	if m := w.lastInOps(); m.Body != "started" || m.Placement != chat.InThread || m.ReplyTo != command.Thread {
		t.Errorf("the reply is %+v", m)
	}
}

// Unlike a message, a click isn't yielded again after the loop body has failed.
func TestClickIsYieldedOnce(t *testing.T) {
	w := newTeam(t, 1)
	b := w.open(w.dir, w.login)
	w.must(b.Ask(w.ctx, "#ops", "Deploy?", Button{Label: "Yes"}))
	w.do(w.ada, client.Click(ops, w.lastInOps(), 0))
	w.say("#ops", "later")
	func() {
		defer func() { w.same([]string{fmt.Sprint(recover())}, "Yes") }()
		w.handleOne(b, func(e Event) { panic(e.(*Click).Button) })
	}()
	w.handleOne(b, func(e Event) { w.same([]string{fmt.Sprintf("%T", e)}, "*bot.Message") })
}

// A bot that subscribes to reactions can respond to them.
func TestReactions(t *testing.T) {
	w := newTeam(t, 1)
	w.operate(chat.SetBotOption{Name: "echo", Option: chat.BotEvents, Value: uint64(chat.ReactionsAdded | chat.ReactionsRemoved)})
	b := w.open(w.dir, w.login)
	w.must(b.Send(w.ctx, "#ops", "vote"))
	seq := w.lastInOps().Seq
	for _, remove := range []bool{false, true} {
		w.do(w.ada, chat.React{In: ops, Seq: seq, Emoji: "🎉", Remove: remove})
		w.handleOne(b, func(e Event) {
			r := e.(*Reaction)
			r.ReplyInThread(fmt.Sprint(r.From, r.Emoji, r.Author, r.Text, r.Removed))
		})
	}
	w.same(w.answers(w.ada, "#ops"), "vote", "ada🎉echovotefalse", "ada🎉echovotetrue")
}

// A bot doesn't get the reaction of an account that was erased before the delivery.
func TestErasedReactionIsSkipped(t *testing.T) {
	w := newTeam(t, 1)
	w.operate(chat.SetBotOption{Name: "echo", Option: chat.BotEvents, Value: uint64(chat.ReactionsAdded)})
	bob := w.person("bob")
	w.do(bob, chat.ChangeRoom{Op: chat.JoinRoom, Room: ops})
	b := w.open(w.dir, w.login)
	w.must(b.Send(w.ctx, "#ops", "vote"))
	seq := w.lastInOps().Seq
	w.do(bob, chat.React{In: ops, Seq: seq, Emoji: "👍"})
	w.do(bob, chat.DeleteAccount{Erase: true})
	w.do(w.ada, chat.React{In: ops, Seq: seq, Emoji: "🎉"})
	w.handleOne(b, func(e Event) { w.same([]string{e.(*Reaction).From}, "ada") })
}

// An interaction is acknowledged after its response, and not at all if that is rejected, so that the user is told.
func TestRejectedResponseIsNotAcknowledged(t *testing.T) {
	w := newTeam(t, 1)
	b := w.open(w.dir, w.login)
	for to, wantAck := range map[string]bool{"#ops": true, "#missing": false} {
		// The interaction doesn't exist, so its acknowledgement is reported if it is sent.
		r := response{commands: []chat.Command{chat.Send{To: to, Body: "done"}},
			ack: chat.HandleInteraction{ID: 1, Step: chat.AcknowledgeInteraction}}
		for _, cmd := range r.takePart() {
			b.state.addPending(cmd, false)
		}
		refused, err := b.sendPending(w.ctx)
		w.must(err)
		if strings.Contains(fmt.Sprint(refused), "handleinteraction") != wantAck {
			t.Errorf("after a response to %s, the rejections are: %v", to, refused)
		}
	}
}

// The manual's approval bot deploys once after a double click, although the leader has just died.
func TestManualApprovalBot(t *testing.T) {
	tier.Slow(t)
	w := newTeam(t, 3)
	w.registerDeploy()
	page, err := os.ReadFile("../../docs/programming/bots.md")
	w.must(err)
	example := func(i int) string {
		source, _, _ := strings.Cut(strings.Split(string(page), "```go\n")[i], "```")
		return source
	}
	opening, _, _ := strings.Cut(example(1), "\tfor m := range")
	program := filepath.Join(t.TempDir(), "approve")
	w.must(os.WriteFile(program+".go", []byte(opening+example(2)+"}\n"), 0o666))
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, program+".go").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	cmd := exec.Command(program)
	cmd.Dir = filepath.Dir(program)
	cmd.Env = []string{"SERVER=" + w.login.Server, "TOKEN=" + w.login.Token}
	w.must(cmd.Start())
	defer cmd.Wait()
	defer cmd.Process.Kill()

	w.do(w.ada, client.SlashCommand(ops, "/deploy", "v2"))
	w.cluster.Until("the question", func() bool { return w.lastInOps().Blocks != "" })
	click := client.Click(ops, w.lastInOps(), 0)
	w.cluster.Abort(w.cluster.Leader())
	w.do(w.ada, click)
	_, err = w.ada.Command(w.ctx, click) // rejected if the bot has already updated the message
	w.must(err)
	w.cluster.Until("the deployment", func() bool { return slices.Contains(w.answers(w.ada, "#ops"), "Deploying v2.") })
	w.same(w.answers(w.ada, "#ops"), "ada approved v2.", "Deploying v2.")
}
