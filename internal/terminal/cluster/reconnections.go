package cluster

import (
	"sync/atomic"

	"parley/realnet/client"
)

// Reconnections tells lost connections from first attempts. A new client tries the servers in order, and reports a
// server that is down as lost although it was never connected to it.
type Reconnections struct {
	wasConnected atomic.Bool
	isSilent     bool // the last lost server was not reported, so its replacement isn't either
}

// SetConnected records whether the current client has had a connection. It may be called from any goroutine.
func (r *Reconnections) SetConnected(connected bool) { r.wasConnected.Store(connected) }

// IsFirstAttempt reports whether n only describes the client's search for its first server. Call it for every note.
func (r *Reconnections) IsFirstAttempt(n client.Note) bool {
	switch n.Kind {
	case client.ServerLost:
		r.isSilent = !r.wasConnected.Load()
		return r.isSilent
	case client.NoMajority:
		r.isSilent = false
	case client.ServerBack:
		wasSilent := r.isSilent
		r.isSilent = false
		return wasSilent
	}
	return false
}
