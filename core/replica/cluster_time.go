package replica

import "time"

// ClusterTime guesses the time that the leader would give an entry at the moment now, which is on the clock of Step.
func (m *Machine) ClusterTime(now time.Duration) int64 { return m.clusterNow(now) }
