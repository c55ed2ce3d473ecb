package health

import (
	"fmt"

	"parley/core/chat"
	"parley/core/raft"
	"parley/realnet/wire"
)

// awaitsMinLevel reports whether a server rejects clients because its cluster has not reached the minimum feature level,
// chat.FloorLevel, yet.
func awaitsMinLevel(r *wire.StatusReply) bool {
	hasState := r.GetQuarantine() == "" && r.GetMending() == "" // a server that is joining or under repair has no level
	return hasState && r.GetLevel() < uint32(chat.FloorLevel) && r.GetNewestLevel() > uint32(chat.FloorLevel)
}

// runsBelowMinLevel reports whether a server runs 0.9 at a feature level at which this version would serve no clients.
// r may be nil.
func runsBelowMinLevel(r *wire.StatusReply) bool {
	hasState := r.GetQuarantine() == "" && r.GetMending() == "" && r.GetLevel() != 0
	return hasState && r.GetLevel() < uint32(chat.FloorLevel) && r.GetNewestLevel() == uint32(chat.FloorLevel)
}

func belowMinLevelText(r *wire.StatusReply) string {
	return fmt.Sprintf("the cluster is at feature level %d, but this version serves clients only from level %d. "+
		"Before you restart a server with this version, take a backup and run parleyd upgrade", r.GetLevel(), chat.FloorLevel)
}

// predatesMinLevel reports whether a server is known to run a version older than 0.9.
func predatesMinLevel(r *wire.StatusReply) bool {
	return r.GetVersion() != "" && !r.GetDetailsHidden() && r.GetNewestLevel() < uint32(chat.FloorLevel)
}

// MinLevelProblem explains that a server's data or version is too old to serve clients, or returns "".
func MinLevelProblem(r *wire.StatusReply) string {
	id := raft.ID(r.GetId())
	switch {
	case awaitsMinLevel(r):
		return fmt.Sprintf("%v rejects clients until its data is upgraded from feature level %d to %d. "+
			"That happens automatically once the leader runs this version, and a majority of the servers are running and "+
			"have free disk space. Upgrade any remaining servers. If most servers are permanently lost, see docs/operating/troubleshooting.md",
			id, r.GetLevel(), chat.FloorLevel)
	case predatesMinLevel(r):
		return fmt.Sprintf("%v runs a version older than 0.9, which cannot join this cluster. Upgrade it", id)
	}
	return ""
}
