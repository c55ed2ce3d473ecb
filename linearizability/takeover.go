package linearizability

import (
	"cmp"
	"slices"
	"strings"
)

// Under multi, a takeover at the limit of devices ends the one that was idle longest. That depends on times that no
// history has. The simulator names the device in the call. For other recordings, the judge infers it from what the
// devices do afterwards. Either way exactly one device ends, so a wrong choice cannot make an illegal history pass.

// replaces says that o is a login which has closed the device To, because the account had too many.
func (o *operation) replaces() bool { return o.op == opLogin && o.text() != "" }

// mayReplace says that o is a takeover that succeeded and names no device.
func (o *operation) mayReplace() bool { return o.Takeover && o.ok() && !o.replaces() }

// mayBeAtLimit says that the account of a login may have had all the devices that it can have.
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

// replace says whether a takeover gets a place under multi. That takes feature level 8, so a refusal is believed.
func (sp *spec) replace(s *state, st *step, open []int32) bool {
	if st.mayReplace() {
		s.close(sp.inferReplaced(st, open))
		return true
	}
	i := slices.IndexFunc(open, func(dev int32) bool { return sp.devices[dev] == st.text() })
	if i >= 0 {
		s.close(open[i])
	}
	return i >= 0
}

// inferReplaced chooses a device that is not used after the takeover: the first to be refused, or else
// the first to fall silent.
func (sp *spec) inferReplaced(st *step, open []int32) int32 {
	usedLater := func(u deviceUse) bool { return u.call > st.ret || (st.at != 0 && u.pos >= st.at) }
	return slices.MinFunc(open, func(a, b int32) int {
		x, y := st.in.uses[sp.devices[a]], st.in.uses[sp.devices[b]]
		return cmp.Or(
			cmp.Compare(bit(usedLater(x)), bit(usedLater(y))),
			cmp.Compare(bit(x.endedByName), bit(y.endedByName)),
			compare(cmp.Or(x.refused, forever), cmp.Or(y.refused, forever)),
			compare(max(x.call, x.feedEnd), max(y.call, y.feedEnd)))
	})
}

// deviceUse is what a whole history shows of how long a device was open.
type deviceUse struct {
	call        uint64 // the time of the last call that found it open
	pos         uint64 // the highest position of such a call, or of a push
	feedEnd     uint64 // when its last feed was closed
	refused     uint64 // when it first got E_NO_SESSION, or 0
	endedByName bool   // an AdminEndDevice names it, which explains a refusal
}

// deviceUses returns the use of each device by its name, or nil if no takeover needs that.
func (r *record) deviceUses() map[string]deviceUse {
	if !r.mayBe(LoginMulti) || !slices.ContainsFunc(r.ops, (*operation).mayReplace) {
		return nil
	}
	list := make([]deviceUse, len(r.devices))
	ended := map[string]bool{}
	for _, o := range r.ops {
		switch u := &list[o.device]; {
		case o.code() == codeNoSession:
			u.refused = min(cmp.Or(u.refused, forever), o.ret)
		case !o.unknown() && !o.outside():
			u.call = max(u.call, o.call)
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

// endReplaced ends the session of the device that a takeover has closed, if it has closed one.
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
