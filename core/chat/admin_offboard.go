package chat

import (
	"slices"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// Offboard handles a user's departure in one entry. It suspends the account and removes its administrator role, which
// revokes its devices, invites and reset links. It hands the account's rooms and webhooks to a successor, revokes the
// bot tokens that the account received, and removes the account from its user groups. From feature level 11 on, the
// scheduled messages of those bots are held for review, and Result.Discarded counts them. From level 12 on, To is
// notified of the hold, or the administrators are if To is empty. From level 13 on, it also revokes or pauses the other
// credentials that the departing user knows (see revocationTable).
//
// The command adds nobody to a room and creates no token, so it grants no access to private rooms. It is idempotent,
// and repeating it with another To hands over what remains. Admin.PreviewOffboarding lists what it affects.
type Offboard struct {
	Name string
	UID  UID // prevents a retry from affecting a newer account with this name; the account may be deleted
	// To optionally names the user who takes over from the departing user. That user gets the webhooks, and becomes
	// an owner of the rooms that the user is a member of and that have no other owner.
	To string

	EndHooks     bool // revoke the webhooks instead
	KeepTokens   bool // do not revoke the bots' tokens
	ArchiveRooms bool // archive rooms that are left without an owner, instead of leaving them to administrators

	// Refuse is a comma-separated list of the user's addresses at the identity provider. No identity with one of these
	// addresses can be linked until the account is resumed or deleted. A non-empty list replaces the previous list. An
	// invalid list, or a list for a deleted account, is rejected with BadText. It requires feature level 9.
	Refuse string

	KeepHooks bool // do not pause the webhooks. It requires feature level 13
}

// BadHandover means that the successor chosen for offboarding does not exist, is suspended, or is a guest, a bot or
// the departing user.
// Rejected: choose another member or administrator.
const BadHandover Code = "E_BAD_HANDOVER"

func (c Offboard) info() Info {
	level := Upkeep
	if c.Refuse != "" {
		level = Level9
	}
	if c.KeepHooks {
		level = Level13
	}
	return Info{Kind: 140, Name: "offboard", Level: level, From: FromAdmins | FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c Offboard) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	v.Number(&c.UID)
	v.Text(&c.To)
	v.Flag(&c.EndHooks, &c.KeepTokens, &c.ArchiveRooms)
	refuses := c.Refuse != ""
	v.OptionalBits(&refuses, &c.KeepHooks)
	if refuses {
		v.NonEmptyText(&c.Refuse)
	}
	return c
}

func (c Offboard) apply(s *State, x execution) {
	a := s.byUID(c.UID)
	to := s.recipient(c.To)
	if x.out.Result.Code = s.admin.refuseOffboard(x.callerUID(), a, to, c); x.out.Result.Code != OK {
		return
	}
	x.out.Result.UID = a.uid
	if c.Refuse != "" {
		s.sso.blockAddresses(a, chars.Fold(c.Refuse))
	}
	if a.ended == 0 {
		s.admin.setRole(a, false)
		s.admin.suspend(x, a)
	} else {
		s.revocations.revokeSharedInvites(a)
	}
	for _, m := range a.rooms {
		if to != nil && s.admin.isOrphanedBy(a, m.room) && m.room.member(to) != nil {
			s.rooms.appointOwner(x.at, m.room.member(to), x.out)
		}
	}
	if c.ArchiveRooms {
		s.rooms.archiveWhere(uint64(len(a.rooms)),
			func(r *room) bool { return s.admin.isOrphanedBy(a, r) && !r.isSystemRoom() })
	}
	if s.level < LevelRevocationTable {
		c.handOverIntegrations(s, x, a, to)
	}
	if x.at.Level >= levelHeldBotItems && !c.KeepTokens {
		x.out.Result.Discarded = s.schedules.holdDepartedUsersBotItems(x, a, to)
	}
	if s.level >= LevelRevocationTable {
		c.revokeAndHandOver(s, x, a, to)
	}
	s.removeNonAdminsFromWarningRooms(x)
	s.userGroups.removeAccount(x.at, a, x.out)
	s.mail.removeAddress(a, x.out)
}

// revokeAndHandOver revokes or pauses the credentials that a departing user knows, and transfers the user's webhooks to
// a successor, who may be nil.
func (c Offboard) revokeAndHandOver(s *State, x execution, leaver, successor *account) {
	s.bots.revokeHooks(func(p *integration) bool { return c.EndHooks && p.isHeldBy(leaver) })
	r := revocation{event: OnDeparture, account: leaver}
	if c.KeepHooks {
		r.extraKeptKinds |= kindsOf(HookCredential)
	}
	if c.KeepTokens {
		r.extraKeptKinds |= kindsOf(BotCredential)
	}
	for _, st := range s.revocations.revokeForDeparture(x, r) {
		if st.action == optedOut {
			s.revocations.keepRunningAfterOffboarding(s.bots.find(UID(st.id)), leaver)
		}
	}
	for p := range s.bots.each {
		if p.isHook() && p.isHeldBy(leaver) && successor != nil {
			s.bots.setResponsibleUser(p, successor.uid)
		}
	}
}

func (ad *Admin) refuseOffboard(by UID, a, to *account, c Offboard) Code {
	switch bot := ad.s.bots.find(by); {
	case a == nil || a.key != chars.Fold(c.Name) || a.neverLived():
		return NoSuchUser
	case a.uid == by, bot != nil && bot.isHeldBy(a): // the departing user could be acting through that bot
		return Yourself
	case c.To != "" && (to == a || !to.canBeSuccessor()):
		return BadHandover
	case c.CheckAddresses() != nil, c.Refuse != "" && a.ended != 0:
		return BadText
	}
	return OK
}

// canBeSuccessor reports whether an account can inherit the rooms and webhooks of a departing user. The account may be
// nil.
func (a *account) canBeSuccessor() bool {
	return a != nil && !a.suspended && !a.program && !a.isGuest()
}

// isOrphanedBy reports whether an active room is left without an owner because the given account, which owns it, has
// been suspended.
func (ad *Admin) isOrphanedBy(a *account, r *room) bool {
	return !r.archived && r.ownedBy(a) && !ad.s.rooms.hasOwner(r)
}

func (c Offboard) audit(*Outcome) string {
	text := "offboarded " + c.Name
	if c.To != "" {
		text += ", handing over to " + c.To
	}
	if c.EndHooks {
		text += ", ending the webhooks"
	}
	if c.KeepHooks {
		text += ", keeping the webhooks' URLs"
	}
	if c.KeepTokens {
		text += ", keeping the bots' tokens"
	}
	if c.ArchiveRooms {
		text += ", archiving the rooms without an owner"
	}
	if c.Refuse != "" { // the audit log is never erased, so it must not contain the addresses
		text += ", refusing their addresses at company sign-in"
	}
	return text
}

// Belongings lists what an account owns or has left open, for review before it is offboarded or deleted. It contains no
// message text, and apart from Successor, does not reveal the members of a private room to non-members.
type Belongings struct {
	UID       UID
	Name      string
	Admin     bool
	LastAdmin bool // an administrator, and no other user can sign in as one
	Suspended bool
	Deleted   bool

	Rooms []RoomOverview // active rooms that the account owns; Owners omits the account
	Hooks []Hook
	Bots  []string // bots whose token the account received
	// OtherBots lists the bots whose token holder is unknown, because the token was issued before feature level Upkeep.
	// Only administrators and operators see them.
	OtherBots []string
	Invites   []OpenInvite
	Devices   []Device
	More      bool // at least one list was truncated

	ResetLinks int // unexpired reset links that the account created
	Groups     int // open group DMs, which deleting the account would close
	// Reports counts the open reports by or about the account, which erasing it would close. It is set only for
	// administrators and operators.
	Reports int

	// WithTo lists the account's rooms in which the user who takes over is already a member, and WithoutTo lists the
	// others. CheckHandover fills them in.
	WithTo, WithoutTo []string

	UserGroups []string // user groups that the account belongs to or manages
	// EmptiedGroups lists the user groups in which the account is the only member. It is set only for administrators
	// and operators.
	EmptiedGroups []string
	Reminders     []LeftReminder

	// BotItems counts the bots' scheduled messages that an Offboard without KeepTokens would hold for review, including
	// those of bots whose token is already revoked. It is set only for administrators and operators.
	BotItems []BotItems

	Scheduled  uint64   // scheduled messages and reminders that have a due time
	HeldItems  uint64   // scheduled messages and reminders that are held for review
	PausedBots []string // the bots in Bots that are paused
	// SharedInvites lists other people's invites that the account may know, which offboarding revokes. It is set only
	// for administrators and operators.
	SharedInvites []OpenInvite

	Address       string   // the email address that the account has added
	AddressDevice DeviceID // the device that confirmed Address; zero if that is unknown, or from level 14 on

	// Successor is the user who is in most of the rooms of Hooks, and then of Rooms. It is empty if nobody is in any.
	// It is set only for administrators and operators, and may reveal one member of a private room to them.
	Successor string
	// MemberOf lists the account's active rooms, without group DMs. OtherRooms counts the private rooms that are left
	// out because the asker is not a member.
	MemberOf   []string
	OtherRooms int

	Passkeys int // number of passkeys, which setting a new password may remove

	// AtRisk lists the credentials that would be paused or revoked. PreviewStops fills it in.
	AtRisk []Stop
}

// maxOffboardListItems is the maximum length of each list in an offboarding preview.
const maxOffboardListItems = 1000

// PreviewOffboarding describes the most recent account with this name at cluster time now. The asker must be that
// account, an administrator, or 0 for an operator.
func (ad *Admin) PreviewOffboarding(asker UID, name string, now int64) (*Belongings, Code) {
	s := ad.s
	by := s.byUID(asker)
	bearers := s.accountsNamed(name)
	seesAll := by == nil || by.admin
	switch {
	case !seesAll && by.key != chars.Fold(name):
		return nil, NotAdmin
	case len(bearers) == 0:
		return nil, NoSuchUser
	}
	a := bearers[len(bearers)-1]
	b := &Belongings{
		UID: a.uid, Name: a.name, Admin: a.admin, Suspended: a.suspended, Deleted: a.ended != 0,
		LastAdmin: ad.isHuman(a) && !slices.ContainsFunc(s.byKey, func(o *account) bool {
			return o != a && ad.isActive(o)
		}),
		ResetLinks: s.auth.countOpenResetsBy(a.uid, now),
		Groups:     count(a.rooms, func(m *membership) bool { return m.room.isActiveGroupDM() }),
		Invites:    slices.DeleteFunc(s.invites.ListOpen(now), func(v OpenInvite) bool { return v.By != a.name }),
	}
	if seesAll {
		b.Reports = s.reports.countInvolving(asker, a)
	}
	_, b.Devices, _ = s.Devices(nil, a.name, now)
	for _, m := range a.rooms {
		if m.owner && !m.room.archived {
			b.Rooms = appendUpToLimit(s, b, b.Rooms, s.rooms.overview(m.room, a))
		}
	}
	for p := range s.bots.each {
		switch {
		case p.isHeldBy(a) && !p.isHook():
			b.Bots = appendUpToLimit(s, b, b.Bots, p.account.name)
			if s.revocations.pauseOf(p.account.uid) != 0 {
				b.PausedBots = appendUpToLimit(s, b, b.PausedBots, p.account.name)
			}
		case p.isHeldBy(a) && (seesAll || s.bots.managesHook(a, p)):
			b.Hooks = appendUpToLimit(s, b, b.Hooks, s.bots.describeHook(p))
		case p.hasToken() && p.responsible == 0 && seesAll:
			b.OtherBots = appendUpToLimit(s, b, b.OtherBots, p.account.name)
		}
	}
	viewer := newUserGroupViewer(s, asker)
	for _, g := range s.userGroups.groupsOf(a) {
		if viewer.seesGroup(g) {
			b.UserGroups = appendUpToLimit(s, b, b.UserGroups, g.name)
		}
		if seesAll && slices.Equal(g.members.list(), []uint64{uint64(a.uid)}) {
			b.EmptiedGroups = appendUpToLimit(s, b, b.EmptiedGroups, g.name)
		}
	}
	for _, left := range s.schedules.roomRemindersOf(a, by) {
		b.Reminders = appendUpToLimit(s, b, b.Reminders, left)
	}
	if seesAll {
		for _, items := range s.schedules.botItemsOf(a) {
			b.BotItems = appendUpToLimit(s, b, b.BotItems, items)
		}
	}
	b.Scheduled = uint64(count(s.schedules.scheduleOf(a.uid).due, (*scheduledItem).sendsMessage))
	b.HeldItems = uint64(count(s.schedules.scheduleOf(a.uid).items, (*scheduledItem).isInReview))
	b.Address = s.mail.userAddedAddress(a)
	b.AddressDevice = s.revocations.deviceThatProvedCredential(a, addressID)
	b.Passkeys = len(a.factors().passkeys)
	ad.listMemberships(b, a, by)
	if seesAll {
		b.SharedInvites = s.invites.listShared(a, now)
		b.Successor = ad.proposeSuccessor(b)
	}
	return b, OK
}

// hidesMembersFrom reports whether an account must not learn who is in a room. The account is nil for an operator.
func (r *room) hidesMembersFrom(asker *account) bool {
	return r.private && asker != nil && r.member(asker) == nil
}

func (ad *Admin) listMemberships(b *Belongings, a, asker *account) {
	for _, m := range a.rooms {
		switch r := m.room; {
		case r.archived || r.isGroupDM():
		case r.hidesMembersFrom(asker):
			b.OtherRooms++
		default:
			b.MemberOf = appendUpToLimit(ad.s, b, b.MemberOf, r.name)
		}
	}
}

// proposeSuccessor returns the name of the user who is best placed to take over a departing user's rooms and webhooks
// (see Belongings.Successor). The oldest account wins a tie.
func (ad *Admin) proposeSuccessor(b *Belongings) (name string) {
	shared := map[*account]int{} // never iterated, so map order cannot affect determinism
	countMembers := func(id ConversationID, weight int) {
		for _, m := range ad.s.rooms.byID(id).members {
			shared[m.account] += weight
		}
	}
	for _, r := range b.Rooms {
		countMembers(r.ID, 1)
	}
	for _, hook := range b.Hooks {
		countMembers(hook.Room, len(b.Rooms)+1)
	}
	most := 0
	for _, a := range ad.s.accounts {
		if shared[a] > most && a.uid != b.UID && a.canBeSuccessor() {
			most = shared[a]
			name = a.name
		}
	}
	return name
}

// CheckHandover splits a departing user's rooms by whether the user named "to", who would take them over, is a member
// (WithTo) or not (WithoutTo). A private room appears in neither list unless the asker is a member of it or is that
// user.
func (ad *Admin) CheckHandover(b *Belongings, asker UID, to string) {
	by := ad.s.byUID(asker)
	next := ad.s.recipient(to)
	if next == nil || (by != nil && !by.admin) {
		return
	}
	for _, shown := range b.Rooms {
		switch r := ad.s.rooms.byID(shown.ID); {
		case r.private && by != next && (by == nil || r.member(by) == nil):
		case r.member(next) != nil:
			b.WithTo = append(b.WithTo, r.name)
		default:
			b.WithoutTo = append(b.WithoutTo, r.name)
		}
	}
}

func appendUpToLimit[T any](s *State, b *Belongings, list []T, item T) []T {
	if len(list) == s.sizes.ListedBelongings {
		b.More = true
		return list
	}
	return append(list, item)
}

// isActive reports whether a is an administrator who can sign in, and can therefore read warnings and reports.
func (ad *Admin) isActive(a *account) bool {
	if !ad.isHuman(a) {
		return false
	}
	link, _ := ad.s.sso.storedLink(a.uid)
	return !link.signedOutByProvider || !ad.s.sso.isLinked(a)
}

// isHuman reports whether a is an administrator that is claimed, not suspended and not a bot. Unlike
// isActive, it includes users whom the identity provider has removed.
func (ad *Admin) isHuman(a *account) bool {
	return a.admin && !a.suspended && !a.program && !ad.s.isUnclaimed(a)
}

// LacksAdministrator reports whether the cluster has accounts, but no user who can sign in as an administrator.
func (ad *Admin) LacksAdministrator() bool {
	return len(ad.s.byKey) > 0 && !ad.hasAdministrator()
}

func (ad *Admin) hasAdministrator() bool { return slices.ContainsFunc(ad.s.byKey, ad.isActive) }
