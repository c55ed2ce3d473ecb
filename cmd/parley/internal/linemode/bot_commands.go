package linemode

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/internal/sys/onpanic"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
)

// A line that starts with a slash and isn't a verb may be a command that was registered for a bot. No event announces
// such commands, so they are fetched when the feed starts, for completion, and before a command is reported as unknown.

// botCommands caches the names of the bots' slash commands. Any goroutine may use it.
type botCommands struct{ list atomic.Pointer[[]string] }

// names returns the cached names, without their slash. It accepts a nil receiver.
func (b *botCommands) names() []string {
	if b == nil || b.list.Load() == nil {
		return nil
	}
	return *b.list.Load()
}

func (b *botCommands) has(word string) bool { return slices.Contains(b.names(), strings.ToLower(word)) }

// refresh fetches the names. It keeps the old ones if that fails, and reports whether the cause was a timeout.
func (b *botCommands) refresh(ctx context.Context, link app.Link, within time.Duration) (timedOut bool) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	commands, ok := cluster.LookUpSlashCommands(ctx, link)
	if !ok {
		return ctx.Err() != nil
	}
	names := make([]string, len(commands))
	for i, c := range commands {
		names[i] = strings.TrimPrefix(c.Name, "/")
	}
	b.list.Store(&names)
	return false
}

// readBotCommands refreshes the cache in the background. Only the terminal UI consults it without a lookup of its own.
func (m *shell) readBotCommands() {
	if m.screen == nil {
		return
	}
	link := m.screen.Session.Link
	go func() {
		defer onpanic.CleanUp()
		m.botCommands.refresh(m.ctx, link, m.Settings.Scaled(cluster.LookupTimeout))
	}()
}

// botCommandOrUnknown handles a command that is not a verb.
func (d *Dialogue) botCommandOrUnknown(c Call) []Action {
	known := d.botCommands
	decide := func(d *Dialogue) []Action {
		if !known.has(c.Verb) {
			return d.rejectCommand(c)
		}
		return d.verbs.find("slash").Do(d, Call{"slash", c.Line, c.Line})
	}
	name := strings.ToLower("/" + c.Verb)
	if known == nil || c.Line[0] != '/' || (chat.SlashCommand{Name: name}).Check() != nil {
		return d.rejectCommand(c)
	}
	if known.has(c.Verb) {
		return decide(d)
	}
	within := cluster.LookupTimeout
	if d.terminal {
		within = slowAfter // it is probably a typo, and the user is waiting
	}
	return d.work(runJob{func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		if known.refresh(ctx, s.Link, s.Settings.Scaled(within)) {
			r.Notes = []string{"no server responded, so it is not known whether a bot has the command " + name}
		}
		return r, nil
	}, decide})
}

// completeCommand returns the verbs that start with word, and after a slash also the bots' commands.
func (d Dialogue) completeCommand(mark, word string) []string {
	names := d.verbs.names()
	if mark == "/" && d.botCommandsOnTab != nil {
		for _, name := range d.botCommandsOnTab() {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return withPrefix(names, word)
}
