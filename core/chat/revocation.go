package chat

import "parley/core/checksum"

// Revocations tracks and revokes everything that grants access: devices, passkeys, email addresses, tokens, invites,
// reset links and scheduled messages.
type Revocations struct {
	s *State

	knowerRecords    rowSet[knowerRecord]
	pauseReasons     rowSet[pauseReasons]
	watchedBots      rowSet[watchedBot]
	unconfirmedUsers rowSet[unexplainedSSORejection]

	// These fields describe the log entry that is being applied. The two lists are empty between entries.
	now                    int64 // cluster time
	stopped                []Stop
	pendingRoomRevocations []revocation

	pauses            rowSet[pausedIntegration]
	credentialDevices rowSet[credentialDevice]
}

// Revocations returns the state of revocation.
func (s *State) Revocations() *Revocations { return &s.revocations }

// credential identifies one credential, of any kind.
type credential struct {
	kind CredentialKind
	// account is the account that the credential belongs to. It is 0 for the kinds that other accounts may know: bots,
	// webhooks, invites, reset links and AccountCredential.
	account UID
	// id is the UID of a bot, a webhook or the account that a reset link or AccountCredential is for, or the ID of a
	// passkey or scheduled item. For a device or an invite, it only makes the row's key unique.
	id     uint64
	holder UID // the responsible account; 0 for an operator

	device DeviceID   // set only for a device
	hash   InviteHash // set only for an invite
}

func credentialKeyPrefix(account UID, kind CredentialKind) uint64 {
	return uint64(account)<<4 | uint64(kind)
}

func (c credential) key() rowKey { return rowKey{credentialKeyPrefix(c.account, c.kind), c.id} }

func (a *account) credential(kind CredentialKind, id uint64) credential {
	return credential{kind: kind, account: a.uid, id: id, holder: a.uid}
}

func (p *integration) credential() credential {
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
	return credential{kind: ResetCredential, id: uint64(l.account), holder: l.creator}
}

func (it *scheduledItem) credential() credential {
	return credential{kind: ScheduledCredential, account: it.account, id: uint64(it.ID), holder: it.account}
}

// accountCredentials lists an account's own credentials other than devices: its passkeys, email address and scheduled
// messages.
func (rv *Revocations) accountCredentials(a *account) (list []credential) {
	for _, k := range a.factors().passkeys {
		list = append(list, a.credential(PasskeyCredential, k.id))
	}
	if rv.s.mail.userAddedAddress(a) != "" {
		list = append(list, a.credential(AddressCredential, addressID))
	}
	for _, it := range rv.s.schedules.scheduleOf(a.uid).items {
		if it.sendsMessage() && (it.Due != 0 || it.isInReview()) {
			list = append(list, it.credential())
		}
	}
	return list
}

// transferableCredentials lists the credentials that can be passed between users: bot and webhook tokens, invites and
// reset links.
func (rv *Revocations) transferableCredentials() (list []credential) {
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
	if len(rv.unconfirmedUsers) > 0 {
		x := execution{at: at, out: out}
		rv.expireSSORejections(x)
		out.Overdue = rv.takeStops(x)
	}
}

// setTime sets the time for changes that are made outside a log entry.
func (rv *Revocations) setTime(at Stamp) { rv.now = at.Time }

// finishEntry runs after each log entry's command. Revocations that depend on room membership are deferred until here,
// so that they don't depend on the order in which a command adds and removes members.
func (rv *Revocations) finishEntry(x execution) {
	for _, r := range rv.pendingRoomRevocations {
		if r.account.isLiving() && !r.room.isDeleted() && !r.room.readableBy(r.account) {
			rv.revoke(x, r)
		}
	}
	rv.pendingRoomRevocations = nil
	if len(rv.watchedBots) > 0 {
		rv.checkWatchedBots(x)
	}
	if len(rv.stopped) > 0 {
		x.out.Stopped = rv.takeStops(x)
	}
}
