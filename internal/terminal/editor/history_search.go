package editor

import (
	"strings"
)

// historySearch recalls earlier input lines. Up and Down step through the history, and Ctrl+R searches it.
type historySearch struct {
	history *History
	// depth is how many entries back in the history the current line is. It is 0 for a new line.
	depth int
	// draft holds the text of the new line while the user browses the history.
	draft string

	searching bool
	query     string
	noMatch   bool       // no history entry contains query
	savedLine lineBuffer // restored if the search is cancelled
}

// begin resets the state for a new line.
func (r *historySearch) begin() { *r = historySearch{history: r.history} }

// press handles Up, Down or Ctrl+R.
func (r *historySearch) press(does action, line *lineBuffer) {
	switch {
	case does == keySearch:
		r.searching = true
		r.query = ""
		r.noMatch = false
		r.savedLine = *line
	case does == keyUp && r.depth < r.history.Len():
		if r.depth == 0 {
			r.draft = line.text
		}
		r.depth++
		line.set(r.history.At(r.depth - 1))
	case does == keyDown && r.depth > 1:
		r.depth--
		line.set(r.history.At(r.depth - 1))
	case does == keyDown && r.depth == 1:
		r.depth = 0
		line.set(r.draft)
	}
}

// search handles a key during a search. It returns false if the key ends the search and should then be handled
// normally.
func (r *historySearch) search(k key, line *lineBuffer) bool {
	switch k.does {
	case keyText:
		r.query += k.text
		r.find(line, max(r.depth, 1))
	case keyErase:
		wanted := lineBuffer{text: r.query, pos: len(r.query)}
		wanted.do(keyErase)
		r.query = wanted.text
		r.find(line, 1)
	case keySearch:
		r.find(line, r.depth+1)
	case keyCancel, keyInterrupt:
		r.searching = false
		r.depth = 0
		*line = r.savedLine
	default:
		r.searching = false
		return false
	}
	return true
}

// find searches the input history backwards for the query, starting the given number of entries back.
func (r *historySearch) find(line *lineBuffer, from int) {
	for at := from; at <= r.history.Len() && r.query != ""; at++ {
		if text := r.history.At(at - 1); strings.Contains(text, r.query) && text != line.text {
			r.depth = at
			r.noMatch = false
			line.text = text
			line.pos = strings.Index(text, r.query)
			return
		}
	}
	r.noMatch = r.query != "" && !strings.Contains(line.text, r.query)
}

// prompt returns the search prompt during a search, and otherwise usual.
func (r *historySearch) prompt(usual string) string {
	switch {
	case !r.searching:
		return usual
	case r.noMatch:
		return "(not found: " + r.query + ") "
	}
	return "(search: " + r.query + ") "
}
