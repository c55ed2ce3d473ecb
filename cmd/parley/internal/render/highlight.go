package render

import (
	"strings"

	"parley/cmd/parley/internal/safe"
	"parley/internal/words"
)

// Highlighting returns a painter that shows in reverse video what a search finds in each message.
func (p Painter) Highlighting(search string) Painter {
	if q, err := words.ParseQuery(search); err == nil && p.on {
		p.search = &q
	}
	return p
}

// highlighted is safe.Text of a message's body, with what the painter's search finds.
func (p Painter) highlighted(body string) string {
	if p.search == nil {
		return safe.Text(body)
	}
	var b strings.Builder
	at := 0
	for _, s := range p.search.Matches(body) {
		b.WriteString(safe.Text(body[at:s.Start]) + "\x1b[7m" + safe.Text(body[s.Start:s.End]) + "\x1b[27m")
		at = s.End
	}
	return b.String() + safe.Text(body[at:])
}
