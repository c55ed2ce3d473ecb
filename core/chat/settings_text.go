package chat

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// textSetting is a setting whose value is one line of text. Unauthenticated clients can read some of them, so
// administrators choose the wording, and nothing is derived from account data.
type textSetting struct {
	name, meaning string
	maxBytes      int
	level         uint8
	table         *row.Table // has one row, unless the value is empty
	value         func(*State) *string
	checkFormat   func(string) error // nil if any line of text is valid

	allowed        string // describes the valid values; empty for any text up to maxBytes
	defaultText    string // the value that is stored as empty
	isForOperators bool
}

var (
	contactSetting = &textSetting{
		name: "contact", meaning: "whom to ask after forgetting a password; strangers see it too",
		maxBytes: 200, level: Teams, value: func(s *State) *string { return &s.contact },
		table: &row.Table{Name: "contact", Key: 1, Hot: true, Later: true, Columns: textColumns},
	}
	teamNameSetting = &textSetting{
		name: "team-name", meaning: "what the page calls the team; strangers see it too",
		maxBytes: 100, level: Upkeep, value: func(s *State) *string { return &s.teamName },
		table: &row.Table{Name: "team_name", Key: 1, Hot: true, Later: true, Columns: textColumns},
	}

	contactState  = contactSetting.state().onRestore(restoresSettings)
	teamNameState = teamNameSetting.state().onRestore(restoresSettings)
)

// Contact returns the value of the setting contact. It may be empty.
func (s *State) Contact() string { return s.contact }

// TeamName returns the value of the setting team-name. It may be empty.
func (s *State) TeamName() string { return s.teamName }

// textSettingNamed returns the text setting with this name, or nil.
func textSettingNamed(name string) *textSetting {
	for _, t := range [...]*textSetting{
		contactSetting, teamNameSetting, callURLSetting, backupLocationSetting, offSiteBackupSetting,
	} {
		if t.name == name {
			return t
		}
	}
	return nil
}

func (t *textSetting) check(text string) error {
	// The value is printed to terminals, for example by parleyd set, so reject control characters, line separators and
	// bidirectional controls.
	controls := func(r rune) bool {
		endsOrTurnsLine := (0x2028 <= r && r <= 0x202e) || (0x2066 <= r && r <= 0x2069)
		return chars.IsControl(r) || endsOrTurnsLine
	}
	if len(text) > t.maxBytes || !utf8.ValidString(text) || strings.ContainsFunc(text, controls) {
		return fmt.Errorf("invalid value %.40q for %s; expected one line of at most %d bytes", text, t.name, t.maxBytes)
	}
	if t.checkFormat != nil {
		return t.checkFormat(text)
	}
	return nil
}

func (t *textSetting) set(s *State, at Stamp, text string) Code {
	if at.Level < t.level || t.check(text) != nil {
		return BadSetting
	}
	if text == t.defaultText {
		text = ""
	}
	*t.value(s) = strings.Clone(text)
	s.touchRow(t.table, rowKey{})
	return OK
}

func (t *textSetting) describe(s *State) Setting {
	allowed := cmp.Or(t.allowed, fmt.Sprintf("up to %d bytes", t.maxBytes))
	return Setting{t.name, cmp.Or(*t.value(s), t.defaultText), allowed, t.meaning}
}

// storedTextSetting is the only row of a textSetting's table.
type storedTextSetting struct{ text string }

func (v *storedTextSetting) columns(c *columnVisitor) {
	c.singletonKey("id")
	c.text("text", &v.text)
}

var textColumns = columnsOf(new(storedTextSetting))

func (t *textSetting) state() *table {
	return &table{
		// Rows are validated when they are set or loaded, so the consistency check skips this table.
		Table: t.table, forget: outlivesAccounts, check: checkedElsewhere,
		rowAt: t.row, rows: singleRow(t.row), loadRow: t.load, salvage: salvagedAt(t.level, t.load),
	}
}

func (t *textSetting) row(s *State, _ rowKey) (row.Row, bool) {
	return rowOf(t.table, &storedTextSetting{*t.value(s)}), *t.value(s) != ""
}

func (t *textSetting) load(s *State, v []row.Value) error {
	var stored storedTextSetting
	readRow(v, &stored)
	err := t.check(stored.text)
	if err == nil {
		*t.value(s) = stored.text
	}
	return err
}

// The call-url setting is the pattern from which clients create meeting links. Servers never contact that address.

// callID is the placeholder that a client replaces with a random name.
const callID = "{id}"

var (
	callURLSetting = &textSetting{
		name:     "call-url",
		meaning:  "HTTPS pattern for meeting links, such as https://meet.example.com/{id}; visible before sign-in",
		maxBytes: 200, level: Level11, value: func(s *State) *string { return &s.callURL }, checkFormat: checkCallURL,
		table: &row.Table{Name: "call_url", Key: 1, Hot: true, Later: true, Columns: textColumns},
	}
	callURLState = callURLSetting.state().onRestore(restoresSettings)
)

// CallURL returns the value of the setting call-url. It is empty while calls are off.
func (s *State) CallURL() string { return s.callURL }

// checkCallURL accepts only patterns whose links lead to one fixed host, and that every client recognises as a whole
// link in a message. That excludes credentials, spaces, brackets and trailing punctuation.
func checkCallURL(pattern string) error {
	const alphanumeric = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	consistsOf := func(text, allowed string) bool { return text != "" && strings.Trim(text, allowed) == "" }
	rest, isHTTPS := strings.CutPrefix(pattern, "https://")
	address, path, _ := strings.Cut(rest, "/")
	host, port, hasPort := strings.Cut(address, ":")
	hasHost := consistsOf(host, alphanumeric+".-") && (!hasPort || consistsOf(port, "0123456789"))
	filled := strings.Replace(path, callID, "0", 1)
	switch {
	case pattern == "":
		return nil
	case !isHTTPS || !hasHost || filled == path:
		return errors.New("call-url must be an HTTPS URL with {id} after the host, " +
			"such as https://meet.example.com/{id}, or empty to turn calls off")
	case !consistsOf(filled, alphanumeric+"-._/?#&=%+") || !consistsOf(filled[len(filled)-1:], alphanumeric+"/"):
		return errors.New("call-url can contain only one {id}, letters, digits and -._/?#&=%+, " +
			"and cannot end with punctuation")
	}
	return nil
}
