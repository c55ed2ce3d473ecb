package check

import (
	"slices"

	"parley/core/row"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/view"
)

// These rules of the "answers" checker cover what a server's I/O layer reads from its replica without a query (see
// chatmodel/direct_reads.go). The model knows those results only for the latest log position.

// CompareLookups checks the lookups in the leader's state, and its status reports, if it has applied the whole log.
func (k *Checks) CompareLookups(leader *view.Server, upTo func(n int) int) {
	if !k.isAtEndOfLog(leader) {
		return
	}
	m := k.Ledger.Model
	k.Looked(ofAnswers)
	m.CompareLookups(leader.Machine.Chat(), upTo)

	if got := leader.Machine.Level(); got != m.Level() {
		k.fail(ofAnswers, "n%d reports the feature level %d instead of %d", leader.ID, got, m.Level())
	}
	mail := leader.Machine.MailStatus()
	if isOn := m.MailRelay(chatmodel.Now).IsOn(); mail.On != isOn {
		k.fail(ofAnswers, "n%d reports the wrong status of email\nexpected on: %v, got: %+v", leader.ID, isOn, mail)
	}
	trouble := leader.Machine.ProviderTrouble()
	isFailing := slices.ContainsFunc(m.Accounts(), func(a *chatmodel.Account) bool {
		return a.HasRefreshToken() && a.LastRefreshFailed()
	})
	switch hasProvider := m.Provider().Issuer != ""; {
	case !hasProvider && trouble != "":
		k.fail(ofAnswers, "n%d warns about an identity provider, although there is none\n%s", leader.ID, trouble)
	case hasProvider && isFailing && trouble == "" && leader == k.w.Leader():
		k.fail(ofAnswers, "n%d does not warn operators, although refreshes at the identity provider fail", leader.ID)
	}
}

// CompareStoredRows checks the reads from a server's store, if it has saved the whole log.
func (k *Checks) CompareStoredRows(s *view.Server, upTo func(n int) int) {
	if !k.isAtEndOfLog(s) || s.Disk.Applied != s.Status.Applied {
		return
	}
	k.Looked(ofAnswers)
	k.Ledger.Model.CompareStoredRows(s.Machine.Chat(), func(r row.Range) []row.Row {
		rows, err := s.Disk.Scan(r)
		if err != nil {
			k.fail(ofAnswers, "n%d cannot read the table %s: %v", s.ID, r.Table.Name, err)
		}
		return rows
	}, upTo)
}

func (k *Checks) isAtEndOfLog(s *view.Server) bool {
	return s.Up && int(s.Status.Applied) == len(k.Log) && !k.w.Damaged(s) && !k.reporter.Failed()
}
