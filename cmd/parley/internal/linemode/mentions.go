package linemode

import (
	"context"

	"parley/internal/terminal/cluster"
)

// Typed names in a message are resolved to account names. At a terminal, the user must also confirm a mention that
// notifies many members of a large room.

type (
	// countMembers is the action that checks who a message notifies, and membersCounted is its result. question is
	// empty if no confirmation is needed.
	countMembers   struct{ letter pendingSend }
	membersCounted struct {
		letter   pendingSend
		question string
		notes    []string // warnings about mentions that notify no one
	}
)

func (countMembers) isAct()     {}
func (membersCounted) isInput() {}

// submit sends a typed message, first checking its mentions.
func (d *Dialogue) submit(l pendingSend) []Action {
	if cluster.MayMention(l.body) {
		return d.work(countMembers{l})
	}
	return []Action{send{d.sent.add(l)}}
}

func (m *shell) countMembers(ctx context.Context, l pendingSend) membersCounted {
	ctx, cancel := context.WithTimeout(ctx, m.Settings.Scaled(slowAfter))
	defer cancel()
	out := membersCounted{letter: l}
	out.letter.body, out.notes = m.WithAccountNames(ctx, l.to, l.body, "")
	out.question = m.MentionQuestion(ctx, l.to, out.letter.body, m.userGroups.known())
	return out
}

func (d *Dialogue) membersCounted(in membersCounted) []Action {
	l := in.letter
	if d.me == "" { // signed out in the meantime
		return d.unsaid(l.to, l.body)
	}
	yes := func(d *Dialogue) []Action {
		acts := []Action{send{d.sent.add(l)}}
		for _, line := range in.notes {
			acts = append(acts, note{line})
		}
		return acts
	}
	d.mode = atWork
	if in.question == "" || !d.terminal {
		return yes(d)
	}
	no := func(d *Dialogue) []Action { return append(d.unsaid(l.to, l.body), d.dropFiles(l.files)...) }
	d.mode = atQuestion
	d.question = &question{text: in.question, yes: yes, no: no}
	return nil
}
