package plan

import "slices"

// What operators do to the members. A plan lists it among its faults, so it is aimed, triggered and shrunk as they are. Operators
// do not wait for each other. Each repeats its command on any server until it is in force or rejected, also after all has healed.
const (
	AddServer     FaultKind = "add-server"     // one token, with which two spares join; with an odd Arg, one
	ReplaceServer FaultKind = "replace-server" // a spare joins instead of a server, which runs on (Arg 0), is dead (1) or wiped (2)
	RemoveServer  FaultKind = "remove-server"  // with Arg 1, together with the next member
	MoveServer    FaultKind = "move-server"    // a server is stopped, and comes back at another address
	LeadServer    FaultKind = "lead"           // a server is to lead; the operator gives up when the time is over

	CrashInChange   FaultKind = "crash-in-change"   // a leader dies between two steps of a change
	IsolateInChange FaultKind = "isolate-in-change" // … or is cut off from its peers
)

// ChangesMembers says that the members may change.
func (p *Plan) ChangesMembers() bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool {
		return slices.Contains([]FaultKind{AddServer, ReplaceServer, RemoveServer, MoveServer, LeadServer}, f.Kind)
	})
}

// Machines is how many servers a world has room for.
func (p *Plan) Machines() int {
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
