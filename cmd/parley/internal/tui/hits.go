package tui

import (
	"fmt"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/safe"
	"parley/core/replica"
	"parley/realnet/client"
)

// hits is the list from which a message was opened last: a search, the mentions or the threads.
type hits struct {
	list    []event.Event // without their texts, which may be erased meanwhile
	at      int           // the one that was opened last
	history int           // see model
	threads bool          // each opens the thread that it begins

	typed  string         // the search; empty for another list
	query  replica.Search // of typed
	advice string         // see Found

	placeWidth int    // of the column that names the conversation
	stoppedAt  uint64 // see Found
	building   bool   // see Found
}

func (m *model) hasHits() bool { return m.hits != nil && m.hits.history == m.history }

func (m *model) openHit(h *hits, i int) {
	m.hits = h
	h.at = i
	m.openMessage(h.list[i], h.threads)
}

func (m *model) stepThroughHits(step int) {
	h := m.hits
	switch to := h.at + step; {
	case to >= 0 && to < len(h.list):
		m.openHit(h, to)
	case !m.isAtHit():
		m.openHit(h, h.at)
	case step > 0:
		m.brief("This is the last result.")
	default:
		m.brief("This is the first result.")
	}
}

func (h *hits) isOpened(e *event.Event) bool {
	return e.Conversation == h.list[h.at].Conversation && e.Seq == h.list[h.at].Seq
}

func (m *model) isAtHit() bool {
	return m.hasHits() && m.selection() != nil && m.hits.isOpened(m.selection())
}

// hitNumber stands before the number of the selected message.
func (m *model) hitNumber(p *pane) string {
	if p != m.active || !m.isAtHit() {
		return ""
	}
	return fmt.Sprintf("result %d of %d · ", m.hits.at+1, len(m.hits.list))
}

// searchThatFound returns the search whose opened hit is this message, or nil.
func (m *model) searchThatFound(e *event.Event) *hits {
	if m.hasHits() && m.hits.typed != "" && m.hits.isOpened(e) {
		return m.hits
	}
	return nil
}

const reverseOn = "\x1b[7m"

// marked shows in reverse what the search finds in a safe text, which may have styles.
func (h *hits) marked(text string) string {
	if h == nil || h.typed == "" {
		return text
	}
	matches := client.SearchMatches(h.query, ansi.Strip(text))
	var b strings.Builder
	style := ansi.ResetStyle
	for at := 0; text != ""; { // at counts the bytes without styles
		if text[0] == '\x1b' {
			size := sequenceSize(text)
			if !strings.HasPrefix(text, linkStart) {
				style = text[:size]
			}
			b.WriteString(text[:size])
			text = text[size:]
			continue
		}
		for len(matches) > 0 && matches[0][1] <= at {
			matches = matches[1:]
		}
		size := len(text)
		if i := strings.IndexAny(text, "\x1b\n"); i >= 0 {
			size = max(1, i)
		}
		switch {
		case len(matches) == 0, text[0] == '\n':
			b.WriteString(text[:size])
		case at < matches[0][0]:
			size = min(size, matches[0][0]-at)
			b.WriteString(text[:size])
		default:
			size = min(size, matches[0][1]-at)
			b.WriteString(reverseOn + text[:size] + ansi.ResetStyle + style)
		}
		text = text[size:]
		at += size
	}
	return b.String()
}

// excerpt is the text of a hit on one line. It begins at most lead columns before the first match.
func (h *hits) excerpt(r ruler, text string, lead int) string {
	const mostRunes = 300
	text = strings.Join(strings.Fields(text), " ")
	matches := client.SearchMatches(h.query, text)
	if len(matches) == 0 {
		return safe.Line(text, mostRunes)
	}
	before := []rune(safe.Text(text[:matches[0][0]]))
	from := max(0, len(before)-lead)
	for r.width(string(before[from:])) > lead {
		from++
	}
	start := string(before[from:])
	if from > 0 {
		if _, words, found := strings.Cut(start, " "); found && before[from-1] != ' ' {
			start = words
		}
		start = "…" + start
	}
	return h.marked(start + safe.Line(text[matches[0][0]:], mostRunes))
}

// showMatch scrolls to the match in a selected hit that is taller than its pane.
func (m *model) showMatch(p *pane) {
	if p != m.active || !m.isAtHit() {
		return
	}
	first := p.rowOf(p.selected)
	i := slices.IndexFunc(p.rows[first:p.rowOf(p.selected+1)], func(r row) bool {
		return strings.Contains(r.text, reverseOn)
	})
	if i >= 0 && first+i >= p.offset+p.height {
		p.scrollTo(first + i - p.height/2)
	}
}
