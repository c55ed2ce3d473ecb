package realnet

import (
	"fmt"
	"time"

	"parley/core/replica"
	"parley/realnet/serverdir"
)

// captureLog passes the entries that were applied in this iteration to continuous backup, and tells the replica which
// entries the backup still needs.
func (l *loop) captureLog() {
	if l.cfg.LogTap == nil {
		return
	}
	if after := l.cfg.LogTap.Observe(l.machine, l.cfg.WallDate); after != l.retained {
		l.retained = after
		l.step(replica.RetainLog{After: after})
	}
}

// note logs an event that the replica has reported. It logs names and indexes, but never message bodies.
func (l *loop) note(n replica.Note) {
	switch n.Kind {
	case replica.LeaderElected:
		l.leaderSince = l.now()
		l.log.Info("leader elected", "leader", serverdir.NodeName(n.Peer), "term", n.Term)
	case replica.LeaderLost:
		l.log.Info("leader lost", "leader", serverdir.NodeName(n.Peer), "term", n.Term)
		if n.Peer == l.home.ID && !l.machine.Status().Resigning {
			l.recordLostLeadership()
		}
	case replica.AccountMade:
		l.log.Info("account created", "name", n.Name, "index", n.Index)
	case replica.AccountEnded:
		l.log.Info("account deleted", "name", n.Name, "index", n.Index)
	case replica.DeviceOpened:
		l.log.Info("signed in", "name", n.Name, "index", n.Index)
	case replica.WrongGuess, replica.GuessRefused, replica.WrongCode:
		l.guesses.record(l.log, l.now(), n)
	case replica.LoggedOff:
		l.log.Info("signed out", "name", n.Name, "index", n.Index)
	case replica.Administered:
		l.log.Info("administration", "what", n.Name, "index", n.Index)
	case replica.RollbackReported:
		l.rollbacks.add(l.log, l.now(), n.Name)
	case replica.LeaseEnded:
		l.log.Info("lease expired", "device", fmt.Sprintf("%.4x", n.Device), "index", n.Index)
	case replica.SnapshotSent:
		l.log.Info("snapshot sent", "to", serverdir.NodeName(n.Peer), "index", n.Index)
	case replica.SnapshotInstalled:
		l.log.Info("snapshot installed", "index", n.Index)
	case replica.LogCompacted:
		l.log.Info("log compacted", "index", n.Index)
	case replica.SpaceShort:
		l.log.Warn("the disk is almost full, so new messages are rejected. Free some space", "free", l.machine.Status().Free)
	case replica.SpaceGone:
		l.log.Error("the disk is full, so this server cannot store new data and transfers leadership if it can. Free the space that parleyd status asks for; the server resumes automatically",
			"free", l.machine.Status().Free)
	case replica.BallastWanted:
		l.space.want()
	case replica.BackupWanted:
		l.raise.requestBackup()
	case replica.SpaceBack:
		l.log.Info("the disk has enough free space again", "free", l.machine.Status().Free)
	case replica.DiskStalled:
		l.log.Error("the disk is not responding, so this server has stopped leading and serving clients. Check the disk; the server resumes automatically",
			"waited", l.machine.Status().Stalled.Round(time.Second))
	case replica.DiskBack:
		// Restart the timer of the "no leader" warning, because the server needs a moment to hear from the leader.
		l.warnAt = 0
		l.log.Info("the disk is responding again, so the server has resumed")
	case replica.Quarantined:
		l.log.Error("quarantined: this server's data is corrupt, and is being replaced with a copy from another server",
			"index", n.Index, "reason", n.Name)
	case replica.Refilled:
		l.log.Info("quarantine ended: the data was replaced with a copy from another server", "index", n.Index)
	case replica.EntriesRotten:
		l.log.Error("found corrupt log entries on the disk; they will be discarded once they are no longer needed",
			"up_to", n.Index, "reason", n.Name)
	case replica.LogMended:
		l.log.Info("repaired the log with entries from another server", "index", n.Index)
	case replica.Diverged:
		l.log.Error("writes are blocked, because the servers' data differs and it is not known which copy is correct. Start the servers that are down. If all are running, see parleyd condemn --help",
			"index", n.Index)
	}
}
