package linearizability

import (
	"cmp"
	"fmt"
)

// missing says what a history shows that was there before it, or that somebody did who is not in it. Of such a part no
// verdict is possible, unless it is the server that made it up: that is so if whoever recorded knew all who took part, and
// if the account is not older than the first command.
func (ev *evidence) missing() string {
	const nobodyHere = "whom nobody signed up here"
	opened, made := make([]bool, len(ev.devices)), map[string]bool{}
	begun, since := make([]bool, len(ev.devices)), map[int32]uint64{} // seen from number 1 on; by key, the first signup
	first, unsure := uint64(forever), false
	suspended := map[int32]bool{} // by key
	for o := range each(ev.ops, ev.denied) {
		if o.isKind(AdminSuspend, AdminOffboard) {
			suspended[o.key] = true
		}
		opened[o.device] = opened[o.device] || o.op == opSignup || o.op == opLogin || o.byOperator()
		begun[o.device] = begun[o.device] || o.Dseq == 1 || o.byOperator()
		if o.makesAccount() && o.code() == "" {
			if t, known := since[o.key]; !known || o.call < t {
				since[o.key] = o.call
			}
			made[fold(o.userName())] = true
			unsure = unsure || o.unknown()
		}
		if o.pos() != 0 && !o.changesNothing() {
			first = min(first, o.pos())
		}
	}
	for _, device := range ev.tokenDevices {
		opened[device], begun[device] = true, true
	}
	strange := func(uid uint64) bool {
		return !ev.whole || ev.meta.Positions == PositionsEvery && 0 < uid && uid < first
	}
	unknown := func(uid uint64) bool { return !unsure && uid != 0 && ev.signupOf[uid] == nil && strange(uid) }
	for _, o := range ev.ops {
		switch {
		case o.isKind(AdminOther) && o.outside():
		case (o.code() == codeNameTaken && o.op != opRoom && !o.finishesImport() || o.code() == codeElsewhere) && !made[fold(o.userName())] && strange(0):
			return fmt.Sprintf("the name %s was taken by somebody %s", quoted(o.userName()), nobodyHere)
		case o.ok() && !opened[o.device], inTable(o.code()) && o.code() != codeNoSession && !begun[o.device] && strange(0):
			return fmt.Sprintf("device %s acts, but it never signed up or logged in here", o.who())
		case (o.op == opLogin || o.op == opAdmin) && o.code() == codeSuspended && !(suspended[o.key] && made[fold(o.userName())]) && strange(0):
			return fmt.Sprintf("%s is suspended, and nobody here did that", quoted(o.userName()))
		case !o.ok():
		case (o.op == opBlock || o.op == opUnblock || o.op == opAdmin && o.userName() != "" && o.adminKind() != AdminSet) &&
			!made[fold(o.userName())] && strange(o.ans.UID):
			return fmt.Sprintf("%s %s, %s", o.who(), o.deed(), nobodyHere)
		case o.op == opLogin && (!made[fold(o.userName())] || o.ret < since[o.key] && ev.signupOf[o.ans.UID] == nil) && strange(o.ans.UID):
			return fmt.Sprintf("%s logs in as %s, %s", o.who(), quoted(o.userName()), nobodyHere)
		case o.op == opSend && !made[fold(o.userName())]:
			for _, uid := range o.ans.Conv {
				if strange(uid) && ev.deviceUID[o.device] != uid {
					return fmt.Sprintf("%s writes to %s, %s", o.who(), quoted(o.userName()), nobodyHere)
				}
			}
		case o.op == opList:
			for _, name := range o.ans.Names {
				if !made[fold(name)] && strange(0) {
					return fmt.Sprintf("%s is shown %s, %s", o.who(), quoted(name), nobodyHere)
				}
			}
		case o.op == opHistory:
			for _, row := range o.ans.Rows {
				if unknown(row.From) {
					return fmt.Sprintf("%s is shown a message by account %d, %s", o.who(), row.From, nobodyHere)
				}
			}
		}
	}
	for _, f := range ev.feeds {
		if !opened[f.device] {
			return fmt.Sprintf("device %s has a feed, but it never signed up or logged in here", shortened(f.dev))
		}
		for e := range f.pushes() {
			if (e.variant == pushMessage || e.Kind == PushRoomMessage) && unknown(e.From) {
				return fmt.Sprintf("%s is shown a message by account %d, %s", shortened(f.dev), e.From, nobodyHere)
			}
		}
	}
	if ev.whole {
		return ""
	}
	return cmp.Or(ev.missingRooms(made), ev.missingSignIns())
}
