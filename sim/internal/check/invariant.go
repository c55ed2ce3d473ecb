package check

const ofInvariant = "invariant"

func invariantChecker() Checker {
	return Checker{
		Name:   ofInvariant,
		Demand: "the invariants that the product's code asserts always hold",
		Begin: func(k *Checks) Hooks {
			return Hooks{Settled: k.checkReplicaInvariants}
		},
	}
}

// checkReplicaInvariants runs each replica's own consistency check.
func (k *Checks) checkReplicaInvariants() {
	for _, s := range k.unhaltedMembers() {
		k.Looked(ofInvariant)
		if err := s.Machine.Check(); err != nil {
			k.fail(ofInvariant, "n%d: %v", s.ID, err)
		}
	}
}
