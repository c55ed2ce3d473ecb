package tui

import (
	"cmp"
	"context"
	"errors"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/linemode"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/profile"
	"parley/core/chat"
	"parley/core/replica"
)

// backend is all that the model needs of the world.
type backend interface {
	desktop

	// These return at once. See linemode.Screen.
	Send(chat.Send) (id uint64)
	Do(linemode.Command)
	Answer(text string)
	Interrupt()
	IsVerb(word string) bool

	// These wait for a server or the disk, so the model calls them only through ask.
	Complete(conversation, line string) []string
	overview(stale) (overview, error)
	summary(name string) (chat.Summary, error)
	directory() ([]listed, error)
	page(replica.History) (cluster.Page, error)
	list(replica.ListKind) ([]event.Event, error)
	search(text string) ([]event.Event, error)
	mentionNotes(to, body string) []string
	revise(in string, seq uint64, body string) error
	react(in string, seq uint64, emoji string, remove bool) error
	markRead(event.ReadMarks, event.ThreadMarks) error
	typing(replica.Typing) error
	save([]profile.SavedPlace) error
}

// Jobs are the jobs of the verbs that have keys here.
type Jobs struct {
	Revise func(in string, seq uint64, body string) cluster.Job // an empty body takes the message back
	React  func(in string, seq uint64, emoji string, remove bool) cluster.Job
	Search func(ctx context.Context, s *cluster.Session, text string, limit int) ([]event.Event, error)
}

// servers is the real backend.
type servers struct {
	*linemode.Screen
	*placeFile
	ctx  context.Context
	jobs Jobs
}

// overview has what the servers say about the stale parts of the list.
type overview struct {
	conversations []chat.Summary
	rules         cluster.NotifyRules // with stale.all
	threads       []event.Event       // with stale.threads: the roots of those with news
}

func (b servers) overview(due stale) (o overview, err error) {
	if due.threads {
		if o.threads, err = b.Session.ThreadsWithNews(b.ctx, 0); err != nil {
			return o, err
		}
	}
	if due.all {
		reply, err := b.Session.Ask(b.ctx, replica.ShowNotify{})
		if err != nil && !problem.HasCode(err, string(replica.OlderServer)) {
			return o, err
		}
		o.rules = cluster.NotifyRulesOf(reply.Notify)
		o.conversations, err = b.Session.Conversations(b.ctx)
		return o, err
	}
	for _, id := range due.ids {
		l, err := b.Session.Listing(b.ctx, replica.ListConversations{Only: chat.Where{ID: id}}, "")
		if err != nil {
			return o, err
		}
		o.conversations = append(o.conversations, l.Conversations...)
	}
	return o, nil
}

func (b servers) summary(name string) (chat.Summary, error) { return b.Session.Summary(b.ctx, name) }

// listed is a room with its topic, or a person with the display name.
type listed struct{ name, about string }

func (b servers) directory() (list []listed, _ error) {
	rooms, err := b.Session.AllPages(b.ctx, func(last chat.Summary) replica.Query {
		return replica.ListRooms{After: last.Name}
	})
	for _, room := range rooms {
		list = append(list, listed{room.FullName(), room.Topic})
	}
	for q := (replica.ListPeople{}); ; {
		reply, failed := b.Session.Ask(b.ctx, q)
		if failed != nil || reply.People == nil || len(reply.People.List) == 0 {
			return list, cmp.Or(err, failed)
		}
		for _, p := range reply.People.List {
			list = append(list, listed{p.Name, p.DisplayName})
			q.After = p.Name
		}
		if !reply.People.More {
			return list, err
		}
	}
}

func (b servers) page(q replica.History) (cluster.Page, error) { return b.Session.Page(b.ctx, q) }

// mostHits is how many messages a search or a list shows.
const mostHits = 100

func (b servers) list(kind replica.ListKind) ([]event.Event, error) {
	return b.Session.ListMessages(b.ctx, replica.ListMessages{Kind: kind}, mostHits, nil)
}

func (b servers) search(text string) ([]event.Event, error) {
	return b.jobs.Search(b.ctx, b.Session, text, mostHits)
}

func (b servers) mentionNotes(to, body string) []string {
	return b.Session.MentionNotes(b.ctx, to, body)
}

func (b servers) revise(in string, seq uint64, body string) error {
	_, err := b.jobs.Revise(in, seq, body)(b.ctx, b.Session)
	return err
}

func (b servers) react(in string, seq uint64, emoji string, remove bool) error {
	_, err := b.jobs.React(in, seq, emoji, remove)(b.ctx, b.Session)
	return err
}

func (b servers) markRead(marks event.ReadMarks, inThreads event.ThreadMarks) error {
	link := b.Session.Link
	return errors.Join(cluster.MoveMarks(b.ctx, link, marks), cluster.MoveThreadMarks(b.ctx, link, inThreads))
}

func (b servers) typing(q replica.Typing) error {
	ctx, cancel := context.WithTimeout(b.ctx, replica.TypingEvery)
	defer cancel()
	_, err := b.Session.Link.Ask(ctx, q, true)
	return err
}
