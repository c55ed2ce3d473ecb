package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/row"
)

// What people say of themselves, and whom they can see. A guest sees only the rooms that it was added to, and the
// people in them.

// profile is what an account has beside its name. It never changes: a command makes a new one.
type profile struct {
	displayName, title, status string
	guest                      bool
}

func (a *account) profile() profile {
	if a.extra == nil || a.extra.profile == nil {
		return profile{}
	}
	return *a.extra.profile
}

func (a *account) isGuest() bool { return a.profile().guest }

// isLiving says that an account exists, and is not deleted. a may be nil.
func (a *account) isLiving() bool { return a != nil && a.ended == 0 }

func (s *State) putProfile(a *account, p profile) {
	if p != a.profile() {
		a.setProfile(p)
		s.touchRow(profileTable, rowKey{uint64(a.uid)})
	}
}

func (s *State) setGuest(a *account, guest bool) {
	p := a.profile()
	p.guest = guest
	s.putProfile(a, p)
}

// SetProfile changes those parts of the caller's profile that Parts names. An empty text removes one.
type SetProfile struct {
	Parts       ProfileParts
	DisplayName string
	Title       string
	Status      string
}

// ProfileParts is a set of the parts of a profile.
type ProfileParts uint8

// The parts of a profile.
const (
	ProfileName ProfileParts = 1 << iota
	ProfileTitle
	ProfileStatus
)

// The longest parts of a profile, in characters.
const (
	MaxDisplayName = 80
	MaxTitle       = 80
	MaxStatus      = 140
)

// SetProfile has no Bytes: it adds no rows, and the wire bounds its texts as it does names.
func (SetProfile) info() Info {
	return Info{Kind: 27, Name: "setprofile", Level: Teams, From: FromAccounts, Rate: Writing}
}

func (c SetProfile) appendTo(b []byte) []byte {
	return appendText(appendText(appendText(append(b, byte(c.Parts)), c.DisplayName), c.Title), c.Status)
}

func (SetProfile) decode(r *reader) Command {
	return SetProfile{Parts: ProfileParts(r.byte()), DisplayName: r.text(), Title: r.text(), Status: r.text()}
}

func (c SetProfile) apply(s *State, x execution) {
	p := x.caller().profile()
	if c.Parts&ProfileName != 0 {
		p.displayName = strings.Clone(c.DisplayName)
	}
	if c.Parts&ProfileTitle != 0 {
		p.title = strings.Clone(c.Title)
	}
	if c.Parts&ProfileStatus != 0 {
		p.status = strings.Clone(c.Status)
	}
	if x.out.Result = p.refusal(); x.out.Result.Code == OK {
		s.putProfile(x.caller(), p)
	}
	if x.out.Result.Code == OK && c.Parts&ProfileStatus != 0 {
		s.Schedules().dropStatusEnd(x.caller(), x.out)
	}
}

// refusal names the first part that cannot stand, and its limit, in its Label: "title=80".
func (p profile) refusal() Result {
	refuse := func(name, text string, most int) Result {
		switch label := fmt.Sprintf("%s=%d", name, most); {
		case utf8.RuneCountInString(text) > most:
			return Result{Code: TooLarge, Label: label}
		case !validLine(text):
			return Result{Code: BadText, Label: label}
		}
		return Result{}
	}
	return cmp.Or(refuse("display-name", p.displayName, MaxDisplayName), refuse("title", p.title, MaxTitle),
		refuse("status", p.status, MaxStatus))
}

// sees says whether a may know that another account exists. A guest also sees who has a direct conversation with it.
func (s *State) sees(a, other *account) bool {
	if !a.isGuest() || a == other || s.pairs[pairOf(a.uid, other.uid)] != nil {
		return true
	}
	if len(a.rooms) > len(other.rooms) { // so asking this of all accounts looks at each membership once, at most
		a, other = other, a
	}
	return slices.ContainsFunc(a.rooms, func(m *membership) bool { return m.room.member(other) != nil })
}

// Sees says whether one account may know that another exists.
func (s *State) Sees(viewer, other UID) bool {
	a := s.byUID(viewer)
	b := s.byUID(other)
	return a != nil && b != nil && s.sees(a, b)
}

// seen is the account now called name, or nil if a sees none.
func (s *State) seen(a *account, name string) *account {
	if other := s.recipient(name); other != nil && s.sees(a, other) {
		return other
	}
	return nil
}

// IsGuest says whether an account, which must exist, is a guest.
func (s *State) IsGuest(uid UID) bool { return s.byUID(uid).isGuest() }

// Spans lists what an account may read of its own conversations. For a guest that is all that it may read. The span of
// a direct conversation includes its erased messages: see ErasedThrough.
func (s *State) Spans(uid UID) (list []Span) {
	a := s.byUID(uid)
	for _, c := range a.conversations {
		list = append(list, Span{c.id, 1})
	}
	for _, m := range a.rooms {
		list = append(list, Span{m.room.thread.id, m.first()})
	}
	return list
}

// Person is a line of the directory.
type Person struct {
	UID         UID
	Name        string
	DisplayName string // may be empty, and need not be unique
	Title       string
	Status      string
	Online      bool // one of its devices holds a lease
	Admin       bool
	Guest       bool
	Photo       FileKey // zero: there is none
	Bot         bool
	Suspended   bool
	Unclaimed   bool // it was imported, and its owner has not signed in yet
}

func (s *State) person(a *account) Person {
	p := a.profile()
	return Person{a.uid, a.name, p.displayName, p.title, p.status, a.holder() != nil, a.admin, p.guest, s.photo(a),
		a.program, a.suspended, s.isUnclaimed(a)}
}

// People gives a page of the people whom an account sees, by name.
func (s *State) People(viewer UID, after string, limit int) (list []Person, more bool) {
	a := s.byUID(viewer)
	for _, other := range following(s.byKey, fold(after), compareKey) {
		if !s.sees(a, other) {
			continue
		}
		if len(list) == limit {
			return list, true
		}
		list = append(list, s.person(other))
	}
	return list, false
}

// Person describes the account now called name, if the viewer sees it.
func (s *State) Person(viewer UID, name string) (Person, bool) {
	if other := s.seen(s.byUID(viewer), name); other != nil {
		return s.person(other), true
	}
	return Person{}, false
}

// AuthorLabel names an author in a notification: "Ada Lovelace (@ada)". Anybody can take any display name, so it stands
// alone only if it is the account's name.
func (s *State) AuthorLabel(uid UID) string {
	a := s.byUID(uid)
	if a == nil || a.profile().displayName == "" {
		return s.ShownName(uid)
	}
	if fold(a.profile().displayName) == a.key {
		return a.profile().displayName
	}
	return a.profile().displayName + " (@" + a.name + ")"
}

// profileTable has a row for each living account whose profile is not empty.
var profileTable = &row.Table{
	Name: "profile", Key: 1, Hot: true, Later: true,
	Columns: append(numberColumns("account", "guest"),
		row.Column{Name: "display_name", Kind: row.Text}, row.Column{Name: "title", Kind: row.Text},
		row.Column{Name: "status", Kind: row.Text}),
}

var profileState = &table{
	Table: profileTable, check: (*State).checkGuests, // the texts are checked when they are set or loaded
	forget:  func(s *State, d deletion) { s.putProfile(d.account, profile{}) },
	loadRow: (*State).loadProfile, salvage: salvagedAtTeams((*State).loadProfile),
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.byUID(UID(key[0])).profileRow() },
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			if r, ok := a.profileRow(); ok {
				each(r)
			}
		}
	},
}

func (a *account) profileRow() (row.Row, bool) {
	p := a.profile()
	if p == (profile{}) {
		return row.Row{}, false
	}
	r := numberRow(profileTable, uint64(a.uid), bit(p.guest))
	r.Values[2].Str = p.displayName
	r.Values[3].Str = p.title
	r.Values[4].Str = p.status
	return r, true
}

func (s *State) loadProfile(v []row.Value) error {
	a := s.byUID(UID(v[0].Int))
	p := profile{strings.Clone(v[2].Str), strings.Clone(v[3].Str), strings.Clone(v[4].Str), v[1].Int != 0}
	if a == nil || a.ended != 0 || p.refusal().Code != OK {
		return fmt.Errorf("no living account %d, or a bad text in its profile", v[0].Int)
	}
	a.setProfile(p)
	return nil
}
