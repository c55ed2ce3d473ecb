package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// ImportMessages applies a batch of imported messages in order. Only the shell sends this query, on behalf of an
// operator. It is idempotent. If a message is rejected, the result identifies it, and the messages before it have been
// applied. E_RETRY then means that the message is not the next one in its conversation.
type ImportMessages struct{ List []chat.ImportMessage }

// These are the maximum number of messages and the recommended number of bytes in one ImportMessages. Interactive
// messages have to wait while a batch is written.
const (
	MaxImportMessages = 512
	MaxImportBytes    = 256 << 10
)

func (ImportMessages) fromShell()                           {}
func (ImportMessages) price(*Machine) (messages, bytes int) { return 0, 0 }

func (q ImportMessages) answer(m *Machine, a asking) {
	if !m.relays.canAccept(m, a) {
		return
	}
	size := 0
	level := chat.FloorLevel
	for i := range q.List {
		size += q.List[i].Size()
		level = max(level, chat.LevelOf(q.List[i]))
	}
	switch list := notImported(m, q.List); {
	case level > m.chat.Level():
		m.levels.rejectBelowLevel(m, level, a.call, a.out)
	case len(q.List) > MaxImportMessages || size > chat.MaxCommand:
		m.rejectQuery(a.call, chat.TooLarge, a.out)
	case len(list) == 0:
		m.respondNow(a, Reply{})
	case m.chat.IsImportPaused():
		m.reply(a.call, Reply{Class: session.NotApplied, Code: string(Busy), Pos: m.pos(m.applied),
			AfterMs: time.Second.Milliseconds(),
			Why:     "the import will continue once the messages of an erased account have been deleted"}, a.out)
	default:
		m.relays.add(m, a.call, Relay{Messages: list})
	}
}

// notImported returns the suffix of list that starts with the first message that has not been applied.
func notImported(m *Machine, list []chat.ImportMessage) []chat.ImportMessage {
	for len(list) > 0 && m.chat.HasApplied(&list[0]) {
		list = list[1:]
	}
	return list
}

// importApplied responds to the callers whose last message was just applied, or whose next message was rejected.
func (rs *relays) importApplied(m *Machine, applied *chat.ImportMessage, out *Output) {
	result := m.outcome.Result
	rs.answer(m, out, func(w *relayWaiter) (r Reply, decided bool) {
		if w.Post != nil {
			return r, false
		}
		if w.Messages = notImported(m, w.Messages); len(w.Messages) == 0 {
			return Reply{Class: session.Applied, Pos: m.pos(m.applied)}, true
		}
		r.Pos = m.pos(m.applied)
		r.setResult(result)
		return r, importedRelayID(&w.Messages[0]) == importedRelayID(applied) && result.Code != chat.OK &&
			!m.chat.IsImportPaused()
	})
}
