package chat

import "parley/core/row"

// This file implements session expiry. The leader's CloseIdle signs out a device that is older than session-max or has
// been unused for session-idle.

const (
	ssoSessionMaxNs = 30 * dayNs // session limit for SSO accounts, unless session-max is set
	// noTokenSessionMaxNs is the session limit for SSO accounts without a refresh token, which only a new sign-in can
	// confirm.
	noTokenSessionMaxNs = dayNs
	minIdleSec          = 60 // a connected device reports its use only every few seconds

	byTimeLimit = "the time limit for sessions"
)

// deviceSignIn records how and when a signed-in device last authenticated. A password sign-in stores none unless
// session ages are limited.
type deviceSignIn struct {
	account UID
	// slot is an arbitrary number that is unique among the account's devices. It completes the row's key.
	slot         uint64
	device       DeviceID
	sessionStart int64 // cluster time from which the session's age is measured
	authOrigin
}

// signInOf returns a device's sign-in record. If none is stored, it returns an empty record with an unused key.
func (au *Auth) signInOf(d *device) (in deviceSignIn, found bool) {
	in = deviceSignIn{account: d.owner.uid, device: d.id}
	for _, other := range rowsOf(au.signIns, d.owner) {
		if other.device == d.id {
			return other, true
		}
		if other.slot == in.slot {
			in.slot++
		}
	}
	return in, false
}

// signInsOf returns how each of an account's devices signed in. The caller must not change the list.
func (au *Auth) signInsOf(a *account) []deviceSignIn { return rowsOf(au.signIns, a) }

// expireRecentAuth makes the account's device with these ID bytes authenticate again before a sensitive action.
func (au *Auth) expireRecentAuth(a *account, deviceID string) {
	for _, in := range au.signInsOf(a) {
		if string(in.device[:]) == deviceID {
			in.recentAuthUntil = 0
			putRow(au.s, &au.signIns, in)
		}
	}
}

// entered records the authentication with which the calling device signed in, and spends its proof.
//
// A device that signs in with only a password does not count as recently authenticated. Neither does a new device that
// signs in with an approval or single-use password, in case the user was tricked into issuing it. Approving a device
// that is already signed in makes its authentication only as recent as the approving device's, so grants cannot renew
// each other indefinitely.
func (au *Auth) entered(x execution, a *account) {
	method := x.evidence.proof().Way
	if in, found := au.signInOf(au.s.devices[x.id]); found || method != ByPassword || au.limitsSessionAge() {
		in.sessionStart = x.at.Time
		in.authOrigin = au.originOf(x, a)
		if method == ByPassword || method == BySinglePassword || (method == ByApproval && x.device == nil) {
			in.recentAuthUntil = 0
		}
		putRow(au.s, &au.signIns, in)
	}
	au.consumeProof(x, a)
	au.scheduleExpiryCheck(a)
}

// endOtherProofs clears the recent authentication of an account's other devices, which may have used the old
// credentials.
func (au *Auth) endOtherProofs(d *device) {
	for _, in := range rowsOf(au.signIns, d.owner) {
		if in.device != d.id && in.recentAuthUntil != 0 {
			in.recentAuthUntil = 0
			putRow(au.s, &au.signIns, in)
		}
	}
}

func (au *Auth) forgetSignIn(d *device) {
	if in, found := au.signInOf(d); found {
		removeRow(au.s, &au.signIns, in.key())
	}
}

func (au *Auth) limitsSessionAge() bool {
	return au.s.level >= levelSessionExpiry && (au.s.settings.SessionMaxSec != 0 || au.s.sso.isOn())
}

// initSessionAges runs after the session limits have changed. Devices whose age is unknown start ageing now.
func (au *Auth) initSessionAges(at Stamp) {
	au.s.idleFrom = 0
	if !au.limitsSessionAge() {
		return
	}
	for _, a := range au.s.accounts {
		for _, d := range a.devices {
			if in, found := au.signInOf(d); !found {
				in.sessionStart = at.Time
				putRow(au.s, &au.signIns, in)
			}
		}
	}
}

// resetSessionAges resets the session ages of an account whose limit has become shorter as a side effect. Its devices
// could otherwise expire immediately.
func (au *Auth) resetSessionAges(at Stamp, a *account) {
	for _, d := range a.devices {
		in, _ := au.signInOf(d)
		in.sessionStart = at.Time
		putRow(au.s, &au.signIns, in)
	}
	au.scheduleExpiryCheck(a)
}

// startSSOLinkGracePeriod resets the session ages of an account that must now link to SSO, because linking needs a
// signed-in device.
func (au *Auth) startSSOLinkGracePeriod(at Stamp, a *account) {
	if au.mustLink(a) && au.s.settings.SessionMaxSec == 0 {
		au.resetSessionAges(at, a)
	}
}

// seenEveryNs returns how often the time of a device's last use is stored. It is more frequent when the session-idle
// limit is short.
func (s *Settings) seenEveryNs() int64 {
	if s.SessionIdleSec == 0 {
		return seenNs
	}
	return min(seenNs, int64(s.SessionIdleSec)*second/4)
}

// advanceLastUses keeps active devices from expiring immediately when the session-idle limit is shortened. A device's
// stored time of last use may lag by up to seenEveryNs, so it advances each by that amount.
func (au *Auth) advanceLastUses(at Stamp, next Settings) {
	was := au.s.settings.seenEveryNs()
	if next.seenEveryNs() >= was {
		return
	}
	for _, a := range au.s.accounts {
		for _, d := range a.devices {
			d.seen = min(at.Time, d.seen+was)
			au.s.touchDevice(d)
		}
	}
}

// maxSessionAgeNs returns the maximum session age of an account's devices, or 0 if there is no limit.
func (au *Auth) maxSessionAgeNs(a *account) int64 {
	most := int64(au.s.settings.SessionMaxSec) * second
	l, linked := au.s.sso.linkOf(a)
	if most == 0 && (linked || au.mustLink(a)) {
		most = ssoSessionMaxNs
	}
	if linked && l.token == "" && !au.s.sso.hasSessionTokens(a) {
		most = min(most, noTokenSessionMaxNs)
	}
	return most
}

// sessionEnd returns the cluster time at which a device reaches its idle or age limit, or Never.
func (au *Auth) sessionEnd(d *device) int64 {
	end := Never
	if au.s.level < levelSessionExpiry || d.owner.program {
		return end
	}
	if idle := int64(au.s.settings.SessionIdleSec) * second; idle != 0 {
		end = d.seen + idle + au.s.settings.seenEveryNs()
	}
	if most := au.maxSessionAgeNs(d.owner); most != 0 {
		in, _ := au.signInOf(d)
		end = min(end, in.sessionStart+most)
	}
	return end
}

// scheduleExpiryCheck brings the next scan for expired sessions (State.Idle) forward, after a change that may make an
// account's sessions expire sooner.
func (au *Auth) scheduleExpiryCheck(a *account) {
	for _, d := range a.devices {
		au.s.idleFrom = min(au.s.idleFrom, au.sessionEnd(d))
	}
}

// NextSessionEnd returns a cluster time before which no session expires. Each scan by State.Idle advances it.
func (au *Auth) NextSessionEnd() int64 {
	if !au.limitsSessionAge() && au.s.settings.SessionIdleSec == 0 {
		return Never
	}
	return au.s.idleFrom
}

var deviceSignInTable = &row.Table{
	Name: "device_sign_in", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(deviceSignIn)),
}

var deviceSignInState = rowSetTable(deviceSignInTable, func(s *State) *rowSet[deviceSignIn] { return &s.auth.signIns },
	validatingDecoder(func(s *State, in deviceSignIn) bool { return s.auth.isValidSignInRecord(in) })).onRestore(restoresDevices)

func (au *Auth) isValidSignInRecord(in deviceSignIn) bool {
	d := au.s.devices[in.device]
	if d == nil || d.owner.uid != in.account {
		return false
	}
	_, twice := au.signInOf(d)
	return !twice
}

func (in deviceSignIn) key() rowKey { return rowKey{uint64(in.account), in.slot} }

func (in *deviceSignIn) columns(c *columnVisitor) {
	c.number("account", &in.account)
	c.number("place", &in.slot)
	c.number("since", &in.sessionStart)
	in.originColumns(c)
	c.array("device", in.device[:])
}

func (in deviceSignIn) row() row.Row { return rowOf(deviceSignInTable, &in) }
