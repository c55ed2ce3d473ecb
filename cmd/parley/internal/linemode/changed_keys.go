package linemode

import (
	"slices"

	"parley/internal/terminal/problem"
	"parley/realnet/client"
)

// Line mode reads the servers' keys only at startup. After a restore, "parley join" stores new keys, and these hints
// tell the user to restart line mode.

const (
	restartForKeys = "line mode reads the servers' keys only when it starts: quit with Ctrl+D and start it again. You stay signed in"
	joinForKeys    = "if the cluster was restored, get an invite, and run parley join in a shell. Then quit line mode with Ctrl+D and start it again"
)

// noteKeys records the stored keys at the start of an outage. It returns a hint if a server presented an unexpected
// key.
func (m *shell) noteKeys(n client.Note) (hint string) {
	switch n.Kind {
	case client.ServerBack:
		m.keysAtOutage = nil
	case client.NoMajority:
		m.keysAtOutage = m.StoredKeys()
		if problem.IsKeyMismatch(n.Cause) || slices.ContainsFunc(n.Unreachable, func(u client.Unreachable) bool {
			return problem.IsKeyMismatch(u.Err)
		}) {
			return m.Complete(joinForKeys)
		}
	}
	return ""
}

// tellOfNewKeys prints a hint if the stored keys changed during the outage. The outage itself is reported only once,
// usually before the restored cluster is running.
func (m *shell) tellOfNewKeys() {
	if m.keysAtOutage != nil && !slices.Equal(m.keysAtOutage, m.StoredKeys()) {
		m.tell("this profile has new keys, but " + restartForKeys)
	}
}
