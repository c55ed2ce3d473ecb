package check

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatmodel"
	"parley/sim/plan"
)

// Ledger is what the committed log has decided. It has its own idea of sessions and of how long they are kept, and
// forgets nothing: so it can tell whether a replica that says "forgotten" is right. Each command runs on a chat.State
// that no fault reaches, and on the model, which compares the two.
type Ledger struct {
	Chat      *chat.State
	Model     *chatmodel.Model
	outcome   chat.Outcome // reused
	Devices   map[session.DeviceID]*Device
	All       []*Device         // in the order of their first contact
	Settings  map[string]string // those that were set
	Executed  []Executed        // in the order of the log
	replaced  []Replacement
	passwords map[chat.UID][]Password
	operated  []operatedRecord
	watched   [plan.MaxMachines + 1]watched
	flushed   flushedRows
}

// What docs/reference/protocol.md promises, in cluster time. The numbers are not taken from core, where
// they could be wrong.
const (
	Day         = 24 * time.Hour
	AnswersKept = 7 * Day
	devicesKept = 90 * Day
)

// Device is a device whose first contact is in the log.
type Device struct {
	ID        session.DeviceID
	Token     session.Token
	UID       chat.UID   // 0: its first contact was refused
	Decisions []Decision // of its numbers, from 1 on
	through   uint64     // it has confirmed the answers up to here

	used, Closed raft.Index // the entries of its last command and of its end; 0: none
}

// Decision is what became of a number.
type Decision struct {
	At          raft.Index
	Fingerprint uint64
	Code        chat.Code
}

func newLedger(k *Checks) Ledger {
	settings := k.w.Plan().Settings()
	sizes := k.w.Plan().Knobs.Sizes
	model := chatmodel.New(settings, sizes, modelObserver{k})
	model.NoLegacy = NoLegacy(k.w.Plan())
	return Ledger{Chat: chat.NewSized(settings, sizes), Model: model,
		Devices:  map[session.DeviceID]*Device{},
		Settings: map[string]string{}, passwords: map[chat.UID][]Password{}}
}

// Decided gives what became of a number, or nil. The device may be nil, too.
func (d *Device) Decided(dseq uint64) *Decision {
	if d == nil || dseq == 0 || dseq > uint64(len(d.Decisions)) {
		return nil
	}
	return &d.Decisions[dseq-1]
}

// openAt says that the device is open when the log is applied up to an entry.
func (d *Device) openAt(i raft.Index) bool {
	return d != nil && d.Decisions[0].At <= i && (d.Closed == 0 || d.Closed > i)
}

// Open lists the open devices of an account; of all accounts if that is 0.
func (l *Ledger) Open(uid chat.UID) (list []*Device) {
	for _, d := range l.All {
		if d.Closed == 0 && (uid == 0 || d.UID == uid) {
			list = append(list, d)
		}
	}
	return list
}

// between is the cluster time from one committed entry to another.
func (k *Checks) between(from, to raft.Index) time.Duration {
	return time.Duration(k.Log[to-1].Time - k.Log[from-1].Time)
}

// expired says that the tombstone of a device is gone when the log is applied up to an entry.
func (k *Checks) expired(d *Device, at raft.Index) bool {
	return d.Closed != 0 && d.Closed < at && k.between(d.Closed, at) > AnswersKept
}

// decide enters an entry that was just committed into the ledger.
func (k *Checks) decide(e *raft.Entry) {
	if e.Index > 1 && k.between(e.Index-1, e.Index) < 0 {
		k.fail(ofOrder, "cluster time goes back by %v with entry %d", k.between(e.Index, e.Index-1), e.Index)
	}
	l := &k.Ledger
	l.outcome.Reset()
	if e.Kind == raft.Configuration {
		k.run(&chatmodel.Entry{Stamp: stampOf(e), Command: chat.Raise{Level: e.Data[0]}})
	}
	req, ok := k.RequestAt(e.Index)
	if !ok {
		return
	}
	if !req.Numbered {
		k.run(&chatmodel.Entry{Stamp: stampOf(e), Command: req.Command})
		k.operatorEntry(e, req.Command)
		l.keepOutcome(e.Index, &req)
		k.applied(Applied{Entry: e, Command: req.Command, Outcome: &l.outcome})
	} else if d := l.executes(&req); d != nil {
		evidence, _ := replica.EvidenceOf(e.Data) // replicas stop at what cannot be read
		k.run(&chatmodel.Entry{Stamp: stampOf(e), Command: req.Command, Numbered: true, Device: chat.DeviceID(d.ID),
			Evidence: evidence})
		l.record(d, &req, e.Index)
		k.executed(e, &req)
		k.authorized(d, &req, e.Index)
		l.keepOutcome(e.Index, &req)
		k.applied(Applied{Entry: e, Command: req.Command, Outcome: &l.outcome})
	}
	for _, id := range l.outcome.Closed {
		l.Devices[session.DeviceID(id)].Closed = e.Index
	}
}

func (k *Checks) run(e *chatmodel.Entry) {
	l := &k.Ledger
	if e.Numbered {
		l.Chat.Apply(e.Stamp, e.Device, e.Command, e.Evidence, &l.outcome)
	} else {
		l.Chat.ApplyInternal(e.Stamp, e.Command, &l.outcome)
	}
	e.Term = uint64(k.Log[e.Index-1].Term)
	e.Show = l.Chat.Activity
	k.Looked(ofAccounts)
	if !k.found.Failed() { // after a difference the model may lack a device or an account
		l.Model.Apply(e, &l.outcome)
	}
}

// executes gives the device whose next number a request has, or nil if the request is not to run.
func (l *Ledger) executes(req *replica.Request) *Device {
	d := l.Devices[req.Device]
	if d == nil && req.DSeq == 1 && IsLogin(req.Command) {
		d = &Device{ID: req.Device}
		switch c := req.Command.(type) {
		case chat.Signup:
			d.Token = session.Token(c.Token)
		case chat.Login:
			d.Token = session.Token(c.Token)
		case chat.SignIn:
			d.Token = session.Token(c.Token)
		case chat.UseReset:
			d.Token = session.Token(c.Token)
		}
		l.Devices[d.ID] = d
		l.All = append(l.All, d)
	}
	if d == nil || d.Closed != 0 || req.DSeq != uint64(len(d.Decisions))+1 ||
		req.DSeq > max(d.through, req.Through)+session.MaxAhead {
		return nil
	}
	return d
}

// record keeps the outcome of a command that has run.
func (l *Ledger) record(d *Device, req *replica.Request, at raft.Index) {
	result := &l.outcome.Result
	d.Decisions = append(d.Decisions, Decision{at, req.Fingerprint, result.Code})
	d.through = max(d.through, min(req.Through, req.DSeq-1))
	if result.Code != chat.OK {
		if req.DSeq == 1 {
			d.Closed = at
		}
		return
	}
	d.used = at
	if IsLogin(req.Command) {
		d.UID = result.UID
	}
	if _, reset := req.Command.(chat.UseReset); IsLogin(req.Command) && !reset && l.Chat.Settings().MultiLogin &&
		len(l.outcome.Closed) > 0 {
		l.replaced = append(l.replaced, Replacement{New: d.ID, Old: session.DeviceID(l.outcome.Closed[0])})
	}
}

// Replacement is a takeover at the limit of devices.
type Replacement struct{ New, Old session.DeviceID }

// TakeReplacements returns the replacements since the last call. No answer names the old device, so only the log can
// tell the judge.
func (l *Ledger) TakeReplacements() (list []Replacement) {
	list = l.replaced
	l.replaced = nil
	return list
}

// RequestAt gives what the committed log has at an index.
func (k *Checks) RequestAt(i raft.Index) (replica.Request, bool) {
	if i == 0 || int(i) > len(k.Log) || k.Log[i-1].Kind != raft.Command {
		return replica.Request{}, false
	}
	req, err := replica.DecodeRequest(k.Log[i-1].Data)
	return req, err == nil
}

func (k *Checks) leaseEnded(n *replica.Note) {
	for _, d := range k.LeasesEnded[n.Index] {
		if d == n.Device {
			return
		}
	}
	k.LeasesEnded[n.Index] = append(k.LeasesEnded[n.Index], n.Device)
}
