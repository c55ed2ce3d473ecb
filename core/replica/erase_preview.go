package replica

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
)

// PreviewErasure asks what an administrator's command would erase if it ran now. It fails with the same errors as that
// command.
type PreviewErasure struct {
	Kind PreviewKind
	// Name is a room in the syntax of chat.ParseWhere, or an account. For PreviewRetention, empty means the whole
	// cluster.
	Name string
	// Seconds is the retention period to preview, if Kind is PreviewRetention. It has the same meaning as in
	// chat.SetRetention.
	Seconds int64
	// Deleted makes a PreviewAccount refer to the most recent deleted account with this name that has not been erased
	// yet.
	Deleted bool
	// DateMs is the current Unix time, which PreviewRetention needs for chat.Preview.Imported. If it is 0, imported
	// messages may not be counted.
	DateMs int64
	// Pins asks a PreviewRetention to also count the pinned messages that would be erased.
	Pins bool
}

// PreviewKind identifies the command that a PreviewErasure previews.
type PreviewKind uint8

// The kinds of previews.
const (
	PreviewRetention PreviewKind = iota + 1 // previews setting a retention period (chat.SetRetention)
	PreviewRoom                             // previews deleting a room (chat.DeleteRoom)
	PreviewAccount                          // previews erasing an account (chat.EraseUser)
)

// IsValid reports whether k is a valid PreviewKind.
func (k PreviewKind) IsValid() bool { return PreviewRetention <= k && k <= PreviewAccount }

func (PreviewErasure) price(m *Machine) (messages, bytes int) { return m.cfg.Limits.ExpiryProbes, 0 }

func (q PreviewErasure) answer(m *Machine, a asking) {
	if m.requireAdmin(a) {
		q.startPreview(m, a)
	}
}

// PreviewForOperator is a PreviewErasure on behalf of an operator. Only the shell sends this query.
type PreviewForOperator struct{ PreviewErasure }

func (PreviewForOperator) fromShell() {}

func (q PreviewForOperator) answer(m *Machine, a asking) { q.startPreview(m, a) }

func (q PreviewErasure) startPreview(m *Machine, a asking) {
	var (
		p     chat.Preview
		aging []chat.RetentionCandidate
		code  = chat.Code(session.Misuse)
	)
	switch q.Kind {
	case PreviewRetention:
		now := m.clusterNow(m.now)
		p, aging, code = m.chat.Erasure().PreviewRetention(chat.ParseWhere(q.Name), q.Seconds, now)
		aging = m.chat.Erasure().AddImportCandidates(aging, now, cmp.Or(m.chat.Erasure().ImportsDateMs(now), q.DateMs))
	case PreviewRoom:
		p, code = m.chat.Erasure().PreviewRoom(chat.ParseWhere(q.Name))
	case PreviewAccount:
		p, code = m.chat.Erasure().PreviewAccount(a.uid, q.Name, q.Deleted)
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
	continuePreview(m, f, survey{unsearched: aging}, a.out)
}

// previewFetched continues an erasure preview with the database rows that its search for expired messages requested.
func previewFetched(m *Machine, f fetch, v view, out *Output) {
	continuePreview(m, f, f.survey.withResults(m, v), out)
}

// continuePreview issues the next read of an erasure preview's search for expired messages. When the search is
// finished, it moves on to counting the pinned messages among them.
func continuePreview(m *Machine, f fetch, v survey, out *Output) {
	if ranges := v.nextRanges(m.chat, m.cfg.Limits.ExpiryProbes); len(ranges) > 0 {
		f.step = readsAges
		f.survey = &v
		m.shares.chargeRead(m, f.place, time.Duration(len(ranges))*costOfMessage)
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

// pinCount is the state of an erasure preview's search for pinned messages among the expired ones. Its slices are never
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
	expiries := slices.Clone(v.expiries)
	if byDate {
		expiries = append(expiries, v.importedExpiries...)
	}
	slices.SortFunc(expiries, func(a, b chat.Expiry) int {
		return cmp.Or(cmp.Compare(a.Conversation, b.Conversation), cmp.Compare(b.Through, a.Through))
	})
	for _, e := range slices.CompactFunc(expiries, func(a, b chat.Expiry) bool {
		return a.Conversation == b.Conversation
	}) {
		r := chat.PinList(chat.Summary{ID: e.Conversation, First: 1})
		r.To = int64(e.Through)
		ranges = append(ranges, r)
	}
	return ranges
}

// pinsFetched records the pinned messages that were read for an erasure preview, and continues counting.
func pinsFetched(m *Machine, f fetch, v view, out *Output) {
	pins := pinCount{f.pins.remaining, slices.Clip(f.pins.found)}
	for i, asked := range v.ranges {
		for _, r := range v.currentOf(i) {
			seq, _ := chat.DecodeListRow(r)
			pins.found = append(pins.found, pinnedMessage{chat.ConversationID(asked.Eq), seq})
		}
	}
	countPins(m, f, pins, out)
}

// countPins reads the next ranges of pins, or responds to the preview if none remain.
func countPins(m *Machine, f fetch, pins pinCount, out *Output) {
	if n := min(len(pins.remaining), m.cfg.Limits.ExpiryProbes); n > 0 {
		f.step = readsPins
		f.pins = &pinCount{pins.remaining[n:], pins.found}
		m.shares.chargeRead(m, f.place, time.Duration(n)*costOfMessage)
		m.fetch(f, pins.remaining[:n:n], out)
		return
	}
	p := *f.reply.Preview
	for _, pin := range pins.found {
		// Skip pins of messages that are already erased, whose rows remain until the sweep deletes them.
		if pin.seq > m.chat.Erasure().ErasedThrough(pin.conversation) {
			p.Pins++
		}
	}
	m.chat.Erasure().CountExpiriesWithImports(&p, f.survey.expiries, f.survey.importedExpiries)
	m.done(&f)
	m.respondNow(asking{call: f.call, out: out}, Reply{Preview: &p})
}
