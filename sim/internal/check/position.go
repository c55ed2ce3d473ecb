package check

import (
	"parley/core/replica"
	"parley/sim/internal/view"
)

const ofPosition = "position"

func positionChecker() Checker {
	return Checker{
		Name:   ofPosition,
		Demand: "every response and event carries a valid log position",
		Begin: func(k *Checks) Hooks {
			return Hooks{
				Stepped: func(step view.Step) {
					if step.Server.Status.Applied > 0 {
						k.checkPositions(step.Server)
					}
				},
			}
		},
	}
}

// checkPositions verifies that everything that a server sends to clients carries a log position in the current epoch.
func (k *Checks) checkPositions(s *view.Server) {
	at := func(what string, p replica.Pos) bool {
		k.Looked(ofPosition)
		if p.Epoch == k.w.Epoch() && p.Index != 0 {
			return true
		}
		k.fail(ofPosition, "n%d has applied %d entries, but sent %s with the invalid position entry %d of epoch %d",
			s.ID, s.Status.Applied, what, p.Index, p.Epoch)
		return false
	}
	for i := range s.Out.Replies {
		if r := &s.Out.Replies[i]; !at("reply", r.Pos) {
			return
		}
	}
	for i := range s.Out.Attached {
		at("attached", s.Out.Attached[i].Pos)
	}
	for i := range s.Out.Pushes {
		at("push", s.Out.Pushes[i].Pos)
	}
	for i := range s.Out.Closings {
		at("closing", s.Out.Closings[i].Pos)
	}
}
