package linearizability

import (
	"fmt"
	"slices"
	"sort"
	"time"
)

// The specification has no clock: there a lease ends where the log says so, or at any time. If a history says how long
// leases last (Meta.LeaseMs), the checks here demand that none ended sooner. They count only renewals that surely
// happened, so an unknown outcome never accuses a server.

// clockErrorPercent is by how much a lease or a retention may be too short on the recorder's clock: a leader's clock
// may run fast.
const clockErrorPercent = 10

// A logTime is the cluster time of the log from a position on.
type logTime struct{ pos, ms uint64 }

// A renewal of a lease at a position: by a command, or by an entry that says that the device is attached.
type renewal struct {
	pos, epoch uint64
	device     int32
	by         *operation // nil for an entry
}

// checkLeases looks for a lease that ended too soon. certified says that the positions can be trusted.
func (ev *evidence) checkLeases(h *History, certified bool, r *Report) {
	if ev.meta.LeaseMs == 0 {
		return
	}
	if certified && len(ev.expires) > 0 {
		ev.earlyExpiry(h, r)
	}
	if ev.meta.Clock == ClockMono && !ev.mayBe(LoginMulti) {
		ev.earlyLogin(h, r)
	}
}

// renews says that an operation surely took or renewed its device's lease, as even a refused send does.
func (o *operation) renews() bool {
	if o.op == opSend && (o.code() == codeNoSuchUser || o.code() == "E_QUEUE_FULL") {
		return true
	}
	endsSession := o.op == opLogout || o.op == opDelete
	return o.ok() && !o.isRead() && !endsSession && !o.unsubscribes()
}

// earlyExpiry demands a whole lease of cluster time between the end of a lease in the log and its last renewal.
func (ev *evidence) earlyExpiry(h *History, r *Report) {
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
		core.say(fmt.Sprintf("line %d", entryLine(h, end.pos, dev)),
			"%s loses its lease, at position %d, cluster time %v",
			shortened(dev), end.pos, millis(end.ms))
		op := CoreOp{Line: entryLine(h, last.pos, dev), Text: shortened(dev) + " is attached to a server"}
		if last.by != nil {
			op = ev.coreOp(last.by, linesOf(h))
			core.Ops = []CoreOp{op}
		}
		core.say("but", "line %d: %s, at position %d, cluster time %v", op.Line, op.Text, last.pos, millis(since))
		core.say("so", "%s", text)
		r.Core = core
		return
	}
}

// lastRenewals finds for each of ev.expires the last renewal before it, or none. An entry renews no lease that is free,
// but then a later command must have taken the one that ends.
func (ev *evidence) lastRenewals() []renewal {
	ends := make([][]int, len(ev.devices)) // places in ev.expires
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
	logins := map[int32][]*operation{} // that may have succeeded, by device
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

// timeAt is the least cluster time that the entry at a position can have.
func (r *record) timeAt(pos uint64) uint64 {
	if i := sort.Search(len(r.times), func(i int) bool { return r.times[i].pos > pos }); i > 0 {
		return r.times[i-1].ms
	}
	return 0
}

// earlyLogin demands, by the recorder's clock, that a login which does not take over waits for the lease of the device
// before it. The epochs say which device that is, so no position is needed.
func (ev *evidence) earlyLogin(h *History, r *Report) {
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

// A leaseIndex finds the operations that begin, renew and end leases.
type leaseIndex struct {
	holders  map[[2]uint64]*operation // by uid and epoch: the signup or login that began it
	commands [][]*operation           // by device
	closings map[int32][]*operation   // by key: how administrators may have closed the account's devices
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
		if o.createsBot() { // any departure may revoke its token
			departures := slices.DeleteFunc(slices.Clone(ev.ops), noDeparture)
			x.closings[o.key] = append(x.closings[o.key], departures...)
		}
	}
	return x
}

// renewalBefore is the last renewal of the lease that a login had to wait for. It is nil if there may have been none.
func (x leaseIndex) renewalBefore(login *operation) *operation {
	holder := x.holders[[2]uint64{login.ans.UID, login.ans.Epoch - 1}]
	if holder == nil || holder.device == login.device {
		return nil
	}
	mayBeBetween := func(o *operation) bool { return !before(o, holder) && !before(login, o) }
	if slices.ContainsFunc(x.closings[login.key], mayBeBetween) {
		return nil
	}
	return lastUse(holder, x.commands[holder.device], login)
}

// lastUse is the last of a device's commands, from the one that opened it on, that renewed its lease before another
// device's login. It is nil if the device may have logged out by then.
func lastUse(opened *operation, commands []*operation, login *operation) *operation {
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

// entryLine is the line of the file that has a device's entry at a position.
func entryLine(h *History, pos uint64, dev string) int {
	for line, e := range h.lines() {
		if e.E == Entry && e.Pos == pos && e.Dev == dev {
			return line
		}
	}
	return 0
}

func millis(ms uint64) time.Duration { return time.Duration(ms) * time.Millisecond }
