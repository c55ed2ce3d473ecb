package cluster

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
)

const (
	// displayNameTTL is how long a display name is cached. The feed has no event for display name changes.
	displayNameTTL = time.Minute
	// displayNamesTimeout is how long a display name lookup may delay messages.
	displayNamesTimeout = time.Second
)

// displayNameCache caches the display names of authors. It is keyed by UID, so an old message never shows the display
// name of a newer account with the same name.
type displayNameCache struct {
	mu    sync.Mutex
	known map[chat.UID]cachedDisplayName
}

type cachedDisplayName struct {
	text      string
	queriedAt time.Time
}

// addDisplayNames sets the author's display name on each message, if the output is human-readable and a server responds
// in time.
func (s *Session) addDisplayNames(ctx context.Context, events []event.Event) {
	if !s.Painter().HumanReadable {
		return
	}
	c := &s.displayNames
	c.mu.Lock()
	defer c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(displayNamesTimeout))
	defer cancel()
	for names := range slices.Chunk(c.namesToRefresh(events, time.Now()), NamesPageSize) {
		reply, err := s.Link.Ask(ctx, replica.ListPeople{Only: strings.Join(names, ",")}, true)
		if err != nil || reply.People == nil {
			break
		}
		for _, p := range reply.People.List {
			c.known[p.UID] = cachedDisplayName{p.DisplayName, time.Now()}
		}
	}
	for i := range events {
		if e := &events[i]; format.ValidName(e.Author()) { // skips names such as "ada (deleted)"
			e.DisplayName = c.known[chat.UID(e.From)].text
		}
	}
}

// namesToRefresh returns the authors whose cache entries are missing or expired, and marks them as queried. If the
// query fails, they keep their cached display name.
func (c *displayNameCache) namesToRefresh(events []event.Event, now time.Time) (names []string) {
	if c.known == nil {
		c.known = map[chat.UID]cachedDisplayName{}
	}
	for i := range events {
		e := &events[i]
		if old := c.known[chat.UID(e.From)]; e.HasText() && format.ValidName(e.Author()) &&
			now.Sub(old.queriedAt) > displayNameTTL {
			c.known[chat.UID(e.From)] = cachedDisplayName{old.text, now}
			names = append(names, e.Author())
		}
	}
	return names
}
