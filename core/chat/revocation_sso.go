package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// Many identity providers send the same error for a departed user and for an ended session. From feature level 14 on,
// such a rejection stops nothing that can only post, because it would silence a team's alerts whenever their creator is
// on holiday. The webhooks are paused only if the user hasn't signed in again when unconfirmed-max has passed.

// ssoDoubt records that the provider has rejected a user without a clear reason.
type ssoDoubt struct {
	account UID
	since   int64 // cluster time of the first failure
}

// doubt stops what a rejected user could read with, except the kept kinds.
func (rv *Revocations) doubt(x execution, a *account, since int64, kept kindSet) {
	rv.revoke(x, revocation{event: OnSSODoubt, account: a, sparesOthersInvites: true, kinds: kept})
	rv.startDoubt(a, since)
}

func (rv *Revocations) startDoubt(a *account, since int64) {
	if rv.s.level >= LevelRevocationTable {
		putRow(rv.s, &rv.unconfirmedUsers, ssoDoubt{a.uid, since})
	}
}

// endDoubt is called when a user has signed in with SSO.
func (rv *Revocations) endDoubt(a *account) {
	removeRowsOf(rv.s, &rv.unconfirmedUsers, a)
	rv.lift(a, OnSSODoubt, OnSSOOverdue)
}

// depart carries out the revocation for a user who has certainly left, and returns its steps.
func (rv *Revocations) depart(x execution, r revocation) []step {
	removeRowsOf(rv.s, &rv.unconfirmedUsers, r.account)
	r = rv.planIfNeeded(r)
	rv.carryOut(x, r)
	return r.steps
}

// expireDoubts runs before every command, so no webhook posts after its time is up.
func (rv *Revocations) expireDoubts(x execution) {
	s := rv.s
	for i := len(rv.unconfirmedUsers) - 1; i >= 0; i-- {
		d := rv.unconfirmedUsers[i]
		if x.at.Time-d.since < s.settings.UnconfirmedNs() {
			continue
		}
		removeRow(s, &rv.unconfirmedUsers, d.key())
		if link, _ := s.sso.storedLink(d.account); link.removed {
			rv.revoke(x, revocation{event: OnSSOOverdue, account: s.byUID(d.account), sparesOthersInvites: true})
		}
	}
}

// describeSparedHooks returns the sentence of a warning that names the webhooks that this entry has spared, or "".
func (rv *Revocations) describeSparedHooks(a *account) string {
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

func (v *ssoDoubt) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("since", &v.since)
}

func (v ssoDoubt) key() rowKey  { return rowKey{uint64(v.account)} }
func (v ssoDoubt) row() row.Row { return rowOf(ssoDoubtTable, &v) }

var ssoDoubtTable = &row.Table{Name: "provider_doubt", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(ssoDoubt))}

var ssoDoubtState = rowSetTableSince(ssoDoubtTable, Level14,
	func(s *State) *rowSet[ssoDoubt] { return &s.revocations.unconfirmedUsers },
	validatingDecoder(func(_ *State, v ssoDoubt) bool { return v.since >= 0 })).onRestore(restoresPasswords)
