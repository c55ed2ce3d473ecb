package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
)

// The servers decide which text an event has when they send it. What the client adds from the history, and what waits
// in the inbox, must follow the same rules: see "Which text is shown" in docs/reference/protocol.md.

// Unread gives all that the inbox has to show of some conversations, or of all, with the texts that may be shown now.
func (r *Reader) Unread(ctx context.Context, names ...string) ([]event.Event, error) {
	events, earlier, err := r.Inbox.Unread(names...)
	if err != nil {
		return nil, err
	}
	return events, r.Refresh(ctx, events[:earlier])
}

// Refresh brings events that have waited in the inbox up to date. A long queue gets no events of edits, so it asks the
// history. A message that is not there keeps its text: the account has left its private room, or a restore has lost it.
func (r *Reader) Refresh(ctx context.Context, events []event.Event) error {
	err := r.refresh(ctx, events)
	for err != nil && r.WaitForServers && ctx.Err() == nil && problem.From(err).Exit == exit.NotApplied {
		time.Sleep(app.BetweenRounds)
		err = r.refresh(ctx, events)
	}
	return err
}

func (r *Reader) refresh(ctx context.Context, events []event.Event) error {
	present, err := r.session.lookUp(ctx, shownOrQuoted(events))
	if err != nil {
		return err
	}
	r.session.addDisplayNames(ctx, events)
	r.session.addSubjects(ctx, events)
	blocks := blockList{session: r.session}
	for i := range events {
		e := &events[i]
		now, found := present[event.Place{Members: e.Members, Seq: e.Seq}]
		isSame := found && now.Date == e.Date && now.From == e.From // a restore gives numbers to other messages
		if !e.HasText() || !isSame {
			continue
		}
		if e.InRoom() {
			e.Names[0] = now.Names[0] // it may have been renamed
		}
		quoted := present[event.Place{Members: e.Members, Seq: e.ReplyTo}]
		r.followEdit(ctx, e, now, &blocks)
		r.followEdit(ctx, e, quoted, &blocks)
		blocks.dropMention(ctx, e)
	}
	r.session.dropNewerMentions(ctx, events)
	r.Inbox.Revise(events)
	return blocks.err
}

// shownOrQuoted lists the messages whose texts the events have.
func shownOrQuoted(events []event.Event) (wanted wantedMessages) {
	for i := range events {
		if e := &events[i]; e.HasText() {
			wanted.add(e, e.Seq)
			if e.Quote != nil {
				wanted.add(e, e.ReplyTo)
			}
		}
	}
	return wanted
}

// followEdit gives e the present text of a message that it shows or quotes. If this account must not see the edit,
// the older text is erased, as in a feed.
func (r *Reader) followEdit(ctx context.Context, e *event.Event, now event.Event, blocks *blockList) {
	if !now.Edited {
		return
	}
	now.Epoch = e.Epoch
	now.Former = e.Former
	if blocks.hideEdit(ctx, &now) {
		trial := *e
		outdated := trial.Follow(&now)
		if !outdated || blocks.err != nil || r.session.belowTeams(ctx) {
			return
		}
		now.Body = chat.ReplacedBody
		now.Files = nil
	}
	e.Follow(&now)
}

// complete prepares events that have just come for the inbox and the screen.
func (r *Reader) complete(ctx context.Context, events []event.Event) {
	s := r.session
	blocks := blockList{session: r.session}
	s.addQuotes(ctx, events, func(quoted *event.Event) bool { return blocks.hideEdit(ctx, quoted) })
	event.DropUnsent(events)
	var edited []event.Event // perhaps on another device
	for i := range events {
		e := &events[i]
		blocks.dropMention(ctx, e)
		if r.Live && e.Conversation != 0 {
			r.names[e.Conversation] = e.Peer()
		}
		if e.Own() && e.Edited {
			edited = append(edited, *e)
		}
	}
	s.Warn("a receipt keeps an older text", s.Profile.FollowEdits(edited))
}

// blockList asks whom the account blocks when that first matters. Most events need no answer.
type blockList struct {
	session *Session
	asked   bool
	names   []string
	err     error
}

func (b *blockList) has(ctx context.Context, name string) bool {
	if !b.asked {
		var reply replica.Reply
		if reply, b.err = b.session.askQuietly(ctx, replica.ListBlocked{}); reply.Page != nil {
			b.names = reply.Page.Names
		}
		b.asked = true
	}
	return slices.ContainsFunc(b.names, func(blocked string) bool { return format.SameName(blocked, name) })
}

// hideEdit says whether a message of the history has a text that the feed would not bring: see chat.State.FollowsEdits.
func (b *blockList) hideEdit(ctx context.Context, m *event.Event) bool {
	if !m.Edited || m.Unsent() || m.InRoom() || m.Own() {
		return false
	}
	return strings.HasSuffix(m.Author(), " (deleted)") || b.has(ctx, m.Author()) || b.err != nil
}

// dropMention keeps a blocked account from calling for attention.
func (b *blockList) dropMention(ctx context.Context, e *event.Event) {
	if e.InRoom() && (e.Mention || e.MentionsMe()) && b.has(ctx, e.Author()) {
		e.DropMention()
	}
}
