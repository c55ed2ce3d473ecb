package bot

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

var kills = flag.Int("kills", 30, "how often a test kills its bot")

// The bot of the manual answers each message once, however often it is killed, and also when the leader dies.
func TestManualBotAnswersOnce(t *testing.T) {
	tier.Slow(t)
	w := newTeam(t, 3)
	page, err := os.ReadFile("../../docs/programming/bots.md")
	w.must(err)
	_, source, _ := strings.Cut(string(page), "```go\n")
	source, _, _ = strings.Cut(source, "```")
	if _, main, _ := strings.Cut(source, "func main"); strings.Count(main, "\n") > 15 {
		t.Errorf("the bot's main has %d lines, want at most 15", strings.Count(main, "\n"))
	}
	program := filepath.Join(t.TempDir(), "echo")
	w.must(os.WriteFile(program+".go", []byte(source), 0o666))
	if out, err := exec.Command(
		"go", "build", "-ldflags=-s -w", "-o", program, program+".go",
	).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, c := range w.killWhilePeopleWrite(program, "You said: @echo last") {
		var want []string
		for _, text := range c.said {
			want = append(want, "You said: "+text)
		}
		w.same(w.answers(c.who, c.with), want...)
	}
}

// beTalkativeBot in the environment makes the test binary be talkativeBot.
const beTalkativeBot = "PARLEY_TEST_BE_BOT"

// talkativeBot gives an answer of several messages, whose texts and number differ between runs. It never returns.
func talkativeBot() {
	ctx := context.Background()
	run := os.Getpid()
	b, err := Open(ctx, "echo-state", Config{Server: os.Getenv("SERVER"), Name: "echo", Token: os.Getenv("TOKEN")})
	if err != nil {
		log.Fatal(err)
	}
	for m := range b.Messages(ctx) {
		for _, text := range talk(run, m.Text) {
			m.Reply(text)
		}
	}
	log.Fatal(b.Err())
}

func talk(run int, text string) (answer []string) {
	for part := range 1 + run%3 {
		answer = append(answer, fmt.Sprintf("%d part %d", run, part))
	}
	return append(answer, "end of "+text)
}

// People get the whole answer of one run, and nothing of another.
func TestAnswerIsWholeAndOfOneRun(t *testing.T) {
	tier.Slow(t)
	w := newTeam(t, 3)
	self, err := os.Executable()
	w.must(err)
	for _, c := range w.killWhilePeopleWrite(self, "end of @echo last") {
		got, want := w.answers(c.who, c.with), []string(nil)
		for _, text := range c.said {
			var run int
			_, _ = fmt.Sscan(got[min(len(want), len(got)-1)], &run) // a wrong text fails below
			want = append(want, talk(run, text)...)
		}
		w.same(got, want...)
	}
}

// conversation is what one person has said to the bot in one place.
type conversation struct {
	who  *realnettest.Person
	with string
	said []string
}

// killWhilePeopleWrite starts and kills a program again and again, and now and then the leader. Its last run goes on
// until each conversation has lastAnswer.
func (w *team) killWhilePeopleWrite(program, lastAnswer string) []*conversation {
	all := []*conversation{{who: w.ada, with: "#ops"}, {who: w.ada, with: "echo"}, {who: w.person("bob"), with: "echo"}}
	write := func(c *conversation, text string) {
		c.said = append(c.said, "@echo "+text)
		w.do(c.who, chat.Send{To: c.with, Body: "@echo " + text})
	}
	round := 0
	unfinished := 0
	random := rand.New(rand.NewPCG(1, 1))
	for ; round < *kills || unfinished == 0; round++ {
		if round > *kills+200 {
			w.Fatal("no kill falls between storing an answer and finishing it")
		}
		before := w.stored()
		run := w.startBot(program, round)
		for i := range 2 {
			write(all[random.IntN(len(all))], fmt.Sprint(round, "/", i))
		}
		if round > 5 && round%4 != 0 { // the others are killed while they start or log in
			what := fmt.Sprintf("the bot to store an answer (it had %d keys)", before.Keys)
			run.until(what, func() bool { return w.stored().Keys > before.Keys })
		}
		leader := -1
		if round%30 == 10 {
			leader = w.cluster.Leader()
			write(all[0], fmt.Sprint(round, "/leader"))
			w.cluster.Abort(leader)
		}
		<-time.After(time.Duration(random.IntN(10_000)) * time.Microsecond) // it only chooses the moment: any is right
		run.kill()
		if len(w.stored().Pending) > 0 {
			unfinished++
		}
		if leader >= 0 {
			w.cluster.Restart(leader)
		}
	}
	run := w.startBot(program, round)
	defer run.kill()
	messages := 0
	for _, c := range all {
		write(c, "last")
		messages += len(c.said)
		run.until("the last answer", func() bool {
			answers := w.answers(c.who, c.with)
			return len(answers) > 0 && answers[len(answers)-1] == lastAnswer
		})
	}
	w.Logf("%d messages, %d kills, %d of them between storing an answer and finishing it", messages, round, unfinished)
	return all
}

// botProcess is one run of a bot's program.
type botProcess struct {
	w     *team
	cmd   *exec.Cmd
	round int
}

// startBot gives a token only to a directory that is not logged in.
func (w *team) startBot(program string, round int) *botProcess {
	cmd := exec.CommandContext(w.ctx, program)
	cmd.Dir = filepath.Dir(w.dir)
	cmd.Stderr = w.Output()
	cmd.Env = append(os.Environ(), beTalkativeBot+"=1", "SERVER=", "TOKEN=")
	if w.stored().Account.Name == "" {
		cmd.Env = append(cmd.Env, "SERVER="+w.login.Server, "TOKEN="+w.login.Token)
	}
	w.must(cmd.Start())
	return &botProcess{w, cmd, round}
}

func (p *botProcess) kill() {
	if p.cmd.ProcessState != nil { // diagnose has ended it
		return
	}
	_ = p.cmd.Process.Kill() // if it has ended, Wait says how
	err := p.cmd.Wait()
	if p.cmd.ProcessState.Exited() {
		p.w.Fatalf("the bot ended by itself in round %d: %v", p.round, err)
	}
}

// until waits for something that the bot does. If the wait fails the test, it logs where the bot stands.
func (p *botProcess) until(what string, fact func() bool) {
	p.w.Helper()
	happened := false
	defer func() {
		if !happened {
			p.diagnose()
		}
	}()
	p.w.cluster.Until(what, fact)
	happened = true
}

// diagnose ends the bot, and logs its goroutines' stacks, its state and its outbox.
func (p *botProcess) diagnose() {
	w := p.w
	_ = p.cmd.Process.Signal(syscall.SIGQUIT) // if it has ended, Wait says how
	err := p.cmd.Wait()
	w.Logf("round %d: after SIGQUIT the bot ended with %v", p.round, err)
	s := w.stored()
	w.Logf("account %+v, history %+v, place %+v, %d keys, %d pending",
		s.Account, s.History, s.Place, s.Keys, len(s.Pending))
	if s.Device == nil {
		return
	}
	w.Logf("logging in: %v", s.Device.LoggingIn)
	for _, line := range w.outboxLines() {
		cmd, _ := chat.DecodeCommand(line.Command) // nil says enough
		w.Logf("outbox: command %d is a %T, needs a password: %v", line.DSeq, cmd, line.Secret)
	}
}
