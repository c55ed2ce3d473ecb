package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// Many identity providers send the same error for a departed user and for an expired session. From feature level 14 on,
// such a rejection does not pause the user's webhooks immediately. They can only post, and pausing them would silence a
// team's alerts whenever their creator is on holiday. They are paused only if the user hasn't signed in again within
// the time set by unconfirmed-max.

// unexplainedSSORejection records that the provider has rejected a user without a clear reason.
type unexplainedSSORejection struct {
	account UID
	since   int64 // cluster time of the first failure
}

// handleUnexplainedRejection revokes or pauses the credentials that give read access to a user whom the identity
// provider rejected without a clear reason, except the kinds in kept.
func (rv *Revocations) handleUnexplainedRejection(x execution, a *account, since int64, kept credentialKindSet) {
	rv.revoke(x, revocation{event: OnSSODoubt, account: a, sparesOthersInvites: true, extraKeptKinds: kept})
	rv.recordSSORejection(a, since)
}

func (rv *Revocations) recordSSORejection(a *account, since int64) {
	if rv.s.level >= LevelRevocationTable {
		putRow(rv.s, &rv.unconfirmedUsers, unexplainedSSORejection{a.uid, since})
	}
}

// clearSSORejection clears an unexplained rejection by the identity provider, and ends the pauses that it caused. It is
// called when the user signs in with SSO.
func (rv *Revocations) clearSSORejection(a *account) {
	removeRowsOf(rv.s, &rv.unconfirmedUsers, a)
	rv.endPausesCausedBy(a, OnSSODoubt, OnSSOOverdue)
}

// revokeForDeparture revokes the credentials of a user who is known to have left, and returns the steps that it took.
func (rv *Revocations) revokeForDeparture(x execution, r revocation) []revocationStep {
	removeRowsOf(rv.s, &rv.unconfirmedUsers, r.account)
	r = rv.planIfNeeded(r)
	rv.executeRevocation(x, r)
	return r.steps
}

// expireSSORejections pauses the webhooks of users whom the identity provider rejected and who did not sign in again in
// time. It runs before every command, so that no webhook can post after the deadline.
func (rv *Revocations) expireSSORejections(x execution) {
	s := rv.s
	for i := len(rv.unconfirmedUsers) - 1; i >= 0; i-- {
		d := rv.unconfirmedUsers[i]
		if x.at.Time-d.since < s.settings.UnconfirmedNs() {
			continue
		}
		removeRow(s, &rv.unconfirmedUsers, d.key())
		if link, _ := s.sso.storedLink(d.account); link.signedOutByProvider {
			rv.revoke(x, revocation{event: OnSSOOverdue, account: s.byUID(d.account), sparesOthersInvites: true})
		}
	}
}

// describeStillActiveHooks returns a sentence for a warning that lists the webhooks that keep working although the
// identity provider has rejected the user. It returns "" if there are none.
func (rv *Revocations) describeStillActiveHooks(a *account) string {
	var names []string
	for _, stop := range rv.stopped {
		if stop.Kind == HookCredential && stop.State == StopContinues {
			names = append(names, stop.Name+" in "+stop.Room)
		}
	}
	if names == nil {
		return ""
	}
	if more := len(names) - maxNamedAccounts; more > 0 {
		names = slices.Replace(names, maxNamedAccounts, len(names), fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf(" These webhooks keep working, but are paused if %s has not signed in within %s: %s.",
		a.name, formatPeriod(rv.s.settings.UnconfirmedNs()/second), strings.Join(names, ", "))
}

func (v *unexplainedSSORejection) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("since", &v.since)
}

func (v unexplainedSSORejection) key() rowKey  { return rowKey{uint64(v.account)} }
func (v unexplainedSSORejection) row() row.Row { return rowOf(ssoRejectionTable, &v) }

var ssoRejectionTable = &row.Table{Name: "provider_doubt", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(unexplainedSSORejection))}

var ssoDoubtState = rowSetTableSince(ssoRejectionTable, Level14,
	func(s *State) *rowSet[unexplainedSSORejection] { return &s.revocations.unconfirmedUsers },
	validatingDecoder(func(_ *State, v unexplainedSSORejection) bool { return v.since >= 0 })).onRestore(restoresPasswords)
