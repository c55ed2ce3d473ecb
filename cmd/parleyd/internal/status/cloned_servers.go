package status

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
)

// clonedServerTopic, followed by a server's name, is the topic of a warning that a clone of that server has been
// started.
const clonedServerTopic = "cluster copy of "

// clonedServerView describes a clone of a server's data directory that was started alongside the original.
type clonedServerView struct {
	Of   string `json:"of"`
	Text string `json:"text"`
}

// separateCloneWarnings moves the warnings about cloned servers out of a member's ordinary warnings, so that they don't
// count as health problems.
func (m *MemberView) separateCloneWarnings() {
	m.Warnings = slices.Clone(m.Warnings)
	m.warningTopics = slices.Clone(m.warningTopics)
	for i := min(len(m.Warnings), len(m.warningTopics)) - 1; i >= 0; i-- {
		if name, is := strings.CutPrefix(m.warningTopics[i], clonedServerTopic); is {
			m.copies = append(m.copies, clonedServerView{name, cli.OneLine(m.Warnings[i])})
			m.Warnings = slices.Delete(m.Warnings, i, i+1)
			m.warningTopics = slices.Delete(m.warningTopics, i, i+1)
		}
	}
}

// collectClones lists each cloned server once, no matter how many servers have rejected it.
func (v *View) collectClones() {
	for _, m := range v.Members {
		v.Copies = append(v.Copies, m.copies...)
	}
	slices.SortStableFunc(v.Copies, func(a, b clonedServerView) int { return strings.Compare(a.Of, b.Of) })
	v.Copies = slices.CompactFunc(v.Copies, func(a, b clonedServerView) bool { return a.Of == b.Of })
}

func (v *View) printCopies(w io.Writer) {
	for _, c := range v.Copies {
		fmt.Fprintln(w, "warning:", c.Text)
	}
}
