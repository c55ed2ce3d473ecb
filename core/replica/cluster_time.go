package replica

import "time"

// ClusterTime estimates the cluster time that the leader would assign to an entry at now, which is measured on the same
// clock as Step's argument.
func (m *Machine) ClusterTime(now time.Duration) int64 { return m.clusterNow(now) }
