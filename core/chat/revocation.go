package chat

import "parley/core/checksum"

// Revocations tracks and revokes everything that lets someone in or acts for them.
type Revocations struct {
	s *State

	knowledge rowSet[knowledge]
	reasons   rowSet[pauseReasons]
	watched   rowSet[watchedBot]
	doubts    rowSet[ssoDoubt]

	// These describe the entry that is being applied. stops and roomLosses are empty between entries.
	now        int64 // cluster time
	stops      []Stop
	roomLosses []revocation

	pauses            rowSet[pausedProgram]
	credentialDevices rowSet[credentialDevice]
}

// Revocations Revocations returns the state of revocation.
func (s *State) Revocations() *Revocations { return &s.revocations }

// credential identifies one credential, of any kind.
type credential struct {
	kind CredentialKind
	// account is the account that the credential is part of. It is 0 for a bot, webhook, invite, reset link or
	// AccountCredential, which other accounts may know.
	account UID
	// id is the UID of a bot, a webhook or the account that a reset link or AccountCredential is for, or the ID of a
	// passkey or scheduled item. For a device or an invite, it only completes the key.
	id     uint64
	holder UID // the responsible account; 0 for an operator

	device DeviceID   // of a device
	hash   InviteHash // of an invite
}

func knowledgePrefix(account UID, kind CredentialKind) uint64 {
	return uint64(account)<<4 | uint64(kind)
}

func (c credential) key() rowKey { return rowKey{knowledgePrefix(c.account, c.kind), c.id} }

func (a *account) credential(kind CredentialKind, id uint64) credential {
	return credential{kind: kind, account: a.uid, id: id, holder: a.uid}
}

func (p *program) credential() credential {
	c := credential{kind: BotCredential, id: uint64(p.account.uid), holder: p.responsible}
	if p.room != 0 {
		c.kind = HookCredential
	}
	if c.holder == p.account.uid {
		c.holder = 0
	}
	return c
}

func (v *invite) credential() credential {
	return credential{kind: InviteCredential, id: checksum.Of(v.hash[:])[0] >> 1, holder: v.by, hash: v.hash}
}

func (l *resetLink) credential() credential {
	return credential{kind: ResetCredential, id: uint64(l.account), holder: l.by}
}

func (it *scheduledItem) credential() credential {
	return credential{kind: ScheduledCredential, account: it.account, id: uint64(it.ID), holder: it.account}
}

// partsOf lists the credentials that are part of an account, except its devices.
func (rv *Revocations) partsOf(a *account) (list []credential) {
	for _, k := range a.factors().passkeys {
		list = append(list, a.credential(PasskeyCredential, k.id))
	}
	if rv.s.mail.addedAddress(a) != "" {
		list = append(list, a.credential(AddressCredential, addressID))
	}
	for _, it := range rv.s.schedules.agenda(a.uid).items {
		if it.sends() && (it.Due != 0 || it.isInReview()) {
			list = append(list, it.credential())
		}
	}
	return list
}

// transferable lists the credentials that any account may know.
func (rv *Revocations) transferable() (list []credential) {
	for p := range rv.s.bots.each {
		if p.hasToken() {
			list = append(list, p.credential())
		}
	}
	for v := range rv.s.invites.each {
		list = append(list, v.credential())
	}
	for l := range rv.s.auth.eachReset {
		list = append(list, l.credential())
	}
	return list
}

// beginEntry runs before each entry's command.
func (rv *Revocations) beginEntry(at Stamp, out *Outcome) {
	rv.now = at.Time
	if len(rv.doubts) > 0 {
		x := execution{at: at, out: out}
		rv.expireDoubts(x)
		out.Overdue = rv.takeStops(x)
	}
}

// setTime sets the time for changes that are made outside a log entry.
func (rv *Revocations) setTime(at Stamp) { rv.now = at.Time }

// finishEntry runs after each entry's command. Decisions that depend on membership wait until here, so that they don't
// depend on the order in which a command adds and removes members.
func (rv *Revocations) finishEntry(x execution) {
	for _, r := range rv.roomLosses {
		if r.account.isLiving() && !r.room.isDeleted() && !r.room.readableBy(r.account) {
			rv.revoke(x, r)
		}
	}
	rv.roomLosses = nil
	if len(rv.watched) > 0 {
		rv.checkWatchedBots(x)
	}
	if len(rv.stops) > 0 {
		x.out.Stopped = rv.takeStops(x)
	}
}
