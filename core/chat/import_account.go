package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// ImportAccount creates an account without a password for a user of another chat system, unless that user's ID (Source)
// is already mapped to an account. Result.UID is the account. The user claims it with a reset link.
type ImportAccount struct {
	Source      string
	Name        string
	Role        ImportRole
	DisplayName string
	Title       string
	Existing    UID // if non-zero, Source is mapped to this account instead, whose name must be Name
}

// ImportRole is the kind of an imported account.
type ImportRole uint8

// The kinds of imported account. The last two only appear as message authors and can never sign in, so their names need
// not be available.
const (
	AsMember ImportRole = iota + 1
	AsGuest
	AsBot     // a bot that has no token yet
	AsDeleted // a user who has left
	AsLabel   // an integration that had no account
)

// IsRealAccount reports whether an imported account of this kind is a real account that reserves its name, as opposed to a
// placeholder for a message author.
func (r ImportRole) IsRealAccount() bool { return r < AsDeleted }

// importedAccount maps a user's ID in the exporting system (the source) to an account. Several sources may map to the
// same account.
type importedAccount struct {
	entry  uint64
	uid    UID
	source string
}

func (ImportAccount) info() Info {
	return Info{Kind: 129, Name: "importaccount", Level: Teams, From: FromOperators, Rate: Unlimited}
}

func (c ImportAccount) fields(v *codec.Visitor) Command {
	v.Text(&c.Source, &c.Name)
	v.Byte(&c.Role)
	v.Text(&c.DisplayName, &c.Title)
	v.Number(&c.Existing)
	return c
}

func (c ImportAccount) apply(s *State, x execution) {
	if x.out.Result.UID = s.imports.accountBySource[c.Source]; x.out.Result.UID != 0 {
		return
	}
	p := profile{displayName: strings.Clone(c.DisplayName), title: strings.Clone(c.Title), guest: c.Role == AsGuest}
	if x.out.Result = s.imports.refuseAccount(x.at, c, p); x.out.Result.Code != OK {
		return
	}
	x.out.Result.UID = c.Existing
	if c.Existing == 0 {
		x.out.Result.UID = s.imports.createAccount(x.at, strings.Clone(c.Name), c.Role, p).uid
	} else {
		x.out.Name = s.byUID(c.Existing).name
	}
	s.imports.addAccount(importedAccount{x.at.Index, x.out.Result.UID, strings.Clone(c.Source)})
	s.touchRow(importedAccountTable, rowKey{x.at.Index})
}

// audit describes the mapping of an imported user's history to an existing account.
func (c ImportAccount) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return fmt.Sprintf("gave %s the history of %s in an import", out.Name, chars.Quote(c.Source))
}

func (im *Imports) refuseAccount(at Stamp, c ImportAccount, p profile) Result {
	switch bearer := im.s.recipient(c.Name); {
	case !validSource(c.Source):
		return Result{Code: BadImport}
	case c.Existing != 0 && (bearer == nil || bearer.uid != c.Existing):
		return Result{Code: NoSuchUser}
	case c.Existing != 0:
		return Result{}
	case c.Role < AsMember || c.Role > AsLabel:
		return Result{Code: BadImport}
	case !validName(c.Name):
		return Result{Code: BadName}
	case c.Role.IsRealAccount():
		return cmp.Or(im.s.nameReuse.refuseImportedName(at.Level, c.Name), p.refusal())
	}
	return p.refusal()
}

func (im *Imports) createAccount(at Stamp, name string, role ImportRole, p profile) (a *account) {
	s := im.s
	if role.IsRealAccount() {
		a = s.newAccount(at, name, "")
		s.putProfile(a, p)
	} else {
		a = s.bots.addAuthor(at, name)
	}
	switch role {
	case AsMember:
		s.rooms.joinAsNewcomer(a)
	case AsBot, AsLabel:
		s.bots.register(a)
	}
	return a
}

func (im *Imports) addAccount(a importedAccount) {
	if im.accountBySource == nil {
		im.accountBySource = map[string]UID{}
	}
	im.accounts = append(im.accounts, a)
	im.accountBySource[a.source] = a.uid
}

var importedAccountTable = &row.Table{
	Name: "imported_account", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(importedAccount)),
}

func (a *importedAccount) columns(c *columnVisitor) {
	c.number("entry", &a.entry)
	c.number("account", &a.uid)
	c.text("source", &a.source)
}

var importedAccountState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: importedAccountTable, check: checkedElsewhere,
	// The mapping must outlive a deleted account, or a second import would recreate it.
	forget:  outlivesAccounts,
	loadRow: func(s *State, v []row.Value) error { return s.imports.loadAccount(v) }, level: Teams,
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.imports.accounts {
			each(a.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		i, _ := slices.BinarySearchFunc(s.imports.accounts, key[0], func(a importedAccount, entry uint64) int {
			return cmp.Compare(a.entry, entry)
		})
		return s.imports.accounts[i].row(), true
	},
	restore: restoresAsInBackup,
}

func (a importedAccount) row() row.Row { return rowOf(importedAccountTable, &a) }

func (im *Imports) loadAccount(v []row.Value) error {
	var a importedAccount
	readRow(v, &a)
	if im.s.byUID(a.uid) == nil || im.accountBySource[a.source] != 0 {
		return fmt.Errorf("no account %d, or its source %q has another", a.uid, a.source)
	}
	im.addAccount(a)
	return nil
}
