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

// Choice is a key-value preference that an account's devices share, such as a star on a conversation. It is opaque to
// servers and to erasure, so it may refer to a message by sequence number but must not contain its text.
type Choice struct{ Key, Value string }

// The limits on an account's preferences.
const (
	MaxChoices              = 1000
	maxPreferenceKeyBytes   = 48 // bytes
	maxPreferenceValueBytes = 32
)

// The errors for setting a user preference with SetChoice.
const (
	// BadChoice means that the key or value of a preference, such as a star, is invalid.
	// Rejected: use printable ASCII, with 1 to 48 bytes for the key and at most 32 for the value.
	BadChoice Code = "E_BAD_CHOICE"
	// TooManyChoices means that the account already has 1,000 preferences, such as stars and saved messages.
	// Rejected: remove some stars or saved messages, or reopen some closed conversations.
	TooManyChoices Code = "E_TOO_MANY_CHOICES"
)

func (c Choice) wellFormed() bool {
	return c.Key != "" && len(c.Key) <= maxPreferenceKeyBytes && len(c.Value) <= maxPreferenceValueBytes &&
		chars.PrintableASCII(strings.ReplaceAll(c.Key+c.Value, " ", ""))
}

// storedChoice is a preference with the log index of the entry that added its key. It is immutable.
type storedChoice struct {
	entry uint64
	Choice
}

func comparePreference(c *storedChoice, entry uint64) int { return cmp.Compare(c.entry, entry) }

// SetChoice sets one of the caller's preferences, or removes it if Value is empty. Other keys are unaffected, so
// devices do not overwrite each other's changes.
type SetChoice struct{ Key, Value string }

func (SetChoice) info() Info {
	return Info{Kind: 175, Name: "setchoice", Level: Upkeep, From: FromAccounts, Rate: Marking}
}

func (c SetChoice) fields(v *codec.Visitor) Command {
	v.Text(&c.Key, &c.Value)
	return c
}

func (c SetChoice) apply(s *State, x execution) {
	a := x.caller()
	switch old := a.preference(c.Key); {
	case !Choice(c).wellFormed():
		x.out.Result.Code = BadChoice
	case old.Value == c.Value:
	case old.entry == 0 && len(a.extras().choices) >= s.sizes.Choices:
		x.out.Result.Code = TooManyChoices
	default:
		entry := cmp.Or(old.entry, x.at.Index)
		a.putPreference(entry, Choice(c))
		s.touchRow(preferenceTable, rowKey{uint64(a.uid), entry})
		x.out.notifyChanged(a)
	}
}

// preference returns the preference with this key, or the zero value.
func (a *account) preference(key string) storedChoice {
	for _, c := range a.extras().choices {
		if c.Key == key {
			return *c
		}
	}
	return storedChoice{}
}

func (a *account) putPreference(entry uint64, c Choice) {
	e := a.editExtras()
	if lookup(e.choices, entry, comparePreference) != nil {
		e.choices = without(e.choices, entry, comparePreference)
	}
	if c.Value != "" {
		e.choices = insert(e.choices, &storedChoice{entry, Choice{strings.Clone(c.Key), strings.Clone(c.Value)}},
			entry, comparePreference)
	}
}

// Preferences returns an account's preferences in the order in which their keys were added.
func (s *State) Preferences(uid UID) (list []Choice) {
	for _, c := range s.byUID(uid).extras().choices {
		list = append(list, c.Choice)
	}
	return list
}

var preferenceTable = &row.Table{
	Name: "choice", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(preferenceRow)),
}

// preferenceRow is a row of preferenceTable.
type preferenceRow struct {
	account UID
	storedChoice
}

func (v *preferenceRow) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("entry", &v.entry)
	c.text("name", &v.Key)
	c.text("value", &v.Value)
}

var choiceState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: preferenceTable, check: checkedElsewhere,
	loadRow: (*State).loadPreference, level: Upkeep,
	forget: func(s *State, d deletion) {
		for _, c := range slices.Backward(d.account.extras().choices) {
			s.touchRow(preferenceTable, rowKey{uint64(d.account.uid), c.entry})
			d.account.putPreference(c.entry, Choice{})
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if c := lookup(s.byUID(UID(key[0])).extras().choices, key[1], comparePreference); c != nil {
			return c.row(UID(key[0])), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			for _, c := range a.extras().choices {
				each(c.row(a.uid))
			}
		}
	},
	restore: restoresAsInBackup,
}

func (c *storedChoice) row(uid UID) row.Row { return rowOf(preferenceTable, &preferenceRow{uid, *c}) }

func (s *State) loadPreference(v []row.Value) error {
	var stored preferenceRow
	readRow(v, &stored)
	a := s.byUID(stored.account)
	c := stored.Choice
	isChoice := int64(stored.entry) > 0 && c.wellFormed() && c.Value != ""
	if !a.isLiving() || !isChoice || a.preference(c.Key).entry != 0 {
		return fmt.Errorf("account %d cannot have the choice of entry %d", stored.account, stored.entry)
	}
	a.putPreference(stored.entry, c)
	return nil
}
