package chat

import (
	"fmt"

	"parley/core/row"
)

// factorTable has a row for each account that uses 2FA.
var factorTable = &row.Table{
	Name: "second_factor", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(storedFactors)),
}

var factorState = &table{
	// Rows are validated when they are added or loaded, so the consistency check skips this table.
	Table: factorTable, check: checkedElsewhere,
	rowAt:   func(s *State, key rowKey) (row.Row, bool) { return s.auth.factorRow(key) },
	loadRow: func(s *State, v []row.Value) error { return s.auth.loadFactors(v) }, level: Upkeep,
	forget: func(s *State, d deletion) { s.auth.dropFactors(d.account) },
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			if a.hasFactors() {
				r, _ := s.auth.factorRow(rowKey{uint64(a.uid)})
				each(r)
			}
		}
	},
	restore: restoresFactors,
}

// storedFactors is the row of an account's 2FA state. Passkeys have their own rows.
type storedFactors struct {
	account UID
	factors
}

func (f *storedFactors) columns(c *columnVisitor) {
	c.number("account", &f.account)
	c.number("entry", &f.app.id)
	c.number("added", &f.app.added)
	c.number("used", &f.app.used)
	c.number("step", &f.app.counter)
	c.number("failures", &f.failedAttempts)
	c.number("locked_until", &f.lockedUntil)
	c.number("challenged", &f.lastChallengeIndex)
	c.blob("seed", &f.app.totpSecret)
	c.blob("recovery", &f.recoveryHashes)
}

func (au *Auth) factorRow(key rowKey) (row.Row, bool) {
	a := au.s.byUID(UID(key[0]))
	return rowOf(factorTable, &storedFactors{a.uid, a.factors()}), a.hasFactors()
}

func (au *Auth) loadFactors(v []row.Value) error {
	var stored storedFactors
	readRow(v, &stored)
	a := au.s.byUID(stored.account)
	f := &stored.factors
	badApp := f.app != authenticatorApp{} && (f.app.id == 0 || !validTOTPSecret(f.app.totpSecret))
	if !a.isLiving() || a.hasFactors() || badApp || len(f.recoveryHashes)%recoveryHashLen != 0 {
		return fmt.Errorf("account %d cannot have these second factors", stored.account)
	}
	a.editExtras().factors = f
	return nil
}

var passkeyTable = &row.Table{Name: "passkey", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(passkeyRow))}

var passkeyState = &table{
	// Rows are validated when they are added or loaded, so the consistency check skips this table.
	Table: passkeyTable, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.auth.loadPasskey(v) }, salvage: (*mender).salvagePasskeys,
	forget: func(s *State, d deletion) { s.auth.dropFactors(d.account) },
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if k := s.byUID(UID(key[0])).factors().passkey(key[1]); k != nil {
			return k.row(UID(key[0])), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			for _, k := range a.factors().passkeys {
				each(k.row(a.uid))
			}
		}
	},
	restore: restoresFactors,
}

// passkeyRow is the row of a passkey, which includes its owner.
type passkeyRow struct {
	account UID
	storedPasskey
}

func (k *passkeyRow) columns(c *columnVisitor) {
	c.number("account", &k.account)
	c.number("entry", &k.id)
	c.number("added", &k.added)
	c.number("used", &k.used)
	c.number("counter", &k.counter)
	c.blob("credential", &k.Credential)
	c.blob("public_key", &k.Key)
	c.blob("host", &k.Host)
	c.blob("name", &k.Name)
}

func (k *storedPasskey) row(owner UID) row.Row { return rowOf(passkeyTable, &passkeyRow{owner, *k}) }

func (au *Auth) loadPasskey(v []row.Value) error {
	var k passkeyRow
	readRow(v, &k)
	a := au.s.byUID(k.account)
	isPasskey := k.id > 0 && k.id <= maxKey && k.wellFormed()
	if a == nil || !a.hasFactors() || !isPasskey || au.passkeyOwners[k.Credential] != nil {
		return fmt.Errorf("account %d cannot have the passkey of entry %d", k.account, k.id)
	}
	au.putPasskey(a, k.factorMetadata, k.Passkey)
	return nil
}

// salvagePasskeys recovers passkeys from a corrupt store, recreating their account's row in factorTable if it was lost.
// Otherwise the password alone would be enough to sign in.
func (m *mender) salvagePasskeys(rows []row.Row) {
	for _, r := range rows {
		var k passkeyRow
		readRow(r.Values, &k)
		factorState.keepSound(m, []row.Row{rowOf(factorTable, &storedFactors{account: k.account})})
	}
	m.loadValidRows(Upkeep, m.s.auth.loadPasskey, rows)
}
