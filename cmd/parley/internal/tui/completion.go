package tui

import (
	"fmt"
	"strings"

	"parley/internal/terminal/cluster"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/render"
)

// completion holds the candidates for the word before the cursor. Line mode computes them.
type completion struct {
	field *editor.Field
	// line is the field's text up to the cursor. The remaining fields are reset when it changes.
	line       string
	begin      int // offset of the word in line
	words      []string
	tabCount   int // number of times Tab has inserted a candidate
	requested  bool
	tabPressed bool // Tab was pressed, possibly before words arrived
}

// completionTarget returns the focused text field that Tab completes, or nil. For a dialog, it also returns the command
// to prepend to the text, which tells line mode's completer what kind of word to expect.
func (m *model) completionTarget() (_ *editor.Field, verb string) {
	switch d := m.dialog(); {
	case d != nil && d.completesAs != "":
		return &d.field, d.completesAs
	case d == nil && m.active.selected == 0:
		return &m.draft().Field, ""
	}
	return nil, ""
}

// requestCompletions fetches completions as soon as a sigil such as @ shows what kind of word is being typed, or Tab is
// pressed.
func (m *model) requestCompletions() {
	c := &m.completion
	f, verb := m.completionTarget()
	if f == nil {
		*c = completion{}
		return
	}
	line := f.Text()[:f.Pos()]
	if c.field != f || c.line != line {
		*c = completion{field: f, line: line, begin: strings.LastIndexAny(line, " \n") + 1}
	}
	word := line[c.begin:]
	marked := strings.IndexAny(word, `@#＃\/`) == 0 || strings.Contains(word, "＠") || (len(word) > 2 && word[0] == ':')
	if c.requested || (!marked && !c.tabPressed) {
		return
	}
	c.requested = true
	// Reload the directory of users, because the event feed does not announce new accounts.
	if word == "@" || word == "＠" {
		m.loadDirectory(func() {})
	}
	in := m.main.in.Name
	queryAsync(m, func() ([]string, error) { return m.backend.Complete(in, verb+line), nil }, func(words []string, _ error) {
		if c.field == f && c.line == line && c.tabCount == 0 {
			c.words = words
			if c.tabPressed {
				c.next()
			}
		}
	})
}

// next handles Tab. It inserts the first candidate, and cycles through the others on later calls.
func (c *completion) next() {
	c.tabPressed = true
	if len(c.words) == 0 {
		return
	}
	word := c.words[c.tabCount%len(c.words)]
	if !strings.HasSuffix(word, "/") { // a directory path continues
		word += " "
	}
	c.field.Replace(c.begin, word)
	c.tabCount++
	if len(c.words) > 1 {
		c.line = c.field.Text()[:c.field.Pos()]
	}
}

// view renders the row of candidates, starting with the one last inserted. User groups show their size, or their
// members if they come first.
func (c *completion) view(groups cluster.UserGroups) string {
	const most = 20
	if len(c.words) == 0 {
		return ""
	}
	first := max(0, c.tabCount-1) % len(c.words)
	var parts []string
	for _, word := range c.words[first:min(len(c.words), first+most)] {
		if picture := render.Emoji(word); strings.HasPrefix(word, ":") && picture != "" && picture != word {
			word = picture + " " + word
		}
		part := oneLine(word[strings.LastIndexByte(strings.TrimSuffix(word, "/"), '/')+1:])
		if g, isGroup := groups.AtEnd(word); isGroup && len(parts) > 0 {
			part += faint(fmt.Sprintf(" (%d)", len(g.Members)))
		}
		parts = append(parts, part)
	}
	parts[0] = reversed(" " + parts[0] + " ")
	if about := groups.DescribeMention(c.words[first]); about != "" {
		parts[0] += " " + faint(about)
	}
	return faint("Tab ") + strings.Join(parts, "  ")
}
