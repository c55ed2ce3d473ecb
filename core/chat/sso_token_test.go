package chat

import (
	"strings"
	"testing"
)

// failRefresh gives c for an account's newest token, and loads the state again.
func (w *world) failRefresh(name string, c RefreshFailed) Account {
	asked := w.refreshOf(name)
	c.Account = asked.Account
	c.TokenVersion = asked.TokenVersion
	w.internal(c)
	w.s = w.reload()
	return w.s.admin.Accounts(name, 1)[0]
}

func inSession(name, session string, issuedAt int64) Claims {
	c := employee(name)
	c.Session = session
	c.RefreshToken = "token of " + session
	c.IssuedAt = issuedAt
	return c
}

// An account in doubt opens no further device, until the provider confirms the person.
func TestDoubtApprovesNoDevice(t *testing.T) {
	w := withProvider(t)
	w.signIn("ada", employee("ada"), OK)
	w.must(dev("ada"), ApproveDevice{ApprovalCode{1}})
	equal(t, "in doubt", w.failRefresh("ada", RefreshFailed{Failure: TokenInvalid}).InDoubt, true)
	equal(t, "grants", len(w.s.auth.grants), 0)
	w.refused(dev("ada"), ApproveDevice{ApprovalCode{1}}, ProofNeeded)
	w.refused(dev("ada"), CreateSinglePassword{InviteHash{1}}, ProofNeeded)
	w.internal(w.refreshOf("ada"))
	w.must(dev("ada"), ApproveDevice{ApprovalCode{1}})
}

// Only what may be a departure ends invites, and only what is known to be one is called so.
func TestExpiryIsNoDeparture(t *testing.T) {
	for name, row := range map[string]struct {
		failure             RefreshFailed
		after               int64
		ends, removed, told bool
	}{
		"removal": {RefreshFailed{Failure: TokenAccountDisabled, Final: true, Reason: "`@here`\ngone"},
			0, true, true, true},
		"unknown words": {RefreshFailed{Failure: TokenInvalid, Final: true, Reason: "@here gone"},
			0, true, false, true},
		"another error": {RefreshFailed{Failure: TokenRejected, Final: true, Reason: "@here gone"},
			0, true, false, true},
		"removed late": {RefreshFailed{Failure: TokenAccountDisabled, Final: true, Reason: "@here gone"},
			dayNs, true, true, true},
		"disowned for long": {RefreshFailed{Failure: TokenAccountDisabled}, 3 * dayNs, true, true, false},
		"said to expire":    {RefreshFailed{Failure: TokenExpired, Final: true}, 0, false, false, false},
		"past its lifetime": {RefreshFailed{Failure: TokenInvalid, Final: true}, dayNs, false, false, false},
		"long outage":       {RefreshFailed{Failure: TokenNoResponse}, 3 * dayNs, false, false, false},
		"refused for long":  {RefreshFailed{Failure: TokenInvalid}, 3 * dayNs, true, false, false},
	} {
		w := withProvider(t)
		c := employee("lea")
		c.TokenLifeSec = daySec
		w.signIn("lea", c, OK)
		w.operated(SetRole{Name: "lea", Admin: true}, OK)
		w.must(dev("lea"), CreateInvite{Hash: InviteHash{1}, Uses: 1, LifeNs: 7 * dayNs})
		equal(t, name+": devices in doubt",
			w.failRefresh("lea", RefreshFailed{Failure: row.failure.Failure}).Devices, 1)
		w.at.Time += row.after
		shown := w.failRefresh("lea", row.failure)
		equal(t, name+": devices", shown.Devices, 0)
		equal(t, name+": removed", shown.Removed, row.removed)
		equal(t, name+": invite ended", len(w.s.invites.all) == 0, row.ends)
		equal(t, name+": told", w.out.Message != nil, row.told)
		if row.told {
			equal(t, "reason", strings.Contains(w.out.Message.Body, "(`@here gone`)"), true)
			equal(t, name+": advice", strings.Contains(w.out.Message.Body, "offboard"), row.removed)
		}
	}
}

// A logout takes its session's token along. If that was the only one, its refusal ends no other device.
func TestLogoutSparesOtherSessions(t *testing.T) {
	for _, level := range []uint8{Upkeep, Level9} {
		w := newWorld(t, multi)
		w.internal(Raise{Level: level})
		w.at.Level = level
		w.operated(SetProvider{acme}, OK)
		w.signIn("phone", inSession("ada", "phone", 1), OK)
		w.signIn("laptop", inSession("ada", "laptop", 2), OK)
		w.internal(Raise{Level: Level9})
		w.at.Level = Level9
		w.at.Time += 2 * dayNs
		w.operated(EndProviderSession{w.s.sso.provider.Version, "", "laptop", 3}, OK)
		equal(t, "closed", w.closed(), "laptop")
		if level == Level9 {
			equal(t, "token", w.s.sso.newestToken(w.s.recipient("ada")).refreshToken, "token of phone")
			continue
		}
		shown := w.failRefresh("ada", RefreshFailed{Failure: TokenInvalid, Final: true})
		equal(t, "the phone stays", shown.Devices == 1 && !shown.Removed && len(w.s.Idle(w.at.Time)) == 0, true)
		equal(t, "ends after a day", len(w.s.Idle(w.at.Time+dayNs)), 1)
	}
}
