package linearizability

import (
	"cmp"
	"slices"
	"strings"
)

// Under the login policy multi, a takeover at the device limit evicts the device that has been idle longest. That
// depends on times that histories don't record. The simulator names the evicted device in the call. For other
// recordings, the checker infers it from what the devices do afterwards. Exactly one device is evicted either way, so a
// wrong guess can't make an illegal history pass.

// replaces reports whether o is a sign-in that evicted the device To because the account was at its device limit.
func (o *operation) replaces() bool { return o.op == opLogin && o.text() != "" }

// mayReplace reports whether o is a successful takeover that does not name an evicted device.
func (o *operation) mayReplace() bool { return o.Takeover && o.ok() && !o.replaces() }

// mayBeAtLimit reports whether the account of a sign-in may have been at its device limit.
func (r *record) mayBeAtLimit(login *operation) bool {
	var opened uint64
	for _, o := range r.ops {
		switch {
		case o == login || o.code() != "" || before(login, o):
		case o.isKind(AdminSet) && strings.HasPrefix(o.userName(), "max-devices="):
			return true
		case (o.op == opSignup || o.op == opLogin) && o.key == login.key:
			opened++
		}
	}
	return r.meta.MaxDevices != 0 && opened >= r.meta.MaxDevices
}

// replace evicts one of the open devices for a takeover under the policy multi, and reports whether it did. Eviction
// requires feature level 8, so a rejection is trusted.
func (sp *spec) replace(s *state, st *step, open []int32) bool {
	if st.mayReplace() {
		s.close(sp.inferEvictedDevice(st, open))
		return true
	}
	i := slices.IndexFunc(open, func(dev int32) bool { return sp.devices[dev] == st.text() })
	if i >= 0 {
		s.close(open[i])
	}
	return i >= 0
}

// inferEvictedDevice chooses the device that a sign-in at the device limit has evicted, preferring those that are not
// used afterwards. Among those, it picks the first to be rejected, or else the first to become inactive.
func (sp *spec) inferEvictedDevice(st *step, open []int32) int32 {
	usedLater := func(u deviceUse) bool { return u.lastCall > st.ret || (st.at != 0 && u.pos >= st.at) }
	return slices.MinFunc(open, func(a, b int32) int {
		x, y := st.in.uses[sp.devices[a]], st.in.uses[sp.devices[b]]
		return cmp.Or(
			cmp.Compare(bit(usedLater(x)), bit(usedLater(y))),
			cmp.Compare(bit(x.endedByName), bit(y.endedByName)),
			compare(cmp.Or(x.firstRejected, forever), cmp.Or(y.firstRejected, forever)),
			compare(max(x.lastCall, x.feedEnd), max(y.lastCall, y.feedEnd)))
	})
}

// deviceUse summarises what the whole history shows about how long a device was open.
type deviceUse struct {
	lastCall      uint64 // start time of the last call that found the device open
	pos           uint64 // highest log position of such a call or of a push
	feedEnd       uint64 // when the device's last feed was closed
	firstRejected uint64 // when the device first got E_NO_SESSION, or 0
	endedByName   bool   // an AdminEndDevice names the device, which explains a rejection
}

// deviceUses returns the deviceUse of each device by name, or nil if no takeover needs them.
func (r *record) deviceUses() map[string]deviceUse {
	if !r.mayBe(LoginMulti) || !slices.ContainsFunc(r.ops, (*operation).mayReplace) {
		return nil
	}
	list := make([]deviceUse, len(r.devices))
	ended := map[string]bool{}
	for _, o := range r.ops {
		switch u := &list[o.device]; {
		case o.code() == codeNoSession:
			u.firstRejected = min(cmp.Or(u.firstRejected, forever), o.ret)
		case !o.unknown() && !o.outside():
			u.lastCall = max(u.lastCall, o.call)
			u.pos = max(u.pos, o.pos())
		}
		if o.ok() && o.adminKind() == AdminEndDevice {
			ended[o.text()] = true
		}
	}
	for _, f := range r.feeds {
		u := &list[f.device]
		u.pos = max(u.pos, f.last.Pos)
		u.feedEnd = max(u.feedEnd, f.closed)
	}
	uses := make(map[string]deviceUse, len(list))
	for i, name := range r.devices {
		list[i].endedByName = ended[name]
		uses[name] = list[i]
	}
	return uses
}

// endReplaced ends the session of the device that a takeover evicted, if there is one.
func (w *ledgerWriter) endReplaced(account int32, at uint64) {
	if len(w.active[account]) == 0 {
		return
	}
	open := w.sp.openDevices(w.l.s, account)
	for _, device := range w.active[account] {
		if !slices.ContainsFunc(open, func(dev int32) bool { return w.sp.devices[dev] == w.devices[device] }) {
			w.end(account, device, at)
		}
	}
}
