package tui

import (
	"cmp"
	"context"
	"strings"
	"time"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
)

// backend is the model's interface to the cluster and the local machine. The model does no other I/O.
type backend interface {
	desktop

	// These methods pass messages and commands to line mode, which executes them. They don't block.
	Send(chat.Send) (id uint64)
	Do(linemode.Command)
	Answer(text string)
	Interrupt()
	PauseForm(text string)
	MarkSeen(privateItem uint64)
	IsVerb(word string) bool
	IsBotCommand(word string) bool
	VerbNames() []string
	IsMultiline(verb string) bool

	// These methods block on a server or the disk, so the model calls them only on another goroutine, through
	// queryAsync or runAsync.
	Complete(conversation, line string) []string
	overview(staleParts) (listUpdate, error)
	summary(name string) (chat.Summary, error)
	directory() ([]directoryEntry, error)
	page(replica.History) (cluster.Page, error)
	list(replica.ListKind) ([]event.Event, error)
	search(text string, before uint64) (SearchResult, error)
	mentionNotes(to, body string) []string
	revise(in string, seq uint64, body string) error
	react(in string, seq uint64, emoji string, remove bool) error
	customEmoji() ([]chat.CustomEmoji, error)
	message(event.MessageID) (event.Event, error)
	site() (clusterAddress, error)
	originals([]event.MessageID) ([]event.Event, error)
	savedMessages() ([]event.Event, error)
	roomReminders() ([]chat.Scheduled, error)
	people(names []string) ([]chat.Person, error)
	facts([]attention.MentionCheck, []attention.Gap) (unreadDetails, error)
	markShown(attention.Batch) ([]attention.ReadStop, error)
	choose(chat.SetChoice) error
	changeSidebar(chat.ChangeSidebar) error
	typing(replica.Typing) error
	save([]profile.SavedPlace) error
}

// Jobs provides the verb implementations that the terminal UI binds to keys.
type Jobs struct {
	Edit   func(in string, seq uint64, body string) cluster.Job // an empty body deletes the message
	React  func(in string, seq uint64, emoji string, remove bool) cluster.Job
	Search func(ctx context.Context, s *cluster.Session, text string, before uint64, limit int) (SearchResult, error)
	// Zone returns the time zone in which verbs parse times. On error, it returns UTC.
	Zone func(getenv func(string) string) (*time.Location, error)
}

// SearchResult is the result of a search.
type SearchResult struct {
	Hits []event.Event
	// Query is the search as it was sent to the server, after display names were resolved to accounts.
	Query  replica.Search
	Advice string // how to broaden a search with no results

	StoppedAt uint64 // where to continue a search that timed out, or 0
	Building  bool   // the server is still building its index
}

// clusterBackend is the production implementation of backend.
type clusterBackend struct {
	*linemode.Screen
	*draftStore
	ctx  context.Context
	jobs Jobs
}

// listUpdate holds freshly fetched data for the parts of the conversation list that were stale.
type listUpdate struct {
	// conversations holds the refetched summaries. A conversation that the account can't access has only its ID.
	conversations []chat.Summary
	// rules holds the notification settings. It and the next two fields are set only if the preferences were stale.
	rules     cluster.NotifyRules
	choices   attention.Preferences // stars, closed conversations and saved messages
	scheduled []chat.Scheduled      // scheduled messages and reminders
	// unreadThreadRoots holds the root messages of threads with unread replies. It is set only if the threads were
	// stale.
	unreadThreadRoots []event.Event
}

func (b clusterBackend) overview(due staleParts) (o listUpdate, _ error) {
	s := b.Session
	var parts []func() (err error)
	add := func(part func() (err error)) { parts = append(parts, part) }
	if due.threads {
		add(func() (err error) {
			o.unreadThreadRoots, err = s.UnreadThreads(b.ctx)
			return err
		})
	}
	if due.preferences {
		add(func() (err error) {
			o.rules, err = s.NotifyRules(b.ctx)
			return err
		})
		add(func() (err error) {
			o.choices, err = s.PreferencesInBackground(b.ctx)
			return err
		})
		add(func() (err error) {
			o.scheduled, err = s.Scheduled(b.ctx)
			return err
		})
	}
	add(func() (err error) {
		o.conversations, err = b.conversations(due)
		return err
	})
	err := cluster.RunConcurrently(len(parts), func(i int) error { return parts[i]() })
	return o, err
}

func (b clusterBackend) conversations(due staleParts) (list []chat.Summary, _ error) {
	if due.all {
		return b.Session.Conversations(b.ctx)
	}
	for _, id := range due.ids {
		c, err := b.Session.SummaryOf(b.ctx, id)
		if err != nil {
			return nil, err
		}
		list = append(list, c)
	}
	return list, nil
}

func (b clusterBackend) facts(checks []attention.MentionCheck, gaps []attention.Gap) (f unreadDetails, err error) {
	if f.mentions, err = b.Session.MentionsFor(b.ctx, checks); err != nil {
		return f, err
	}
	f.pages, err = b.Session.PagesOf(b.ctx, gaps)
	return f, err
}

func (b clusterBackend) message(id event.MessageID) (event.Event, error) {
	return b.Session.Message(b.ctx, id)
}

func (b clusterBackend) savedMessages() ([]event.Event, error) {
	return b.Session.SavedMessages(b.ctx, maxHits)
}

func (b clusterBackend) people(names []string) ([]chat.Person, error) {
	reply, err := b.Session.Link.Ask(b.ctx, replica.ListPeople{Only: strings.Join(names, ",")}, true)
	if reply.People == nil {
		return nil, err
	}
	return reply.People.List, nil
}

func (b clusterBackend) choose(c chat.SetChoice) error {
	_, err := b.Session.Link.Do(b.ctx, c)
	return err
}

func (b clusterBackend) changeSidebar(c chat.ChangeSidebar) error {
	_, err := b.Session.SubmitAndWait(b.ctx, c, problem.Details{})
	return err
}

func (b clusterBackend) summary(name string) (chat.Summary, error) {
	return b.Session.Summary(b.ctx, name)
}

// directoryEntry is a room and its topic, or an account and its display name.
type directoryEntry struct{ name, about string }

func (b clusterBackend) directory() (list []directoryEntry, _ error) {
	rooms, err := b.Session.AllPages(b.ctx, func(last chat.Summary) replica.Query {
		return replica.ListRooms{After: last.Name}
	})
	for _, room := range rooms {
		list = append(list, directoryEntry{room.FullName(), room.Topic})
	}
	for q := (replica.ListPeople{}); ; {
		reply, failed := b.Session.Ask(b.ctx, q)
		if failed != nil || reply.People == nil || len(reply.People.List) == 0 {
			return list, cmp.Or(err, failed)
		}
		for _, p := range reply.People.List {
			list = append(list, directoryEntry{p.Name, p.DisplayName})
			q.After = p.Name
		}
		if !reply.People.More {
			return list, err
		}
	}
}

func (b clusterBackend) page(q replica.History) (cluster.Page, error) {
	return b.Session.Page(b.ctx, q)
}

// maxHits is the maximum number of messages that a search or list fetches at a time.
const maxHits = 100

func (b clusterBackend) list(kind replica.ListKind) ([]event.Event, error) {
	return b.Session.ListMessages(b.ctx, replica.ListMessages{Kind: kind}, maxHits, nil)
}

func (b clusterBackend) search(text string, before uint64) (SearchResult, error) {
	return b.jobs.Search(b.ctx, b.Session, text, before, maxHits)
}

func (b clusterBackend) mentionNotes(to, body string) []string {
	return b.Session.MentionNotes(b.ctx, to, body)
}

func (b clusterBackend) revise(in string, seq uint64, body string) error {
	_, err := b.jobs.Edit(in, seq, body)(b.ctx, b.Session)
	return err
}

func (b clusterBackend) react(in string, seq uint64, emoji string, remove bool) error {
	_, err := b.jobs.React(in, seq, emoji, remove)(b.ctx, b.Session)
	return err
}

func (b clusterBackend) customEmoji() ([]chat.CustomEmoji, error) {
	all, err := b.Session.CustomEmoji(b.ctx)
	return all.List, err
}

func (b clusterBackend) markShown(batch attention.Batch) ([]attention.ReadStop, error) {
	return b.Session.MarkShown(b.ctx, batch)
}

func (b clusterBackend) typing(q replica.Typing) error {
	ctx, cancel := context.WithTimeout(b.ctx, replica.TypingEvery)
	defer cancel()
	_, err := b.Session.Link.Ask(ctx, q, true)
	return err
}
