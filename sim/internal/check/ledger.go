package check

import (
	"cmp"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/chatmodel"
	"parley/sim/plan"
)

// Ledger records the outcome of the committed log. It has its own implementation of sessions and their retention, and
// never forgets anything, so it can tell whether a replica is right to respond "forgotten". Each command runs on a
// fault-free chat.State and on the model, which compares the two.
type Ledger struct {
	Chat    *chat.State
	Model   *chatmodel.Model
	outcome chat.Outcome // buffer for the outcome of the current entry
	Devices map[session.DeviceID]*Device
	// DevicesInOrder lists every device, in the order of their first commands in the log.
	DevicesInOrder          []*Device
	Executed                []ExecutedCommand // in log order
	passwords               map[chat.UID][]Password
	appliedOperatorCommands []appliedOperatorCommand
	serverModels            [plan.MaxMachines + 1]modelServer
	flushed                 flushedRows
}

// The retention periods that docs/reference/protocol.md promises, in cluster time. They are not imported from core,
// where they could be wrong.
const (
	Day               = 24 * time.Hour
	ResponseRetention = 7 * Day
	deviceIdleLimit   = 90 * Day
)

// Device is a device whose first command is in the log.
type Device struct {
	ID    session.DeviceID
	Token session.Token
	UID   chat.UID // 0 if its first command was rejected
	// Outcomes holds the outcome of each of the device's commands, in the order of their sequence numbers, which start
	// at 1.
	Outcomes []CommandOutcome
	// confirmedThrough is the highest command sequence number up to which the device has confirmed receiving the
	// responses.
	confirmedThrough uint64

	// lastUsed is the log index of the device's last successful command. SignedOutAt is the log index at which it was
	// signed out, or 0 while it is signed in.
	lastUsed, SignedOutAt raft.Index
}

// CommandOutcome is the committed outcome of one of a device's numbered commands.
type CommandOutcome struct {
	At          raft.Index
	Fingerprint uint64
	Code        chat.Code
}

func newLedger(k *Checks) Ledger {
	settings := k.w.Plan().Settings()
	sizes := k.w.Plan().Knobs.Sizes
	model := chatmodel.New(settings, sizes, modelObserver{k})
	return Ledger{Chat: chat.NewSized(settings, sizes), Model: model,
		Devices:   map[session.DeviceID]*Device{},
		passwords: map[chat.UID][]Password{}}
}

// Decided returns the committed outcome of the device's command with the given sequence number, or nil if there is none
// yet. The receiver may be nil.
func (d *Device) Decided(dseq uint64) *CommandOutcome {
	if d == nil || dseq == 0 || dseq > uint64(len(d.Outcomes)) {
		return nil
	}
	return &d.Outcomes[dseq-1]
}

// isSignedInAt reports whether the device is signed in when the log is applied up to the entry i.
func (d *Device) isSignedInAt(i raft.Index) bool {
	return d != nil && d.Outcomes[0].At <= i && (d.SignedOutAt == 0 || d.SignedOutAt > i)
}

// SignedInDevices returns the signed-in devices of an account, or of all accounts if uid is 0.
func (l *Ledger) SignedInDevices(uid chat.UID) (list []*Device) {
	for _, d := range l.DevicesInOrder {
		if d.SignedOutAt == 0 && (uid == 0 || d.UID == uid) {
			list = append(list, d)
		}
	}
	return list
}

// clusterTimeBetween returns the cluster time from one committed entry to another.
func (k *Checks) clusterTimeBetween(from, to raft.Index) time.Duration {
	return time.Duration(k.Log[to-1].Time - k.Log[from-1].Time)
}

// tombstoneExpired reports whether a signed-out device's tombstone has expired when the log is applied up to the entry
// at.
func (k *Checks) tombstoneExpired(d *Device, at raft.Index) bool {
	return d.SignedOutAt != 0 && d.SignedOutAt < at && k.clusterTimeBetween(d.SignedOutAt, at) > ResponseRetention
}

// applyToLedger applies a newly committed entry to the ledger.
func (k *Checks) applyToLedger(e *raft.Entry) {
	if e.Index > 1 && k.clusterTimeBetween(e.Index-1, e.Index) < 0 {
		k.fail(ofOrder, "cluster time must not decrease, but went back by %v at entry %d",
			k.clusterTimeBetween(e.Index, e.Index-1), e.Index)
	}
	l := &k.Ledger
	l.outcome.Reset()
	req, ok := k.RequestAt(e.Index)
	if !ok {
		return
	}
	if !req.Numbered {
		k.runCommand(&chatmodel.Entry{Stamp: stampOf(e), Command: req.Command})
		k.recordOperatorEntry(e, req.Command)
		l.recordExecuted(e.Index, &req)
		k.applied(AppliedCommand{Entry: e, Command: req.Command, Outcome: &l.outcome})
	} else if d := l.executingDevice(&req); d != nil {
		evidence, _ := store.EvidenceOf(e.Data) // replicas halt on an entry that they cannot decode
		k.runCommand(&chatmodel.Entry{Stamp: stampOf(e), Command: req.Command, Numbered: true, Device: chat.DeviceID(d.ID),
			Evidence: evidence})
		l.recordOutcome(d, &req, e.Index)
		k.checkCommandHadAttempt(e, &req)
		k.checkAuthorization(d, &req, e.Index)
		l.recordExecuted(e.Index, &req)
		k.applied(AppliedCommand{Entry: e, Command: req.Command, Outcome: &l.outcome})
	}
	for _, id := range l.outcome.Closed {
		l.Devices[session.DeviceID(id)].SignedOutAt = e.Index
	}
}

func (k *Checks) runCommand(e *chatmodel.Entry) {
	l := &k.Ledger
	if e.Numbered {
		l.Chat.Apply(e.Stamp, e.Device, e.Command, e.Evidence, &l.outcome)
	} else {
		l.Chat.ApplyInternal(e.Stamp, e.Command, &l.outcome)
	}
	e.Term = uint64(k.Log[e.Index-1].Term)
	e.Show = l.Chat.Activity
	k.Looked(ofAccounts)
	k.countSuccess(e.Command, l.outcome.Result)
	// After a mismatch, the model may be missing a device or an account.
	if !k.reporter.Failed() {
		l.Model.Apply(e, &l.outcome)
	}
}

// countSuccess counts a command that has succeeded, and the command that it carries for an operator or bot.
func (k *Checks) countSuccess(cmd chat.Command, result chat.Result) {
	for cmd != nil && result.Code == chat.OK {
		k.Counts.Successes[chat.InfoOf(cmd).Kind]++
		by, _ := cmd.(chat.ByOperator)
		post, _ := cmd.(chat.Post)
		cmd = cmp.Or(by.Command, post.InnerCommand())
	}
}

// executingDevice returns the request's device if the request has that device's next command number, or nil if the
// request must not run. It creates the device for a first sign-in.
func (l *Ledger) executingDevice(req *store.Request) *Device {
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
		l.DevicesInOrder = append(l.DevicesInOrder, d)
	}
	if d == nil || d.SignedOutAt != 0 || req.DSeq != uint64(len(d.Outcomes))+1 ||
		req.DSeq > max(d.confirmedThrough, req.Through)+session.MaxAhead {
		return nil
	}
	return d
}

// recordOutcome stores the outcome of a device's command that has just run, and updates the device's state.
func (l *Ledger) recordOutcome(d *Device, req *store.Request, at raft.Index) {
	result := &l.outcome.Result
	d.Outcomes = append(d.Outcomes, CommandOutcome{at, req.Fingerprint, result.Code})
	d.confirmedThrough = max(d.confirmedThrough, min(req.Through, req.DSeq-1))
	if result.Code != chat.OK {
		if req.DSeq == 1 {
			d.SignedOutAt = at
		}
		return
	}
	d.lastUsed = at
	if IsLogin(req.Command) {
		d.UID = result.UID
	}
}

// RequestAt returns the request in the committed entry i. It returns false if that entry is not a committed command.
func (k *Checks) RequestAt(i raft.Index) (store.Request, bool) {
	if i == 0 || int(i) > len(k.Log) || k.Log[i-1].Kind != raft.Command {
		return store.Request{}, false
	}
	req, err := store.DecodeRequest(k.Log[i-1].Data)
	return req, err == nil
}
