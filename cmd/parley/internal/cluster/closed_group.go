package cluster

import (
	"context"

	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
)

// A group closes when the account of one of its people is deleted. The servers then know it only by its address,
// ada,bob,eve:57, and refuse the plain names with E_NO_SUCH_USER. People type the plain names, so the address is looked
// up after that refusal.

// closedGroups gives the addresses of the account's closed groups of these people, if err is that refusal.
// They are several if a name was taken again and deleted again.
func (s *Session) closedGroups(ctx context.Context, name string, err error) (addresses []string) {
	if !format.ValidGroup(name) || !problem.HasCode(err, string(chat.NoSuchUser)) {
		return nil
	}
	all, _ := s.Conversations(ctx) // without an answer, the refusal stays as it is
	for _, c := range all {
		if c.Archived && format.SameName(c.Name, s.WholeName(name)) {
			addresses = append(addresses, c.FullName())
		}
	}
	return addresses
}

// ExplainClosed rewords a refusal if its reason is that the named group is closed. Other errors, and nil,
// stay as they are.
func (s *Session) ExplainClosed(ctx context.Context, name string, err error) error {
	if closed := s.closedGroups(ctx, name, err); len(closed) > 0 {
		return problem.ClosedGroup(closed...)
	}
	return err
}

// readdressed is q for the conversation with that address. It is nil for a query that names its
// conversation in another way.
func readdressed(q replica.Query, address string) replica.Query {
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
