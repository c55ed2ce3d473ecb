package cluster

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// A group DM is closed when the account of one of its members is deleted. The servers then accept only its full
// address, such as ada,bob,eve:57, and reject the plain list of names with E_NO_SUCH_USER. Users type the plain names,
// so the client looks up the address after that error.

// closedGroups returns the addresses of the account's closed groups with the given members, if err is E_NO_SUCH_USER.
// There can be several if a name was reused and deleted again.
func (s *Session) closedGroups(ctx context.Context, name string, err error) (addresses []string) {
	if !format.ValidGroup(name) || !problem.HasCode(err, string(chat.NoSuchUser)) {
		return nil
	}
	all, _ := s.Conversations(ctx) // on failure, the original error is kept
	for _, c := range all {
		if c.Archived && format.SameName(c.Name, s.WholeName(name)) {
			addresses = append(addresses, c.FullName())
		}
	}
	return addresses
}

// ExplainClosed replaces err with a clearer error if it occurred because the named group is closed. Otherwise it
// returns err.
func (s *Session) ExplainClosed(ctx context.Context, name string, err error) error {
	if closed := s.closedGroups(ctx, name, err); len(closed) > 0 {
		return problem.ClosedGroup(closed...)
	}
	return err
}

// withConversationAddress returns a copy of the query that targets the conversation at address. It returns nil for
// query types that identify their conversation differently.
func withConversationAddress(q replica.Query, address string) replica.Query {
	switch q := q.(type) {
	case replica.ListConversations:
		q.Only = chat.ParseWhere(address)
		return q
	case replica.ListMessages:
		q.In = chat.ParseWhere(address)
		return q
	case replica.Search:
		q.In = address
		return q
	}
	return nil
}
