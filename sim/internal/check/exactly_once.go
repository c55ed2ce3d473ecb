package check

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// The checker "exactly-once": every answer to a number equals the first one and stands where the number
// stands in the log; and what a message says, which no two operations share, becomes one message.

const ofExactlyOnce = "exactly-once"

func exactlyOnceChecker() Checker {
	return Checker{
		Name:   ofExactlyOnce,
		Demand: "a command is applied at most once, and every retry gets the same response",
		Begin: func(k *Checks) Hooks {
			return Hooks{Writing: k.written}
		},
	}
}

type onceCheck struct {
	answers  map[numbered]answer // the first to each command
	messages map[string]int64    // ids of messages, by what they say
	table    *row.Table          // of messages
}

func newOnceCheck() onceCheck {
	return onceCheck{answers: map[numbered]answer{}, messages: map[string]int64{}, table: tableCalled("message")}
}

func tableCalled(name string) *row.Table {
	for _, t := range chat.Tables() {
		if t.Name == name {
			return t
		}
	}
	panic("sim: there is no table " + name)
}

type numbered struct {
	dev  session.DeviceID
	dseq uint64
}

type answer struct {
	code string
	pos  replica.Pos
}

// written looks at a row that a replica is about to store.
func (k *Checks) written(s *view.Server, r row.Row) {
	if r.Table != k.once.table {
		return
	}
	k.Looked(ofExactlyOnce)
	id, body := r.Values[0].Int, r.Values[6].Str
	if id&1 == 1 || body == "" || body == chat.ReplacedBody || r.Values[3].Int == 0 { // a notice, taken back, edited, or the servers' own
		return
	}
	m := k.Ledger.Model
	msg := m.MessageOf(uint64(id >> 16))
	if msg != nil && (m.Relayed(msg) || m.ScheduledTwice(msg)) { // see the checkers "imports" and "programs"
		return
	}
	if msg != nil && msg.MayRepeat(k.w.Fork()) {
		return
	}
	if first, ok := k.once.messages[body]; ok && first != id {
		k.fail(ofExactlyOnce, "n%d stored %q twice, in entry %d and earlier in entry %d", s.ID, body, id>>16, first>>16)
	}
	k.once.messages[body] = id
}

// OutcomeHeard demands that every answer to a number equals the first one.
func (k *Checks) OutcomeHeard(dev session.DeviceID, dseq uint64, r *replica.Reply) {
	if r.Class == session.NotApplied {
		return
	}
	got := answer{r.Code, r.Pos}
	if r.Code == string(session.SeqReused) {
		return // the number belongs to another command, whose answer this carries
	}
	k.Looked(ofExactlyOnce)
	first, ok := k.once.answers[numbered{dev, dseq}]
	if ok && first != got {
		k.fail(ofExactlyOnce,
			"command %d of device %s got two different responses: %q at entry %d, then %q at entry %d",
			dseq, describe.Device(dev), first.code, first.pos.Index, got.code, got.pos.Index)
	}
	if !ok {
		k.once.answers[numbered{dev, dseq}] = got
		k.placed(dev, dseq, r)
	}
}

// placed: an answer stands where its command stands in the committed log.
func (k *Checks) placed(dev session.DeviceID, dseq uint64, r *replica.Reply) {
	if r.Code == string(session.Window) || r.Code == string(session.NoSession) {
		return // of a number that is not in the log, or not any more
	}
	req, ok := k.RequestAt(r.Pos.Index)
	if !ok || !req.Numbered || req.Device != dev || req.DSeq != dseq {
		k.fail(ofExactlyOnce,
			"command %d of device %s got the response %q at entry %d, but that entry is command %d of device %s",
			dseq, describe.Device(dev), r.Code, r.Pos.Index, req.DSeq, describe.Device(req.Device))
	}
}
