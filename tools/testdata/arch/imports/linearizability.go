// planted in: linearizability

package planted

import (
	"parley/core/chat"                  // want refused: it shares no code with what it checks
	"parley/linearizability/transcribe" // want refused
	"parley/sim"                        // want refused

	"github.com/anishathalye/porcupine"
	"github.com/google/go-cmp/cmp" // want refused: for tests only
)
