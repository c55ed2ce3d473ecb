package check

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The checker "chatter": in the second phase, where nothing is lost inside the core, nobody floods anybody
// and nobody is sent the same entries for ever.

const ofChatter = "chatter"

func chatterChecker() Checker {
	return Checker{
		Name:   ofChatter,
		Demand: "nobody is flooded, or sent the same entries for ever",
		Begin: func(k *Checks) Hooks {
			return Hooks{Stepped: k.chatters}
		},
	}
}

const (
	chatterWindow = timing.ElectionBase
	// A heartbeat and its answer come four times in a window. What else there is to say belongs to a call,
	// an entry or a read of the window, and is said in a few messages; but who wakes from a long pause, or
	// behind a clogged link, answers all that waited for it, once.
	chatterIdle   = 200
	chatterPerAct = 12
	chatterAtMost = 3 // windows in a row with more than that
	// Entries to one peer, in the whole phase, and four times the log: a peer that is probed may be sent a
	// stretch again. Where packets overtake each other, each that does costs a stretch; production has streams.
	resendsAtMost = 2000
)

// chatter counts what one replica of the core says to another.
type chatter struct {
	messages int
	floods   int // windows in a row
	resends  int
}

// chatterCheck counts within one liveness phase.
type chatterCheck struct {
	phase   int
	acts    acts
	between [plan.MaxMachines + 1][plan.MaxMachines + 1]chatter   // from, to
	sent    [plan.MaxMachines + 1][plan.MaxMachines + 1]raft.Mark // from, to: the end of the last entries, in any phase
}

// acts counts what there is to talk about.
type acts struct {
	since time.Duration
	n     int
}

func (k *Checks) chatters(step view.Step) {
	w := k.w
	l := &k.chatter
	s := step.Server
	in := step.In
	defer eachSent(s, l.noteSent)
	phase, settled := w.LivenessPhase()
	if !settled || w.KeptBroken(s.ID) {
		return
	}
	if l.phase != phase {
		*l = chatterCheck{phase: phase, sent: l.sent}
	}
	if w.Now()-l.acts.since > chatterWindow {
		k.flooded()
	}
	switch in.(type) {
	case replica.Calls, replica.Stored, replica.Attach, replica.Ack, replica.Verified, replica.Hashed,
		replica.ProofChecked, replica.RefreshDone:
		l.acts.n++
	}
	for i := range s.Out.Sends {
		m := s.Out.Sends[i].Raft
		if m == nil || w.KeptBroken(m.To) {
			continue
		}
		k.Looked(ofChatter)
		c := &l.between[s.ID][m.To]
		sent := &l.sent[s.ID][m.To]
		if entries := len(m.Entries); entries > 0 && sent.Term == m.Term && m.Index < sent.Index {
			if c.resends += entries; w.Plan().Network.Streams && c.resends > resendsAtMost+4*len(k.Log) {
				k.fail(ofChatter, "n%d sends n%d the same entries again and again: %d, now from %d on",
					s.ID, m.To, c.resends, m.Index+1)
			}
		} else if entries > 0 {
			l.acts.n++
		}
		c.messages++
	}
}

// flooded ends a window, and looks who has said too much in it.
func (k *Checks) flooded() {
	l := &k.chatter
	for from := range l.between {
		for to := range l.between[from] {
			c := &l.between[from][to]
			if c.messages > chatterIdle+chatterPerAct*l.acts.n {
				c.floods++
			} else {
				c.floods = 0
			}
			if c.floods == chatterAtMost {
				k.fail(ofChatter, "n%d sends n%d %d messages in %v, in which %d things happened",
					from, to, c.messages, k.w.Now()-l.acts.since, l.acts.n)
			}
			c.messages = 0
		}
	}
	l.acts = acts{since: k.w.Now()}
}

func (l *chatterCheck) noteSent(s *view.Server, m *raft.Message) {
	if m.Kind == raft.Append && len(m.Entries) > 0 {
		l.sent[s.ID][m.To] = raft.Mark{Index: m.Index + raft.Index(len(m.Entries)), Term: m.Term}
	}
}
