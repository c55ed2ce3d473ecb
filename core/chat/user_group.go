package chat

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// A user group is a name for several accounts, such as @oncall. User groups and accounts share one namespace, so an
// @name is unambiguous. user_group_mention.go handles mentions, and user_group_rows.go storage and reads.

// UserGroups holds all user groups.
type UserGroups struct {
	s *State

	all []*userGroup // sorted by key
}

// UserGroups returns the user groups.
func (s *State) UserGroups() *UserGroups { return &s.userGroups }

// UserGroupID is the log index of the entry that created a user group.
type UserGroupID uint64

// The limits of user groups.
const (
	maxUserGroups           = 1000
	MaxUserGroupMembers     = 1000
	MaxUserGroupManagers    = 20
	MaxUserGroupDescription = 140 // characters
)

// The errors for a ChangeUserGroup.
const (
	// NoSuchUserGroup means that no user group has that name or ID.
	// Rejected: check the name with `parley usergroup list`.
	NoSuchUserGroup Code = "E_NO_SUCH_USER_GROUP"
	// UserGroupFull means that a user group would exceed 1,000 members or 20 managers. `Result.Label`
	// identifies the limit.
	// Rejected: remove some people first, or create a second user group.
	UserGroupFull Code = "E_USER_GROUP_FULL"
	// TooManyUserGroups means that the cluster already has 1,000 user groups.
	// Rejected: delete an unused group.
	TooManyUserGroups Code = "E_TOO_MANY_USER_GROUPS"
)

// ChangeUserGroup atomically creates, changes or deletes a user group. A change that is already in effect succeeds.
// Result.Seq is the group's ID, and Result.Label its name.
type ChangeUserGroup struct {
	Op   UserGroupOp
	Name string
	ID   UserGroupID // if not 0, identifies the group instead of Name. CreateUserGroup ignores it

	NewName       string // for RenameUserGroup
	Description   string // for CreateUserGroup and DescribeUserGroup
	People        string // comma-separated account names
	MembersManage bool   // for SetUserGroupManagers: lets members change the member list
}

// UserGroupOp is the operation of a ChangeUserGroup.
type UserGroupOp uint8

// The operations. Only administrators and operators may use the first five. The group's managers may
// change its members.
const (
	CreateUserGroup UserGroupOp = iota + 1 // People lists the initial members
	RenameUserGroup
	DescribeUserGroup
	DeleteUserGroup
	SetUserGroupManagers // replaces the managers with People
	AddToUserGroup
	RemoveFromUserGroup
	SetUserGroupMembers // replaces the members with People
)

// IsValid reports whether op is a valid operation.
func (op UserGroupOp) IsValid() bool { return CreateUserGroup <= op && op <= SetUserGroupMembers }

func (c ChangeUserGroup) info() Info {
	return Info{
		Kind: 234, Name: "changeusergroup", Level: Level10, From: FromAccounts | FromOperators, Rate: Writing,
		Bytes: len(c.Description) + len(c.People),
	}
}

func (c ChangeUserGroup) fields(v *codec.Visitor) Command {
	v.Byte(&c.Op)
	v.Text(&c.Name)
	v.Number(&c.ID)
	v.Text(&c.NewName, &c.Description, &c.People)
	v.Flag(&c.MembersManage)
	return c
}

func (c ChangeUserGroup) apply(s *State, x execution) {
	old := s.userGroups.find(c.ID, c.Name)
	if c.Op == CreateUserGroup {
		old = &userGroup{id: UserGroupID(x.at.Index), created: x.at.Date}
	}
	x.out.Result.Code = c.refuseCaller(s.byUID(x.callerUID()), old)
	if x.out.Result.Code != OK {
		return
	}
	g := *old
	x.out.Result = c.change(s, &g)
	if x.out.Result.Code != OK {
		return
	}
	x.out.Result = Result{Seq: uint64(g.id), Label: g.name}
	switch {
	case c.Op == DeleteUserGroup:
		s.schedules.renameGroupMentions(x.at, old, "", x.out)
		s.userGroups.remove(old, x.out)
	case g == *old:
		return
	default:
		if c.Op == RenameUserGroup {
			s.schedules.renameGroupMentions(x.at, old, g.name, x.out)
		}
		s.userGroups.put(x.at, g, x.out)
	}
	x.out.Name = c.describe(s, old, &g)
}

// refuseCaller checks the caller's permissions. by is nil for an operator, and g is nil if the group does not exist.
func (c ChangeUserGroup) refuseCaller(by *account, g *userGroup) Code {
	switch {
	case !c.Op.IsValid():
		return NotAllowed
	case by != nil && !by.admin && c.Op < AddToUserGroup:
		return NotAdmin
	case by != nil && by.isGuest(): // a guest must not learn which groups exist
		return NotAllowed
	case g == nil:
		return NoSuchUserGroup
	case !g.mayBeChangedBy(by):
		return NotAllowed
	}
	return OK
}

// change applies the command to g. After an error, g must be discarded.
func (c ChangeUserGroup) change(s *State, g *userGroup) Result {
	switch c.Op {
	case CreateUserGroup:
		return c.create(s, g)
	case RenameUserGroup:
		g.setName(c.NewName)
		return Result{Code: g.refuseName(s)}
	case DescribeUserGroup:
		g.description = strings.Clone(c.Description)
		return g.refuseDescription()
	case DeleteUserGroup:
		return Result{}
	case SetUserGroupManagers:
		return c.setManagers(s, g)
	}
	return c.changeMembers(s, g)
}

func (c ChangeUserGroup) create(s *State, g *userGroup) Result {
	g.setName(c.Name)
	g.description = strings.Clone(c.Description)
	refusal := cmp.Or(Result{Code: g.refuseName(s)}, g.refuseDescription())
	if refusal.Code == OK {
		refusal = c.changeMembers(s, g)
	}
	if refusal.Code == OK && len(s.userGroups.all) >= s.sizes.UserGroups {
		return Result{Code: TooManyUserGroups, Label: fmt.Sprintf("user-groups=%d", s.sizes.UserGroups)}
	}
	return refusal
}

func (c ChangeUserGroup) changeMembers(s *State, g *userGroup) Result {
	people, refusal := c.resolvePeople(s)
	if refusal.Code != OK {
		return refusal
	}
	members := people
	switch c.Op {
	case AddToUserGroup:
		members = sortedSet(append(g.members.list(), people...))
	case RemoveFromUserGroup:
		members = difference(g.members.list(), people)
	}
	if len(members) > s.sizes.UserGroupMembers {
		return Result{Code: UserGroupFull, Label: fmt.Sprintf("user-group-members=%d", s.sizes.UserGroupMembers)}
	}
	g.members = encodeNumberSet(members, len(members))
	return Result{}
}

func (c ChangeUserGroup) setManagers(s *State, g *userGroup) Result {
	people, refusal := c.resolvePeople(s)
	if refusal.Code != OK {
		return refusal
	}
	for _, uid := range people {
		if a := s.byUID(UID(uid)); a.isGuest() {
			return Result{Code: NotAllowed, Label: a.name}
		}
	}
	if len(people) > s.sizes.UserGroupManagers {
		return Result{Code: UserGroupFull, Label: fmt.Sprintf("user-group-managers=%d", s.sizes.UserGroupManagers)}
	}
	g.managers = encodeNumberSet(people, len(people))
	g.membersManage = c.MembersManage
	return Result{}
}

// resolvePeople converts the account names in c.People to ascending UIDs. An error result has the first unknown name as
// its Label.
func (c ChangeUserGroup) resolvePeople(s *State) (uids []uint64, refusal Result) {
	if c.People == "" {
		return nil, Result{}
	}
	for name := range strings.SplitSeq(c.People, ",") {
		a := s.recipient(name)
		if a == nil {
			return nil, Result{Code: NoSuchUser, Label: cleanLabel(TruncateText(name, maxName))}
		}
		uids = append(uids, uint64(a.uid))
	}
	return sortedSet(uids), Result{}
}

func (g *userGroup) setName(name string) {
	g.name = strings.Clone(name)
	g.key = chars.Fold(g.name)
}

func (g *userGroup) refuseName(s *State) Code {
	switch other := s.userGroups.findByKey(g.key); {
	case !validName(g.name) || MentionScopeOf("@"+g.name) != ScopeNamed:
		return BadName
	case s.names[g.key] != nil, other != nil && other.id != g.id:
		return NameTaken
	}
	return OK
}

func (g *userGroup) refuseDescription() Result {
	switch label := fmt.Sprintf("description=%d", MaxUserGroupDescription); {
	case utf8.RuneCountInString(g.description) > MaxUserGroupDescription:
		return Result{Code: TooLarge, Label: label}
	case !chars.ValidLine(g.description):
		return Result{Code: BadText, Label: label}
	}
	return Result{}
}

// mayBeChangedBy reports whether an account may change the group's members. a is nil for an operator.
func (g *userGroup) mayBeChangedBy(a *account) bool {
	if a == nil || a.admin {
		return true
	}
	manages := g.managers.has(uint64(a.uid)) || (g.membersManage && g.members.has(uint64(a.uid)))
	return manages && !a.isGuest()
}

// isNameTaken reports whether a live account or a user group has a name.
func (s *State) isNameTaken(name string) bool {
	return s.recipient(name) != nil || s.userGroups.findByKey(chars.Fold(name)) != nil
}

func (ChangeUserGroup) audit(out *Outcome) string { return out.Name }

// describe returns the audit log text for a command that changed old to g. It omits the description, because the audit
// log is never erased.
func (c ChangeUserGroup) describe(s *State, old, g *userGroup) string {
	switch c.Op {
	case CreateUserGroup:
		return fmt.Sprintf("made the user group %s, with %s", g.name, auditedNames(s, g.members.list()))
	case RenameUserGroup:
		return fmt.Sprintf("renamed the user group %s to %s", old.name, g.name)
	case DescribeUserGroup:
		return "changed the description of the user group " + g.name
	case DeleteUserGroup:
		return "deleted the user group " + g.name
	case SetUserGroupManagers:
		text := fmt.Sprintf("set the managers of the user group %s to %s", g.name, auditedNames(s, g.managers.list()))
		if g.membersManage {
			text += ", and let its members manage it"
		}
		return text
	}
	added := auditedNames(s, difference(g.members.list(), old.members.list()))
	removed := auditedNames(s, difference(old.members.list(), g.members.list()))
	return fmt.Sprintf("changed the user group %s: added %s; removed %s", g.name, added, removed)
}

// auditedNames formats the names of up to ten accounts and a count of the rest, or returns "nobody".
func auditedNames(s *State, uids []uint64) string {
	const most = 10
	var names []string
	for _, uid := range uids[:min(len(uids), most)] {
		names = append(names, s.byUID(UID(uid)).name)
	}
	if len(uids) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(uids)-most)
	}
	return cmp.Or(strings.Join(names, ", "), "nobody")
}
