package linearizability

import (
	"cmp"
	"fmt"
	"slices"
)

// An outcome is what the specification answers to a command.
type outcome struct {
	code    string
	account int32 // signup, login; send: the recipient's
	author  int32 // send
	epoch   uint64
	last    *message // send: the message; history: the last of the conversation
	room    *roomStep
}

// step lets the operation happen now, in place, and says whether what was recorded can be its
// answer. If not, the state may be changed in part, and is no use any more unless it is undone.
func (sp *spec) step(s *state, st *step) (outcome, bool) {
	if st.isClosing() {
		return sp.logout(s, st), true
	}
	if st.op == opExpire {
		sp.expire(s, st.dev)
		return outcome{}, true
	}
	if (s.settings.guestInvite || sp.rooms.warns && s.settings.limits[ofMemberships] != 0) && !st.optional { // see joinIfOpen
		sp.settleDoubts(s, st)
	}
	return sp.happen(s, st)
}

// happen is step for a call. It takes accounts whose role is in doubt for members.
func (sp *spec) happen(s *state, st *step) (outcome, bool) {
	if st.outside() {
		sp.refusedElsewhere(s, st)
		return outcome{code: st.code()}, true
	}
	if st.byOperator() {
		out := sp.administer(s, st)
		return out, st.optional || out.code == st.code()
	}
	if st.byServers() {
		out := sp.handleItem(s, st)
		return out, st.optional || sp.fits(s, st, out)
	}
	if st.posted {
		out := sp.post(s, st)
		return out, st.optional || sp.fits(s, st, out)
	}
	out := outcome{code: sp.session(s, st)}
	if out.code == codeNoSession {
		return out, st.optional || st.code() == codeNoSession
	}
	if !sp.inOrder(s, st) {
		return out, false
	}
	if out.code == "" {
		out = sp.execute(s, st)
	}
	return out, st.optional || sp.fits(s, st, out)
}

// session is the preamble: may this device do anything, and may it do this?
func (sp *spec) session(s *state, st *step) string {
	d := &s.devices[st.dev]
	switch {
	case d.life == unborn:
		if (st.op == opSignup || st.op == opLogin) && st.Dseq == 1 {
			return ""
		}
		return codeNoSession
	case d.life == dead || s.accounts[d.account].life == dead:
		return codeNoSession
	case st.isPlainLogin() || st.op == opLogout || st.unsubscribes():
		return ""
	case sp.isFenced(s, d):
		return codeFenced
	}
	return ""
}

func (sp *spec) isFenced(s *state, d *device) bool {
	return sp.isExclusive(s) && d.epoch < s.accounts[d.account].epoch
}

// inOrder holds the commands of one device to the order of their numbers, where time does not.
func (sp *spec) inOrder(s *state, st *step) bool {
	if !st.ordinary() || !sp.numbered[st.dev] {
		return true
	}
	d := s.devices[st.dev]
	if st.Dseq <= d.last {
		return false
	}
	d.last = st.Dseq
	s.setDevice(st.dev, d)
	return true
}

func (sp *spec) execute(s *state, st *step) outcome {
	if s.reachesDailyLimit(st) {
		sp.takeLease(s, st)
		return outcome{code: codeDailyLimit}
	}
	switch st.op {
	case opSignup:
		return sp.signup(s, st)
	case opLogin:
		return sp.login(s, st)
	case opLogout:
		return sp.logout(s, st)
	case opHistory:
		return sp.history(s, st)
	case opList:
		return outcome{}
	case opRoom:
		if !st.reads() {
			sp.takeLease(s, st)
		}
		return sp.inRoom(s, st)
	}
	sp.takeLease(s, st)
	switch st.op {
	case opDelete:
		return sp.delete(s, st)
	case opPasswd:
		if sp.isBot(s.devices[st.dev].account) {
			return outcome{code: codeIsBot}
		}
		if st.CloseOthers {
			sp.closeOthers(s, st)
		}
	case opSend:
		return sp.send(s, st)
	case opAdmin:
		return sp.administer(s, st)
	case opBlock:
		return sp.block(s, st)
	case opUnblock:
		return sp.unblock(s, st)
	}
	return outcome{} // passwd, void
}

// refuse answers a signup or login. A device refused at first contact never opens.
func (sp *spec) refuse(s *state, st *step, code string) outcome {
	if s.devices[st.dev].life == unborn {
		s.close(st.dev)
	}
	return outcome{code: code}
}

func (sp *spec) signup(s *state, st *step) outcome {
	switch code := s.refuseSignup(st); {
	case code != "" && s.devices[st.dev].life == alive:
		sp.takeLease(s, st)
		return outcome{code: code}
	case code != "":
		return sp.refuse(s, st, code)
	case s.devices[st.dev].life == alive:
		sp.takeLease(s, st)
		return outcome{code: codeDeviceInUse}
	case s.isTaken(st.key):
		return sp.refuse(s, st, codeNameTaken)
	}
	uid, fresh := sp.newUID(s, st)
	if !fresh {
		return outcome{code: "a uid of its own"}
	}
	a := account{life: alive, uid: uid, epoch: 1, lease: st.dev}
	if s.settings.guestInvite {
		a.role = maybeGuest
	}
	s.setAccount(st.account, a)
	s.setName(st.key, st.account)
	sp.open(s, st, st.account)
	sp.joinAsNewcomer(s, st.account)
	return outcome{account: st.account}
}

// newUID is the uid of the account that a step makes, and says that no other has it.
func (sp *spec) newUID(s *state, st *step) (uid uint64, fresh bool) {
	switch {
	case st.ok():
		return st.ans.UID, !sp.sharedUID || !slices.ContainsFunc(s.accounts, func(a account) bool { return a.uid == st.ans.UID })
	case sp.assumed != nil && st.optional:
		return sp.assumed[st.account], true
	}
	return st.at, true
}

func (sp *spec) open(s *state, st *step, acct int32) {
	d := s.devices[st.dev]
	d.life, d.account, d.epoch = alive, acct, s.accounts[acct].epoch
	d.leased = st.in.loginChanges
	s.setDevice(st.dev, d)
}

func (sp *spec) login(s *state, st *step) outcome {
	if st.usesReset() && s.devices[st.dev].life == alive {
		sp.takeLease(s, st)
		return outcome{code: codeDeviceInUse}
	}
	acct := s.names[st.key]
	if acct == nobody {
		return sp.refuse(s, st, codeNoSuchUser)
	}
	if d := s.devices[st.dev]; d.life == alive && d.account != acct {
		return sp.refuse(s, st, codeDeviceInUse)
	}
	a := s.accounts[acct]
	if a.suspended {
		return sp.refuse(s, st, codeSuspended)
	}
	if st.usesReset() {
		sp.closeWhere(s, acct, func(int32) bool { return true })
		a = s.accounts[acct]
	}
	if sp.isExclusive(s) {
		if a.lease != nobody && a.lease != st.dev && !st.Takeover && !sp.lapsed(st, a.lease) {
			return sp.refuse(s, st, codeElsewhere)
		}
		a.epoch++
		a.lease = st.dev
	}
	if !sp.makeRoom(s, st, acct) {
		return sp.refuse(s, st, codeTooMany)
	}
	if st.ok() {
		if st.ans.Cursor < a.cursor {
			return outcome{code: fmt.Sprintf("a cursor of at least %d", a.cursor)}
		}
		a.cursor = st.ans.Cursor
	}
	s.setAccount(acct, a)
	sp.open(s, st, acct)
	return outcome{account: acct, epoch: a.epoch}
}

// makeRoom says whether the account can have the device of a login. Under exclusive it always can: at the limit, the
// device that was fenced first is closed.
func (sp *spec) makeRoom(s *state, st *step, acct int32) bool {
	limit := cmp.Or(uint64(s.settings.maxDevices), st.in.meta.MaxDevices)
	if limit == 0 || s.devices[st.dev].life == alive {
		return true
	}
	open := sp.openDevices(s, acct)
	if uint64(len(open)) < limit {
		return true
	}
	if sp.isExclusive(s) {
		s.close(slices.MinFunc(open, func(a, b int32) int {
			x, y := sp.devices[a], sp.devices[b] // of those that were fenced together, the lowest id
			return cmp.Or(compare(s.devices[a].epoch, s.devices[b].epoch), len(x)-len(y), cmp.Compare(x, y))
		}))
	}
	return sp.isExclusive(s) || st.Takeover && sp.replace(s, st, open)
}

func (sp *spec) closeOthers(s *state, st *step) {
	for _, dev := range sp.openDevices(s, s.devices[st.dev].account) {
		if dev != st.dev {
			s.close(dev)
		}
	}
}

func (sp *spec) openDevices(s *state, acct int32) (open []int32) {
	for _, dev := range sp.users[sp.signups[acct].key] {
		if d := &s.devices[dev]; d.life == alive && d.account == acct && !slices.Contains(open, dev) {
			open = append(open, dev)
		}
	}
	return open
}

// lapsed says whether the lease may have ended before this login without anybody having seen it.
// Where leases end is then no part of the state: a lease that has lapsed unseen differs from one
// that has not only for a login, and whoever else could have it is fenced or closed.
func (sp *spec) lapsed(st *step, holder int32) bool {
	may := sp.expiry == ExpiryAny || sp.lapsing != nil && sp.lapsing[holder]
	return may && st.code() != codeElsewhere
}

func (sp *spec) logout(s *state, st *step) outcome {
	sp.expire(s, st.dev)
	s.close(st.dev)
	return outcome{}
}

// expire ends the lease of a device, if it has one.
func (sp *spec) expire(s *state, dev int32) {
	d := s.devices[dev]
	if d.life != alive {
		return
	}
	s.setLeased(dev, false)
	if a := s.accounts[d.account]; a.life == alive && a.lease == dev {
		a.lease = nobody
		s.setAccount(d.account, a)
	}
}

// takeLease is what every numbered command of an active device does, even if refused below.
func (sp *spec) takeLease(s *state, st *step) {
	if st.unsubscribes() && sp.isFenced(s, &s.devices[st.dev]) {
		return
	}
	if st.in.loginChanges {
		s.setLeased(st.dev, true)
	}
	d := s.devices[st.dev]
	if a := s.accounts[d.account]; sp.isExclusive(s) && a.lease != st.dev {
		a.lease = st.dev
		s.setAccount(d.account, a)
	}
}

// refusedElsewhere is a refusal for a reason that is not modelled. It changes nothing, except what
// every refusal does: a first contact leaves a tombstone, another command takes the lease.
func (sp *spec) refusedElsewhere(s *state, st *step) {
	if sp.session(s, st) != "" || !sp.inOrder(s, st) {
		return
	}
	switch {
	case (st.op == opSignup || st.usesReset()) && s.devices[st.dev].life == unborn, st.isPlainLogin():
		sp.refuse(s, st, "")
	case !st.isRead() && st.op != opLogout:
		sp.takeLease(s, st)
	}
}

func (sp *spec) delete(s *state, st *step) outcome {
	acct := s.devices[st.dev].account
	if sp.endAccount(s, acct); st.erase {
		s.eraseAccount(acct)
	}
	return outcome{}
}

func (sp *spec) endAccount(s *state, acct int32) {
	a := s.accounts[acct]
	a.life, a.lease = dead, nobody
	s.setAccount(acct, a)
	s.setName(sp.signups[acct].key, nobody)
	sp.archiveExcess(s, acct)
}

func (sp *spec) send(s *state, st *step) outcome {
	to := sp.seen(s, st, st.key)
	if to == nobody {
		return outcome{code: codeNoSuchUser}
	}
	from := s.devices[st.dev].account
	conv := sp.convNo(from, to)
	if st.replies() {
		r := sp.edited(s, s.conv(conv))
		sp.noteExpired(s, st, &r, member{})
		if code := r.refuseRoot(member{}, st); code != "" {
			return outcome{code: code}
		}
	}
	switch {
	case st.in.hasAllChanges() && sp.blocks(s, from, to):
		return outcome{code: codeBlocked}
	case s.isTooLarge(st):
		return outcome{code: codeTooLarge}
	}
	m := s.conv(conv).then(sp.message(message{pos: st.at, author: from, other: to, op: st.operation}))
	s.setConv(conv, m)
	return outcome{author: from, account: to, last: m}
}

// message finds room for a new one.
func (sp *spec) message(m message) *message {
	const atOnce = 32
	if len(sp.room) == cap(sp.room) {
		sp.room = make([]message, 0, atOnce)
	}
	sp.room = append(sp.room, m)
	return &sp.room[len(sp.room)-1]
}

func (sp *spec) history(s *state, st *step) outcome {
	member, other, last := sp.conversation(s, st)
	switch {
	case !member:
		return outcome{code: codeNotMember}
	case sp.refusesPartner(s, st, other):
		return outcome{code: codeNoSuchUser}
	}
	return outcome{last: last}
}

// fits compares what the specification answers with what was recorded.
func (sp *spec) fits(s *state, st *step, out outcome) bool {
	if out.code != st.code() {
		return false
	}
	if out.code != "" {
		return true
	}
	switch st.op {
	case opSignup:
		return st.at == 0 || st.at == st.ans.UID
	case opLogin:
		return out.epoch == st.ans.Epoch && sp.isUID(s, out.account, st.ans.UID)
	case opBlock, opUnblock:
		return sp.isUID(s, out.account, st.ans.UID)
	case opSend:
		return uint64(out.last.seq) == st.ans.Seq && sp.isConv(s, out.author, out.account, st.ans.Conv)
	case opHistory:
		r := sp.edited(s, out.last)
		sp.noteExpired(s, st, &r, member{})
		return r.firstFits(member{}, st.ans.First) && sp.rowsFit(s, st, &r, max(st.After, r.erased))
	case opRoom:
		if st.concernsItem() {
			return sp.itemFits(s, st, out)
		}
		return out.room.fits()
	case opList:
		return sp.namesFit(s, st)
	}
	return true
}

// A server may cut a page at a limit of its own, but not below the default one.
const (
	rowsPerPage  = 50
	namesPerPage = 100
)

// fullPage says whether a page with n items may end where another would have followed.
func fullPage(n, limit, own uint64) bool {
	return n == limit || n < limit && n >= own || limit == 0
}

func (sp *spec) rowsFit(s *state, st *step, r *room, after uint64) bool {
	rows, count := st.ans.Rows, r.last.count()
	end := after + uint64(len(rows))
	if st.ans.Last != count || len(rows) > 0 && end > count ||
		end < count && !fullPage(uint64(len(rows)), st.Limit, st.in.rowsPerPage()) {
		return false
	}
	if st.Limit > 0 && uint64(len(rows)) > st.Limit {
		return false
	}
	m := r.last.at(end)
	for i := len(rows) - 1; i >= 0; i, m = i-1, m.prev {
		if !sp.rowFits(s, st, r, m, i) {
			return false
		}
	}
	return true
}

// rowFits says whether row i of an answer is message m. Older clients record no placement.
func (sp *spec) rowFits(s *state, st *step, r *room, m *message, i int) bool {
	row := &st.ans.Rows[i]
	return row.Seq == uint64(m.seq) && r.shows(s, m, row, st.ans.words[i]) && sp.isUID(s, m.signer(), row.From) &&
		(st.at == 0 || row.Pos == 0 || m.pos == 0 || row.Pos == m.pos) &&
		(row.placement() == placement{} || row.placement() == m.op.placement)
}

func (sp *spec) namesFit(s *state, st *step) bool {
	names, k := st.ans.Names, st.from
	isGuest := s.accounts[s.devices[st.dev].account].role == guest
	next := func() string {
		for ; k < st.to; k++ {
			if acct := s.names[k]; acct != nobody && (!isGuest || sp.sees(s, st, acct, st.mayList(sp.signups[acct].userName()))) {
				k++
				return sp.signups[acct].userName()
			}
		}
		return ""
	}
	for _, got := range names {
		if next() != got {
			return false
		}
	}
	more, n := next() != "", uint64(len(names))
	return more == st.ans.More && (!more || fullPage(n, st.Limit, st.in.namesPerPage())) &&
		(st.Limit == 0 || n <= st.Limit)
}
