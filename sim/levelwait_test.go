package sim

import "testing"

// A follower has heard that a server knows the newest level, and the leader has not. That server never comes back. Whoever reads a
// room at the follower must not be told for ever that the level is about to come.
func TestReadDoesNotWaitForALevelThatNeverComes(t *testing.T) {
	t.Parallel()
	p := Generate(1340645488, Std)
	p.Knobs.CutWithRows, p.Knobs.KeepAway = false, 0 // they would make it another world
	if r := Run(p); r.Failure != nil {
		t.Error(r.Failure)
	}
}
