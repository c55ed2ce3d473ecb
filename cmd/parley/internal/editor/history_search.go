package editor

import (
	"strings"
)

// historySearch recalls earlier input lines. Up and Down step through the history, and Ctrl+R searches it.
type historySearch struct {
	history *History
	at      int    // how many entries back the line is; 0 is the new line
	typed   string // the new line's text, saved by the first Up

	searching bool
	wanted    string
	missing   bool       // no history entry contains query
	before    lineBuffer // restored if the search is cancelled
}

// begin resets the state for a new line.
func (r *historySearch) begin() { *r = historySearch{history: r.history} }

// press handles Up, Down or Ctrl+R.
func (r *historySearch) press(does action, line *lineBuffer) {
	switch {
	case does == keySearch:
		r.searching = true
		r.wanted = ""
		r.missing = false
		r.before = *line
	case does == keyUp && r.at < r.history.Len():
		if r.at == 0 {
			r.typed = line.text
		}
		r.at++
		line.set(r.history.At(r.at - 1))
	case does == keyDown && r.at > 1:
		r.at--
		line.set(r.history.At(r.at - 1))
	case does == keyDown && r.at == 1:
		r.at = 0
		line.set(r.typed)
	}
}

// search handles a key during a search. It returns false if the key ends the search and should then be handled
// normally.
func (r *historySearch) search(k key, line *lineBuffer) bool {
	switch k.does {
	case keyText:
		r.wanted += k.text
		r.find(line, max(r.at, 1))
	case keyErase:
		wanted := lineBuffer{text: r.wanted, pos: len(r.wanted)}
		wanted.do(keyErase)
		r.wanted = wanted.text
		r.find(line, 1)
	case keySearch:
		r.find(line, r.at+1)
	case keyCancel, keyInterrupt:
		r.searching = false
		r.at = 0
		*line = r.before
	default:
		r.searching = false
		return false
	}
	return true
}

// find searches backwards for the query, starting at the entry that is from lines back.
func (r *historySearch) find(line *lineBuffer, from int) {
	for at := from; at <= r.history.Len() && r.wanted != ""; at++ {
		if text := r.history.At(at - 1); strings.Contains(text, r.wanted) && text != line.text {
			r.at = at
			r.missing = false
			line.text = text
			line.pos = strings.Index(text, r.wanted)
			return
		}
	}
	r.missing = r.wanted != "" && !strings.Contains(line.text, r.wanted)
}

// prompt returns the search prompt during a search, and otherwise usual.
func (r *historySearch) prompt(usual string) string {
	switch {
	case !r.searching:
		return usual
	case r.missing:
		return "(not found: " + r.wanted + ") "
	}
	return "(search: " + r.wanted + ") "
}
