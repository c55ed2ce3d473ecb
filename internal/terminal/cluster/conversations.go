package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/shell"
)

// CheckConversation is like CheckRecipient, but also accepts the forms that name a DM with a deleted account.
func CheckConversation(name string) error {
	if format.ValidName(parsePartner(name).Name) {
		return nil
	}
	return CheckRecipient(name)
}

// CheckRecipient returns an error unless name is a valid account, room or group name.
func CheckRecipient(name string) error {
	if !format.ValidConversation(chat.ParseWhere(name).Name) {
		return problem.Refusal(0, "E_BAD_NAME", problem.Details{Name: name}).Local()
	}
	return nil
}

// WholeName returns a group DM's name in the form that the servers use. Other names are returned unchanged.
func (s *Session) WholeName(name string) string {
	return format.WholeGroup(name, s.Profile.Device.Account)
}

// Query runs a query like Ask, and uses the given details in error messages. It also resolves the member names of a
// closed group DM to that group, and the name of a deleted account to the DM with that account.
func (s *Session) Query(ctx context.Context, q replica.Query, d problem.Details) (replica.Reply, error) {
	reply, err := s.Ask(ctx, q)
	// Ask's error already says who revoked the device.
	if err != nil && reply.Code != "" && reply.Code != "E_NO_SESSION" {
		if reply.Why != "" {
			d.Why = errors.New(reply.Why)
		}
		err = problem.Refusal(reply.Class, reply.Code, d)
	}
	closed := s.closedGroups(ctx, d.Name, err)
	if len(closed) == 0 {
		return s.retryWithDeletedPartner(ctx, q, d.Name, reply, err)
	}
	if q = withConversationAddress(q, closed[0]); q == nil || len(closed) > 1 {
		return reply, problem.ClosedGroup(closed...)
	}
	d.Name = closed[0]
	return s.Query(ctx, q, d)
}

// Listing runs a query that lists conversations. If name is not empty, the response must contain a conversation.
func (s *Session) Listing(ctx context.Context, q replica.Query, name string) (*replica.Listing, error) {
	reply, err := s.Query(ctx, q, problem.Details{Name: name})
	if err != nil {
		return reply.Listing, err
	}
	if reply.Listing == nil || (len(reply.Listing.Conversations) == 0 && (name != "" || reply.Listing.More)) {
		err = &problem.Error{Exit: exit.Protocol, Text: "the server's response is missing the conversation"}
	}
	return reply.Listing, err
}

// Summary returns the summary of the named conversation.
func (s *Session) Summary(ctx context.Context, name string) (chat.Summary, error) {
	if err := s.CheckAddress(ctx, name); err != nil {
		return chat.Summary{}, err
	}
	l, err := s.Listing(ctx, replica.ListConversations{Only: chat.ParseWhere(name)}, name)
	switch {
	case problem.HasCode(err, "E_NO_SUCH_MESSAGE"): // the conversation has no messages yet
		return chat.Summary{Name: s.WholeName(name), Member: true}, nil
	case err != nil:
		return chat.Summary{}, err
	}
	return l.Conversations[0], nil
}

// SuggestRoom changes the hint of err if no user has the name of a conversation, but a room does, because the user has
// probably left out the #. It reports whether it did.
func (s *Session) SuggestRoom(ctx context.Context, name string, err error) bool {
	if !format.ValidName(name) || !problem.HasCode(err, string(chat.NoSuchUser)) {
		return false
	}
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	room, lookupErr := s.Summary(ctx, format.Room(name))
	if lookupErr == nil {
		problem.From(err).Hint = "to use the room with that name, write " + shell.Word(room.Name)
	}
	return lookupErr == nil
}

// Conversations lists the account's direct conversations, its groups and the rooms that it is a member of.
func (s *Session) Conversations(ctx context.Context) ([]chat.Summary, error) {
	return s.AllPages(ctx, func(last chat.Summary) replica.Query {
		return replica.ListConversations{After: last.ID, Groups: true}
	})
}

// AllPages fetches every page of a listing. after returns the query for the page that follows a given conversation.
func (s *Session) AllPages(ctx context.Context, after func(chat.Summary) replica.Query) (all []chat.Summary, _ error) {
	for last := (chat.Summary{}); ; last = all[len(all)-1] {
		l, err := s.Listing(ctx, after(last), "")
		if err != nil {
			return nil, err
		}
		all = append(all, l.Conversations...)
		if !l.More {
			return all, nil
		}
	}
}

// NamesPageSize is the number of names requested per query.
const NamesPageSize = 100

// Names pages through the names that match q and calls show for each. A limit of 0 means all.
func (s *Session) Names(ctx context.Context, q replica.List, limit int, show func(string) error) error {
	for shown := 0; limit == 0 || shown < limit; {
		q.Limit = NamesPageSize
		if limit > 0 {
			q.Limit = min(NamesPageSize, limit-shown)
		}
		reply, err := s.Ask(ctx, q)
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

// CompleteRooms returns the room names that begin with prefix, for tab completion. prefix includes the #.
func CompleteRooms(ctx context.Context, link app.Link, prefix string) (names []string) {
	q := replica.ListRooms{Limit: NamesPageSize}
	prefix = format.NormalRoom(prefix)
	if before := []rune(strings.ToLower(prefix)); len(before) > 1 {
		before[len(before)-1]--
		q.After = string(before) + string(utf8.MaxRune) // skips all names that sort before the prefix
	}
	reply, err := link.Ask(ctx, q, true)
	if err != nil || reply.Listing == nil {
		return nil
	}
	for _, c := range reply.Listing.Conversations {
		if format.SameName(c.Name[:min(len(prefix), len(c.Name))], prefix) {
			names = append(names, c.Name)
		}
	}
	return names
}

// MoveMarks advances read marks. A rejection is ignored, because it only means that the user has left the room.
func MoveMarks(ctx context.Context, link app.Link, marks event.ReadMarks) error {
	ids := slices.Collect(maps.Keys(marks))
	return RunConcurrently(len(ids), func(i int) error {
		_, err := link.Do(ctx, chat.MarkRead{In: chat.Where{ID: ids[i]}, Seq: marks[ids[i]]})
		return err
	})

}
