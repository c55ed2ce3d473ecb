package realnet

import (
	"fmt"
	"time"

	"parley/core/replica"
)

// captureLog passes the entries that were applied in this round to continuous backup, and tells the replica which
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
		l.log.Info("leader elected", "leader", NodeName(n.Peer), "term", n.Term)
	case replica.LeaderLost:
		l.log.Info("leader lost", "leader", NodeName(n.Peer), "term", n.Term)
		if n.Peer == l.home.ID && !l.machine.Status().Resigning {
			l.noteDeposed()
		}
	case replica.AccountMade:
		l.log.Info("account made", "name", n.Name, "index", n.Index)
	case replica.AccountEnded:
		l.log.Info("account ended", "name", n.Name, "index", n.Index)
	case replica.DeviceOpened:
		l.log.Info("logged in", "name", n.Name, "index", n.Index)
	case replica.WrongGuess, replica.GuessRefused, replica.WrongCode:
		l.guesses.note(l.log, l.now(), n)
	case replica.LoggedOff:
		l.log.Info("logged out", "name", n.Name, "index", n.Index)
	case replica.Administered:
		l.log.Info("administration", "what", n.Name, "index", n.Index)
	case replica.RollbackReported:
		l.noteRollback(n.Name)
	case replica.LeaseEnded:
		l.log.Info("lease ended", "device", fmt.Sprintf("%.4x", n.Device), "index", n.Index)
	case replica.SnapshotSent:
		l.log.Info("snapshot sent", "to", NodeName(n.Peer), "index", n.Index)
	case replica.SnapshotInstalled:
		l.log.Info("snapshot installed", "index", n.Index)
	case replica.LogCompacted:
		l.log.Info("log compacted", "index", n.Index)
	case replica.SpaceShort:
		l.log.Warn("the disk is filling up: new messages are refused. Make room", "free", l.machine.Status().Free)
	case replica.SpaceGone:
		l.log.Error("the disk is full: this server takes nothing new, and does not lead if another can. "+
			"Make room, as parleyd status says; it goes on by itself",
			"free", l.machine.Status().Free)
	case replica.BallastWanted:
		l.space.want()
	case replica.BackupWanted:
		l.raise.wantBackup()
	case replica.SpaceBack:
		l.log.Info("there is room on the disk again", "free", l.machine.Status().Free)
	case replica.DiskStalled:
		l.log.Error("the disk has stalled: this server neither leads nor serves, and goes on by itself when the disk answers. Check the disk",
			"waited", l.machine.Status().Stalled.Round(time.Second))
	case replica.DiskBack:
		// Restart the timer of the "no leader" warning, because the server needs a moment to hear from the leader.
		l.warnAt = 0
		l.log.Info("the disk answers again, and the server goes on")
	case replica.Quarantined:
		l.log.Error("quarantined: this server's data is wrong, and is fetched again",
			"index", n.Index, "reason", n.Name)
	case replica.Refilled:
		l.log.Info("quarantine over: the data was fetched again", "index", n.Index)
	case replica.EntriesRotten:
		l.log.Error("entries of the log have changed on the disk: they are dropped as soon as they are not needed",
			"up to", n.Index, "reason", n.Name)
	case replica.LogMended:
		l.log.Info("the log is whole again: damaged entries were fetched from another server", "index", n.Index)
	case replica.Diverged:
		l.log.Error("servers hold different data and none is known to be right: writes stop until more servers are back, "+
			"or a person decides: parleyd condemn --help", "index", n.Index)
	}
}
