package sim

import (
	"testing"

	"parley/internal/slow"
)

// A server that gets one entry at a time needs over a minute to catch up. It serves a download then, and the world waits for that.
func TestDownloadFromAServerFarBehind(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	if r := Run(Generate(55102964, Std)); r.Failure != nil {
		t.Error(r.Failure)
	}
}
