package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// This file implements user profiles and the visibility of accounts. A guest sees only the rooms that the guest was
// added to, and their members.

// profile holds an account's profile fields and guest flag. It is immutable: commands replace it.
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

// isLiving reports whether an account exists, and is not deleted. a may be nil.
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

// SetProfile changes the profile fields selected by Parts. An empty string clears a field.
type SetProfile struct {
	Parts       ProfileParts
	DisplayName string
	Title       string
	Status      string
	Zone        string // an IANA name, such as Asia/Tokyo. It requires feature level 13
}

// ProfileParts is a bit mask that selects profile fields.
type ProfileParts uint8

// The bits of ProfileParts.
const (
	ProfileName ProfileParts = 1 << iota
	ProfileTitle
	ProfileStatus
	ProfileZone
)

// The maximum lengths of the profile fields, in characters.
const (
	MaxDisplayName = 80
	MaxTitle       = 80
	MaxStatus      = 140
)

// info sets no Bytes for the daily write limit, because SetProfile adds no rows and the wire protocol limits the length
// of its strings.
func (c SetProfile) info() Info {
	level := Teams
	if c.Zone != "" {
		level = Level13
	}
	return Info{Kind: 27, Name: "setprofile", Level: level, From: FromAccounts, Rate: Writing}
}

func (c SetProfile) fields(v *codec.Visitor) Command {
	v.Byte(&c.Parts)
	v.Text(&c.DisplayName, &c.Title, &c.Status)
	v.OptionalText(&c.Zone)
	return c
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
	setsZone := c.Parts&ProfileZone != 0 && x.at.Level >= levelProfileZones
	if setsZone && (!validZoneName(c.Zone) || x.evidence.UnknownZone) {
		x.out.Result = Result{Code: BadText, Label: ZoneLabel}
		return
	}
	if x.out.Result = p.refusal(); x.out.Result.Code == OK {
		s.putProfile(x.caller(), p)
	}
	if x.out.Result.Code == OK && setsZone {
		s.profileZones.put(x.caller(), c.Zone)
	}
	if x.out.Result.Code == OK && c.Parts&ProfileStatus != 0 {
		s.schedules.cancelStatusExpiry(x.caller(), x.out)
	}
}

// refusal validates the profile. An error's Label names the first invalid field and its limit, such as "title=80".
func (p profile) refusal() Result {
	refuse := func(name, text string, most int) Result {
		switch label := fmt.Sprintf("%s=%d", name, most); {
		case utf8.RuneCountInString(text) > most:
			return Result{Code: TooLarge, Label: label}
		case !chars.ValidLine(text):
			return Result{Code: BadText, Label: label}
		}
		return Result{}
	}
	return cmp.Or(refuse("display-name", p.displayName, MaxDisplayName), refuse("title", p.title, MaxTitle),
		refuse("status", p.status, MaxStatus))
}

// sees reports whether an account may know that the other account exists. A guest sees only their inviter and the
// accounts that share a room or a direct conversation with the guest.
func (s *State) sees(a, other *account) bool {
	if !a.isGuest() || a == other || s.pairs[pairOf(a.uid, other.uid)] != nil || s.invites.hasInvited(other, a) {
		return true
	}
	// Scan the shorter list, so that checking all accounts visits each membership at most once.
	if len(a.rooms) > len(other.rooms) {
		a, other = other, a
	}
	return slices.ContainsFunc(a.rooms, func(m *membership) bool { return m.room.member(other) != nil })
}

// Sees reports whether one account may know that another exists.
func (s *State) Sees(viewer, other UID) bool {
	a := s.byUID(viewer)
	b := s.byUID(other)
	return a != nil && b != nil && s.sees(a, b)
}

// seen looks up a name on behalf of an account. It returns nil if no existing account has that name, or if that account
// is hidden from the one that asks.
func (s *State) seen(a *account, name string) *account {
	if other := s.recipient(name); other != nil && s.sees(a, other) {
		return other
	}
	return nil
}

// IsGuest reports whether an account, which must exist, is a guest.
func (s *State) IsGuest(uid UID) bool { return s.byUID(uid).isGuest() }

// ReadableSpans returns the readable range of each of an account's conversations. A guest may read nothing else. The
// span of a direct conversation includes its erased messages (see ErasedThrough).
func (s *State) ReadableSpans(uid UID) (list []Span) {
	a := s.byUID(uid)
	for _, c := range a.conversations {
		list = append(list, Span{c.id, 1})
	}
	for _, m := range a.rooms {
		list = append(list, Span{m.room.thread.id, m.firstReadableSeq()})
	}
	return list
}

// Person is an entry in the user directory.
type Person struct {
	UID         UID
	Name        string
	DisplayName string // may be empty, and need not be unique
	Title       string
	Status      string
	Online      bool // at least one of the user's devices holds a lease
	Admin       bool
	Guest       bool
	Photo       FileKey // zero if there is no photo
	Bot         bool
	Suspended   bool
	Unclaimed   bool   // an imported account whose owner has not signed in yet
	Zone        string // the user's time zone, as an IANA name; may be empty
}

func (s *State) directoryEntry(a *account) Person {
	p := a.profile()
	return Person{a.uid, a.name, p.displayName, p.title, p.status, a.holder() != nil, a.admin, p.guest, s.files.photo(a),
		a.program, a.suspended, s.isUnclaimed(a), s.profileZones.zoneOf(a)}
}

// People returns a page of the accounts that the viewer may see, sorted by name.
func (s *State) People(viewer UID, after string, limit int) (list []Person, more bool) {
	a := s.byUID(viewer)
	for _, other := range sortedAfter(s.byKey, chars.Fold(after), compareKey) {
		if !s.sees(a, other) {
			continue
		}
		if len(list) == limit {
			return list, true
		}
		list = append(list, s.directoryEntry(other))
	}
	return list, false
}

// Person returns the directory entry of the live account with this name, if the viewer may see it.
func (s *State) Person(viewer UID, name string) (Person, bool) {
	if other := s.seen(s.byUID(viewer), name); other != nil {
		return s.directoryEntry(other), true
	}
	return Person{}, false
}

// AuthorLabel formats an author for a notification, such as "Ada Lovelace (@ada)". Anyone can choose any display name,
// so it appears alone only if it matches the account name.
func (s *State) AuthorLabel(uid UID) string {
	a := s.byUID(uid)
	if a == nil || a.profile().displayName == "" {
		return s.ShownName(uid)
	}
	if chars.Fold(a.profile().displayName) == a.key {
		return a.profile().displayName
	}
	return a.profile().displayName + " (@" + a.name + ")"
}

// profileTable has a row for each live account whose profile is not empty.
var profileTable = &row.Table{
	Name: "profile", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedProfile)),
}

// storedProfile is a row of profileTable.
type storedProfile struct {
	account UID
	profile
}

func (v *storedProfile) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.flag("guest", &v.guest)
	c.text("display_name", &v.displayName)
	c.text("title", &v.title)
	c.text("status", &v.status)
}

var profileState = &table{
	Table: profileTable, check: func(s *State) error { return s.rooms.checkGuests() }, // the text fields are validated when set or loaded
	forget:  func(s *State, d deletion) { s.putProfile(d.account, profile{}) },
	loadRow: (*State).loadProfile, level: Teams,
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.byUID(UID(key[0])).profileRow() },
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			if r, ok := a.profileRow(); ok {
				each(r)
			}
		}
	},
	restore: restoresAccounts,
}

func (a *account) profileRow() (row.Row, bool) {
	p := a.profile()
	if p == (profile{}) {
		return row.Row{}, false
	}
	return rowOf(profileTable, &storedProfile{a.uid, p}), true
}

func (s *State) loadProfile(v []row.Value) error {
	var stored storedProfile
	readRow(v, &stored)
	a := s.byUID(stored.account)
	p := stored.profile
	if a == nil || a.ended != 0 || p.refusal().Code != OK {
		return fmt.Errorf("no living account %d, or a bad text in its profile", stored.account)
	}
	a.setProfile(p)
	return nil
}

// From feature level 13 on, a profile can contain a time zone, so that colleagues can see the user's local time. The
// servers store only its name, and clients compute the time. It does not affect quiet hours or reminders, which have
// their own zones.

// profileZones holds the time zones of all profiles.
type profileZones struct {
	s *State

	all rowSet[profileZone]
}

// ZoneLabel is the Result.Label of a SetProfile with an invalid or unknown time zone. The code is BadText.
const ZoneLabel = "zone"

// profileZone is the time zone in an account's profile. It is never empty.
type profileZone struct {
	account UID
	zone    string
}

// validZoneName reports whether a text is empty or has the syntax of an IANA time zone name.
func validZoneName(zone string) bool {
	inZone := func(r rune) bool { return r < 0x80 && (chars.IsAlphanumeric(byte(r)) || chars.OneOf(byte(r), "/_+-")) }
	return len(zone) <= maxZone && strings.TrimFunc(zone, inZone) == ""
}

func (pz *profileZones) zoneOf(a *account) string {
	v, _ := findRow(pz.all, rowKey{uint64(a.uid)})
	return v.zone
}

func (pz *profileZones) put(a *account, zone string) {
	if zone == "" {
		removeRow(pz.s, &pz.all, rowKey{uint64(a.uid)})
	} else {
		putRow(pz.s, &pz.all, profileZone{a.uid, strings.Clone(zone)})
	}
}

func (v *profileZone) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.text("zone", &v.zone)
}

func (v profileZone) key() rowKey  { return rowKey{uint64(v.account)} }
func (v profileZone) row() row.Row { return rowOf(profileZoneTable, &v) }

var profileZoneTable = &row.Table{
	Name: "profile_zone", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(profileZone)),
}

var profileZoneState = rowSetTableSince(profileZoneTable, Level13,
	func(s *State) *rowSet[profileZone] { return &s.profileZones.all },
	validatingDecoder(func(_ *State, v profileZone) bool { return v.zone != "" && validZoneName(v.zone) })).onRestore(restoresAsInBackup)

// Guest accounts have these safeguards: rooms show their number of guests, a guest's inviter can remove
// the guest, and guest uploads have a daily limit.

// setProfile sets an account's profile and updates the guest counts of its rooms.
func (a *account) setProfile(p profile) {
	if more := int(bit(p.guest)) - int(bit(a.isGuest())); more != 0 {
		for _, m := range a.rooms {
			m.room.guests += more
		}
	}
	a.editExtras().profile = &p
}

// revokeMemberAccess removes the access that a member must not keep as a guest: all rooms except those in kept, and the
// invites and tokens that the member knows. Group DMs stay, because their members chose each other.
func (s *State) revokeMemberAccess(x execution, a *account, kept []*room) {
	if s.level < levelRevocation {
		return
	}
	s.revocations.revoke(x, revocation{event: OnGuestRole, account: a})
	for _, m := range slices.Clone(a.rooms) {
		if !m.room.isGroupDM() && !slices.Contains(kept, m.room) {
			s.emitLeft(x.at, m, true, x.out)
			s.rooms.leave(x.at, m, x.out)
		}
	}
}

// isGuestInvitedBy reports whether this room member is a guest whom the given account invited, and may therefore
// remove. The membership may be nil.
func (m *membership) isGuestInvitedBy(a *account, level uint8) bool {
	if level < levelGuestControls || m == nil {
		return false
	}
	return m.account.isGuest() && !m.owner && m.inviter() == a.uid
}

// publishGuestCount pushes the room's summary to its members when the number of guests has changed. Public rooms do not
// announce new members, and users need to know that guests can read along before they write.
func (r *room) publishGuestCount(at Stamp, before int, out *Outcome) {
	if at.Level < levelGuestControls || r.guests == before || out.Message != nil {
		return
	}
	for _, m := range r.members {
		if !slices.ContainsFunc(out.Events, func(e Event) bool { return e.Account == m.account.uid }) {
			out.Joined = append(out.Joined, m.account.uid)
		}
	}
}

// uploadUsageBit is ORed into a guest's UID to form the key under which the guest's daily uploads are counted.
const uploadUsageBit UID = 1 << 61

// maxGuestUploads is roughly the maximum number of uploads per guest and day, however small they are. Each file has a
// row in every server's memory.
const maxGuestUploads = 1000
