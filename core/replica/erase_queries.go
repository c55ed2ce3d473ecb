package replica

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/session"
)

// ListErased asks what was erased in bulk after a position, so that a device can drop its copies. The reply's position
// is the next After. It is no event, so a device that was away for months gets one short answer.
type ListErased struct{ After raft.Index }

// ErasedList answers ListErased.
type ErasedList struct {
	chat.Erasures
	RetentionSec int64 // the cluster's; 0: none
	UnsendAlways bool  // as in chat.Settings
}

func (ListErased) level() uint8                         { return chat.FirstLevel }
func (ListErased) price(*Machine) (messages, bytes int) { return 0, longestListing }

func (q ListErased) answer(m *Machine, a asking) {
	// it looks at all of them
	m.charge(&m.turns.people[a.fetch.place], reading, time.Duration(m.chat.ErasedCount()/8)*costOfName)
	m.answerList(a, Reply{Erased: &ErasedList{m.chat.Erasures(a.uid, uint64(q.After)), m.chat.RetentionSec(),
		m.chat.Settings().UnsendAlways}})
}

// pushErased tells devices that the entry just applied may have changed their answer to ListErased, or a retention.
func pushErased(m *Machine, out *Output) {
	for i := 0; m.outcome.ErasedChanged && i < len(m.feeds.subs); i++ {
		if s := &m.feeds.subs[i]; s.live {
			out.Pushes = append(out.Pushes, Push{Conn: s.conn, Sub: s.client, Pos: m.pos(m.applied), Erased: true})
		}
	}
}

// PreviewErasure asks what a command of an administrator would erase now. It is refused as that command would be.
type PreviewErasure struct {
	Kind    PreviewKind
	Name    string // a room as chat.ParseWhere reads it, or an account. With PreviewRetention, empty means the cluster
	Seconds int64  // PreviewRetention: as in chat.SetRetention
	Deleted bool   // PreviewAccount: see chat.State.PreviewAccount
	DateMs  int64  // PreviewRetention: the present Unix time, for chat.Preview.Imported; 0: those are not counted
	Pins    bool   // PreviewRetention: also count the pinned messages
}

// PreviewKind names the command of a PreviewErasure.
type PreviewKind uint8

// The kinds of previews.
const (
	PreviewRetention PreviewKind = iota + 1 // chat.SetRetention
	PreviewRoom                             // chat.DeleteRoom
	PreviewAccount                          // chat.EraseUser
)

// Known says whether k is one of these.
func (k PreviewKind) Known() bool { return PreviewRetention <= k && k <= PreviewAccount }

func (PreviewErasure) level() uint8                         { return chat.Teams }
func (PreviewErasure) price(*Machine) (messages, bytes int) { return maxProbes, 0 }

func (q PreviewErasure) answer(m *Machine, a asking) {
	if m.admitsAdmin(a) {
		q.preview(m, a)
	}
}

// PreviewForOperator is PreviewErasure for an operator. Only the shell asks it.
type PreviewForOperator struct{ PreviewErasure }

func (PreviewForOperator) fromShell()   {}
func (PreviewForOperator) level() uint8 { return chat.FirstLevel } // a question must not raise the level

func (q PreviewForOperator) answer(m *Machine, a asking) {
	if m.chat.Level() < chat.Teams {
		m.refuseBelow(chat.Teams, a.call, a.out)
		return
	}
	q.preview(m, a)
}

func (q PreviewErasure) preview(m *Machine, a asking) {
	var (
		p     chat.Preview
		aging []chat.Aging
		code  = chat.Code(session.Misuse)
	)
	switch q.Kind {
	case PreviewRetention:
		now := m.clusterNow(m.now)
		p, aging, code = m.chat.PreviewRetention(chat.ParseWhere(q.Name), q.Seconds, now)
		aging = m.chat.WithImports(aging, now, cmp.Or(m.chat.ImportsDateMs(now), q.DateMs))
	case PreviewRoom:
		p, code = m.chat.PreviewRoom(chat.ParseWhere(q.Name))
	case PreviewAccount:
		p, code = m.chat.PreviewAccount(a.uid, q.Name, q.Deleted)
	}
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	f := a.fetch
	f.call = new(*a.call)
	f.reply = &Reply{Preview: &p}
	if q.Pins {
		f.pins = &pinCount{}
	}
	surveyFor(m, f, survey{left: aging}, a.out)
}

// previewFetched takes the rows that surveyFor has asked for.
func previewFetched(m *Machine, f fetch, v view, out *Output) {
	surveyFor(m, f, f.survey.after(m, v), out)
}

// surveyFor goes on with the survey of a preview, and then with its pins.
func surveyFor(m *Machine, f fetch, v survey, out *Output) {
	if ranges := v.next(m.chat); len(ranges) > 0 {
		f.step = readsAges
		f.survey = &v
		m.charge(&m.turns.people[f.place], reading, time.Duration(len(ranges))*costOfMessage)
		m.fetch(f, ranges, out)
		return
	}
	f.survey = &v
	var pins pinCount
	if f.pins != nil {
		pins.left = v.pinRanges(f.reply.Preview.ByDate)
	}
	countPins(m, f, pins, out)
}

// pinCount is the search for pins among the messages that a survey has found. Its lists are never changed in place.
type pinCount struct {
	left  []row.Range
	found []pinned
}

type pinned struct {
	conversation chat.ConversationID
	seq          uint64
}

// pinRanges has one range for each conversation that would lose messages.
func (v *survey) pinRanges(byDate bool) (ranges []row.Range) {
	going := slices.Clone(v.found)
	if byDate {
		going = append(going, v.dated...)
	}
	slices.SortFunc(going, func(a, b chat.Expiry) int {
		return cmp.Or(cmp.Compare(a.Conversation, b.Conversation), cmp.Compare(b.Through, a.Through))
	})
	for _, e := range slices.CompactFunc(going, func(a, b chat.Expiry) bool {
		return a.Conversation == b.Conversation
	}) {
		r := chat.PinList(chat.Summary{ID: e.Conversation, First: 1})
		r.To = int64(e.Through)
		ranges = append(ranges, r)
	}
	return ranges
}

// pinsFetched takes the rows that countPins has asked for.
func pinsFetched(m *Machine, f fetch, v view, out *Output) {
	pins := pinCount{f.pins.left, slices.Clip(f.pins.found)}
	for i, asked := range v.ranges {
		for _, r := range v.currentOf(i) {
			seq, _ := chat.Listed(r)
			pins.found = append(pins.found, pinned{chat.ConversationID(asked.Eq), seq})
		}
	}
	countPins(m, f, pins, out)
}

// countPins reads the pins that are left, and then answers the preview.
func countPins(m *Machine, f fetch, pins pinCount, out *Output) {
	if n := min(len(pins.left), maxProbes); n > 0 {
		f.step = readsPins
		f.pins = &pinCount{pins.left[n:], pins.found}
		m.charge(&m.turns.people[f.place], reading, time.Duration(n)*costOfMessage)
		m.fetch(f, pins.left[:n:n], out)
		return
	}
	p := *f.reply.Preview
	for _, pin := range pins.found {
		if pin.seq > m.chat.ErasedThrough(pin.conversation) { // the rows of erased ones wait for the sweep
			p.Pins++
		}
	}
	m.chat.CountWithImports(&p, f.survey.found, f.survey.dated)
	m.done(&f)
	m.answerNow(asking{call: f.call, out: out}, Reply{Preview: &p})
}
