package linemode

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/onpanic"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
	"parley/realnet/client"
)

// How line mode comes to have a session, and how it ends.

// takeUp goes on with the device that is there.
func (m *shell) takeUp() error {
	if err := m.Connect(); err != nil {
		return err
	}
	m.learnNames()
	m.step(resumed{m.Profile.Device.Account})
	m.takeUpSends(m.Link.Pending())
	m.attach()
	return nil
}

// takeUpSends shows what an earlier life sent and has no answer to; it is sent again by itself.
func (m *shell) takeUpSends(outbox []client.PendingLine) {
	m.TellUnsent()
	for _, line := range outbox {
		c, ok := line.Command.(chat.Send)
		switch {
		case line.Withdrawn:
		case ok:
			l := m.dialogue.sent.takeUp(c)
			m.post(l, client.Request{Retry: line.DSeq})
		case line.Secret:
			m.tell(render.Describe(line.Command) + " is unconfirmed and needs your password; run " + m.Complete("parley outbox retry"))
		}
	}
}

// keepIfEnded keeps a message that a person has typed after the session's end. The outbox drops it, because it was refused.
func (m *shell) keepIfEnded(d *profile.Device, l pendingSend, o client.Outcome) {
	if none, ok := errors.AsType[*client.NotAppliedError](o.Err); ok && none.Code == "E_NO_SESSION" && m.hasPerson() && !o.Withdrawn {
		m.Warn("could not save the unsent message", m.Profile.KeepUnsent(d.UID, profile.NewUnsent(d, o.DSeq, l.command())))
	}
}

// hasPerson says that somebody types the lines, with or without the line editor.
func (m *shell) hasPerson() bool { return m.StdinIsTerminal() && !m.Settings.JSON }

// enterAs signs up or logs in, and then listens.
func (m *shell) enterAs(c cluster.Login) {
	m.news = nil
	waiting, done := m.untilCtrlC(c.Browser)
	go func() {
		_, err := m.Session.LogIn(waiting, c)
		done()
		if q := m.NextQuestion(m.ctx, c, err); q != nil && m.hasPerson() {
			m.tasks.post(func() { m.step(codeWanted{login: c, question: q}) })
			return
		}
		m.tasks.post(func() {
			name := c.Name
			if err == nil {
				name = m.Profile.Device.Account
			}
			m.step(enterDone{name, err})
			if err == nil {
				m.showRecovery(c)
				m.learnNames()
				m.Link.Resume()
				m.takeUpSends(m.Link.Pending())
				m.attach()
			}
		})
	}()
}

// attach begins to read the feed, as soon as a server grants it. In a pipe the next line is not read
// before what is queued has come, for as long as an answer may take.
func (m *shell) attach() {
	ctx, cancel := context.WithCancel(m.ctx)
	var opening sync.WaitGroup
	m.stopFeed = func() {
		cancel()
		opening.Wait() // it uses the link, which may be closed next
	}
	terminal := m.dialogue.terminal
	if !terminal {
		m.waitFor = math.MaxUint64
		time.AfterFunc(m.Settings.Timeout, func() { m.tasks.post(func() { m.waitFor = 0 }) })
	}
	m.using++
	opening.Go(func() {
		defer onpanic.CleanUp()
		end := uint64(0)
		if !terminal {
			end, _ = m.Session.FeedEnd(ctx)
		}
		g, err := m.reader.Open(ctx)
		var read readState
		var roots []event.Event
		if terminal && err == nil { // now there is a server that knows
			end = m.missedUntil(ctx)
		}
		if terminal && err == nil && m.screen == nil {
			read, roots = m.howFarRead(ctx, end > g.Attached().After)
		}
		m.tasks.post(func() {
			if err == nil && ctx.Err() == nil {
				m.noteConnected()
			}
			if err == nil && ctx.Err() == nil {
				err = m.reader.Begin(ctx, g)
			}
			switch {
			case !terminal:
				m.waitFor = end
			case m.screen != nil:
				m.screen.backlog = end
				m.screen.tell(Attached{})
				m.askNames(m.screen.Session.Link) // by now the link knows all servers
			case ctx.Err() == nil:
				m.away, m.readBefore = end, read
				m.heldBack = err == nil && end >= g.Attached().After+chat.RoomQueue
				m.dialogue.noteActivities(roots...) // reading these threads is a change, and no news
				m.gather(m.reader.Inbox.Cursor)
			}
			m.attached(ctx, err)
			m.readUserGroups()
			m.readBotCommands()
			m.readPrivateItems()
			m.used()
		})
	})
}

func (m *shell) attached(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return // detached meanwhile
	}
	switch {
	case err == nil && m.away > 0:
		err = m.comeBack(false)
	case err == nil:
		var events []event.Event
		if events, err = m.reader.Unread(ctx); err == nil {
			err = m.show(events)
		}
	}
	m.feedFailed(err)
}

// missedWithin is how long nothing may come while messages from meanwhile are gathered. Then those that are
// there are shown.
const missedWithin = 2 * time.Second

// gather looks after a while whether more has come than up to event seen.
func (m *shell) gather(seen uint64) {
	time.AfterFunc(m.Settings.Scaled(missedWithin), func() {
		m.tasks.post(func() {
			if now := m.reader.Inbox.Cursor; m.away > 0 && now > seen {
				m.gather(now)
				return
			}
			m.feedFailed(m.comeBack(true))
		})
	})
}

// missedUntil asks where the feed ends now; 0: there is no answer soon, and all that comes is news.
func (m *shell) missedUntil(ctx context.Context) uint64 {
	ctx, cancel := context.WithTimeout(ctx, m.Settings.Scaled(missedWithin))
	defer cancel()
	end, _ := m.Session.FeedEnd(ctx)
	return end
}

// comeBack shows what came while nobody was at this terminal, when all of it is there, or when that takes
// too long.
func (m *shell) comeBack(late bool) error {
	if m.away == 0 || !late && m.reader.Inbox.Cursor < m.away {
		return nil
	}
	if m.heldBack && !late {
		m.awaitHeldBack()
		return nil
	}
	m.away = 0
	events, err := m.reader.Unread(m.ctx)
	if err != nil {
		return err
	}
	m.step(missed{m.notReadBefore(events)})
	m.markShown()
	if m.ending {
		return m.result
	}
	m.Warn("could not mark the messages as read, so they will be shown again", m.reader.Inbox.MarkShown(events...))
	return nil
}

// awaitHeldBack makes the rest of a long absence part of what comeBack counts. Rooms stop writing into a long queue, and
// catch up only when the cluster knows that it is short again.
func (m *shell) awaitHeldBack() {
	link, feed, epoch, end := m.Link, m.reader.Feed, m.reader.Inbox.CurrentEpoch(), m.reader.Inbox.Cursor
	m.away, m.heldBack = math.MaxUint64, false
	ctx, cancel := context.WithTimeout(m.ctx, m.Settings.Scaled(missedWithin))
	go func() {
		defer cancel()
		if feed.SettleIn(ctx, epoch, end) == nil {
			if me, err := link.Ask(ctx, replica.Whoami{}, false); err == nil && me.Identity != nil {
				end = max(end, me.Identity.Cursor+me.Identity.Queued)
			}
		}
		m.tasks.post(func() {
			if m.away == math.MaxUint64 {
				m.away = end
				m.feedFailed(m.comeBack(false))
			}
		})
	}()
}

// show prints events, and notes that they have been.
func (m *shell) show(events []event.Event) error {
	if m.screen != nil {
		m.screen.show(events)
		return nil
	}
	events = append([]event.Event(nil), events...)
	m.prepareAlerts(events)
	for _, e := range event.JoinErased(m.notReadBefore(events)) {
		if e.Kind == event.KindMessage {
			m.typists = m.typists.without(e.Author())
		}
		m.step(came{e})
		if m.ending {
			return m.result
		}
	}
	m.Warn("could not mark the messages as read, so they will be shown again", m.reader.Inbox.MarkShown(events...))
	return nil
}

func (m *shell) pushes() <-chan cluster.Push {
	if m.reader == nil || m.working && m.screen == nil {
		return nil
	}
	return m.reader.Pushes
}

func (m *shell) received(p cluster.Push) {
	crossings := m.reader.Crossings
	events, err := m.reader.Take(m.ctx, p)
	if err == nil {
		m.confirmReconnection()
	}
	if m.reader.Crossings != crossings { // numbers and positions are used again
		m.readBefore = readState{}
		m.dialogue.told = nil
		m.dialogue.reading = attention.Reader{}
		m.dialogue.activities = nil
		if m.screen != nil {
			m.screen.restored()
		}
	}
	switch {
	case m.away > 0:
		err = errors.Join(err, m.comeBack(err != nil))
	case err == nil:
		err = m.show(events)
	}
	m.showLive()
	m.followUserGroups(events)
	if m.reader.TakePrivateChanged() {
		m.readPrivateItems()
	}
	m.feedFailed(err)
}

// feedFailed tells an end of the session from a failure of ours.
func (m *shell) feedFailed(err error) {
	var ended *client.FeedEndedError
	switch {
	case err == nil || m.ending:
		return
	case errors.As(err, &ended):
		m.detach()
		if m.using > 0 {
			m.over = ended
			return
		}
		err = m.sessionOver(ended)
	}
	if err != nil {
		m.stop(err)
	}
}

func (m *shell) detach() {
	if m.stopFeed != nil {
		m.stopFeed()
		m.stopFeed = nil
	}
	m.away = 0
	m.reader.Detach()
}

// leaving does what ends the session: nothing that comes from here on is shown, or acknowledged. If
// the session does not end after all, it is listened to again.
func (m *shell) leaving(do func(context.Context) input) {
	leave, marked := m.reader.Release(), m.markShown()
	m.detach()
	m.later(func(ctx context.Context) input {
		leave()
		m.awaitMarks(marked)
		in := do(ctx)
		if m.Profile.Device != nil {
			m.tasks.post(func() { m.attach() })
		}
		return in
	})
}

// restored tells what a restore or a rollback has lost. Messages on the screen may have lost their numbers to new ones.
func (m *shell) restored() {
	if m.screen != nil {
		m.screen.restored()
	}
	if m.dialogue.thread.root != 0 { // the number of its root may belong to another message by now
		m.step(threadLost{})
	}
	clear(m.dialogue.talks)
	clear(m.dialogue.sent.acked)
	if link := m.Link; link != nil {
		go func() {
			defer onpanic.CleanUp()
			lines := m.RestoreNews(link)
			m.tasks.post(func() {
				for _, line := range lines {
					m.App.Note("%s", line)
				}
			})
		}()
	}
}

// sessionOver ends what was going on for this device: the feed said so.
func (m *shell) sessionOver(ended *client.FeedEndedError) error {
	over := feedOver{why: client.WhyText(ended.Why, ended.By), end: *ended}
	switch ended.Why {
	case replica.OtherHistory:
		return problem.Refusal(0, "E_OTHER_HISTORY", problem.Details{})
	case replica.TakenOver, replica.Fenced:
		over.name = m.Profile.Device.Account
		m.Profile.Device.Over = true
		if err := m.Profile.Save(); err != nil {
			return err
		}
	default:
		forget := m.ForgetEnded
		if ended.Why == replica.AccountDeleted {
			forget = m.Session.Forget
		}
		if err := forget(); err != nil {
			return fmt.Errorf("leave: %w", err)
		}
	}
	if m.screen != nil { // it has no prompt to log in at
		return ended
	}
	m.step(over)
	return nil
}
