// room: linearizability/crosscheck

package planted

import (
	"parley/core/chat" // want refused: it shares no rule with what it checks
	lin "parley/linearizability"
	"parley/linearizability/transcribe" // want refused
)

// TestPorcupineDoesNotAskTheJudge must find this.
var _ = lin.Check
