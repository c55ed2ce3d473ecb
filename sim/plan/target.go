package plan

// Target selects the victim of a fault: a replica by ID ("n2"), a client by index ("c0"), or a role that is resolved
// when the fault is injected.
type Target string

// Targets that are resolved when the fault is injected. If no replica matches, the fault has no effect.
const (
	TheLeader  Target = "leader"      // the leader with the highest term
	TheNext    Target = "leader+1"    // the leader's preferred successor: the lowest ID among the other live replicas
	TheLongest Target = "longest log" // the replica with the most up-to-date log
	TheSaver   Target = "saving"      // a replica with a save in flight
	TheSole    Target = "sole holder" // a replica whose last log entry is on no other disk
	TheLaggard Target = "laggard"     // the follower that lags most
	ThatOne    Target = "that one"    // the replica or client that reached the triggering coverage point
)

// TheFollower is the lowest id that runs, is not paused and has open links to the leader. Consecutive faults on it
// therefore hit different servers. It is not among RoleTargets, so only scenarios use it.
const TheFollower Target = "follower"

// RoleTargets returns the targets that can be resolved without a triggering coverage point.
func RoleTargets() []Target {
	return []Target{TheLeader, TheNext, TheLongest, TheSaver, TheSole, TheLaggard}
}

// Place parses a target that names a participant. It returns 'n' and a replica ID, or 'c' and a client index.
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
