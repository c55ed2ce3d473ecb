package tui

import (
	"cmp"
	"slices"
	"strings"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/safe"
	"parley/core/replica"
	"parley/internal/accountname"
)

// How many rows the lists have.
const (
	shortList = 8
	longList  = 16
)

// destination is what the action go-to can go to.
type destination struct {
	item
	name, about string // without case and accents
}

func (m *model) askWhereTo() { m.offerDestinations("Go to", "") }

// offerDestinations offers the account's conversations at once, and other rooms and people when they have come.
func (m *model) offerDestinations(title, typed string) {
	all := m.destinations()
	d := &dialog{title: title, height: shortList,
		note: "No matches. Enter opens the exact name; ada,bob opens a group DM."}
	d.field.Set(typed)
	d.filter = func(text string) []item { return matching(all, text) }
	d.entered = func(text string) {
		m.close(d)
		m.openNamed(format.Bare(strings.ReplaceAll(text, " ", "")), m.open)
	}
	m.push(d)
	m.loadDirectory(func() {
		all = m.destinations()
		if len(d.items) == 0 { // else the choice could change just before Enter
			d.refresh()
		}
	})
}

func (m *model) loadDirectory(then func()) {
	ask(m, m.backend.directory, func(list []listed, _ error) { // the conversations are of use without it
		if len(list) > 0 {
			m.list.directory = list
			then()
		}
	})
}

func (m *model) destinations() (all []destination) {
	about := map[string]string{}
	for _, l := range m.list.directory {
		about[l.name] = l.about
	}
	add := func(name, right string, choose func()) {
		label := m.label(name)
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
		add(c.FullName(), m.badge(c), func() { m.open(c) })
	}
	for _, l := range m.list.directory {
		if _, other := about[l.name]; other {
			add(l.name, "", func() { m.openNamed(l.name, m.open) })
		}
	}
	return all
}

func searchable(text string) string {
	if !safe.PlainASCII(text) {
		text = accountname.Plain(text)
	}
	return strings.ToLower(strings.ReplaceAll(text, ", ", ","))
}

// matching puts the name itself first, then those that begin with the text, and then those that have it.
func matching(all []destination, typed string) []item {
	typed = searchable(strings.TrimSpace(typed))
	text := strings.TrimLeft(typed, "#@")
	var exact, begins, has, described []item
	for _, d := range all {
		switch name, isRoom := strings.CutPrefix(d.name, "#"); {
		case strings.HasPrefix(typed, "#") && !isRoom, strings.HasPrefix(typed, "@") && isRoom:
		case name == text:
			exact = append(exact, d.item)
		case strings.Contains(text, ","): // a larger group is not what is meant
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

// askForSearch begins with the last search whose hit was opened.
func (m *model) askForSearch() {
	d := &dialog{title: "Search", completesAs: `\search `}
	d.filter = func(string) []item {
		d.title = "Search"
		d.filling = nil
		d.note = faint(`Words, "exact", -not, from:@ada, in:#ops, has:link or on:monday`)
		return nil
	}
	d.entered = func(text string) { m.search(d, hits{typed: text}) }
	m.push(d)
	if m.hits != nil && m.hits.typed != "" {
		d.field.Set(m.hits.typed)
		d.offered = true
		d.entered(m.hits.typed)
	}
}

// search starts a search, or continues it if h has stopped.
func (m *model) search(d *dialog, h hits) {
	m.fill(d, &h, "No results.", func() ([]event.Event, error) {
		found, err := m.backend.search(h.typed, h.stoppedAt)
		if err == nil { // the model reads h only after the answer
			h.query = found.Query
			h.advice = found.Advice
			h.stoppedAt = found.StoppedAt
			h.building = found.Building
		}
		return found.Hits, err
	})
}

// offerToContinue adds a last row to the hits of a search that ran out of time.
func (m *model) offerToContinue(d *dialog, h *hits) {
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
	d := &dialog{kind: choice, title: title}
	m.push(d)
	m.fill(d, &hits{threads: kind == replica.FollowedThreads}, empty, func() ([]event.Event, error) {
		return m.backend.list(kind)
	})
}

// hitRow is a message that was found, with its text as the list shows it.
type hitRow struct {
	event.Event
	text string
}

// fill gives a dialog messages to choose from.
func (m *model) fill(d *dialog, h *hits, empty string, request func() ([]event.Event, error)) {
	d.note = faint("Loading…")
	h.history = m.history
	d.filling = h
	paint := m.paint
	r := m.ruler
	zone := m.now.Location()
	lead := max(0, (m.width-m.layout.sidebar-hitMargins)/3)
	find := func() (rows []hitRow, _ error) {
		list, err := request()
		for _, e := range list {
			rows = append(rows, hitRow{e, h.excerpt(r, paint.Excerpt(render.InPlainWords(&e, zone)), lead)})
		}
		return rows, err
	}
	ask(m, find, func(rows []hitRow, err error) {
		if d.filling != h {
			return
		}
		d.note = empty
		if h.building {
			d.title = "Search (still indexing older messages)"
		} else if h.advice != "" {
			d.note += " " + capitalized(h.advice) + "."
		}
		if err != nil {
			d.note = safe.Text(problem.From(err).Text)
			if h.stoppedAt != 0 { // the rows hide the note
				m.brief(d.note)
			}
		}
		m.listHits(d, h, rows)
	})
}

const (
	widestPlace = 13
	hitMargins  = 38 // about what a row of a list takes beside the text
)

// listHits adds rows to the hits that h already has. It chooses the hit that was opened last, if it is among them.
func (m *model) listHits(d *dialog, h *hits, rows []hitRow) {
	d.items = d.items[:len(h.list)]
	d.listed = d.listed[:len(h.list)]
	d.chosen = len(h.list)
	for i := range d.items {
		d.items[i].choose = func() { m.openHit(h, i) }
	}
	for _, e := range rows {
		h.placeWidth = min(max(h.placeWidth, m.ruler.width(m.label(e.Peer()))), widestPlace)
	}
	for _, e := range rows {
		i := len(h.list)
		text := oneLine(e.Author()) + ": " + e.text
		if e.Body == "" {
			text = m.quote(e.AsQuote())
		}
		right := cmp.Or(m.newsOf(&e.Event), faint(m.timeOf(e.Date).Format("2 Jan")))
		if d.offered && m.hasHits() && m.hits.isOpened(&e.Event) {
			d.chosen = i
		}
		left := bold(m.ruler.fit(m.label(e.Peer()), h.placeWidth)) + " " + text
		d.items = append(d.items, item{left: left, right: right, choose: func() { m.openHit(h, i) }})
		d.listed = append(d.listed, idOf(&e.Event))
		e.Body = ""
		e.Quote = nil
		h.list = append(h.list, e.Event)
	}
	if h.stoppedAt != 0 {
		m.offerToContinue(d, h)
	}
	d.height = min(len(d.items), longList)
	d.move(0)
}
