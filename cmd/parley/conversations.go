package main

import (
	"context"
	"errors"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

// checkConversation refuses what can name neither an account nor a room.
func checkConversation(name string) error {
	if !goodName(strings.TrimPrefix(chat.ParseWhere(name).Name, "#")) {
		return refusal(0, "E_BAD_NAME", details{name: name}).local()
	}
	return nil
}

// query is ask, with the details that a refusal may name.
func (s *seat) query(ctx context.Context, q replica.Query, d details) (replica.Reply, error) {
	reply, err := s.ask(ctx, q)
	if err != nil && reply.Code != "" {
		if reply.Why != "" {
			d.why = errors.New(reply.Why)
		}
		err = refusal(reply.Class, reply.Code, d)
	}
	return reply, err
}

// listing asks about conversations, or about the one that is named.
func (s *seat) listing(ctx context.Context, q replica.Query, name string) (*replica.Listing, error) {
	reply, err := s.query(ctx, q, details{name: name})
	if err == nil && (reply.Listing == nil || len(reply.Listing.Conversations) == 0 && (name != "" || reply.Listing.More)) {
		err = &problem{exit: exitProtocol, text: "the server's answer lists no conversation"}
	}
	return reply.Listing, err
}

// summary says how one conversation stands.
func (s *seat) summary(ctx context.Context, name string) (chat.Summary, error) {
	if err := checkConversation(name); err != nil {
		return chat.Summary{}, err
	}
	l, err := s.listing(ctx, replica.ListConversations{Only: chat.ParseWhere(name)}, name)
	switch {
	case hasCode(err, "E_NO_SUCH_MESSAGE"): // nothing was said yet
		return chat.Summary{Name: name, Member: true}, nil
	case err != nil:
		return chat.Summary{}, err
	}
	return l.Conversations[0], nil
}

// conversations lists the account's direct conversations and the rooms that it is a member of.
func (s *seat) conversations(ctx context.Context) ([]chat.Summary, error) {
	return s.allPages(ctx, func(last chat.Summary) replica.Query { return replica.ListConversations{After: last.ID} })
}

func (s *seat) allPages(ctx context.Context, after func(chat.Summary) replica.Query) (all []chat.Summary, _ error) {
	for last := (chat.Summary{}); ; last = all[len(all)-1] {
		l, err := s.listing(ctx, after(last), "")
		if err != nil {
			return nil, err
		}
		if all = append(all, l.Conversations...); !l.More {
			return all, nil
		}
	}
}

// namesPage is how many names are asked for at once.
const namesPage = 100

// names gives the names q asks for to show, page by page; limit 0 is all.
func (s *seat) names(ctx context.Context, q replica.List, limit int, show func(string) error) error {
	for shown := 0; limit == 0 || shown < limit; {
		q.Limit = namesPage
		if limit > 0 {
			q.Limit = min(namesPage, limit-shown)
		}
		reply, err := s.ask(ctx, q)
		if err != nil || reply.Page == nil {
			return err
		}
		for _, name := range reply.Page.Names {
			if err := show(name); err != nil {
				return err
			}
			q.After = name
			shown++
		}
		if !reply.Page.More || len(reply.Page.Names) == 0 {
			return nil
		}
	}
	return nil
}

// roomsOnTab lists the rooms whose names begin with prefix, which has its #.
func roomsOnTab(ctx context.Context, link cluster, prefix string) (names []string) {
	q := replica.ListRooms{Limit: namesPage}
	if before := []byte(strings.ToLower(prefix)); len(before) > 1 {
		before[len(before)-1]--
		q.After = string(before) + "~" // behind all names that sort before the prefix
	}
	reply, err := link.Ask(ctx, q, true)
	if err != nil || reply.Listing == nil {
		return nil
	}
	for _, c := range reply.Listing.Conversations {
		if sameName(c.Name[:min(len(prefix), len(c.Name))], prefix) {
			names = append(names, c.Name)
		}
	}
	return names
}

// moveMarks tells the cluster what was read, if it keeps read marks. A refusal does no harm: one has left that room.
func moveMarks(ctx context.Context, link cluster, marks readMarks) error {
	for id, seq := range marks {
		if _, err := link.Do(ctx, chat.MarkRead{In: chat.Where{ID: id}, Seq: seq}); hasCode(err, "E_OLDER_SERVER") {
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}
