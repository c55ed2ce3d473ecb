package linearizability

import (
	"bytes"
	"fmt"
	"html/template"
	"io"
	"strings"

	"github.com/anishathalye/porcupine"
)

// HTML writes the report as one page that needs nothing else, no network and no other file: the
// reason in words, a timeline of the operations at odds, and porcupine's picture of the core. It
// draws h, of which r must be the report. Whatever h says is shown as text, never taken for HTML.
func (r Report) HTML(w io.Writer, h *History) error {
	p := pageData{Report: r, Picture: r.Core.picture()}
	if t := newTimeline(r, h); len(t.Lanes) > 0 {
		p.Timeline = t
	}
	var b strings.Builder
	if err := page.Execute(&b, p); err != nil {
		return err
	}
	_, err := visible.WriteString(w, b.String())
	return err
}

// visible spells out what would turn the direction of the text around it, or hide it: the names and
// bodies are those of strangers.
var visible = func() *strings.Replacer {
	var pairs []string
	spell := func(from, to rune) {
		for r := from; r <= to; r++ {
			pairs = append(pairs, string(r), fmt.Sprintf(`\u%04x`, r))
		}
	}
	spell(0, '\t'-1)
	spell('\r', ' '-1)
	spell(0x7f, 0x9f)
	spell(0x2028, 0x202e)
	spell(0x2066, 0x2069)
	return strings.NewReplacer(pairs...)
}()

type pageData struct {
	Report
	Timeline *timeline
	Picture  string // a page of its own
}

// Sentences are the core's, as label and rest.
func (p pageData) Sentences() [][2]string {
	var list [][2]string
	if p.Core != nil {
		for _, line := range p.Core.Text {
			label, rest, _ := strings.Cut(line, "  ")
			list = append(list, [2]string{label, strings.TrimSpace(rest)})
		}
	}
	return list
}

// Meaning is the verdict for somebody who sees one for the first time.
func (p pageData) Meaning() string {
	switch p.Verdict {
	case Pass:
		return "One correct server, doing one thing at a time, could have shown all of this: an order was found that explains every answer."
	case Illegal:
		return "No correct server could have shown this, in whatever order it had done things."
	case PositionContract:
		return "The servers say in which order they did things, and in that order a correct one would have shown something else."
	}
	return "Nothing is proved: it may be right or wrong."
}

// Tone is the class that colours the verdict.
func (p pageData) Tone() string { return [...]string{"pass", "unknown", "bad", "bad"}[p.Verdict] }

// Porcupine's picture: at most so many operations, of which so many are folded ones before the rest.
const (
	pictureMost = 40
	pictureFold = 3
)

// picture is porcupine's own visualization of the core, or "" if there is nothing to see. It shows
// the last of the folded operations and then the core.
func (core *Core) picture() string {
	if core == nil || core.History == nil || len(core.Pushes) > 0 { // what feeds do it does not know
		return ""
	}
	ev := newEvidence(newRecord(core.History))
	known, loose := ev.resolve()
	sp, steps := new(compiler).compile(ev.record, append(known, loose...))
	byID := map[uint64]*step{}
	for i := range steps {
		byID[steps[i].ID] = &steps[i]
	}
	start, fold := sp.initial(), core.written[:max(0, len(core.written)-pictureFold)]
	for _, id := range fold {
		if st := byID[id]; st != nil {
			if _, ok := sp.step(start, st); !ok {
				return ""
			}
			delete(byID, id)
		}
	}
	if len(byID) > pictureMost {
		return ""
	}
	last := core.History.Events[len(core.History.Events)-1].T
	var ops []porcupine.Operation
	for i := range steps {
		if st := &steps[i]; byID[st.ID] == st {
			ops = append(ops, porcupine.Operation{
				ClientId: len(ops), Input: st, Call: stamp(st.call), Return: stamp(min(st.ret, last)),
			})
		}
	}
	model := sp.model(start)
	_, info := porcupine.CheckOperationsVerbose(model, ops, backstop)
	var b bytes.Buffer
	if porcupine.Visualize(model, info, &b) != nil {
		return ""
	}
	return whenSeen(b.String())
}

// whenSeen makes porcupine's page draw itself only when it comes into view: it measures its texts,
// and a browser lays out no frame that nobody sees.
func whenSeen(page string) string {
	const call = "render(data)"
	i := strings.LastIndex(page, call)
	if i < 0 {
		return page
	}
	return page[:i] + "new IntersectionObserver((seen, o) => { if (seen.some((e) => e.isIntersecting)) " +
		"{ o.disconnect(); render(data) } }).observe(document.documentElement)" + page[i+len(call):]
}

func (st *step) describe() string { return st.deviceName() + " " + st.deed() + " → " + st.answer() }

// harmless takes the marks of HTML out of a text: porcupine's page shows descriptions as HTML.
func harmless(text string) string {
	text = visible.Replace(text)
	return strings.NewReplacer("<", "‹", ">", "›", "&", "＆", `"`, "”", "'", "’").Replace(text)
}

// describe says in one line what a state holds.
func (sp *spec) describe(s *state) string {
	var parts []string
	for _, acct := range s.names {
		if acct != nobody {
			parts = append(parts, sp.describeAccount(s, acct))
		}
	}
	if len(parts) > shown {
		parts = append(parts[:shown], "…")
	}
	return strings.Join(parts, "; ")
}

var page = template.Must(template.New("page").Parse(pageTemplate))
