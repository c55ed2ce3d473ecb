package editor

import (
	"strings"
)

// historySearch brings back what was typed earlier: Up and Down go through it, Ctrl+R searches it.
type historySearch struct {
	history *History
	at      int    // how far back the line is; 0: it is being typed
	typed   string // what was being typed before Up

	searching bool
	wanted    string
	missing   bool       // nothing has what is wanted
	before    lineBuffer // the line before the search
}

// begin starts a new line.
func (r *historySearch) begin() { *r = historySearch{history: r.history} }

// press is Up, Down or Ctrl+R.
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

// search takes a key while searching. It reports false if the key ends the search and is then to do what
// it always does.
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

// find looks for what is wanted, from the line that is so far back.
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

// prompt is what stands before the line.
func (r *historySearch) prompt(usual string) string {
	switch {
	case !r.searching:
		return usual
	case r.missing:
		return "(not found: " + r.wanted + ") "
	}
	return "(search: " + r.wanted + ") "
}
