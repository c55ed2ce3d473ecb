package replica

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// expirer is the leader's part of retention. Now and then it finds the messages that are too old, and has them erased.
type expirer struct {
	survey survey
	read   storeRead
	entry  raft.Index    // the last one that it has proposed
	lookAt time.Duration // when the next survey begins
}

// A survey begins so many times within the shortest retention, within these bounds.
const (
	surveysPerRetention = 20
	surveyEveryAtLeast  = time.Second
	surveyEveryAtMost   = time.Hour
)

func (e *expirer) expire(m *Machine, out *Output) {
	if !m.decides() {
		*e = expirer{}
		return
	}
	if e.read.id != 0 || m.applied < e.entry {
		return
	}
	if e.survey.over() {
		if m.now < e.lookAt {
			return
		}
		e.beginSurvey(m, out)
	}
	if len(e.survey.found)+len(e.survey.dated) < maxProbes {
		if ranges := e.survey.next(m.chat); len(ranges) > 0 {
			e.read = m.startRead(ranges, out)
			return
		}
	}
	if step := e.survey.takeStep(m.chat); step != nil {
		if e.entry = proposeStep(m, step, out); e.entry == 0 {
			*e = expirer{lookAt: m.now + refusedPause}
		}
	}
}

func (e *expirer) beginSurvey(m *Machine, out *Output) {
	shortest := time.Duration(m.chat.ShortestRetentionSec()) * time.Second
	e.lookAt = never
	if shortest == 0 {
		return
	}
	now := m.clusterNow(m.now)
	e.survey = survey{left: m.chat.WithImports(m.chat.Aging(now), now, m.chat.ImportsDateMs(now)), erases: true}
	e.lookAt = m.now + min(max(shortest/surveysPerRetention, surveyEveryAtLeast), surveyEveryAtMost)
	// the next leader goes on from the last entry's time, so an idle cluster would lose all since
	if m.now-m.clockedAt >= surveyEveryAtMost {
		m.proposeOwn(m.now, chat.ExpireMessages{}, out)
	}
}

func (e *expirer) expireDeadline(m *Machine) time.Duration {
	if m.decides() && e.read.id == 0 && m.applied >= e.entry {
		if !e.survey.over() {
			return m.now
		}
		return e.lookAt
	}
	return never
}

// The expirer is a reader whose probes are validated one by one.
func (e *expirer) pending() *storeRead                { return &e.read }
func (e *expirer) needs() need                        { return need{} }
func (e *expirer) overtaken(*Machine, raft.Index)     {}
func (e *expirer) take(m *Machine, v view, _ *Output) { e.survey = e.survey.after(m, v) }

// survey finds out how many messages of some conversations are too old. Times never fall within a conversation, so it
// is a binary search in each. Its lists are never changed in place.
type survey struct {
	left   []chat.Aging // not begun
	probes []probe
	found  []chat.Expiry
	dated  []chat.Expiry // found by their dates

	// Dates can fall. So a survey that erases reads imported messages one by one, and stops at the first young one. A
	// preview must be quick: its binary search then counts too many, and never too few.
	erases bool
}

// maxProbes is how many conversations are searched at once.
const maxProbes = loadingEach

// probe is the search in one conversation.
type probe struct {
	chat.Aging
	old   chat.Expiry // the last message that is known to be too old; zero: none is yet
	young uint64      // the first that is known not to be, or Last+1
	seq   uint64      // the one that is read next …
	index uint64      // … and its position; 0: its place is read first
}

func (v *survey) over() bool { return len(v.left)+len(v.probes)+len(v.found)+len(v.dated) == 0 }

// takeStep takes as much of what was found as one entry should erase. It returns nil if nothing was found.
func (v *survey) takeStep(s *chat.State) chat.Command {
	if items := s.FirstExpiries(v.found); len(items) > 0 {
		v.found = v.found[len(items):]
		return chat.ExpireMessages{Items: items}
	}
	if items := s.FirstExpiries(v.dated); len(items) > 0 {
		v.dated = v.dated[len(items):]
		return chat.ExpireImported{Items: items}
	}
	return nil
}

// next gives a range for each probe that goes on. None: all conversations are searched.
func (v *survey) next(s *chat.State) (ranges []row.Range) {
	probes := v.probes
	v.probes = nil
	v.found = slices.Clip(v.found)
	v.dated = slices.Clip(v.dated)
	for len(probes) > 0 || (len(v.left) > 0 && len(v.probes) < maxProbes) {
		var p probe
		if len(probes) > 0 {
			p = probes[0]
			probes = probes[1:]
		} else {
			p = probe{Aging: v.left[0]}
			v.left = v.left[1:]
		}
		// most often not even the first message is too old
		if erased := s.ErasedThrough(p.Conversation); p.seq <= erased {
			p = probe{Aging: p.Aging, young: p.Last + 1, seq: erased + 1}
		}
		if p.seq < p.young {
			if places := s.Places(p.Conversation, p.seq, p.seq); len(places) > 0 {
				p.index = places[0]
			}
			v.probes = append(v.probes, p)
			ranges = append(ranges, p.asks())
		} else if p.old.Through != 0 && p.ByDate {
			v.dated = append(v.dated, p.old)
		} else if p.old.Through != 0 {
			v.found = append(v.found, p.old)
		}
	}
	return ranges
}

func (p probe) asks() row.Range {
	if p.index == 0 {
		return chat.ThreadRange(p.Conversation, p.seq, p.seq)
	}
	return chat.MessageAt(p.index)
}

// after gives a survey as it is after the store's answer to its ranges.
func (v survey) after(m *Machine, answer view) survey {
	v.probes = slices.Clone(v.probes)
	for i := range v.probes {
		p := &v.probes[i]
		own, ok := answer.next(m, 1, need{conversation: p.Conversation, from: p.seq})
		if !ok { // survey.next begins it anew
			continue
		}
		rows := own.stored(0) // a message's place and time never change
		if len(rows) == 0 {
			rows = own.current()
		}
		if err := p.take(rows, v.erases); err != nil {
			m.stop("read message %d of conversation %d: %v; verify the store", p.seq, p.Conversation, err)
		}
	}
	return v
}

func (p *probe) take(rows []row.Row, erases bool) error {
	if p.index == 0 {
		places, err := chat.PlacesOf(rows, p.Conversation, p.seq, p.seq)
		if err == nil {
			p.index = places[0]
		}
		return err
	}
	msg, err := messageIn(rows, p.Conversation, p.seq)
	if err != nil {
		return err
	}
	said := msg.Time
	if p.ByDate {
		said = msg.Date
	}
	if said <= p.Cutoff {
		p.old = chat.Expiry{Conversation: p.Conversation, Through: p.seq, Time: max(said, p.old.Time)}
	} else {
		p.young = p.seq
		if p.old.Through == 0 {
			return nil
		}
	}
	p.seq = (p.old.Through + p.young + 1) / 2
	p.index = 0
	if p.ByDate && erases {
		p.seq = p.old.Through + 1
	}
	return nil
}
