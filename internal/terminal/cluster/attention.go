package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
)

// This file fetches the data from which package attention computes unread indicators and read markers.

// ignoreNotFound returns nil if err says that a conversation or message does not exist or is not visible to this
// account. Otherwise it returns err.
func ignoreNotFound(err error) error {
	if problem.HasCode(err, string(chat.NoSuchRoom), string(chat.NoSuchUser), string(chat.NoSuchMessage)) {
		return nil
	}
	return err
}

// SummaryOf returns a conversation's summary. If the account may not see the conversation, only the ID is set.
func (s *Session) SummaryOf(ctx context.Context, id chat.ConversationID) (chat.Summary, error) {
	reply, err := s.askOptional(ctx, replica.ListConversations{Only: chat.Where{ID: id}})
	if reply.Listing != nil && len(reply.Listing.Conversations) > 0 {
		return reply.Listing.Conversations[0], nil
	}
	return chat.Summary{ID: id}, ignoreNotFound(err)
}

// listMessagesUntil pages through a message list, without fetching quotes, until the list ends or enough returns true.
func (s *Session) listMessagesUntil(
	ctx context.Context, q replica.ListMessages, enough func([]event.Event) bool,
) (list []event.Event, _ error) {
	for q.Limit = HistoryPageSize; ; {
		reply, err := s.askOptional(ctx, q)
		if err != nil || reply.Found == nil {
			return list, err
		}
		for _, hit := range reply.Found.Hits {
			list = append(list, s.HitEvent(hit, reply.Pos))
		}
		q.Before = reply.Found.Next
		if q.Before == 0 || enough(list) {
			return list, nil
		}
	}
}

// UnreadThreads fetches the root messages of the followed threads that have unread replies, for
// attention.UnreadState.SetThreads.
func (s *Session) UnreadThreads(ctx context.Context) ([]event.Event, error) {
	return s.listMessagesUntil(ctx, unreadThreads, func([]event.Event) bool { return false })
}

// maxMentions limits how much of the mention list is fetched. Older mentions are counted as if they were not in
// threads.
const maxMentions = 500

// MentionsFor fetches the account's newest mentions, as far back as the checks require, and the root messages of the
// threads in which they may already have been read.
func (s *Session) MentionsFor(ctx context.Context, checks []attention.MentionCheck) (m attention.Mentions, err error) {
	if len(checks) == 0 {
		return m, nil
	}
	m.List, err = s.listMessagesUntil(ctx, replica.ListMessages{Kind: replica.Mentions}, func(list []event.Event) bool {
		isOpen := func(check attention.MentionCheck) bool { return !check.IsSettledBy(list) }
		return len(list) >= maxMentions || !slices.ContainsFunc(checks, isOpen)
	})
	if err != nil {
		return m, err
	}
	var wanted wantedMessages
	for i := range m.List {
		e := &m.List[i]
		if slices.ContainsFunc(checks, func(check attention.MentionCheck) bool { return check.NeedsRootOf(e) }) {
			wanted.add(e, e.Root())
		}
	}
	roots, err := s.fetchMessages(ctx, wanted)
	m.Roots = slices.Collect(maps.Values(roots))
	return m, err
}

// PagesOf fetches one page of history for each range of unread messages in gaps. The caller passes the pages to
// attention.UnreadState.Fill to get exact unread counts.
func (s *Session) PagesOf(ctx context.Context, gaps []attention.Gap) ([][]event.Event, error) {
	pages := make([][]event.Event, len(gaps))
	return pages, RunConcurrently(len(gaps), func(i int) (err error) {
		pages[i], err = s.fetchGap(ctx, gaps[i])
		return err
	})
}

func (s *Session) fetchGap(ctx context.Context, g attention.Gap) ([]event.Event, error) {
	q := replica.History{Conversation: g.Conversation, Root: g.Root, After: g.After, WithoutReplies: g.Root == 0,
		Limit: HistoryPageSize}
	reply, err := s.askOptional(ctx, q)
	return slices.DeleteFunc(s.PageEvents(reply), func(e event.Event) bool { return e.Seq <= max(g.After, g.Root) }),
		ignoreNotFound(err)
}

// NotifyRules fetches the account's notification settings.
func (s *Session) NotifyRules(ctx context.Context) (NotifyRules, error) {
	reply, err := s.askOptional(ctx, replica.ShowNotify{})
	return NotifyRulesOf(reply.Notify), err
}

// maxGapFetches limits the history pages that Badges fetches to correct unread counts. The remaining conversations and
// threads use the servers' counts.
const maxGapFetches = 48

// Badges returns the unread indicator of each conversation in list. Only a limited number of history pages is fetched,
// so the counts are most accurate for the first conversations. seen holds the replies that were already shown, and may
// be nil.
func (s *Session) Badges(ctx context.Context, list []chat.Summary, seen attention.Replies) ([]attention.Badge, error) {
	rules, err := s.NotifyRules(ctx)
	if err != nil {
		return nil, err
	}
	facts, err := s.threadFacts(ctx, list)
	if err != nil {
		return nil, err
	}
	if facts.Preferences, err = s.PreferencesInBackground(ctx); err != nil {
		return nil, err
	}
	var gaps []attention.Gap
	for i := range list {
		gaps = append(gaps, facts.GapsIn(&list[i], rules.Level(list[i].ID))...)
	}
	gaps = gaps[:min(len(gaps), maxGapFetches)]
	pages, _ := s.PagesOf(ctx, gaps) // a missing page falls back to the servers' count
	for i, g := range gaps {
		facts.Fill(g, pages[i])
	}
	var items []chat.PrivateItem
	if !s.Settings.Stale { // they need a quorum
		if items, err = s.PrivateItems(ctx); err != nil {
			return nil, err
		}
	}
	signs := make([]attention.Badge, len(list))
	for i := range list {
		signs[i] = facts.BadgeOf(&list[i], rules.Level(list[i].ID), seen)
		for _, item := range items {
			if item.Conversation == list[i].ID && item.Kind == chat.PrivateNotice && !item.Seen {
				signs[i].AddNotice()
			}
		}
	}
	return signs, nil
}

// threadFacts fetches the unread threads, and the replies in the given conversations that mention the account.
func (s *Session) threadFacts(ctx context.Context, list []chat.Summary) (facts attention.UnreadState, _ error) {
	roots, err := s.UnreadThreads(ctx)
	if err != nil {
		return facts, err
	}
	facts.SetThreads(roots)
	var checks []attention.MentionCheck
	for i := range list {
		if check, needed := facts.MentionCheckFor(&list[i]); needed {
			checks = append(checks, check)
		}
	}
	mentions, err := s.MentionsFor(ctx, checks)
	facts.SetMentions(mentions)
	return facts, err
}

// MarkShown advances the read marks past the messages shown to the user, and returns the places where a mark stopped
// early. It first fetches each mark's current position, because another device may have moved it back.
func (s *Session) MarkShown(ctx context.Context, b attention.Batch) (stops []attention.ReadStop, _ error) {
	places := slices.Collect(maps.Keys(b.Visits))
	var mu sync.Mutex
	err := RunConcurrently(len(places), func(i int) error {
		move := s.markConversation
		if places[i].Root != 0 {
			move = s.markThread
		}
		stop, err := move(ctx, places[i], b)
		mu.Lock()
		defer mu.Unlock()
		if stop.Seq != 0 {
			stops = append(stops, stop)
		}
		return err
	})
	return stops, err
}

func (s *Session) markConversation(ctx context.Context, at attention.Place, b attention.Batch) (attention.ReadStop, error) {
	v := b.Visits[at]
	c, err := s.SummaryOf(ctx, at.Conversation)
	if err != nil || !c.Member || v.Last <= c.Read {
		return attention.ReadStop{}, err
	}
	stop := attention.ReadStop{Place: at, Name: c.FullName()}
	if stop.Seq, err = s.firstUnseen(ctx, at, v, c.Read); err != nil {
		return attention.ReadStop{}, err
	}
	to := markBeforeStop(stop.Seq, v.Last)
	if attention.MayCountReplies(&c) {
		facts, err := s.threadFacts(ctx, []chat.Summary{c})
		if err != nil {
			return attention.ReadStop{}, err
		}
		if m, found := facts.HiddenMention(&c, b.Replies); found && m.Seq <= to {
			stop = attention.ReadStop{Place: at, Name: stop.Name, Seq: m.Seq, Mention: m.Root, Clear: to}
			to = m.Seq - 1
		}
	}
	stop.Left = c.Last + 1 - stop.Seq
	if to > c.Read {
		err = MoveMarks(ctx, s.Link, event.ReadMarks{c.ID: to})
	}
	return stop, err
}

// markThread advances a thread's read mark. It sends the command even if the account does not follow the thread,
// because that cancels a push notification for a mention there.
func (s *Session) markThread(ctx context.Context, at attention.Place, b attention.Batch) (attention.ReadStop, error) {
	v := b.Visits[at]
	reply, err := s.askOptional(ctx,
		replica.History{Conversation: at.Conversation, Root: at.Root, Latest: true, Limit: 1})
	page := s.PageEvents(reply)
	stop := attention.ReadStop{Place: at}
	if len(page) > 0 && page[0].Seq == at.Root && HasUnreadReplies(&page[0]) {
		stop.Name = page[0].Peer()
		stop.Seq, err = s.firstUnseen(ctx, at, v, page[0].Activity.Read)
	}
	if err != nil || len(page) == 0 {
		return attention.ReadStop{}, ignoreNotFound(err)
	}
	root := event.MessageID{Conversation: at.Conversation, Seq: at.Root}
	return stop, MoveThreadMarks(ctx, s.Link, event.ThreadMarks{root: markBeforeStop(stop.Seq, v.Last)})
}

// markBeforeStop returns the new position of a read marker: just before the first unseen message (stop), or at the last
// shown message if stop is 0.
func markBeforeStop(stop, last uint64) uint64 {
	if stop == 0 {
		return last
	}
	return stop - 1
}

// firstUnseen returns the message before which a read mark at position read must stop, or 0 if there is none.
func (s *Session) firstUnseen(
	ctx context.Context, at attention.Place, v *attention.ShownMessages, read uint64,
) (uint64, error) {
	for after := v.AdvanceLimit(read); after < v.Last; {
		page, err := s.fetchGap(ctx, attention.Gap{Place: at, After: after})
		if seq := v.FirstUnseen(page); seq != 0 || len(page) == 0 {
			return seq, err
		}
		after = page[len(page)-1].Seq
	}
	return 0, nil
}

// MarkPrinted advances the read marks past everything that was printed for a script.
func (s *Session) MarkPrinted(ctx context.Context, b attention.Batch) error {
	marks, inThreads := b.Printed()
	return errors.Join(MoveMarks(ctx, s.Link, marks), MoveThreadMarks(ctx, s.Link, inThreads))
}
