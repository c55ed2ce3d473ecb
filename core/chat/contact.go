package chat

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"parley/core/row"
)

// The setting contact says whom to ask for a reset link. Everybody who reaches a server can read it, so administrators choose its
// words, and nothing is derived from the accounts.

const (
	contactName = "contact"
	maxContact  = 200 // bytes
)

// Contact is the value of the setting contact. It may be empty.
func (s *State) Contact() string { return s.contact }

func checkContact(text string) error {
	// A contact is shown at terminals, also by parleyd set: so no control characters, nor those that end a line or turn its direction.
	controls := func(r rune) bool {
		return r < ' ' || 0x7f <= r && r < 0xa0 || 0x2028 <= r && r <= 0x202e || 0x2066 <= r && r <= 0x2069
	}
	if len(text) > maxContact || !utf8.ValidString(text) || strings.ContainsFunc(text, controls) {
		return fmt.Errorf("%s cannot be %.40q, want one line of at most %d bytes", contactName, text, maxContact)
	}
	return nil
}

func (s *State) setContact(at Stamp, text string) Code {
	if at.Level < Teams || checkContact(text) != nil {
		return BadSetting
	}
	s.contact = strings.Clone(text)
	s.touchRow(contactTable, rowKey{})
	return OK
}

func (s *State) describeContact() Setting {
	return Setting{contactName, s.contact, fmt.Sprintf("up to %d bytes", maxContact), "whom to ask after forgetting a password; strangers see it too"}
}

// contactTable has one row, unless the setting is empty.
var contactTable = &row.Table{
	Name: "contact", Key: 1, Hot: true, Later: true, Columns: append(numberColumns("id"), row.Column{Name: "text", Kind: row.Text}),
}

var contactState = &table{
	Table: contactTable, forget: outlivesAccounts, check: checkedElsewhere, // when it is set or loaded
	rowAt: (*State).contactRow, loadRow: (*State).loadContact, salvage: salvagedAtTeams((*State).loadContact),
	rows: func(s *State, each func(row.Row)) {
		if r, ok := s.contactRow(rowKey{}); ok {
			each(r)
		}
	},
}

func (s *State) contactRow(rowKey) (row.Row, bool) {
	return row.Row{Table: contactTable, Values: []row.Value{row.I(0), row.S(s.contact)}}, s.contact != ""
}

func (s *State) loadContact(v []row.Value) error {
	err := checkContact(v[1].Str)
	if err == nil {
		s.contact = strings.Clone(v[1].Str)
	}
	return err
}
