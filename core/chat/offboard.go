package chat

import "strings"

// Offboard is a person's departure, in one entry. It suspends the account, and takes the role of an administrator from
// it. So its devices, invites and reset links end. Its rooms and hooks go to somebody else, and the bots' tokens that
// it got are revoked. It leaves its user groups. From level Safeguards on, the scheduled messages of those bots are
// held for review, and Result.Discarded counts them. From level Oversight on, To is notified of that hold, or the
// administrators are if To is empty.
//
// It adds nobody to a room and makes no token, so it opens no private room. It writes no notice into a room. A repeat
// changes nothing, and one with another To hands over what is left. State.Belongings shows what it is about.
type Offboard struct {
	Name string
	UID  UID // so that a repeated command spares a namesake. The account may be deleted
	// To gets the hooks, with their URLs. It becomes an owner of those rooms that have no other, and of which it is a
	// member. It may be empty.
	To string

	EndHooks     bool // the hooks are revoked instead
	KeepTokens   bool // the bots keep their tokens
	ArchiveRooms bool // the rooms that get no owner are archived. Otherwise administrators manage them

	// Refuse has the person's addresses at the provider, with commas between them. No identity with one of them is
	// linked until the account is resumed or deleted. A list replaces the earlier one, and none keeps it. A bad list,
	// or one for a deleted account, is refused with BadText. It needs level Continuity.
	Refuse string
}

// BadHandover means that the successor chosen for offboarding does not exist, is suspended, or is a guest, a bot or
// the departing user.
// Rejected: choose another member or administrator.
const BadHandover Code = "E_BAD_HANDOVER"

func (c Offboard) info() Info {
	level := Upkeep
	if c.Refuse != "" {
		level = Continuity
	}
	return Info{Kind: 140, Name: "offboard", Level: level, From: FromAdmins | FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c Offboard) appendTo(b []byte) []byte {
	b = appendText(appendNumber(appendText(b, c.Name), uint64(c.UID)), c.To)
	b = appendFlag(appendFlag(appendFlag(b, c.EndHooks), c.KeepTokens), c.ArchiveRooms)
	if c.Refuse == "" {
		return b
	}
	return appendText(appendLater(b, 1), c.Refuse)
}

func (Offboard) decode(r *reader) Command {
	c := Offboard{Name: r.text(), UID: UID(r.number()), To: r.text(), EndHooks: r.flag(), KeepTokens: r.flag(),
		ArchiveRooms: r.flag()}
	if r.later(1) != 0 {
		if c.Refuse = r.text(); c.Refuse == "" {
			r.fail(errCanonical)
		}
	}
	return c
}

func (c Offboard) apply(s *State, x execution) {
	a := s.byUID(c.UID)
	to := s.recipient(c.To)
	if x.out.Result.Code = s.refuseOffboard(x.by(), a, to, c); x.out.Result.Code != OK {
		return
	}
	x.out.Result.UID = a.uid
	if c.Refuse != "" {
		s.refused.put(s, refusedAddresses{a.uid, strings.Clone(fold(c.Refuse))})
	}
	if a.ended == 0 {
		s.setAdmin(a, false)
		Suspend{a.name}.apply(s, x)
	}
	for _, m := range a.rooms {
		if to != nil && s.isLeftBy(a, m.room) && m.room.member(to) != nil {
			s.appoint(x.at, m.room.member(to), x.out)
		}
	}
	if c.ArchiveRooms {
		s.archiveWhere(uint64(len(a.rooms)), func(r *room) bool { return s.isLeftBy(a, r) && !r.isClusters() })
	}
	for _, p := range s.programs.all {
		switch {
		case !p.isHeldBy(a):
		case p.isHook() && c.EndHooks:
			s.endProgram(p.account)
		case p.isHook() && to != nil:
			s.setMaker(p, to.uid)
		case !p.isHook() && !c.KeepTokens:
			s.replaceToken(x, p, InviteHash{})
		}
	}
	if x.at.Level >= Safeguards && !c.KeepTokens {
		x.out.Result.Discarded = s.Schedules().holdBotItems(x, a, to)
	}
	s.dismissFromWarningRooms(x)
	s.userGroups.dismiss(s, x.at, a, x.out)
	s.Mail().removeAddress(a, x.out)
}

func (s *State) refuseOffboard(by UID, a, to *account, c Offboard) Code {
	switch bot := s.program(by); {
	case a == nil || a.key != fold(c.Name) || a.neverLived():
		return NoSuchUser
	case a.uid == by, bot != nil && bot.isHeldBy(a): // whoever leaves could act as that bot
		return Yourself
	case c.To != "" && (to == a || !to.mayTakeOver()):
		return BadHandover
	case c.CheckAddresses() != nil, c.Refuse != "" && a.ended != 0:
		return BadText
	}
	return OK
}

// mayTakeOver says whether an account may get what a leaver hands over. a may be nil.
func (a *account) mayTakeOver() bool { return a != nil && !a.suspended && !a.program && !a.isGuest() }

// isLeftBy says that a suspended account owns an active room which has no other owner.
func (s *State) isLeftBy(a *account, r *room) bool {
	return !r.archived && r.ownedBy(a) && !s.hasOwner(r)
}

func (c Offboard) audit(*Outcome) string {
	text := "offboarded " + c.Name
	if c.To != "" {
		text += ", handing over to " + c.To
	}
	if c.EndHooks {
		text += ", ending the webhooks"
	}
	if c.KeepTokens {
		text += ", keeping the bots' tokens"
	}
	if c.ArchiveRooms {
		text += ", archiving the rooms without an owner"
	}
	if c.Refuse != "" { // no erasure reaches the record, so it does not name them
		text += ", refusing their addresses at company sign-in"
	}
	return text
}
