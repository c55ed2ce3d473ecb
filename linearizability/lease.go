package linearizability

import (
	"fmt"
	"slices"
	"sort"
	"time"
)

// The model has no clock, so it lets a lease expire where the log records it, or else at any time. If a history states
// the lease duration (Meta.LeaseMs), the checks in this file also verify that no lease expired early. They count only
// renewals that definitely happened, so an unknown outcome never causes a false alarm.

// clockErrorPercent is how much shorter a lease or retention period may appear on the recorder's clock, to allow for a
// leader whose clock runs fast.
const clockErrorPercent = 10

// logTime is the cluster time of the log entries from position pos onwards.
type logTime struct{ pos, ms uint64 }

// renewal is a lease renewal at a log position, caused either by a command or by a log entry that reports the device as
// attached.
type renewal struct {
	pos, epoch uint64
	device     int32
	by         *operation // the command, or nil for a log entry
}

// checkLeases reports a lease that expired too early. certified is true if the log positions have been verified.
func (ev *evidence) checkLeases(h *History, certified bool, r *Report) {
	if ev.meta.LeaseMs == 0 {
		return
	}
	if certified && len(ev.expires) > 0 {
		ev.checkEarlyExpiry(h, r)
	}
	if ev.meta.Clock == ClockMono && !ev.mayBe(LoginMulti) {
		ev.checkEarlySignIn(h, r)
	}
}

// renews reports whether the operation definitely acquired or renewed its device's lease on the account. Some rejected
// sends also do.
func (o *operation) renews() bool {
	if o.op == opSend && (o.code() == codeNoSuchUser || o.code() == "E_QUEUE_FULL") {
		return true
	}
	endsSession := o.op == opLogout || o.op == opDelete
	return o.ok() && !o.isRead() && !endsSession && !o.unsubscribes()
}

// checkEarlyExpiry checks that a full lease duration of cluster time passed between each logged expiry and the lease's
// last renewal.
func (ev *evidence) checkEarlyExpiry(h *History, r *Report) {
	for i, last := range ev.lastRenewals() {
		end := ev.expires[i]
		since := ev.timeAt(last.pos)
		if last.pos == 0 || end.ms == 0 || end.ms >= since+ev.meta.LeaseMs {
			continue
		}
		dev := ev.devices[end.device]
		text := fmt.Sprintf("the lease of %s ended %v after it was renewed, but a lease lasts %v",
			shortened(dev), millis(end.ms)-millis(since), millis(ev.meta.LeaseMs))
		illegal(r, RuleLease, end.pos, ids(last.by), "%s", text)
		core := &Core{Rule: RuleLease, Of: ev.calls}
		core.say("actual", "%s loses its lease (log index %d, cluster time %v; history line %d)",
			shortened(dev), end.pos, millis(end.ms), entryLine(h, end.pos, dev))
		op := CoreOp{Line: entryLine(h, last.pos, dev), Text: shortened(dev) + " is attached to a server"}
		if last.by != nil {
			op = ev.coreOp(last.by, linesOf(h))
			core.Ops = []CoreOp{op}
		}
		core.say("conflict", "%s (log index %d, cluster time %v; history line %d)",
			op.Text, last.pos, millis(since), op.Line)
		core.say("problem", "%s", text)
		r.Core = core
		return
	}
}

// lastRenewals returns the last renewal before each element of ev.expires, or the zero value if there is none. A log
// entry does not renew a lease that is not held. Counting it is harmless, because a later command must then have
// acquired the lease that expires.
func (ev *evidence) lastRenewals() []renewal {
	ends := make([][]int, len(ev.devices)) // indexes into ev.expires, by device
	for i, e := range ev.expires {
		ends[e.device] = append(ends[e.device], i)
	}
	last := make([]renewal, len(ev.expires))
	note := func(n renewal) {
		list := ends[n.device]
		i := sort.Search(len(list), func(i int) bool { return ev.expires[list[i]].pos > n.pos })
		if i < len(list) && n.pos > last[list[i]].pos {
			last[list[i]] = n
		}
	}
	logins := map[int32][]*operation{} // sign-ins that may have succeeded, by device
	for _, o := range ev.ops {
		if o.renews() {
			note(renewal{pos: o.pos(), device: o.device, by: o})
		}
		if o.op == opLogin && o.code() == "" {
			logins[o.device] = append(logins[o.device], o)
		}
	}
	for _, n := range ev.renewals {
		outdates := func(o *operation) bool { return o.unknown() || (o.pos() < n.pos && o.ans.Epoch > n.epoch) }
		if !slices.ContainsFunc(logins[n.device], outdates) {
			note(n)
		}
	}
	return last
}

// timeAt returns the earliest cluster time that the log entry at pos can have.
func (r *record) timeAt(pos uint64) uint64 {
	if i := sort.Search(len(r.times), func(i int) bool { return r.times[i].pos > pos }); i > 0 {
		return r.times[i-1].ms
	}
	return 0
}

// checkEarlySignIn uses the recorder's clock to check that a sign-in without Takeover succeeded only after the previous
// device's lease had expired. Epochs identify the previous device, so no log positions are needed.
func (ev *evidence) checkEarlySignIn(h *History, r *Report) {
	index := newLeaseIndex(ev)
	lease := millis(ev.meta.LeaseMs)
	shortest := lease / 100 * (100 - clockErrorPercent)
	for _, login := range ev.ops {
		if login.op != opLogin || !login.ok() || login.Takeover {
			continue
		}
		last := index.renewalBefore(login)
		if last == nil {
			continue
		}
		if waited := time.Duration(login.ret - last.call); waited < shortest {
			illegal(r, RuleLease, login.pos(), ids(login, last),
				"%s succeeded without taking over, within %v of %s, but a lease lasts %v",
				login.name(), waited, last.name(), lease)
			r.Core = ev.named(h, r)
			return
		}
	}
}

// leaseIndex indexes the operations that acquire, renew and end leases.
type leaseIndex struct {
	holders  map[[2]uint64]*operation // the sign-up or sign-in that started an epoch, by uid and epoch
	commands [][]*operation           // by device
	closings map[int32][]*operation   // commands that may have closed an account's devices, by name key
}

func newLeaseIndex(ev *evidence) leaseIndex {
	x := leaseIndex{
		holders:  map[[2]uint64]*operation{},
		commands: make([][]*operation, len(ev.devices)),
		closings: map[int32][]*operation{},
	}
	noDeparture := func(o *operation) bool { return !o.isKind(AdminOffboard) }
	for _, o := range ev.ops {
		x.commands[o.device] = append(x.commands[o.device], o)
		if (o.op == opSignup || o.op == opLogin) && o.ok() {
			x.holders[[2]uint64{o.ans.UID, epochOf(o)}] = o
		}
		if (o.closesNamed() || o.endsDevices()) && o.code() == "" {
			x.closings[o.key] = append(x.closings[o.key], o)
		}
		if o.createsBot() { // any offboarding may revoke the bot's token
			departures := slices.DeleteFunc(slices.Clone(ev.ops), noDeparture)
			x.closings[o.key] = append(x.closings[o.key], departures...)
		}
	}
	return x
}

// renewalBefore returns the last renewal of the lease that a sign-in had to wait for, or nil if the sign-in may not
// have had to wait.
func (x leaseIndex) renewalBefore(login *operation) *operation {
	holder := x.holders[[2]uint64{login.ans.UID, login.ans.Epoch - 1}]
	if holder == nil || holder.device == login.device {
		return nil
	}
	mayBeBetween := func(o *operation) bool { return !before(o, holder) && !before(login, o) }
	if slices.ContainsFunc(x.closings[login.key], mayBeBetween) {
		return nil
	}
	return lastRenewalBy(holder, x.commands[holder.device], login)
}

// lastRenewalBy returns the last of a device's commands that renewed its lease before another device's sign-in,
// starting from the command that opened the device. It returns nil if the device may have signed out by then.
func lastRenewalBy(opened *operation, commands []*operation, login *operation) *operation {
	last := opened
	for _, o := range commands {
		switch {
		case o.op == opLogout && o.code() == "" && !before(login, o):
			return nil
		case o.renews() && before(o, login) && o.call > last.call:
			last = o
		}
	}
	return last
}

// entryLine returns the line number of the device's log entry at pos in the history file, or 0.
func entryLine(h *History, pos uint64, dev string) int {
	for line, e := range h.lines() {
		if e.E == Entry && e.Pos == pos && e.Dev == dev {
			return line
		}
	}
	return 0
}

func millis(ms uint64) time.Duration { return time.Duration(ms) * time.Millisecond }
