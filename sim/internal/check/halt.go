package check

import "parley/sim/internal/view"

const ofHalt = "halt"

func haltChecker() Checker {
	return Checker{
		Name:   ofHalt,
		Demand: "a replica halts only if its data is corrupt",
	}
}

// ReplicaHalting is called when a replica halts permanently. It reports whether injected corruption explains the halt,
// and fails the run if not.
func (k *Checks) ReplicaHalting(s *view.Server, why string) bool {
	k.Looked(ofHalt)
	if !k.w.MayHalt(s) {
		k.fail(ofHalt, "n%d halted, although its data is intact: %s", s.ID, why)
		return false
	}
	return true
}
