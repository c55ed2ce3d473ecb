//go:build linux && (slow || nightly)

package storm

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/cmd/parleystorm/internal/socketbot"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// This file runs a bot in Socket Mode, for the check onceForBots. Package socketbot has the bot and its ledger.
//
// The recorded history doesn't include the bot, so the recorded users must not see its messages. Its commands therefore
// come from a second bot, the "boss", which uses the Go client. A human account would be in #general. The two bots talk
// only to each other, in rooms that no recorded user knows.

const (
	botName   = "robot"
	bossName  = "boss"
	botsRoom  = "#robot-commands"
	botsLobby = "#robot-lobby"

	maxBossThinking  = 150 * time.Millisecond
	maxChoreThinking = 200 * time.Millisecond

	// longChatter is the most messages that the boss sends at once.
	longChatter = 40
)

// bots is the client group that consists of the Socket Mode bot and the boss, which sends it commands.
type bots struct {
	c        *virtualCluster
	bot      *socketbot.Bot // nil until join
	boss     *person
	approver *person // see clicks.go
	token    string  // the bot's

	messageByNumber map[int]messageKey // the messages sent to the bot; used by one worker at a time
	hasSentBacklog  bool               // the long backlog has been sent to the bot

	working, watching sync.WaitGroup
	workers           atomic.Int64 // goroutines in working
	finishing, closed atomic.Bool
	recovering        atomic.Bool  // a fault has ended, and the test is waiting for the bot
	choresDone        atomic.Int64 // number of finished chores
}

func (b *bots) join(c *virtualCluster) error {
	b.c = c
	b.messageByNumber = map[int]messageKey{}
	c.bots = b
	token, err := b.createBot(botName)
	if err == nil {
		err = inOrder(b.keepBacklog, b.signInBoss, b.signUpApprover)
	}
	if err != nil {
		return err
	}
	b.token = token
	b.bot = socketbot.Start(c.ctx, socketbot.Config{Token: token, Transport: c.transport(botName), Fail: b.fail,
		Servers: func() []string { return *c.team.webhookURLs.Load() },
		Count:   b.count, DiskIsFull: c.team.someDiskFull.Load})
	b.watching.Go(b.tickLedger)
	b.startWorker(b.sendCommands)
	b.startWorker(b.doChores)
	b.startWorker(b.approve)
	return c.await("the bot to work", b.progress())
}

func (b *bots) createBot(name string) (token string, err error) {
	return b.c.operate(b.c.members()[0], "", "bot", "create", name)
}

// keepBacklog makes the servers deliver every event, including those from before the bot's first socket or during a
// long fault.
func (b *bots) keepBacklog() error {
	_, err := b.c.operate(b.c.members()[0], "", "bot", "set", botName, "backlog", "all")
	return err
}

// signInBoss signs in the bot that sends the commands, and makes it create the rooms.
func (b *bots) signInBoss() error {
	token, err := b.createBot(bossName)
	if err != nil {
		return err
	}
	b.boss, err = b.c.team.newPerson(bossName, *b.c.team.keys.Load(), nil)
	if err != nil {
		return err
	}
	b.boss.random = rand.New(rand.NewPCG(b.c.Seed, 'b'))
	secret := secretOf(bossName)
	return b.bossDoes(
		client.Request{Command: chat.Login{Name: bossName, Token: sha256.Sum256(secret[:])}, Password: token},
		client.Request{Command: chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: botsLobby}}},
		client.Request{Command: chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: botsRoom}, Private: true}},
		client.Request{Command: chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: botsRoom}, User: botName}},
	)
}

func (b *bots) bossDoes(requests ...client.Request) error {
	for _, r := range requests {
		if code := b.boss.request(r).Code; code != "" {
			return fmt.Errorf("%s: %T is refused with %s", bossName, r.Command, code)
		}
	}
	return nil
}

func (b *bots) startWorker(work func()) {
	b.workers.Add(1)
	b.working.Go(func() {
		defer b.workers.Add(-1)
		work()
	})
}

func (b *bots) count(what string) { b.c.team.count(b.c.team.succeeded, "bot-"+what) }

// botOperations lists the bot's operations that must each have occurred after many seeds.
func botOperations() (list []string) {
	for _, what := range append(
		socketbot.Chores(), "socket", "disconnect", "envelope", "envelope-again", "answer", "retry", "backlog",
		"click", "double-click", "click-dropped", "submission",
	) {
		list = append(list, "bot-"+what)
	}
	return list
}

// fail fails the test, unless err is nil or the bots are closed.
func (b *bots) fail(err error) {
	switch {
	case err == nil || b.closed.Load():
	case errors.As(err, new(socketbot.LedgerError)):
		b.c.fail(checkError{onceForBots, err})
	default:
		b.c.fail(fmt.Errorf("%s: %w", botName, err))
	}
}

// mustRespondTo reports whether the named client is currently guaranteed a timely response.
func (p *availabilityCheck) mustRespondTo(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.maxLatency != 0 && p.exemptUser != name
}

// tickLedger advances the ledger's clock every second. The bot counts as served while responses are guaranteed, and also
// after a fault has ended, when the guarantee may not apply again yet.
func (b *bots) tickLedger() {
	for !b.closed.Load() && b.boss.sleep(time.Second) {
		served := b.c.team.availability.mustRespondTo(botName) || b.recovering.Load() || b.finishing.Load()
		b.fail(b.bot.Note(func(l *socketbot.Ledger) error { return l.Tick(time.Now(), served) }))
	}
}

// think pauses for a random time. It returns false if the workload should finish.
func (b *bots) think(random *rand.Rand, longest time.Duration) bool {
	return !b.finishing.Load() && b.c.team.think(time.Duration(random.Int64N(int64(longest)))) && !b.finishing.Load()
}

// sendCommands is the boss's workload. Once, while the bot is offline, it sends more room messages than the bot's feed
// can queue.
func (b *bots) sendCommands() {
	for random := b.boss.random; b.think(random, maxBossThinking); {
		switch n := random.IntN(100); {
		case !b.hasSentBacklog && b.c.team.availability.exempts(botName):
			b.hasSentBacklog = true
			for range chat.RoomQueue/longChatter + 3 { // several pages more than the feed queues
				b.sendToBot(socketbot.Chatter, longChatter)
			}
			b.count("backlog")
		case n < 35:
			b.sendToBot(socketbot.Direct, 1)
		case n < 70:
			b.sendToBot(socketbot.Mention, 1)
		case n < 78:
			b.sendToBot(socketbot.Mention, 2+random.IntN(5))
		case n < 92:
			b.sendToBot(socketbot.Chatter, 1)
		case n < 97:
			b.sendToBot(socketbot.Chatter, 1+random.IntN(longChatter))
		default:
			b.bot.Reconnect()
		}
	}
}

// sendToBot makes the boss send count messages concurrently, and waits until they are stored.
func (b *bots) sendToBot(kind socketbot.Kind, count int) {
	var waits []func() replica.Reply
	first := b.lastMessageNumber() + 1
	for number := first; number < first+count; number++ {
		b.note(func(l *socketbot.Ledger) { l.Give(kind) })
		waits = append(waits, b.boss.start(client.Request{Command: messageToBot(kind, number)}))
	}
	for i, wait := range waits {
		r := wait()
		if r.Code != "" {
			b.boss.failf("number %d is refused with %s", first+i, r.Code)
			return
		}
		b.messageByNumber[first+i] = messageKey{r.Result.Conversation, r.Result.Seq}
		b.note(func(l *socketbot.Ledger) { l.Stored(time.Now(), first+i) })
	}
}

func messageToBot(kind socketbot.Kind, number int) chat.Send {
	switch kind {
	case socketbot.Direct:
		return chat.Send{To: botName, Body: fmt.Sprint("deploy ", number)}
	case socketbot.Mention:
		return chat.Send{To: botsRoom, Body: fmt.Sprintf("@%s deploy %d", botName, number)}
	}
	return chat.Send{To: botsRoom, Body: fmt.Sprint("chatter ", number)}
}

// note is like Bot.Note, for a ledger update that can't fail.
func (b *bots) note(use func(*socketbot.Ledger)) {
	_ = b.bot.Note(func(l *socketbot.Ledger) error {
		use(l)
		return nil
	})
}

func (b *bots) lastMessageNumber() (last int) {
	b.note(func(l *socketbot.Ledger) { last = l.Given() })
	return last
}

func (b *bots) checkDeliveredUpTo(number int) error {
	return b.bot.Note(func(l *socketbot.Ledger) error { return l.Lacks(number) })
}

func (b *bots) doChores() {
	random := rand.New(rand.NewPCG(b.c.Seed, 'c'))
	workshop, err := b.bot.NewWorkshop(random, botName, bossName, botsLobby)
	for err == nil && b.think(random, maxChoreThinking) {
		var name string
		name, err = workshop.DoChore()
		b.count(name)
		b.choresDone.Add(1)
	}
	b.fail(err)
}

// progress returns a check that fails until the bot has received a new message and all earlier ones, finished a chore
// and received a click.
func (b *bots) progress() func() error {
	next := b.lastMessageNumber() + 1
	chores := b.choresDone.Load()
	clicks := b.arrivedClicks()
	return func() error {
		if b.c.team.availability.exempts(botName) {
			return nil
		}
		b.recovering.Store(true)
		if err := b.checkDeliveredUpTo(next); err != nil {
			return fmt.Errorf("%s: %w", botName, err)
		}
		if b.choresDone.Load() == chores {
			return fmt.Errorf("%s gets no answers from the Web API", botName)
		}
		if b.arrivedClicks() == clicks {
			return fmt.Errorf("%s gets no clicks", botName)
		}
		b.recovering.Store(false)
		return nil
	}
}

// finish waits until all acknowledgements have taken effect, and then makes the bot open one more socket. No
// acknowledged envelope may be redelivered on that socket.
func (b *bots) finish() error {
	b.finishing.Store(true)
	if err := b.await("the bot and its boss to finish", b.unfinished); err != nil {
		return err
	}
	lastClick := time.Now()
	b.c.team.setPace(idlePace)
	defer b.c.team.setPace(activePace)
	if err := b.await("a socket to last", func() error {
		return b.bot.Note((*socketbot.Ledger).Unsettled)
	}); err != nil {
		return err
	}
	b.bot.Reconnect()
	b.startWorker(func() {
		b.sendToBot(socketbot.Chatter, longChatter)
		b.sendToBot(socketbot.Direct, 1)
	})
	if err := b.await("the last command", b.unfinished); err != nil {
		return err
	}
	b.startWorker(func() { b.fail(b.compareAnswers()) })
	b.startWorker(func() { b.fail(b.compareNotices(lastClick)) })
	return b.await("the answers and notices to be read", b.unfinished)
}

func (b *bots) unfinished() error {
	if b.workers.Load() > 0 {
		return errors.New("a call has no answer")
	}
	return b.checkDeliveredUpTo(b.lastMessageNumber())
}

func (b *bots) await(what string, obstacle func() error) error {
	err := b.c.await(what, obstacle)
	if errors.As(err, new(*waitError)) {
		return checkError{onceForBots, err}
	}
	return err
}

// compareAnswers makes the boss read both conversations. Each of the bot's replies must be in the thread of its
// command.
func (b *bots) compareAnswers() error {
	var found []int
	for _, with := range []string{botName, botsRoom} {
		messages, err := b.boss.wholeHistory(with)
		if err != nil {
			return err
		}
		for _, m := range messages {
			if !strings.HasPrefix(m.Body, socketbot.AnswerPrefix) {
				continue
			}
			number := socketbot.NumberIn(m.Body)
			if at := (messageKey{m.Conversation, m.ReplyTo}); at != b.messageByNumber[number] {
				return fmt.Errorf("number %d is answered in the thread of %v, want %v", number, at, b.messageByNumber[number])
			}
			found = append(found, number)
		}
	}
	return b.bot.Note(func(l *socketbot.Ledger) error { return l.Compare(found) })
}

func (p *person) wholeHistory(with string) (messages []chat.Message, _ error) {
	for page := (replica.History{With: with, Limit: 500}); ; page.After = messages[len(messages)-1].Seq {
		r := p.request(client.Request{Query: page})
		if r.Thread == nil {
			return nil, fmt.Errorf("the history of %s is refused with %s", with, r.Code)
		}
		if len(r.Thread.Messages) == 0 {
			return messages, nil
		}
		messages = append(messages, r.Thread.Messages...)
	}
}

func (b *bots) close() {
	b.finishing.Store(true)
	b.closed.Store(true)
	if b.bot != nil {
		b.bot.Close()
	}
	for _, p := range []*person{b.boss, b.approver} {
		if p != nil {
			_ = p.client.Close() // can't fail without an outbox file
		}
	}
	b.working.Wait()
	b.watching.Wait()
}

// skipEnvelopeAcks makes the bot acknowledge only one of the two event types. Real bots do that: Hubot ignores
// app_mention, and Bolt for Python ignores events that no listener matches.
func (c *virtualCluster) skipEnvelopeAcks(r *round) (func() error, error) {
	event := []string{socketbot.MentionEvent, socketbot.MessageEvent}[r.random().IntN(2)]
	c.logStep("  %s acknowledges no %s", botName, event)
	var left atomic.Bool
	c.bots.bot.LeaveUnanswered(func(e socketbot.Envelope) bool {
		if e.Event != event {
			return false
		}
		left.Store(true)
		return true
	})
	return func() error {
		c.bots.bot.LeaveUnanswered(nil)
		r.noEffect = !left.Load()
		return nil
	}, nil
}
