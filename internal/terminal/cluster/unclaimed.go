package cluster

import (
	"context"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/safe"
)

// Unclaimed returns the names that belong to imported accounts that have never signed in. It omits suspended accounts
// and those that can't be looked up in time.
func (s *Session) Unclaimed(ctx context.Context, names []string) (found []string) {
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(displayNamesTimeout))
	defer cancel()
	for some := range slices.Chunk(names, NamesPageSize) {
		reply, err := s.Link.Ask(ctx, replica.ListPeople{Only: strings.Join(some, ","), Limit: NamesPageSize}, true)
		if err != nil || reply.People == nil {
			break
		}
		for _, p := range reply.People.List {
			if p.Unclaimed && !p.Suspended {
				found = append(found, p.Name)
			}
		}
	}
	return found
}

// UnclaimedNotes returns a note for each member of a DM or group DM who has not yet signed in to their imported
// account.
func (s *Session) UnclaimedNotes(ctx context.Context, to string) (lines []string) {
	if chat.IsRoom(to) {
		return nil
	}
	for _, name := range s.Unclaimed(ctx, strings.Split(to, ",")) {
		lines = append(lines, safe.Text(name)+" has not signed in yet and will see your messages when they do.")
	}
	return lines
}
