package status

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
)

// copyTopic and a server's name are the topic of a warning about a copy of that server: see realnet/twin.go.
const copyTopic = "cluster copy of "

// copyView is a copy of a server's directory that was started beside the original.
type copyView struct {
	Of   string `json:"of"`
	Text string `json:"text"`
}

// separateCopies takes what a server says about copies out of its warnings.
func (m *MemberView) separateCopies() {
	m.Warnings = slices.Clone(m.Warnings)
	m.warningTopics = slices.Clone(m.warningTopics)
	for i := min(len(m.Warnings), len(m.warningTopics)) - 1; i >= 0; i-- {
		if name, is := strings.CutPrefix(m.warningTopics[i], copyTopic); is {
			m.copies = append(m.copies, copyView{name, cli.OneLine(m.Warnings[i])})
			m.Warnings = slices.Delete(m.Warnings, i, i+1)
			m.warningTopics = slices.Delete(m.warningTopics, i, i+1)
		}
	}
}

// findCopies lists each copy once, however many servers have refused it.
func (v *View) findCopies() {
	for _, m := range v.Members {
		v.Copies = append(v.Copies, m.copies...)
	}
	slices.SortStableFunc(v.Copies, func(a, b copyView) int { return strings.Compare(a.Of, b.Of) })
	v.Copies = slices.CompactFunc(v.Copies, func(a, b copyView) bool { return a.Of == b.Of })
}

func (v *View) printCopies(w io.Writer) {
	for _, c := range v.Copies {
		fmt.Fprintln(w, "warning:", c.Text)
	}
}
