package cluster

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/core/chat"
	"parley/core/replica"
)

const (
	// displayNameLasts is how long an answer is used. No event tells of a new display name.
	displayNameLasts = time.Minute
	// displayNamesWithin is how long messages wait for display names.
	displayNamesWithin = time.Second
)

// displayNames remembers the display names of authors. It goes by uid, so a namesake's name never stands
// over an older message.
type displayNames struct {
	mu    sync.Mutex
	known map[chat.UID]displayName
}

type displayName struct {
	text  string
	asked time.Time
}

// addDisplayNames gives messages the display names of their authors, if people read them and a server answers soon.
func (s *Session) addDisplayNames(ctx context.Context, events []event.Event) {
	if !s.Painter().People {
		return
	}
	c := &s.displayNames
	c.mu.Lock()
	defer c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(displayNamesWithin))
	defer cancel()
	for names := range slices.Chunk(c.due(events, time.Now()), NamesPage) {
		reply, err := s.Link.Ask(ctx, replica.ListPeople{Only: strings.Join(names, ",")}, true)
		if err != nil || reply.People == nil {
			break
		}
		for _, p := range reply.People.List {
			c.known[p.UID] = displayName{p.DisplayName, time.Now()}
		}
	}
	for i := range events {
		if e := &events[i]; format.ValidName(e.Author()) { // not "ada (deleted)"
			e.DisplayName = c.known[chat.UID(e.From)].text
		}
	}
}

// due names the authors to ask about, and notes them as asked: without an answer they keep the name that they have.
func (c *displayNames) due(events []event.Event, now time.Time) (names []string) {
	if c.known == nil {
		c.known = map[chat.UID]displayName{}
	}
	for i := range events {
		e := &events[i]
		if old := c.known[chat.UID(e.From)]; e.HasText() && format.ValidName(e.Author()) &&
			now.Sub(old.asked) > displayNameLasts {
			c.known[chat.UID(e.From)] = displayName{old.text, now}
			names = append(names, e.Author())
		}
	}
	return names
}
