package coverage

import "parley/sim/plan"

// Coverage points for user groups.
const (
	GroupManaged               plan.Mark = "user group changed by somebody who is no administrator"
	GroupLeft                  plan.Mark = "user group loses somebody who departs"
	GroupNameReserved          plan.Mark = "name of a user group is taken for an account"
	GroupMemberHidden          plan.Mark = "member of a user group hidden from a guest"
	GroupKeptByEdit            plan.Mark = "edit keeps whom a changed user group has reached"
	UnreachedMembersReported   plan.Mark = "writer told whom a user group does not reach"
	FormerGroupMemberMentioned plan.Mark = "former member of a user group reads its mention"
)

// UserGroupMarks returns the coverage points for user groups. Few simulation runs combine a user group with a guest or
// an offboarding, so TestRules requires them all.
func UserGroupMarks() []plan.Mark {
	return []plan.Mark{GroupManaged, GroupLeft, GroupNameReserved, GroupMemberHidden, GroupKeptByEdit,
		UnreachedMembersReported, FormerGroupMemberMentioned}
}
