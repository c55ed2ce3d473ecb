package tui

import (
	"fmt"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// resultList is a list of messages: search results, the mentions, the threads or the saved messages. The model keeps
// the list from which a message was last opened.
type resultList struct {
	list    []event.Event // without message text, which may be erased later
	current int           // index of the last opened result
	// restoreEpoch is the number of cluster restores seen when the list was fetched. After another restore, the list is
	// invalid.
	restoreEpoch int
	opensThreads bool // each result opens its thread

	searchText string         // the search text; empty for other lists
	query      replica.Search // the query that was sent to the server
	advice     string         // how to broaden a search with no results

	conversationWidth int // width of the conversation column
	// stoppedAt is the position at which to continue a search that timed out, or 0 if the search finished.
	stoppedAt uint64
	// indexBuilding is true if the server is still building its search index.
	indexBuilding bool
}

func (m *model) hasHits() bool {
	return m.lastResults != nil && m.lastResults.restoreEpoch == m.restoreEpoch
}

func (m *model) openHit(h *resultList, i int) {
	m.lastResults = h
	h.current = i
	m.openMessage(h.list[i], h.opensThreads)
}

func (m *model) stepThroughHits(step int) {
	h := m.lastResults
	switch to := h.current + step; {
	case to >= 0 && to < len(h.list):
		m.openHit(h, to)
	case !m.isAtHit():
		m.openHit(h, h.current)
	case step > 0:
		m.flash("This is the last result.")
	default:
		m.flash("This is the first result.")
	}
}

func (h *resultList) isOpened(e *event.Event) bool {
	return e.Conversation == h.list[h.current].Conversation && e.Seq == h.list[h.current].Seq
}

func (m *model) isAtHit() bool {
	return m.hasHits() && m.selection() != nil && m.lastResults.isOpened(m.selection())
}

// hitNumber returns the "result N of M" prefix for the selected message, or "" if it isn't the current result.
func (m *model) hitNumber(p *pane) string {
	if p != m.active || !m.isAtHit() {
		return ""
	}
	return fmt.Sprintf("result %d of %d · ", m.lastResults.current+1, len(m.lastResults.list))
}

// searchThatFound returns the search whose current result is the given message, or nil.
func (m *model) searchThatFound(e *event.Event) *resultList {
	if m.hasHits() && m.lastResults.searchText != "" && m.lastResults.isOpened(e) {
		return m.lastResults
	}
	return nil
}

const reverseOn = "\x1b[7m"

// highlight shows the search's matches in reverse video. text must be sanitised and may contain styles.
func (h *resultList) highlight(text string) string {
	if h == nil || h.searchText == "" {
		return text
	}
	matches := client.SearchMatches(h.query, ansi.Strip(text))
	var b strings.Builder
	style := ansi.ResetStyle
	for at := 0; text != ""; { // at is the offset excluding escape sequences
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

// excerpt returns a one-line excerpt of a result, starting at most lead columns before the first match.
func (h *resultList) excerpt(r textMeasurer, text string, lead int) string {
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
	return h.highlight(start + safe.Line(text[matches[0][0]:], mostRunes))
}

// showMatch scrolls to the match in a selected result that is taller than its pane.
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
