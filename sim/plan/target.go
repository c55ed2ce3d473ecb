package plan

// Target says whom a fault strikes: a replica by its id, "n2", a client by its place, "c0", or
// whoever fits when the fault strikes.
type Target string

// Targets that are found when the fault strikes. If nobody fits, nothing happens.
const (
	TheLeader  Target = "leader"      // of the newest term
	TheNext    Target = "leader+1"    // the lowest live id beside it, who is preferred as its successor
	TheLongest Target = "longest log" // whose log is the most advanced
	TheSaver   Target = "saving"      // who has a save in flight
	TheSole    Target = "sole holder" // who has the end of its log on disk alone
	TheLaggard Target = "laggard"     // the follower that lags most
	ThatOne    Target = "that one"    // whom the mark is about that the fault waits for
)

// TheFollower is the lowest id that runs, is not paused and has open links to the leader. Consecutive faults on it
// therefore hit different servers. It is not among RoleTargets, so only scenarios use it.
const TheFollower Target = "follower"

// RoleTargets are the targets that are found without a mark.
func RoleTargets() []Target {
	return []Target{TheLeader, TheNext, TheLongest, TheSaver, TheSole, TheLaggard}
}

// Place reads a target that names somebody: 'n' and the id of a replica, or 'c' and the place of a client.
func (t Target) Place() (kind byte, n int) {
	if len(t) < 2 {
		return 0, 0
	}
	for _, d := range t[1:] {
		if d < '0' || d > '9' || n > 1000 {
			return 0, 0
		}
		n = 10*n + int(d-'0')
	}
	return t[0], n
}
