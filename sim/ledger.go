package sim

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// ledger is what the committed log has decided. It has its own idea of sessions and of how long they are kept, and forgets
// nothing: so it can tell whether a replica that says "forgotten" is right. What a command comes to it asks a chat.State that
// no fault reaches; the checker "accounts" and the judge look at that.
type ledger struct {
	chat      *chat.State
	outcome   chat.Outcome // reused
	devices   map[session.DeviceID]*deviceRecord
	all       []*deviceRecord // in the order of their first contact
	passwords map[chat.UID][]password
	threads   map[chat.ConversationID][]uint64 // the entries that made the messages
	bodies    map[uint64]string                // of messages, by entry
	rights    rights
}

// What docs/chat.md promises, in cluster time. The numbers are not taken from core, where they could be wrong.
const (
	day         = 24 * time.Hour
	answersKept = 7 * day
	devicesKept = 90 * day
)

// deviceRecord is a device whose first contact is in the log.
type deviceRecord struct {
	id        session.DeviceID
	token     session.Token
	uid       chat.UID   // 0: its first contact was refused
	decisions []decision // of its numbers, from 1 on
	through   uint64     // it has confirmed the answers up to here

	login, used, closed raft.Index // the entries of its last login, its last command and its end; 0: none
}

// decision is what became of a number.
type decision struct {
	at          raft.Index
	fingerprint uint64
	code        chat.Code
}

func newLedger(settings chat.Settings) ledger {
	return ledger{chat: chat.New(settings), devices: map[session.DeviceID]*deviceRecord{}, passwords: map[chat.UID][]password{},
		threads: map[chat.ConversationID][]uint64{}, bodies: map[uint64]string{}, rights: rights{admins: map[chat.UID]bool{}}}
}

// decided gives what became of a number, or nil. The device may be nil, too.
func (d *deviceRecord) decided(dseq uint64) *decision {
	if d == nil || dseq == 0 || dseq > uint64(len(d.decisions)) {
		return nil
	}
	return &d.decisions[dseq-1]
}

// openAt says that the device is open when the log is applied up to an entry.
func (d *deviceRecord) openAt(i raft.Index) bool {
	return d != nil && d.decisions[0].at <= i && (d.closed == 0 || d.closed > i)
}

// open lists the open devices of an account; of all accounts if that is 0.
func (l *ledger) open(uid chat.UID) (list []*deviceRecord) {
	for _, d := range l.all {
		if d.closed == 0 && (uid == 0 || d.uid == uid) {
			list = append(list, d)
		}
	}
	return list
}

// between is the cluster time from one committed entry to another.
func (k *checks) between(from, to raft.Index) time.Duration {
	return time.Duration(k.ghost[to-1].Time - k.ghost[from-1].Time)
}

// expired says that the tombstone of a device is gone when the log is applied up to an entry.
func (k *checks) expired(d *deviceRecord, at raft.Index) bool {
	return d.closed != 0 && d.closed < at && k.between(d.closed, at) > answersKept
}

// decide enters an entry that was just committed into the ledger.
func (k *checks) decide(e *raft.Entry) {
	if e.Index > 1 && k.between(e.Index-1, e.Index) < 0 {
		k.fail(ofOrder, "cluster time goes back by %v with entry %d", k.between(e.Index, e.Index-1), e.Index)
	}
	if e.Kind == raft.Configuration {
		k.ledger.chat.ApplyInternal(chat.Stamp{Index: uint64(e.Index), Time: int64(e.Time), Level: e.Data[0]}, chat.Raise{Level: e.Data[0]}, &k.ledger.outcome)
	}
	req, ok := k.request(e.Index)
	if !ok {
		return
	}
	l, at := &k.ledger, chat.Stamp{Index: uint64(e.Index), Time: int64(e.Time), Date: birthday, Level: req.Level}
	l.outcome.Reset()
	if !req.Numbered {
		l.chat.ApplyInternal(at, req.Command, &l.outcome)
		k.reported(e, req.Command)
		k.operatorEntry(e, req.Command)
		k.followRooms(e.Index, 0, req.Command)
	} else if d := l.executes(&req); d != nil {
		evidence, _ := replica.EvidenceOf(e.Data) // replicas stop at what cannot be read
		l.chat.Apply(at, chat.DeviceID(d.id), req.Command, evidence, &l.outcome)
		l.record(d, &req, e.Index)
		k.executed(e, &req)
		k.authorized(d, &req, e.Index)
		k.permitted(e, d, &req, evidence.Invite)
		k.followRooms(e.Index, d.uid, req.Command)
	}
	for _, id := range l.outcome.Closed {
		d := l.devices[session.DeviceID(id)]
		k.closing(d, req.Command, e.Index)
		d.closed = e.Index
	}
}

// executes gives the device whose next number a request has, or nil if the request is not to run.
func (l *ledger) executes(req *replica.Request) *deviceRecord {
	d := l.devices[req.Device]
	if d == nil && req.DSeq == 1 && enters(req.Command) {
		d = &deviceRecord{id: req.Device}
		switch c := req.Command.(type) {
		case chat.Signup:
			d.token = session.Token(c.Token)
		case chat.Login:
			d.token = session.Token(c.Token)
		}
		l.devices[d.id], l.all = d, append(l.all, d)
	}
	if d == nil || d.closed != 0 || req.DSeq != uint64(len(d.decisions))+1 || req.DSeq > max(d.through, req.Through)+session.MaxAhead {
		return nil
	}
	return d
}

// record keeps the outcome of a command that has run.
func (l *ledger) record(d *deviceRecord, req *replica.Request, at raft.Index) {
	result := &l.outcome.Result
	d.decisions = append(d.decisions, decision{at, req.Fingerprint, result.Code})
	d.through = max(d.through, min(req.Through, req.DSeq-1))
	if result.Code != chat.OK {
		if req.DSeq == 1 {
			d.closed = at
		}
		return
	}
	d.used = at
	if enters(req.Command) {
		d.uid, d.login = result.UID, at
	}
	if m := l.outcome.Message; m != nil {
		l.threads[m.Conversation] = append(l.threads[m.Conversation], m.Index)
		l.bodies[m.Index] = m.Body
	}
}
