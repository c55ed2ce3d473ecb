package tui

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/text/accountname"
)

// These are the heights of list dialogs.
const (
	shortListRows = 8
	longListRows  = 16
)

// destination is an entry in the "go to" dialog.
type destination struct {
	item
	name, about string // case- and accent-folded
}

func (m *model) askWhereTo() { m.offerDestinations("Go to", "", "") }

// offerDestinations opens the "go to" dialog. It lists the account's conversations immediately, and other rooms and
// users once the directory has loaded. unsent is added to the draft of the chosen conversation.
func (m *model) offerDestinations(title, typed, unsent string) {
	all := m.destinations(unsent)
	if unsent != "" {
		title += ", with your unsent text: " + safe.Line(unsent, 30)
	}
	d := &dialog{title: title, height: shortListRows,
		note: "No matches. Enter opens the exact name; ada,bob opens a group DM."}
	d.field.Set(typed)
	d.unsent = func() string { return unsent }
	d.filter = func(text string) []item { return matchDestinations(all, text) }
	d.onEnter = func(text string) {
		m.closeDialog(d)
		if group, rest := format.CutSeveralNames(text, m.paint.Me); group != "" && rest == "" {
			text = group
		}
		m.openNamed(format.Bare(strings.ReplaceAll(text, " ", "")), unsent, m.open)
	}
	m.pushDialog(d)
	m.loadDirectory(func() {
		all = m.destinations(unsent)
		// Refresh only an empty list, so that the selection doesn't change just before Enter.
		if len(d.items) == 0 {
			d.refresh()
		}
	})
}

func (m *model) loadDirectory(then func()) {
	// Ignore errors, because the conversation list is usable without the directory.
	queryAsync(m, m.backend.directory, func(list []directoryEntry, _ error) {
		if len(list) > 0 {
			m.list.directory = list
			then()
		}
	})
}

func (m *model) destinations(unsent string) (all []destination) {
	about := map[string]string{}
	for _, l := range m.list.directory {
		about[l.name] = l.about
	}
	add := func(name, right string, choose func()) {
		label := m.conversationLabel(name)
		text := oneLine(about[name])
		d := destination{item{label, right, choose}, searchable(label), searchable(text)}
		if text != "" {
			d.left += "  " + faint(text)
		}
		all = append(all, d)
		delete(about, name)
	}
	mine := slices.DeleteFunc(slices.Clone(m.list.all), func(c *conversation) bool { return !c.Member })
	slices.SortStableFunc(mine, func(a, b *conversation) int {
		return cmp.Or(m.urgency(b)-m.urgency(a), cmp.Compare(b.LastIndex, a.LastIndex))
	})
	for _, c := range mine {
		add(c.FullName(), m.badge(c), func() {
			m.open(c)
			m.addToDraft(unsent)
		})
	}
	for _, l := range m.list.directory {
		if _, other := about[l.name]; other {
			add(l.name, "", func() { m.openNamed(l.name, unsent, m.open) })
		}
	}
	return all
}

func searchable(text string) string {
	if !safe.PlainASCII(text) {
		text = accountname.Fold(text)
	}
	return strings.ToLower(strings.ReplaceAll(text, ", ", ","))
}

// matchDestinations filters and ranks destinations: exact matches first, then prefix matches, substring matches and
// description matches.
func matchDestinations(all []destination, typed string) []item {
	typed = searchable(strings.TrimSpace(typed))
	text := strings.TrimLeft(typed, "#@")
	var exact, begins, has, described []item
	for _, d := range all {
		switch name, isRoom := strings.CutPrefix(d.name, "#"); {
		case strings.HasPrefix(typed, "#") && !isRoom, strings.HasPrefix(typed, "@") && isRoom:
		case name == text:
			exact = append(exact, d.item)
		case strings.Contains(text, ","): // a group DM address must match exactly
		case strings.HasPrefix(name, text):
			begins = append(begins, d.item)
		case strings.Contains(name, text):
			has = append(has, d.item)
		case strings.Contains(d.about, text):
			described = append(described, d.item)
		}
	}
	return slices.Concat(exact, begins, has, described)
}

// askForSearch opens the search dialog, prefilled with the last search whose result was opened.
func (m *model) askForSearch() {
	d := &dialog{title: "Search", completesAs: `\search `}
	d.filter = func(string) []item {
		d.title = "Search"
		d.pendingHits = nil
		d.note = faint(`Words, "exact", -not, from:@ada, in:#ops, has:link or on:monday`)
		return nil
	}
	d.onEnter = func(text string) { m.search(d, resultList{searchText: text}) }
	m.pushDialog(d)
	if m.lastResults != nil && m.lastResults.searchText != "" {
		d.field.Set(m.lastResults.searchText)
		d.prefilled = true
		d.onEnter(m.lastResults.searchText)
	}
}

// search starts a message search, or continues one that timed out.
func (m *model) search(d *dialog, h resultList) {
	m.loadMessageList(d, &h, "No results.", func() ([]event.Event, error) {
		found, err := m.backend.search(h.searchText, h.stoppedAt)
		// There is no data race, because the model reads the result list only after this function returns.
		if err == nil {
			h.query = found.Query
			h.advice = found.Advice
			h.stoppedAt = found.StoppedAt
			h.indexBuilding = found.Building
		}
		return found.Hits, err
	})
}

// offerToContinue appends a "continue" row to the results of a search that timed out.
func (m *model) offerToContinue(d *dialog, h *resultList) {
	reopen := func() { m.dialogs = append(m.dialogs, d) } // choosing a row closes the dialog
	d.items = append(d.items, item{left: accent("Continue searching older messages"), choose: func() {
		reopen()
		d.items[len(d.items)-1] = item{left: faint("Searching…"), choose: reopen}
		m.search(d, *h)
	}})
}

func (m *model) showMentions() { m.showList("Mentions", "No mentions yet.", replica.Mentions) }

func (m *model) showThreads() {
	m.showList("Threads", "You are not following any threads.", replica.FollowedThreads)
}

func (m *model) showList(title, empty string, kind replica.ListKind) {
	d := &dialog{kind: listDialog, title: title}
	m.pushDialog(d)
	m.loadMessageList(d, &resultList{opensThreads: kind == replica.FollowedThreads}, empty, func() ([]event.Event, error) {
		return m.backend.list(kind)
	})
}

// hitRow is a search or list result and its excerpt.
type hitRow struct {
	event.Event
	text string
}

// loadMessageList fetches messages and shows them as the items of a dialog.
func (m *model) loadMessageList(d *dialog, h *resultList, empty string, request func() ([]event.Event, error)) {
	d.note = faint("Loading…")
	h.restoreEpoch = m.restoreEpoch
	d.pendingHits = h
	paint := m.paint
	r := m.ruler
	zone := m.now.Location()
	lead := max(0, (m.width-m.layout.sidebar-hitMargins)/3)
	find := func() (rows []hitRow, _ error) {
		list, err := request()
		for _, e := range list {
			rows = append(rows, hitRow{e, h.excerpt(r, paint.Excerpt(render.ReadableBody(&e, zone)), lead)})
		}
		return rows, err
	}
	queryAsync(m, find, func(rows []hitRow, err error) {
		if d.pendingHits != h {
			return
		}
		d.note = empty
		if h.indexBuilding {
			d.title = "Search (still indexing older messages)"
		} else if h.advice != "" {
			d.note += " " + capitalized(h.advice) + "."
		}
		if err != nil {
			d.note = safe.Text(problem.From(err).Text)
			if h.stoppedAt != 0 { // the note is hidden while there are rows
				m.flash(d.note)
			}
		}
		m.listHits(d, h, rows)
	})
}

const (
	maxPlaceWidth = 13
	hitMargins    = 38 // approximate width of a row excluding the excerpt
)

// listHits appends rows to a result list and its dialog. It selects the last opened result, if that is among them.
func (m *model) listHits(d *dialog, h *resultList, rows []hitRow) {
	d.items = d.items[:len(h.list)]
	d.messageIDs = d.messageIDs[:len(h.list)]
	d.selectedIndex = len(h.list)
	for i := range d.items {
		d.items[i].choose = func() { m.openHit(h, i) }
	}
	for _, e := range rows {
		h.conversationWidth = min(max(h.conversationWidth, m.ruler.width(m.conversationLabel(e.Peer()))), maxPlaceWidth)
	}
	for _, e := range rows {
		i := len(h.list)
		text := oneLine(e.Author()) + ": " + e.text
		if e.Body == "" {
			text = m.quote(e.AsQuote())
		}
		right := cmp.Or(m.unreadLabel(&e.Event), faint(m.timeOf(e.Date).Format("2 Jan")))
		if d.prefilled && m.hasHits() && m.lastResults.isOpened(&e.Event) {
			d.selectedIndex = i
		}
		left := bold(m.ruler.fit(m.conversationLabel(e.Peer()), h.conversationWidth)) + " " + text
		d.items = append(d.items, item{left: left, right: right, choose: func() { m.openHit(h, i) }})
		d.messageIDs = append(d.messageIDs, idOf(&e.Event))
		e.Body = ""
		e.Quote = nil
		h.list = append(h.list, e.Event)
	}
	if h.stoppedAt != 0 {
		m.offerToContinue(d, h)
	}
	d.height = min(len(d.items), longListRows)
	d.move(0)
}
