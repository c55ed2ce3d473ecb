package chat

import (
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

func (cs credentials) knowersOf(c credential) []knower {
	v, _ := findRow(cs.s.access.knowledge, c.key())
	return v.list()
}

func (cs credentials) recordsOf(account UID, kind CredentialKind) []knowledge {
	return rowsWithPrefix(cs.s.access.knowledge, knowledgePrefix(account, kind))
}

// ofDevice returns a device as a credential. Its id is 0 if it has no record, because it signed in on its own.
func (cs credentials) ofDevice(d *device) credential {
	c := credential{kind: DeviceCredential, account: d.owner.uid, device: d.id}
	for _, v := range cs.recordsOf(c.account, DeviceCredential) {
		if v.id >= firstDeviceRecord && v.device == d.id {
			c.id = v.id
		}
	}
	return c
}

// isCurrent reports whether a knower is a signed-in device or a valid token.
func (cs credentials) isCurrent(k knower) bool {
	if p := cs.s.program(k.account); p != nil {
		return p.hasToken() && p.asKnower().device == k.device
	}
	d := cs.s.devices[k.device]
	return d != nil && d.owner.uid == k.account
}

// hasApproved reports whether a knower has approved a device that is signed in, or that may still sign in.
func (cs credentials) hasApproved(k knower) bool {
	k.isApprover = true
	return slices.ContainsFunc(cs.recordsOf(k.account, DeviceCredential), func(v knowledge) bool {
		return slices.Contains(v.list(), k)
	})
}

func (cs credentials) store(v knowledge, list []knower) {
	var kept []knower
	for _, k := range list {
		if !cs.isCurrent(k) && !cs.hasApproved(k) {
			k = knower{account: k.account}
		}
		if !slices.Contains(kept, k) {
			kept = append(kept, k)
		}
	}
	v.knowers = encodeKnowers(kept)
	if len(kept) > 0 {
		putRow(cs.s, &cs.s.access.knowledge, v)
	} else {
		removeRow(cs.s, &cs.s.access.knowledge, v.key())
	}
}

// setKnowers replaces the knowers of a credential. It does nothing below feature level 14.
func (cs credentials) setKnowers(c credential, list ...knower) {
	if cs.s.level >= LevelRevocationTable {
		cs.store(knowledge{prefix: c.key()[0], id: c.id, device: c.device}, list)
	}
}

func (cs credentials) forget(c credential) { removeRow(cs.s, &cs.s.access.knowledge, c.key()) }

// callerAs returns the calling device as a knower, or nothing for an operator. a is the caller's account.
func (cs credentials) callerAs(x execution, a UID) []knower {
	if p := cs.s.program(a); p != nil {
		return []knower{p.asKnower()}
	} else if a != 0 {
		return []knower{{account: a, device: x.id}}
	}
	return nil
}

// recordCreator records that only the caller knows a new credential.
func (cs credentials) recordCreator(x execution, c credential) {
	cs.setKnowers(c, cs.callerAs(x, x.by())...)
}

// addCaller records that the caller knows a credential too. A credential without a record stays without one.
func (cs credentials) addCaller(x execution, c credential) {
	if list := cs.knowersOf(c); list != nil {
		cs.setKnowers(c, append(list, cs.callerAs(x, x.by())...)...)
	}
}

// recordUse records that the calling device has confirmed an account's address, or has added or used a passkey. The
// device may be signing in, so that it is not x.device.
func (cs credentials) recordUse(x execution, a *account, id uint64) {
	caller := cs.callerAs(x, a.uid)
	passkey := a.credential(PasskeyCredential, id)
	switch others := cs.knowersOf(passkey); {
	case cs.s.level < LevelRevocationTable:
		cs.s.recordCredentialDevice(x, a, id)
	case id == addressID:
		cs.setKnowers(a.credential(AddressCredential, id), caller...)
	case id == x.at.Index:
		cs.setKnowers(passkey, caller...)
	case others != nil:
		cs.recordNewDevice(x, a, slices.DeleteFunc(slices.Clone(others), func(k knower) bool { return !cs.isCurrent(k) }))
		cs.setKnowers(passkey, append(others, caller...)...)
	}
}

// forgetUse is called when an account's address or passkey is removed.
func (cs credentials) forgetUse(a *account, id uint64) {
	cs.s.forgetCredentialDevice(a, id)
	if id == addressID {
		cs.forget(a.credential(AddressCredential, id))
	} else {
		cs.forget(a.credential(PasskeyCredential, id))
	}
}

// recordGrant records the caller as the approver of the device that will use a grant.
func (cs credentials) recordGrant(x execution, kind Way) {
	cs.setKnowers(x.caller().credential(DeviceCredential, uint64(kind)), knower{x.by(), x.id, true})
}

// useGrant passes the record of a grant to the calling device.
func (cs credentials) useGrant(x execution, a *account, kind Way) {
	grant := a.credential(DeviceCredential, uint64(kind))
	cs.recordNewDevice(x, a, cs.knowersOf(grant))
	cs.forget(grant)
}

// recordNewDevice records the devices behind the calling device, if the entry has signed it in.
func (cs credentials) recordNewDevice(x execution, a *account, behind []knower) {
	if x.device == nil {
		cs.setKnowers(credential{kind: DeviceCredential, account: a.uid, id: firstDeviceRecord + x.at.Index, device: x.id},
			behind...)
	}
}

// deviceEnded is called after a device has been signed out, for any reason.
func (cs credentials) deviceEnded(d *device) {
	if c := cs.ofDevice(d); c.id != 0 {
		cs.bequeath(knower{account: c.account, device: d.id}, c)
	}
}

// bequeath passes what an ended device or token knew to those who knew it, and deletes its own record.
func (cs credentials) bequeath(ended knower, own credential) {
	heirs := cs.knowersOf(own)
	hasApprover := slices.ContainsFunc(heirs, func(k knower) bool { return k.isApprover })
	for kind := range credentialKinds {
		for _, v := range slices.Concat(cs.recordsOf(0, kind), cs.recordsOf(ended.account, kind)) {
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
			cs.store(v, list)
		}
	}
	cs.forget(own)
}

// recordEarlier runs when feature level 14 is enabled, and stops nothing. It attributes each credential to the device
// that level 13 recorded, or else to all devices that its holder has or has had.
func (cs credentials) recordEarlier() {
	s := cs.s
	all := cs.transferable()
	for _, a := range s.byKey {
		all = append(all, cs.partsOf(a)...)
	}
	for _, c := range all {
		if holder := s.byUID(c.holder); holder != nil {
			cs.setKnowers(c, cs.devicesSoFar(holder)...)
		}
	}
	for _, known := range slices.Clone(s.credentialDevices) {
		a := s.byUID(known.account)
		c := a.credential(PasskeyCredential, known.credential)
		if known.credential == addressID {
			c.kind = AddressCredential
		}
		cs.setKnowers(c, knower{account: a.uid, device: known.device})
		s.forgetCredentialDevice(a, known.credential)
	}
	for _, p := range s.programs.all {
		cs.setReasons(p, cs.reasonsOf(p))
		cs.watchEarlier(p)
	}
}

func (cs credentials) devicesSoFar(a *account) []knower {
	list := []knower{{account: a.uid}}
	if p := cs.s.program(a.uid); p != nil {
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
		func(s *State) *rowSet[knowledge] { return &s.access.knowledge },
		validatingDecoder(func(s *State, v knowledge) bool {
			list := v.list()
			isUnknown := func(k knower) bool { return s.byUID(k.account) == nil }
			isWellFormed := list != nil && encodeKnowers(list) == v.knowers
			return max(v.prefix, v.id) <= maxKey && isWellFormed && !slices.ContainsFunc(list, isUnknown)
		}))
	t.forget = func(s *State, d deletion) {
		s.credentials().forget(d.account.asCredential())
		for kind := range credentialKinds {
			for _, v := range slices.Clone(s.credentials().recordsOf(d.account.uid, kind)) {
				removeRow(s, &s.access.knowledge, v.key())
			}
		}
	}
	return t.onRestore(restoresAsInBackup)
}()
