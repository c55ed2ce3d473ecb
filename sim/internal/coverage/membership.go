package coverage

import "parley/sim/plan"

// Coverage points for cluster membership changes.
const (
	ConfigAppended     plan.Mark = "configuration with the same voters appended"
	JointAppended      plan.Mark = "joint configuration appended"
	FinalAppended      plan.Mark = "final configuration appended"
	JointInherited     plan.Mark = "election won in the joint state"
	ConfigCut          plan.Mark = "configuration cut from a log"
	ConfigInstalled    plan.Mark = "configuration taken from a snapshot"
	LearnerPromoted    plan.Mark = "learner promoted"
	LeaderRemoved      plan.Mark = "leader begins its own removal"
	BrokenRemoved      plan.Mark = "dead or damaged voter removed"
	AddressChanged     plan.Mark = "new address committed"
	ChangeRejected     plan.Mark = "change of members rejected"
	ChangedInChaos     plan.Mark = "voters changed while faults were on"
	ChangedWithoutSome plan.Mark = "voters changed while some were outside the core"
	NewcomerStarts     plan.Mark = "newcomer starts"
	JoinRefused        plan.Mark = "join refused"
	ReadWhileJoint     plan.Mark = "read granted in the joint state"
	ChangeTimed        plan.Mark = "change of members timed"
	OlderInstalled     plan.Mark = "older version installed on a newcomer, or by a downgrade"
	OlderStopped       plan.Mark = "older version stops at a feature level, and is upgraded"
)

// Coverage points for which voter takes over as leader. Without Plan.Prefer, they show how often the lowest voter wins
// unaided.
const (
	LowestLeads plan.Mark = "the lowest voter that runs has taken over"
	HigherLeads plan.Mark = "another than the lowest voter has taken over"
)

var memberMarks = []plan.Mark{
	ConfigAppended, JointAppended, FinalAppended, JointInherited, ConfigCut, ConfigInstalled,
	LearnerPromoted, LeaderRemoved, BrokenRemoved, AddressChanged, ChangeRejected,
	ChangedInChaos, ChangedWithoutSome, LowestLeads, HigherLeads,
	NewcomerStarts, JoinRefused, ReadWhileJoint, ChangeTimed, OlderInstalled, OlderStopped,
}
