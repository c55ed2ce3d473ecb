package sim

import (
	"testing"

	"parley/internal/testing/tier"
	"parley/sim/plan"
)

// A server that gets one entry at a time needs over a minute to catch up. It serves a download then, and the world
// waits for that.
func TestDownloadFromAServerFarBehind(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	if r := Run(withUniqueIdentifiers(55102964, plan.Std)); r.Failure != nil {
		t.Error(r.Failure)
	}
}

// In this world the log is so short that a server needs one snapshot after another. It takes an upload
// once the load ends.
func TestUploadAtAServerThatTheLoadOutruns(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	if r := Run(withUniqueIdentifiers(60206528, plan.Std)); r.Failure != nil {
		t.Error(r.Failure)
	}
}
