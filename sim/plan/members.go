package plan

import "slices"

// Membership changes. A plan lists them as faults, so they are targeted, triggered and shrunk in the same way.
// Operators don't wait for each other. Each retries its command on any server until the command takes effect or is
// rejected, even after the fault phase.
const (
	AddServer FaultKind = "add-server" // two spares join with the same token, or one spare if Arg is odd
	// ReplaceServer replaces a server with a spare. The old server keeps running (Arg 0), is down (1) or is wiped (2).
	ReplaceServer FaultKind = "replace-server"
	// RemoveServer removes a member. In addition, the next member is removed (Arg 1), or a minority is cut off (2) or
	// out of disk space (3).
	RemoveServer FaultKind = "remove-server"
	MoveServer   FaultKind = "move-server" // a server and the next Arg servers restart at other addresses
	// An operator transfers leadership to a server, retrying until the fault ends.
	LeadServer FaultKind = "lead"

	CrashInChange FaultKind = "crash-in-change" // the leader crashes between two steps of a change
	// The leader is cut off from its peers between two steps of a change.
	IsolateInChange FaultKind = "isolate-in-change"

	// SplitInChange partitions the leader during a change with just too few servers for a quorum, and sends them reads.
	// It prefers the departing servers for that group, or the joining servers if Arg is 1.
	SplitInChange FaultKind = "split-in-change"

	// TimedChanges ends a run with three fault-free membership changes, and measures their elections and downtime.
	TimedChanges FaultKind = "timed-changes"
)

// Failed joins and other operator mistakes.
const (
	// LateJoin uses a join token in the millisecond in which it expires, or with Arg 1 a few seconds after it was
	// created. With Arg 2 or more, the token is used immediately, but with a clock that is within a millisecond of the
	// expiry time.
	LateJoin FaultKind = "late-join"

	MembershipMistake FaultKind = "wrong-change" // Arg selects the operator's mistake
	// OlderJoin adds a server that runs the previous release. With Arg 3 or more, the cluster's level rises
	// while the server asks to join.
	OlderJoin  FaultKind = "older-join"
	LostJoiner FaultKind = "lost-newcomer" // a joining server is cut off immediately, and then replaced
)

// Version changes. See also Plan.Older.
const (
	// Downgrade installs the previous version on a server, regardless of the active feature level. The server may
	// reject its data, or stop at an entry because its peers raised the level before they learned of the downgrade. It
	// is then upgraded again.
	Downgrade FaultKind = "downgrade"

	// FoundedWithRooms means that a mixed-version cluster was founded with the newest feature level, which activates
	// as soon as all servers support it. Saved plans use this name, from when that level was the one for rooms.
	FoundedWithRooms FaultKind = "founded-with-rooms"

	// OldRelease means that the cluster was founded by an earlier release, which all servers still run. Arg is that
	// release's feature level, and a value below chat.FloorLevel means that level. Without an Upgrade, the servers get
	// the new version when the fault phase ends, and only the epilogue's simulated users raise the level.
	// Plan.Older takes precedence.
	OldRelease FaultKind = "old-release"

	// Upgrade restarts the servers one at a time with the new version, and requests the newest feature level. For is
	// the downtime of each server.
	Upgrade FaultKind = "upgrade"

	// AutomaticUpgrade means that an Upgrade doesn't request the newest feature level, so the servers must raise it. For
	// is their waiting period, which is a day in production. In Arg, bit 0 downgrades a server during that period, bit 1
	// crashes the leader, and bit 2 makes some backups fail.
	AutomaticUpgrade FaultKind = "automatic-upgrade"
)

// ChangesMembers reports whether the cluster's membership can change during the run.
func (p *Plan) ChangesMembers() bool {
	return slices.ContainsFunc([]FaultKind{AddServer, ReplaceServer, RemoveServer, MoveServer, LeadServer,
		LateJoin, MembershipMistake, OlderJoin, LostJoiner, TimedChanges}, p.IsSetUpFor)
}

// Machines returns the number of server slots in the run, including any spares that it needs.
func (p *Plan) Machines() int {
	if p.IsSetUpFor(TimedChanges) {
		return min(p.Voters+p.Spares+2, MaxMachines) // earlier changes may have used up the spares
	}
	if p.ChangesMembers() {
		return p.Voters + p.Spares
	}
	return p.Voters
}

// drawSpares returns a number of spare servers, which is non-zero for three plans in ten. Only those plans get
// membership changes.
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
