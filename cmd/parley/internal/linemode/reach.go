package linemode

import "parley/cmd/parley/internal/cluster"

// At a terminal, a large room asks before a text notifies all its members.

type (
	// countMembers asks whether a message's room is large, membersCounted answers. question is empty if it is not.
	countMembers   struct{ letter pendingSend }
	membersCounted struct {
		letter   pendingSend
		question string
	}
)

func (countMembers) isAct()     {}
func (membersCounted) isInput() {}

// submit is the way of every message that was typed.
func (d *Dialogue) submit(l pendingSend) []Action {
	if d.terminal && cluster.ReachesRoom(l.to, l.body) {
		return d.work(countMembers{l})
	}
	return []Action{send{d.sent.add(l)}}
}

func (d *Dialogue) membersCounted(in membersCounted) []Action {
	l := in.letter
	if d.me == "" { // logged out meanwhile
		return d.unsaid(l.to, l.body)
	}
	yes := func(d *Dialogue) []Action { return []Action{send{d.sent.add(l)}} }
	d.mode = atWork
	if in.question == "" {
		return yes(d)
	}
	no := func(d *Dialogue) []Action { return append(d.unsaid(l.to, l.body), d.dropFiles(l.files)...) }
	d.mode, d.question = atQuestion, &question{in.question, yes, no}
	return nil
}
