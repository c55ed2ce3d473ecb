package plan

import "slices"

// What operators do to the members. A plan lists it among its faults, so it is aimed, triggered and shrunk as they are.
// Operators do not wait for each other. Each repeats its command on any server until it is in force or rejected, also
// after all has healed.
const (
	AddServer FaultKind = "add-server" // one token, with which two spares join; with an odd Arg, one
	// a spare joins instead of a server, which runs on (Arg 0), is dead (1) or wiped (2)
	ReplaceServer FaultKind = "replace-server"
	// the next member goes too (Arg 1), or a minority is cut off (2) or out of space (3)
	RemoveServer FaultKind = "remove-server"
	MoveServer   FaultKind = "move-server" // a server and the next Arg servers restart at other addresses
	LeadServer   FaultKind = "lead"        // a server is to lead; the operator gives up when the time is over

	CrashInChange   FaultKind = "crash-in-change"   // a leader dies between two steps of a change
	IsolateInChange FaultKind = "isolate-in-change" // … or is cut off from its peers

	// SplitInChange leaves it with as many servers as are just no quorum, and they are asked to read. They are first of
	// all those who leave, or with Arg 1 those who come.
	SplitInChange FaultKind = "split-in-change"

	// TimedChanges has a world end with three changes without faults, whose elections and pauses are counted.
	TimedChanges FaultKind = "timed-changes"
)

// Joins that go wrong, and other mistakes of operators.
const (
	// LateJoin uses a token in the millisecond in which it expires, or with Arg 1 some seconds after it was made. From
	// Arg 2 on it is used at once, by a clock that is within a millisecond of its end.
	LateJoin FaultKind = "late-join"

	WrongChange FaultKind = "wrong-change" // Arg chooses the mistake: see operators_joins.go in package world
	// a newcomer knows 1 + Arg%3 feature levels less; from Arg 3 on, the level rises as it asks
	OlderJoin    FaultKind = "older-join"
	LostNewcomer FaultKind = "lost-newcomer" // a newcomer is cut off at once, and replaced
)

// Versions, beside those of Plan.Older.
const (
	// Downgrade puts the version before on a server, whatever level is in force. It may refuse its data, or stop at an
	// entry because the others raised the level before they heard of it. Then it is upgraded again.
	Downgrade FaultKind = "downgrade"

	// FoundedWithRooms says that a cluster of mixed versions was founded with that level, which comes by
	// itself once all know it.
	FoundedWithRooms FaultKind = "founded-with-rooms"

	// OldRelease says that an earlier release has founded the cluster, and that all servers run it. Arg is its feature
	// level. Without an Upgrade, the servers get the new version when all heals, and only a crowd in the epilogue
	// raises the level. Plan.Older takes precedence over it.
	OldRelease FaultKind = "old-release"

	// Upgrade restarts the servers with the new version, one after the other, and asks for the newest level. Each is
	// down for For.
	Upgrade FaultKind = "upgrade"
)

// ChangesMembers says that the members may change.
func (p *Plan) ChangesMembers() bool {
	return slices.ContainsFunc([]FaultKind{AddServer, ReplaceServer, RemoveServer, MoveServer, LeadServer,
		LateJoin, WrongChange, OlderJoin, LostNewcomer, TimedChanges}, p.Expects)
}

// Machines is how many servers a world has room for.
func (p *Plan) Machines() int {
	if p.Expects(TimedChanges) {
		return min(p.Voters+p.Spares+2, MaxMachines) // the spares may be used up by then
	}
	if p.ChangesMembers() {
		return p.Voters + p.Spares
	}
	return p.Voters
}

// drawSpares gives spares to three plans in ten. Only those draw changes.
func drawSpares(r *Roll) int {
	if !r.Ppm(300_000) {
		return 0
	}
	return 2 + r.UpTo(4)
}

func drawOlder(r *Roll, voters int) []int {
	if !r.Ppm(200_000) {
		return nil
	}
	return slices.DeleteFunc([]int{1, 2, 3, 4, 5, 6, 7}[:voters], func(int) bool { return r.UpTo(2) == 0 })
}
