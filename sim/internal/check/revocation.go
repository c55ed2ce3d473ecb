package check

import (
	"strings"

	"parley/core/chat"
	"parley/sim/internal/accesssearch"
)

const ofRevocation = "revocation"

// The "revocation" checker verifies that revoked credentials stop working and that all others keep working. Package
// accesssearch needs to know who has seen each secret, so it runs its own sequence of actions instead of observing the
// log.
func revocationChecker() Checker {
	return Checker{
		Name:   ofRevocation,
		Demand: "nobody gets in after their access has ended, and a credential that the distrusted party never knew keeps working",
		Begin:  func(*Checks) Hooks { return Hooks{} },
	}
}

// FuzzRevocations runs random sequences of users' and administrators' actions against the rules of the newest feature
// level.
func (k *Checks) FuzzRevocations(upTo func(n int) int) {
	k.Looked(ofRevocation)
	for _, upgrade := range []bool{false, true} {
		r := accesssearch.Run(upTo, accesssearch.Options{Level: chat.NewestLevel, Upgrade: upgrade, Steps: 40})
		if len(r.Findings) > 0 {
			k.fail(ofRevocation, "%s\n%s", r.Findings[0].Class, strings.Join(r.Findings[0].Trace, "\n"))
			return
		}
	}
}
