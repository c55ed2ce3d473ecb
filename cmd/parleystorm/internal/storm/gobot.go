//go:build linux && (slow || nightly)

package storm

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/internal/sys/host"
	"parley/realnet/bot"
	"parley/realnet/client"
)

// goBot is a program that uses package bot and is often interrupted. It starts with a backlog that is too long for its
// feed, and must echo each command exactly once and in order.
type goBot struct {
	c             *virtualCluster
	cfg           bot.Config
	commandSender *unrecordedClient

	commands   []string // owned by the goroutine that sends them, until isQuiet
	sent       atomic.Int64
	lastEchoed atomic.Int64 // the number of the last command that the bot has responded to
	finishing  atomic.Bool
	isQuiet    atomic.Bool
}

const (
	goBotRoom     = "#echo-commands"
	goBotCommand  = "echo %d"
	goBotCommands = 90 // an upper limit, so that the responses fit in one page
)

// hasGoBot reports whether the run includes a bot that uses package bot, as a third of the seeds do. Runs with a
// restore don't, because a bot may legitimately respond twice after one.
func (c *virtualCluster) hasGoBot() bool { return c.Seed%3 == 1 && !c.plan.hasDisaster() }

func (g *goBot) join(c *virtualCluster) (err error) {
	g.c = c
	at := c.members()[0]
	g.cfg = bot.Config{Name: "echo", HearPrograms: true}
	if g.cfg.Token, err = c.operate(at, "", "bot", "create", g.cfg.Name); err != nil {
		return err
	}
	if g.cfg.Server, err = c.operate(at, "", "invite", "--no-code"); err != nil {
		return err
	}
	if g.commandSender, err = c.newOutsideBot(at, "commander"); err != nil {
		return err
	}
	if err := c.awaitCall("the Go bot's backlog", g.writeBacklog); err != nil {
		return err
	}
	g.commandSender.done.Go(g.supervise)
	c.team.done.Go(func() {
		defer g.isQuiet.Store(true)
		for len(g.commands) < goBotCommands && c.team.think(maxBossThinking) && !g.finishing.Load() {
			g.sendCommands()
		}
	})
	return c.await("the Go bot to read its backlog", g.progress())
}

func (g *goBot) writeBacklog() {
	o := g.commandSender
	room := chat.Where{Name: goBotRoom}
	o.mustRequest(client.Request{Command: chat.ChangeRoom{Op: chat.CreateRoom, Room: room, Private: true}})
	o.mustRequest(client.Request{Command: chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: g.cfg.Name}})
	for range chat.RoomQueue {
		o.client.Submit(chat.Send{To: goBotRoom, Body: "chatter"})
	}
	for range 12 {
		g.sendCommands()
	}
}

func (g *goBot) sendCommands() {
	text := fmt.Sprintf(goBotCommand, len(g.commands)+1)
	g.commands = append(g.commands, text)
	g.commandSender.mustRequest(client.Request{Command: chat.Send{To: goBotRoom, Body: text}})
	g.sent.Add(1)
}

// supervise restarts the bot until the client that sends its commands has exited.
func (g *goBot) supervise() {
	random := rand.New(rand.NewPCG(g.c.Seed, 'g'))
	machine := host.With(g.commandSender.ctx, host.Host{Network: g.c.device(g.cfg.Name).Process})
	for machine.Err() == nil {
		ctx, interrupt := context.WithCancel(machine)
		if err := g.runUntilInterrupted(ctx, interrupt, random); ctx.Err() == nil {
			g.c.fail(checkError{onceForBots, fmt.Errorf("the Go bot has stopped: %w", err)})
		}
		interrupt()
	}
}

// runUntilInterrupted runs the bot until it is interrupted, either inside its handler or while it sends a response.
func (g *goBot) runUntilInterrupted(ctx context.Context, interrupt func(), random *rand.Rand) error {
	b, err := bot.Open(ctx, filepath.Join(g.c.dir, g.cfg.Name), g.cfg)
	if err != nil {
		return err
	}
	defer b.Close()
	for m := range b.Messages(ctx) {
		var number int64
		if _, err := fmt.Sscanf(m.Text, goBotCommand, &number); err != nil {
			continue
		}
		m.Send(m.From, m.Text)
		switch random.IntN(12) {
		case 0:
			interrupt()
			continue
		case 1:
			time.AfterFunc(between(random, time.Microsecond, 50*time.Millisecond), interrupt)
		}
		g.lastEchoed.Store(number)
	}
	return b.Err()
}

func (g *goBot) progress() func() error {
	sent := g.sent.Load()
	return func() error {
		if echoed := g.lastEchoed.Load(); echoed < sent {
			return fmt.Errorf("the Go bot has received %d of %d commands", echoed, sent)
		}
		return nil
	}
}

func (g *goBot) finish() error {
	g.finishing.Store(true)
	err := g.c.await("the Go bot to finish", func() error {
		if !g.isQuiet.Load() {
			return errNoResponse
		}
		return g.progress()()
	})
	if err != nil {
		return err
	}
	return g.c.awaitCall("the Go bot's responses", func() {
		o := g.commandSender
		last := g.commands[len(g.commands)-1]
		for !slices.Contains(o.texts(g.cfg.Name), last) && o.sleep(time.Second) { // its response may be in flight
		}
		o.wantTexts(g.cfg.Name, g.commands)
	})
}

func (g *goBot) close() {
	g.finishing.Store(true)
	if g.commandSender != nil {
		g.commandSender.shutDown()
	}
}
