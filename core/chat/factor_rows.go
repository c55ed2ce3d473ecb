package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// factorTable has a row for each account with second factors. Its columns entry to step, and seed, are those of the app.
var factorTable = &row.Table{
	Name: "second_factor", Key: 1, Hot: true, Later: true,
	Columns: slices.Concat(numberColumns("account", "entry", "added", "used", "step", "failures", "locked_until", "challenged"),
		blobColumns("seed", "recovery")),
}

var factorState = &table{
	Table: factorTable, check: checkedElsewhere, // when they are added or loaded
	rowAt: (*State).factorRow, loadRow: (*State).loadFactors, salvage: salvagedAt(Upkeep, (*State).loadFactors),
	forget: func(s *State, d deletion) { s.dropFactors(d.account) },
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			if a.hasFactors() {
				r, _ := s.factorRow(rowKey{uint64(a.uid)})
				each(r)
			}
		}
	},
}

// row fills the five columns with which both tables begin.
func (u factorUse) row(t *row.Table, owner UID) row.Row {
	return numberRow(t, uint64(owner), u.id, uint64(u.added), uint64(u.used), u.counter)
}

func factorUseOf(v []row.Value) factorUse {
	return factorUse{uint64(v[1].Int), v[2].Int, v[3].Int, uint64(v[4].Int)}
}

func (s *State) factorRow(key rowKey) (row.Row, bool) {
	a := s.byUID(UID(key[0]))
	f := a.factors()
	r := f.app.row(factorTable, a.uid)
	copy(r.Values[5:], []row.Value{row.I(int64(f.failures)), row.I(f.lockedUntil), row.I(int64(f.challenged)), row.S(f.app.seed), row.S(f.recovery)})
	return r, a.hasFactors()
}

func (s *State) loadFactors(v []row.Value) error {
	a := s.byUID(UID(v[0].Int))
	f := &factors{
		app: authenticator{factorUseOf(v), strings.Clone(v[8].Str)}, recovery: strings.Clone(v[9].Str),
		failures: uint64(v[5].Int), lockedUntil: v[6].Int, challenged: uint64(v[7].Int),
	}
	badApp := f.app != authenticator{} && (f.app.id == 0 || !validSeed(f.app.seed))
	if a == nil || a.ended != 0 || a.hasFactors() || badApp || len(f.recovery)%recoveryHashLen != 0 {
		return fmt.Errorf("account %d cannot have these second factors", v[0].Int)
	}
	a.editExtras().factors = f
	return nil
}

var passkeyTable = &row.Table{
	Name: "passkey", Key: 2, Hot: true, Later: true,
	Columns: slices.Concat(numberColumns("account", "entry", "added", "used", "counter"), blobColumns("credential", "public_key", "host", "name")),
}

var passkeyState = &table{
	Table: passkeyTable, check: checkedElsewhere, // when they are added or loaded
	loadRow: (*State).loadPasskey, salvage: (*mender).passkeys,
	forget: func(s *State, d deletion) { s.dropFactors(d.account) },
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
}

func (k *storedPasskey) row(owner UID) row.Row {
	r := k.factorUse.row(passkeyTable, owner)
	copy(r.Values[5:], []row.Value{row.S(k.Credential), row.S(k.Key), row.S(k.Host), row.S(k.Name)})
	return r
}

func (s *State) loadPasskey(v []row.Value) error {
	a := s.byUID(UID(v[0].Int))
	k := Passkey{v[5].Str, v[6].Str, v[7].Str, v[8].Str}
	if a == nil || !a.hasFactors() || v[1].Int <= 0 || !k.wellFormed() || s.passkeyOwners[k.Credential] != nil {
		return fmt.Errorf("account %d cannot have the passkey of entry %d", v[0].Int, v[1].Int)
	}
	s.putPasskey(a, factorUseOf(v), k)
	return nil
}

// passkeys also keeps those whose account has lost its row of factorTable. Otherwise the password alone would open it.
func (m *mender) passkeys(rows []row.Row) {
	for _, r := range rows {
		factorState.salvage(m, []row.Row{numberRow(factorTable, uint64(r.Values[0].Int))})
	}
	salvagedAt(Upkeep, (*State).loadPasskey)(m, rows)
}
