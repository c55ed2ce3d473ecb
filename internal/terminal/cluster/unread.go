package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// The servers decide which version of a message's text an event carries when they send it. Text that the client fetches
// from history, or that is waiting in the inbox, must follow the same rules. See "Which text is shown" in
// docs/reference/protocol.md.

// Unread returns the inbox's unread events for the named conversations, or for all if none are named, with their text
// brought up to date.
func (r *Reader) Unread(ctx context.Context, names ...string) ([]event.Event, error) {
	events, earlier, err := r.Inbox.Unread(names...)
	if err != nil {
		return nil, err
	}
	return events, r.Refresh(ctx, events[:earlier])
}

// Refresh updates events that have been waiting in the inbox. It reads the history, because edit events are not added
// to a long queue. A message that is not found keeps its text: either the account has left the private room, or the
// message was lost in a restore.
func (r *Reader) Refresh(ctx context.Context, events []event.Event) error {
	err := r.refreshOnce(ctx, events)
	for err != nil && r.WaitForServers && ctx.Err() == nil && problem.From(err).Exit == exit.NotApplied {
		time.Sleep(app.BetweenRounds)
		err = r.refreshOnce(ctx, events)
	}
	return err
}

func (r *Reader) refreshOnce(ctx context.Context, events []event.Event) error {
	present, err := r.session.fetchMessages(ctx, messagesToRefresh(events))
	if err != nil {
		return err
	}
	r.session.addDisplayNames(ctx, events)
	r.session.addReminderSubjects(ctx, events)
	blocks := blockList{session: r.session}
	for i := range events {
		e := &events[i]
		now, found := present[event.Place{Members: e.Members, Seq: e.Seq}]
		isSame := found && now.Date == e.Date && now.From == e.From // a restore can reuse sequence numbers
		if !e.HasText() || !isSame {
			continue
		}
		if e.InRoom() {
			e.Names[0] = now.Names[0] // the room may have been renamed
		}
		quoted := present[event.Place{Members: e.Members, Seq: e.ReplyTo}]
		r.applyEdit(ctx, e, now, &blocks)
		r.applyEdit(ctx, e, quoted, &blocks)
		blocks.dropMention(ctx, e)
	}
	r.Inbox.Revise(events)
	return blocks.err
}

// messagesToRefresh returns the messages whose text appears in events, directly or as a quote.
func messagesToRefresh(events []event.Event) (wanted wantedMessages) {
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

// applyEdit updates an event with the current version (now) of a message that it shows or quotes. If this account must
// not see the edit, the old text is erased instead, as it would be in the feed.
func (r *Reader) applyEdit(ctx context.Context, e *event.Event, now event.Event, blocks *blockList) {
	if !now.Edited {
		return
	}
	now.Epoch = e.Epoch
	now.Former = e.Former
	if blocks.shouldHideEdit(ctx, &now) {
		trial := *e
		outdated := trial.Follow(&now)
		if !outdated || blocks.err != nil {
			return
		}
		now.Body = chat.ReplacedBody
		now.Files = nil
		now.Buttons = nil
	}
	e.Follow(&now)
}

// prepareEvents adds quotes and applies blocking to newly received events before they are stored and shown.
func (r *Reader) prepareEvents(ctx context.Context, events []event.Event) {
	s := r.session
	blocks := blockList{session: r.session}
	s.addQuotes(ctx, events, func(quoted *event.Event) bool { return blocks.shouldHideEdit(ctx, quoted) })
	event.DropUnsent(events)
	var edited []event.Event // the user's own edits, possibly from another device
	for i := range events {
		e := &events[i]
		blocks.dropMention(ctx, e)
		if r.Live && e.Conversation != 0 {
			r.conversationNames[e.Conversation] = e.Peer()
		}
		if e.Own() && e.Edited {
			edited = append(edited, *e)
		}
	}
	s.Warn("could not update a receipt with the edited text", s.Profile.FollowEdits(edited))
}

// blockList lazily fetches the accounts that the user has blocked. Most events don't need the list.
type blockList struct {
	session *Session
	fetched bool
	names   []string
	err     error
}

func (b *blockList) has(ctx context.Context, name string) bool {
	if !b.fetched {
		var reply replica.Reply
		if reply, b.err = b.session.askOptional(ctx, replica.ListBlocked{}); reply.Page != nil {
			b.names = reply.Page.Names
		}
		b.fetched = true
	}
	return slices.ContainsFunc(b.names, func(blocked string) bool { return format.SameName(blocked, name) })
}

// shouldHideEdit reports whether a message from history has edited text that the event feed would not deliver to this
// account, for example because its author is blocked. See chat.Edits.MaySeeLaterEdits.
func (b *blockList) shouldHideEdit(ctx context.Context, m *event.Event) bool {
	if !m.Edited || m.Unsent() || m.InRoom() || m.Own() {
		return false
	}
	return strings.HasSuffix(m.Author(), " (deleted)") || b.has(ctx, m.Author()) || b.err != nil
}

// dropMention clears the mention in a room message whose author is blocked.
func (b *blockList) dropMention(ctx context.Context, e *event.Event) {
	if e.InRoom() && (e.Mention || e.MentionsMe()) && b.has(ctx, e.Author()) {
		e.DropMention()
	}
}
