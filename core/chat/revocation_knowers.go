package chat

import (
	"cmp"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// From feature level 14 on, each credential records who knows it: the devices that created it, received it, used it or
// chose to keep it. A revocation can then spare what the distrusted party never knew.
//
// An intruder must not be able to shed that record by moving to another device. A device that was signed in with an
// approval or a passkey is therefore itself known to the devices behind it, and those inherit what it knew when it ends.
// A bot's token counts as the bot's only device, and is inherited in the same way.
//
// A credential without a record, for example after a salvage, counts as known to all of its holder's devices. So does an
// invite for several people, which gets passed around.

// knower is a device or a bot token that knows a credential.
type knower struct {
	account UID
	// device is the device's ID or the start of the token's hash. It is zero once that has ended and its identity no
	// longer matters, which keeps the lists short.
	device DeviceID
	// isApprover is set only among the knowers of a device, for the device that approved it.
	isApprover bool
}

func (p *program) asKnower() knower {
	return knower{account: p.account.uid, device: DeviceID(p.hash[:len(DeviceID{})])}
}

// knowledge lists the knowers of one credential.
type knowledge struct {
	prefix, id uint64   // see credential.key
	device     DeviceID // if the credential is a device
	knowers    string
}

// firstDeviceRecord is added to a log index to form the ID in a device's record. Lower IDs are the Way of a pending
// approval or single-use password, whose record passes to the device that uses it.
const firstDeviceRecord = 16

func (v knowledge) list() []knower { return codec.DecodeAll(v.knowers, (*knower).fields) }

func encodeKnowers(list []knower) string { return codec.EncodeAll(list, (*knower).fields) }

func (k *knower) fields(v *codec.Visitor) {
	v.Number(&k.account)
	v.Array(k.device[:])
	v.Flag(&k.isApprover)
}

func (rv *Revocations) knowersOf(c credential) []knower {
	v, _ := findRow(rv.knowledge, c.key())
	return v.list()
}

func (rv *Revocations) recordsOf(account UID, kind CredentialKind) []knowledge {
	return rowsWithPrefix(rv.knowledge, knowledgePrefix(account, kind))
}

// ofDevice returns a device as a credential. Its id is 0 if it has no record, because it signed in on its own.
func (rv *Revocations) ofDevice(d *device) credential {
	c := credential{kind: DeviceCredential, account: d.owner.uid, device: d.id}
	for _, v := range rv.recordsOf(c.account, DeviceCredential) {
		if v.id >= firstDeviceRecord && v.device == d.id {
			c.id = v.id
		}
	}
	return c
}

// isCurrent reports whether a knower is a signed-in device or a valid token.
func (rv *Revocations) isCurrent(k knower) bool {
	if p := rv.s.bots.find(k.account); p != nil {
		return p.hasToken() && p.asKnower().device == k.device
	}
	d := rv.s.devices[k.device]
	return d != nil && d.owner.uid == k.account
}

// hasApproved reports whether a knower has approved a device that is signed in, or that may still sign in.
func (rv *Revocations) hasApproved(k knower) bool {
	k.isApprover = true
	return slices.ContainsFunc(rv.recordsOf(k.account, DeviceCredential), func(v knowledge) bool {
		return slices.Contains(v.list(), k)
	})
}

func (rv *Revocations) store(v knowledge, list []knower) {
	var kept []knower
	for _, k := range list {
		if !rv.isCurrent(k) && !rv.hasApproved(k) {
			k = knower{account: k.account}
		}
		if !slices.Contains(kept, k) {
			kept = append(kept, k)
		}
	}
	v.knowers = encodeKnowers(kept)
	if len(kept) > 0 {
		putRow(rv.s, &rv.knowledge, v)
	} else {
		removeRow(rv.s, &rv.knowledge, v.key())
	}
}

// setKnowers replaces the knowers of a credential. It does nothing below feature level 14.
func (rv *Revocations) setKnowers(c credential, list ...knower) {
	if rv.s.level >= LevelRevocationTable {
		rv.store(knowledge{prefix: c.key()[0], id: c.id, device: c.device}, list)
	}
}

func (rv *Revocations) forget(c credential) { removeRow(rv.s, &rv.knowledge, c.key()) }

// callerAs returns the calling device as a knower, or nothing for an operator. a is the caller's account.
func (rv *Revocations) callerAs(x execution, a UID) []knower {
	if p := rv.s.bots.find(a); p != nil {
		return []knower{p.asKnower()}
	} else if a != 0 {
		return []knower{{account: a, device: x.id}}
	}
	return nil
}

// recordCreator records that only the caller knows a new credential.
func (rv *Revocations) recordCreator(x execution, c credential) {
	rv.setKnowers(c, rv.callerAs(x, x.by())...)
}

// addCaller records that the caller knows a credential too. A credential without a record stays without one.
func (rv *Revocations) addCaller(x execution, c credential) {
	if list := rv.knowersOf(c); list != nil {
		rv.setKnowers(c, append(list, rv.callerAs(x, x.by())...)...)
	}
}

// recordUse records that the calling device has confirmed an account's address, or has added or used a passkey. The
// device may be signing in, so that it is not x.device.
func (rv *Revocations) recordUse(x execution, a *account, id uint64) {
	caller := rv.callerAs(x, a.uid)
	passkey := a.credential(PasskeyCredential, id)
	switch others := rv.knowersOf(passkey); {
	case rv.s.level < LevelRevocationTable:
		rv.recordCredentialDevice(x, a, id)
	case id == addressID:
		rv.setKnowers(a.credential(AddressCredential, id), caller...)
	case id == x.at.Index:
		rv.setKnowers(passkey, caller...)
	case others != nil:
		rv.recordNewDevice(x, a, slices.DeleteFunc(slices.Clone(others), func(k knower) bool { return !rv.isCurrent(k) }))
		rv.setKnowers(passkey, append(others, caller...)...)
	}
}

// forgetUse is called when an account's address or passkey is removed.
func (rv *Revocations) forgetUse(a *account, id uint64) {
	rv.forgetCredentialDevice(a, id)
	if id == addressID {
		rv.forget(a.credential(AddressCredential, id))
	} else {
		rv.forget(a.credential(PasskeyCredential, id))
	}
}

// recordGrant records the caller as the approver of the device that will use a grant.
func (rv *Revocations) recordGrant(x execution, kind Way) {
	rv.setKnowers(x.caller().credential(DeviceCredential, uint64(kind)), knower{x.by(), x.id, true})
}

// useGrant passes the record of a grant to the calling device.
func (rv *Revocations) useGrant(x execution, a *account, kind Way) {
	grant := a.credential(DeviceCredential, uint64(kind))
	rv.recordNewDevice(x, a, rv.knowersOf(grant))
	rv.forget(grant)
}

// recordNewDevice records the devices behind the calling device, if the entry has signed it in.
func (rv *Revocations) recordNewDevice(x execution, a *account, behind []knower) {
	if x.device == nil {
		rv.setKnowers(credential{kind: DeviceCredential, account: a.uid, id: firstDeviceRecord + x.at.Index,
			device: x.id},
			behind...)
	}
}

// deviceEnded is called after a device has been signed out, for any reason.
func (rv *Revocations) deviceEnded(d *device) {
	if c := rv.ofDevice(d); c.id != 0 {
		rv.bequeath(knower{account: c.account, device: d.id}, c)
	}
}

// bequeath passes what an ended device or token knew to those who knew it, and deletes its own record.
func (rv *Revocations) bequeath(ended knower, own credential) {
	heirs := rv.knowersOf(own)
	hasApprover := slices.ContainsFunc(heirs, func(k knower) bool { return k.isApprover })
	for kind := range credentialKinds {
		for _, v := range slices.Concat(rv.recordsOf(0, kind), rv.recordsOf(ended.account, kind)) {
			list := v.list()
			i := slices.IndexFunc(list, func(k knower) bool { return k.account == ended.account && k.device == ended.device })
			if i < 0 {
				continue
			}
			for _, heir := range heirs {
				list = append(list, knower{heir.account, heir.device, heir.isApprover && list[i].isApprover})
			}
			if hasApprover && list[i].isApprover { // a device needs only its nearest approver
				list = slices.Delete(list, i, i+1)
			}
			rv.store(v, list)
		}
	}
	rv.forget(own)
}

// recordEarlier runs when feature level 14 is enabled, and stops nothing. It attributes each credential to the device
// that level 13 recorded, or else to all devices that its holder has or has had.
func (rv *Revocations) recordEarlier() {
	s := rv.s
	all := rv.transferable()
	for _, a := range s.byKey {
		all = append(all, rv.partsOf(a)...)
	}
	for _, c := range all {
		if holder := s.byUID(c.holder); holder != nil {
			rv.setKnowers(c, rv.devicesSoFar(holder)...)
		}
	}
	for _, known := range slices.Clone(rv.credentialDevices) {
		a := s.byUID(known.account)
		c := a.credential(PasskeyCredential, known.credential)
		if known.credential == addressID {
			c.kind = AddressCredential
		}
		rv.setKnowers(c, knower{account: a.uid, device: known.device})
		rv.forgetCredentialDevice(a, known.credential)
	}
	for p := range s.bots.each {
		rv.setReasons(p, rv.reasonsOf(p))
		rv.watchEarlier(p)
	}
}

func (rv *Revocations) devicesSoFar(a *account) []knower {
	list := []knower{{account: a.uid}}
	if p := rv.s.bots.find(a.uid); p != nil {
		return append(list, p.asKnower())
	}
	for _, d := range a.devices {
		list = append(list, knower{account: a.uid, device: d.id})
	}
	return list
}

func (v *knowledge) columns(c *columnVisitor) {
	c.number("account_and_kind", &v.prefix)
	c.number("credential", &v.id)
	c.array("device", v.device[:])
	c.blob("knowers", &v.knowers)
}

func (v knowledge) key() rowKey  { return rowKey{v.prefix, v.id} }
func (v knowledge) row() row.Row { return rowOf(knowledgeTable, &v) }

var knowledgeTable = &row.Table{Name: "knower", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(knowledge))}

// A row without its credential is harmless, so it is accepted.
var knowledgeState = func() *table {
	t := unownedRowSetTable(knowledgeTable, Level14,
		func(s *State) *rowSet[knowledge] { return &s.revocations.knowledge },
		validatingDecoder(func(s *State, v knowledge) bool {
			list := v.list()
			isUnknown := func(k knower) bool { return s.byUID(k.account) == nil }
			isWellFormed := list != nil && encodeKnowers(list) == v.knowers
			return max(v.prefix, v.id) <= maxKey && isWellFormed && !slices.ContainsFunc(list, isUnknown)
		}))
	t.forget = func(s *State, d deletion) {
		s.revocations.forget(d.account.asCredential())
		for kind := range credentialKinds {
			for _, v := range slices.Clone(s.revocations.recordsOf(d.account.uid, kind)) {
				removeRow(s, &s.revocations.knowledge, v.key())
			}
		}
	}
	return t.onRestore(restoresAsInBackup)
}()

// Whoever creates an invite or a reset link can use it themselves, and an administrator who sets a password knows it. An
// intruder can therefore keep an account of their own, or a colleague's. Most such accounts belong to the people they
// were meant for, so a revocation stops none of them. It lists them, so that an administrator can suspend the others.

// maxListedAccounts limits the accounts that one revocation lists.
const maxListedAccounts = 20

func (a *account) asCredential() credential {
	return credential{kind: AccountCredential, id: uint64(a.uid)}
}

// recordInviteUse records that the creator of an invite may control the account that has used it.
func (rv *Revocations) recordInviteUse(a *account, v *invite) {
	knowers := rv.knowersOf(v.credential())
	if knowers == nil && v.by != 0 {
		knowers = rv.devicesSoFar(rv.s.byUID(v.by))
	}
	rv.setKnowers(a.asCredential(), knowers...)
}

// recordResetUse does the same for the link with this hash, unless the user has requested it by email.
func (rv *Revocations) recordResetUse(a *account, hash InviteHash) {
	if l := rv.s.auth.resetOf(a.uid); l != nil && l.hash == hash {
		rv.setKnowers(a.asCredential(), rv.knowersOf(l.credential())...)
	}
}

// listAccounts adds a step for the accounts that the distrusted party or its bots have let in. It takes those with the
// newest passwords, and skips suspended ones, so that repeating the revocation after a clean-up shows the next ones.
func (p *planner) listAccounts() {
	if p.rule.verdicts[AccountCredential] != listed || p.keep&KeepCreated != 0 {
		return
	}
	isDistrusted := func(k knower) bool {
		return p.distrusts(k) || slices.ContainsFunc(p.bots, func(bot step) bool { return UID(bot.id) == k.account })
	}
	var list []*account
	for _, v := range p.recordsOf(0, AccountCredential) {
		a := p.s.byUID(UID(v.id))
		isOtherUser := a.isLiving() && !a.suspended && a != p.account
		if isOtherUser && slices.ContainsFunc(v.list(), isDistrusted) {
			list = append(list, a)
		}
	}
	slices.SortStableFunc(list, func(a, b *account) int { return cmp.Compare(b.version, a.version) })
	for _, a := range list[:min(len(list), maxListedAccounts)] {
		p.steps = append(p.steps, step{credential: a.asCredential(), verdict: listed})
	}
}
