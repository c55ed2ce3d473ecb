package linemode

import (
	"slices"

	"parley/cmd/parley/internal/problem"
	"parley/realnet/client"
)

// Line mode reads the servers' keys when it starts. After a restore, parley join stores new ones, and
// only a restart takes them.

const (
	restartForKeys = "line mode reads the servers' keys only when it starts: leave with Ctrl+D, and start it again. You stay logged in"
	joinForKeys    = "if the cluster was restored, get an invite, and run parley join in a shell. Then leave line mode with Ctrl+D, and start it again"
)

// noteKeys remembers the stored keys for as long as no server serves. It gives a hint if a server has
// shown another key.
func (m *shell) noteKeys(n client.Note) (hint string) {
	switch n.Kind {
	case client.ServerBack:
		m.keysAtOutage = nil
	case client.NoMajority:
		m.keysAtOutage = m.StoredKeys()
		if problem.IsOtherKey(n.Cause) || slices.ContainsFunc(n.Unreachable, func(u client.Unreachable) bool {
			return problem.IsOtherKey(u.Err)
		}) {
			return m.Complete(joinForKeys)
		}
	}
	return ""
}

// tellOfNewKeys says so if keys were stored during the outage. An outage is told once, mostly before the restored
// cluster runs.
func (m *shell) tellOfNewKeys() {
	if m.keysAtOutage != nil && !slices.Equal(m.keysAtOutage, m.StoredKeys()) {
		m.tell("this profile has new keys, but " + restartForKeys)
	}
}
