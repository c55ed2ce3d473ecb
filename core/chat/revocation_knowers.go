package chat

import (
	"cmp"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// From feature level 14 on, each credential records its knowers: the devices that created it, received it, used it or
// chose to keep it. Revoking a device or user then leaves alone the credentials that they never knew.
//
// An intruder must not be able to escape that record by moving to another device. A device that was signed in with an
// approval or a passkey is therefore treated as a credential too, whose knowers are the devices that approved it or
// know the passkey. When it is signed out, they inherit what it knew. A bot's token counts as the bot's only device,
// and is inherited in the same way.
//
// A credential without a record, for example after recovery from a corrupt store, counts as known to all devices of the
// responsible account. So does an invite for several people, which gets passed around.

// knower is a device or a bot token that knows a credential.
type knower struct {
	account UID
	// device is the device's ID, or the start of the bot token's hash. It becomes zero once the device is signed out or
	// the token is revoked and its identity no longer matters, which lets duplicate entries be merged.
	device DeviceID
	// isApprover is true if the credential is itself a device, and this device approved its sign-in.
	isApprover bool
}

func (p *integration) asKnower() knower {
	return knower{account: p.account.uid, device: DeviceID(p.hash[:len(DeviceID{})])}
}

// knowerRecord is the row that lists the devices and bot tokens that know one credential.
type knowerRecord struct {
	keyPrefix, id  uint64   // see credential.key
	device         DeviceID // set only if the credential is itself a device
	encodedKnowers string
}

// firstDeviceRecordID is added to a log index to form the ID of a device's row. Lower IDs are authentication methods, and
// identify the row of a pending approval or single-use password. That row passes to the device that signs in with it.
const firstDeviceRecordID = 16

func (v knowerRecord) decodeKnowers() []knower {
	return codec.DecodeAll(v.encodedKnowers, (*knower).fields)
}

func encodeKnowers(list []knower) string { return codec.EncodeAll(list, (*knower).fields) }

func (k *knower) fields(v *codec.Visitor) {
	v.Number(&k.account)
	v.Array(k.device[:])
	v.Flag(&k.isApprover)
}

func (rv *Revocations) knowersOf(c credential) []knower {
	v, _ := findRow(rv.knowerRecords, c.key())
	return v.decodeKnowers()
}

func (rv *Revocations) knowerRecordsOf(account UID, kind CredentialKind) []knowerRecord {
	return rowsWithPrefix(rv.knowerRecords, credentialKeyPrefix(account, kind))
}

// deviceCredential returns the credential that stands for a device. Its id is 0 if the device has no row, because no other
// device was involved in its sign-in.
func (rv *Revocations) deviceCredential(d *device) credential {
	c := credential{kind: DeviceCredential, account: d.owner.uid, device: d.id}
	for _, v := range rv.knowerRecordsOf(c.account, DeviceCredential) {
		if v.id >= firstDeviceRecordID && v.device == d.id {
			c.id = v.id
		}
	}
	return c
}

// isActiveKnower reports whether k is a device that is still signed in or a bot token that is still valid.
func (rv *Revocations) isActiveKnower(k knower) bool {
	if p := rv.s.bots.find(k.account); p != nil {
		return p.hasToken() && p.asKnower().device == k.device
	}
	d := rv.s.devices[k.device]
	return d != nil && d.owner.uid == k.account
}

// hasApprovedDevice reports whether k has approved another device that is signed in, or that may still sign in.
func (rv *Revocations) hasApprovedDevice(k knower) bool {
	k.isApprover = true
	return slices.ContainsFunc(rv.knowerRecordsOf(k.account, DeviceCredential), func(v knowerRecord) bool {
		return slices.Contains(v.decodeKnowers(), k)
	})
}

func (rv *Revocations) storeKnowers(v knowerRecord, list []knower) {
	var kept []knower
	for _, k := range list {
		if !rv.isActiveKnower(k) && !rv.hasApprovedDevice(k) {
			k = knower{account: k.account}
		}
		if !slices.Contains(kept, k) {
			kept = append(kept, k)
		}
	}
	v.encodedKnowers = encodeKnowers(kept)
	if len(kept) > 0 {
		putRow(rv.s, &rv.knowerRecords, v)
	} else {
		removeRow(rv.s, &rv.knowerRecords, v.key())
	}
}

// setKnowers replaces the list of devices and bot tokens that know a credential. It does nothing below feature level
// 14.
func (rv *Revocations) setKnowers(c credential, list ...knower) {
	if rv.s.level >= LevelRevocationTable {
		rv.storeKnowers(knowerRecord{keyPrefix: c.key()[0], id: c.id, device: c.device}, list)
	}
}

func (rv *Revocations) deleteKnowers(c credential) { removeRow(rv.s, &rv.knowerRecords, c.key()) }

// callerAsKnower returns a list that contains the calling device or bot token, or nil for an operator. a is the caller's
// account.
func (rv *Revocations) callerAsKnower(x execution, a UID) []knower {
	if p := rv.s.bots.find(a); p != nil {
		return []knower{p.asKnower()}
	} else if a != 0 {
		return []knower{{account: a, device: x.id}}
	}
	return nil
}

// recordCreator records that only the caller knows a new credential.
func (rv *Revocations) recordCreator(x execution, c credential) {
	rv.setKnowers(c, rv.callerAsKnower(x, x.callerUID())...)
}

// addCallerAsKnower records that the caller also knows a credential. It does nothing if the credential has no record,
// because it then already counts as known to all devices.
func (rv *Revocations) addCallerAsKnower(x execution, c credential) {
	if list := rv.knowersOf(c); list != nil {
		rv.setKnowers(c, append(list, rv.callerAsKnower(x, x.callerUID())...)...)
	}
}

// recordPasskeyOrEmailUse records that the calling device has confirmed an account's email address, or has added or
// used a passkey. x.device is nil if the device is still signing in.
func (rv *Revocations) recordPasskeyOrEmailUse(x execution, a *account, id uint64) {
	caller := rv.callerAsKnower(x, a.uid)
	passkey := a.credential(PasskeyCredential, id)
	switch others := rv.knowersOf(passkey); {
	case rv.s.level < LevelRevocationTable:
		rv.recordCredentialDevice(x, a, id)
	case id == addressID:
		rv.setKnowers(a.credential(AddressCredential, id), caller...)
	case id == x.at.Index:
		rv.setKnowers(passkey, caller...)
	case others != nil:
		rv.recordNewDevice(x, a, slices.DeleteFunc(slices.Clone(others), func(k knower) bool { return !rv.isActiveKnower(k) }))
		rv.setKnowers(passkey, append(others, caller...)...)
	}
}

// forgetPasskeyOrEmail is called when an account's address or passkey is removed.
func (rv *Revocations) forgetPasskeyOrEmail(a *account, id uint64) {
	rv.forgetCredentialDevice(a, id)
	if id == addressID {
		rv.deleteKnowers(a.credential(AddressCredential, id))
	} else {
		rv.deleteKnowers(a.credential(PasskeyCredential, id))
	}
}

// recordGrantApprover records the caller as the approver of the device that will sign in with an approval or single-use
// password.
func (rv *Revocations) recordGrantApprover(x execution, kind Way) {
	rv.setKnowers(x.caller().credential(DeviceCredential, uint64(kind)), knower{x.callerUID(), x.id, true})
}

// transferGrantToDevice records that the calling device has signed in with an approval or single-use password, so that
// the device that issued it becomes its approver.
func (rv *Revocations) transferGrantToDevice(x execution, a *account, kind Way) {
	grant := a.credential(DeviceCredential, uint64(kind))
	rv.recordNewDevice(x, a, rv.knowersOf(grant))
	rv.deleteKnowers(grant)
}

// recordNewDevice records which other devices enabled the calling device's sign-in. It does nothing if the device was
// already signed in.
func (rv *Revocations) recordNewDevice(x execution, a *account, behind []knower) {
	if x.device == nil {
		rv.setKnowers(credential{kind: DeviceCredential, account: a.uid, id: firstDeviceRecordID + x.at.Index,
			device: x.id},
			behind...)
	}
}

// deviceEnded is called after a device has been signed out, for any reason.
func (rv *Revocations) deviceEnded(d *device) {
	if c := rv.deviceCredential(d); c.id != 0 {
		rv.passKnowledgeToApprovers(knower{account: c.account, device: d.id}, c)
	}
}

// passKnowledgeToApprovers runs when a device is signed out or a bot token is revoked. Each credential that it knew
// becomes known to the devices that approved it or knew the token, and its own row is deleted.
func (rv *Revocations) passKnowledgeToApprovers(ended knower, own credential) {
	heirs := rv.knowersOf(own)
	hasApprover := slices.ContainsFunc(heirs, func(k knower) bool { return k.isApprover })
	for kind := range credentialKinds {
		for _, v := range slices.Concat(rv.knowerRecordsOf(0, kind), rv.knowerRecordsOf(ended.account, kind)) {
			list := v.decodeKnowers()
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
			rv.storeKnowers(v, list)
		}
	}
	rv.deleteKnowers(own)
}

// backfillKnowers fills in who knows each existing credential when feature level 14 is enabled, and revokes nothing. It
// uses the device that level 13 recorded, or else all current and former devices of the responsible account.
func (rv *Revocations) backfillKnowers() {
	s := rv.s
	all := rv.transferableCredentials()
	for _, a := range s.byKey {
		all = append(all, rv.accountCredentials(a)...)
	}
	for _, c := range all {
		if holder := s.byUID(c.holder); holder != nil {
			rv.setKnowers(c, rv.pastAndCurrentDevices(holder)...)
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
		rv.setPauseReasons(p, rv.pauseReasonsOf(p))
		rv.watchExistingBot(p)
	}
}

func (rv *Revocations) pastAndCurrentDevices(a *account) []knower {
	list := []knower{{account: a.uid}}
	if p := rv.s.bots.find(a.uid); p != nil {
		return append(list, p.asKnower())
	}
	for _, d := range a.devices {
		list = append(list, knower{account: a.uid, device: d.id})
	}
	return list
}

func (v *knowerRecord) columns(c *columnVisitor) {
	c.number("account_and_kind", &v.keyPrefix)
	c.number("credential", &v.id)
	c.array("device", v.device[:])
	c.blob("knowers", &v.encodedKnowers)
}

func (v knowerRecord) key() rowKey  { return rowKey{v.keyPrefix, v.id} }
func (v knowerRecord) row() row.Row { return rowOf(knowledgeTable, &v) }

var knowledgeTable = &row.Table{Name: "knower", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(knowerRecord))}

// A row without its credential is harmless, so it is accepted.
var knowledgeState = func() *table {
	t := unownedRowSetTable(knowledgeTable, Level14,
		func(s *State) *rowSet[knowerRecord] { return &s.revocations.knowerRecords },
		validatingDecoder(func(s *State, v knowerRecord) bool {
			list := v.decodeKnowers()
			isUnknown := func(k knower) bool { return s.byUID(k.account) == nil }
			isWellFormed := list != nil && encodeKnowers(list) == v.encodedKnowers
			return max(v.keyPrefix, v.id) <= maxKey && isWellFormed && !slices.ContainsFunc(list, isUnknown)
		}))
	t.forget = func(s *State, d deletion) {
		s.revocations.deleteKnowers(d.account.asCredential())
		for kind := range credentialKinds {
			for _, v := range slices.Clone(s.revocations.knowerRecordsOf(d.account.uid, kind)) {
				removeRow(s, &s.revocations.knowerRecords, v.key())
			}
		}
	}
	return t.onRestore(restoresAsInBackup)
}()

// Whoever creates an invite or a reset link can use it themselves, and an administrator who sets a password knows it.
// An intruder can therefore control another account after losing access to their own. Most such accounts belong to
// their intended users, so revoking access does not suspend them. It only lists them for an administrator to review.

// maxAccountsToReview limits how many possibly compromised accounts are listed when someone's access is revoked.
const maxAccountsToReview = 20

func (a *account) asCredential() credential {
	return credential{kind: AccountCredential, id: uint64(a.uid)}
}

// recordInviteUse records that the creator of an invite may control the account that has used it.
func (rv *Revocations) recordInviteUse(a *account, v *invite) {
	knowers := rv.knowersOf(v.credential())
	if knowers == nil && v.by != 0 {
		knowers = rv.pastAndCurrentDevices(rv.s.byUID(v.by))
	}
	rv.setKnowers(a.asCredential(), knowers...)
}

// recordResetLinkUse records that the creator of a password reset link may control the account that has used it. It does
// nothing if the user requested the link by email.
func (rv *Revocations) recordResetLinkUse(a *account, hash InviteHash) {
	if l := rv.s.auth.resetOf(a.uid); l != nil && l.hash == hash {
		rv.setKnowers(a.asCredential(), rv.knowersOf(l.credential())...)
	}
}

// listAccountsToReview adds to a revocation plan the accounts that the revoked user or their bots may control, for an
// administrator to review. It takes those with the newest passwords and skips suspended ones, so repeating the
// revocation after a clean-up lists the next ones.
func (p *revocationPlanner) listAccountsToReview() {
	if p.rule.actions[AccountCredential] != listed || p.keep&KeepCreated != 0 {
		return
	}
	isDistrusted := func(k knower) bool {
		return p.distrusts(k) || slices.ContainsFunc(p.visitedBots, func(bot revocationStep) bool { return UID(bot.id) == k.account })
	}
	var list []*account
	for _, v := range p.knowerRecordsOf(0, AccountCredential) {
		a := p.s.byUID(UID(v.id))
		isOtherUser := a.isLiving() && !a.suspended && a != p.account
		if isOtherUser && slices.ContainsFunc(v.decodeKnowers(), isDistrusted) {
			list = append(list, a)
		}
	}
	slices.SortStableFunc(list, func(a, b *account) int { return cmp.Compare(b.version, a.version) })
	for _, a := range list[:min(len(list), maxAccountsToReview)] {
		p.steps = append(p.steps, revocationStep{credential: a.asCredential(), action: listed})
	}
}
