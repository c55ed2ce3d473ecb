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

// ListErased asks what was erased in bulk after a log position, so that a device can delete its cached copies. The
// position of the response is the After of the next query. Bulk erasures are not delivered as events, so a device that
// was offline for months needs only one short response.
type ListErased struct{ After raft.Index }

// ErasedList is the response to ListErased.
type ErasedList struct {
	chat.Erasures
	RetentionSec int64 // the cluster's retention period, or 0 if there is none
	UnsendAlways bool  // as in chat.Settings
}

func (ListErased) level() uint8                         { return chat.FirstLevel }
func (ListErased) price(*Machine) (messages, bytes int) { return 0, maxListingBytes }

func (q ListErased) answer(m *Machine, a asking) {
	// The query scans all erasures.
	m.charge(&m.turns.people[a.fetch.place], reading, time.Duration(m.chat.ErasedCount()/8)*costOfName)
	m.answerList(a, Reply{Erased: &ErasedList{m.chat.Erasures(a.uid, uint64(q.After)), m.chat.RetentionSec(),
		m.chat.Settings().UnsendAlways}})
}

// pushErased notifies live subscriptions if the last applied entry may have changed the result of ListErased or a
// retention period.
func pushErased(m *Machine, out *Output) {
	for i := 0; m.outcome.ErasedChanged && i < len(m.feeds.subs); i++ {
		if s := &m.feeds.subs[i]; s.live {
			out.Pushes = append(out.Pushes, Push{Conn: s.conn, Sub: s.client, Pos: m.pos(m.applied), Erased: true})
		}
	}
}

// PreviewErasure asks what an administrator's command would erase if it ran now. It fails with the same errors as that
// command.
type PreviewErasure struct {
	Kind PreviewKind
	// Name is a room in the syntax of chat.ParseWhere, or an account. For PreviewRetention, empty means the whole
	// cluster.
	Name    string
	Seconds int64 // for PreviewRetention, as in chat.SetRetention
	Deleted bool  // for PreviewAccount: see chat.State.PreviewAccount
	// DateMs is the current Unix time, which PreviewRetention needs for chat.Preview.Imported. If it is 0, imported
	// messages may not be counted.
	DateMs int64
	Pins   bool // for PreviewRetention, also count the pinned messages
}

// PreviewKind identifies the command that a PreviewErasure previews.
type PreviewKind uint8

// The kinds of previews.
const (
	PreviewRetention PreviewKind = iota + 1 // chat.SetRetention
	PreviewRoom                             // chat.DeleteRoom
	PreviewAccount                          // chat.EraseUser
)

// Known reports whether k is a valid PreviewKind.
func (k PreviewKind) Known() bool { return PreviewRetention <= k && k <= PreviewAccount }

func (PreviewErasure) level() uint8                         { return chat.Teams }
func (PreviewErasure) price(*Machine) (messages, bytes int) { return maxProbes, 0 }

func (q PreviewErasure) answer(m *Machine, a asking) {
	if m.requireAdmin(a) {
		q.preview(m, a)
	}
}

// PreviewForOperator is a PreviewErasure on behalf of an operator. Only the shell sends this query.
type PreviewForOperator struct{ PreviewErasure }

func (PreviewForOperator) fromShell() {}

// level returns the first level, because a preview must not raise the feature level.
func (PreviewForOperator) level() uint8 { return chat.FirstLevel }

func (q PreviewForOperator) answer(m *Machine, a asking) {
	if m.chat.Level() < chat.Teams {
		m.rejectBelowLevel(chat.Teams, a.call, a.out)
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
	continuePreview(m, f, survey{remaining: aging}, a.out)
}

// previewFetched handles the rows that continuePreview requested.
func previewFetched(m *Machine, f fetch, v view, out *Output) {
	continuePreview(m, f, f.survey.withResults(m, v), out)
}

// continuePreview issues the next read of a preview's survey. When the survey is finished, it moves on to counting
// pins.
func continuePreview(m *Machine, f fetch, v survey, out *Output) {
	if ranges := v.nextRanges(m.chat); len(ranges) > 0 {
		f.step = readsAges
		f.survey = &v
		m.charge(&m.turns.people[f.place], reading, time.Duration(len(ranges))*costOfMessage)
		m.fetch(f, ranges, out)
		return
	}
	f.survey = &v
	var pins pinCount
	if f.pins != nil {
		pins.remaining = v.pinRanges(f.reply.Preview.ByDate)
	}
	countPins(m, f, pins, out)
}

// pinCount is the state of the search for pinned messages among those that a survey found. Its slices are never
// modified in place.
type pinCount struct {
	remaining []row.Range
	found     []pinnedMessage
}

type pinnedMessage struct {
	conversation chat.ConversationID
	seq          uint64
}

// pinRanges returns a range of pins for each conversation that would lose messages.
func (v *survey) pinRanges(byDate bool) (ranges []row.Range) {
	going := slices.Clone(v.found)
	if byDate {
		going = append(going, v.foundByDate...)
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

// pinsFetched handles the rows that countPins requested.
func pinsFetched(m *Machine, f fetch, v view, out *Output) {
	pins := pinCount{f.pins.remaining, slices.Clip(f.pins.found)}
	for i, asked := range v.ranges {
		for _, r := range v.currentOf(i) {
			seq, _ := chat.Listed(r)
			pins.found = append(pins.found, pinnedMessage{chat.ConversationID(asked.Eq), seq})
		}
	}
	countPins(m, f, pins, out)
}

// countPins reads the next ranges of pins, or responds to the preview if none remain.
func countPins(m *Machine, f fetch, pins pinCount, out *Output) {
	if n := min(len(pins.remaining), maxProbes); n > 0 {
		f.step = readsPins
		f.pins = &pinCount{pins.remaining[n:], pins.found}
		m.charge(&m.turns.people[f.place], reading, time.Duration(n)*costOfMessage)
		m.fetch(f, pins.remaining[:n:n], out)
		return
	}
	p := *f.reply.Preview
	for _, pin := range pins.found {
		// Skip pins of messages that are already erased, whose rows remain until the sweep deletes them.
		if pin.seq > m.chat.ErasedThrough(pin.conversation) {
			p.Pins++
		}
	}
	m.chat.CountWithImports(&p, f.survey.found, f.survey.foundByDate)
	m.done(&f)
	m.respondNow(asking{call: f.call, out: out}, Reply{Preview: &p})
}
