package health

import (
	"bytes"
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"parley/core/raft"
	"parley/internal/text/textformat"
	"parley/realnet/wire"
)

// A healthy cluster can still lose everything with one machine. This file groups the servers by machine, finds the best
// copy of the data outside each machine, and reports the machine whose loss would cost the most.

// These are the values of wire.BackupStatus.Location.
const (
	BackupsOnDataDisk    = "data-disk"
	BackupsOnThisMachine = "this-machine" // in a bucket at a loopback address
	BackupsOnOtherDisk   = "other-disk"   // on another file system, which may or may not be remote
	BackupsInBucket      = "bucket"
)

const (
	// BackupsLost begins the last problem in wire.BackupStatus.Error, if backups have disappeared or decayed.
	BackupsLost = "backups were lost or damaged"
	// BackupsLostTopic follows a server's name in the topic of the administrators' warning about that problem.
	BackupsLostTopic = "lost backups"
)

// Loss is how much acknowledged data would be lost with a machine.
type Loss string

// These are the possible values of Loss.
const (
	LosesNothing      Loss = "nothing"
	LosesUnreplicated Loss = "unreplicated" // what has not reached a server on another machine
	LosesUnshipped    Loss = "unshipped"    // what continuous backup has not copied yet
	LosesSinceBackup  Loss = "since-backup"
	LosesEverything   Loss = "everything"
)

// MachineLoss is what the loss of the most important machine would cost.
type MachineLoss struct {
	Loss    Loss
	Servers []raft.ID // the servers on that machine; empty if nothing would be lost
	Text    string    // one sentence
	Next    string    // a sentence on how to reduce the loss; empty if the setup is a recommended one
}

// WorstMachineLoss returns what the loss of one machine would cost at most.
func (rs Reports) WorstMachineLoss() MachineLoss {
	voters := rs.voters()
	for _, id := range voters {
		machine := filter(rs.memberIDs(), func(other raft.ID) bool { return rs.shareMachine(id, other) })
		// A write is acknowledged once a majority has it, so only a machine with a majority can have the only copies.
		if here := filter(voters, func(v raft.ID) bool { return slices.Contains(machine, v) }); 2*len(here) > len(voters) {
			loss, what, next := rs.lossWithMachine(machine)
			subject := fmt.Sprintf("Losing %v's machine", id)
			if len(machine) > 1 {
				subject = "Losing the machine that runs " + JoinIDs(machine)
			}
			return MachineLoss{loss, machine, subject + " would lose " + what + ".", next}
		}
	}
	text := "Losing any one machine would lose no acknowledged messages."
	if slices.ContainsFunc(rs, func(r *wire.StatusReply) bool { return len(r.GetMachine()) == 0 }) {
		text = "If each server has its own machine, losing one would lose no acknowledged messages."
	}
	return MachineLoss{Loss: LosesNothing, Text: text}
}

// lossWithMachine determines what would be lost with a machine that runs a majority of the voters, given the best copy
// of the data on other machines.
func (rs Reports) lossWithMachine(machine []raft.ID) (loss Loss, what, next string) {
	const backUpElsewhere = "To keep a copy elsewhere, run parleyd backup setup."
	standby := rs.bestCopyOutside(machine)
	backup, hasLocalBackup := rs.newestBackupOutside(machine)
	switch {
	case rs.Of(standby) != nil:
		return LosesUnreplicated, fmt.Sprintf("any messages that have not reached %v yet%s", standby,
			rs.lagText(standby)), ""
	case backup.GetContinuous().GetRestorable():
		return LosesUnshipped, unshippedText(backup), ""
	case backup.GetLocation() == BackupsInBucket:
		return LosesSinceBackup, "everything since the latest backup in S3, " + backupAgeText(backup.GetAgeMs()), ""
	case backup != nil:
		return LosesSinceBackup, "everything since the latest backup, " + backupAgeText(backup.GetAgeMs()) +
			ifDiskSurvives, ""
	case standby != 0:
		return LosesUnreplicated, fmt.Sprintf("everything that has not reached %v, which is not responding", standby),
			fmt.Sprintf("Bring %v back, or replace it.", standby)
	case hasLocalBackup:
		return LosesEverything, "everything, because the backups are on that machine too", backUpElsewhere
	}
	return LosesEverything, "everything, because there is no usable automatic backup", backUpElsewhere
}

const ifDiskSurvives = ", if the backup disk survives"

func unshippedText(b *wire.BackupStatus) string {
	const usualLag = 15 * time.Second
	text := "at most the last 15 seconds"
	if lag := time.Duration(maxBackupLagMs(b)) * time.Millisecond; lag > usualLag {
		text = fmt.Sprintf("the last %v, because continuous backup is behind", lag.Round(time.Second))
	}
	if n := b.GetContinuous().GetWaitingFiles(); n > 0 {
		text += fmt.Sprintf(", and %s not copied yet", textformat.Files(n))
	}
	if b.GetLocation() != BackupsInBucket {
		text += ifDiskSurvives
	}
	return text
}

// maxBackupLagMs returns the age of the oldest change that may be missing from a server's backups.
func maxBackupLagMs(b *wire.BackupStatus) int64 {
	if c := b.GetContinuous(); c.GetRestorable() {
		return min(c.GetLagMs(), b.GetAgeMs())
	}
	return b.GetAgeMs()
}

func backupAgeText(ms int64) string {
	age := time.Duration(ms) * time.Millisecond
	if age < time.Minute {
		return fmt.Sprintf("taken %v ago", age.Round(time.Second))
	}
	return fmt.Sprintf("taken %s ago", strings.TrimSuffix(age.Round(time.Minute).String(), "0s"))
}

// lagText describes how far a server is behind the leader, if that is more than a moment.
func (rs Reports) lagText(id raft.ID) string {
	behind := time.Duration(memberStatusIn(rs.leader(), id).GetBehindMs()) * time.Millisecond
	if behind < time.Second {
		return ""
	}
	return fmt.Sprintf(", and %v is at least %v behind", id, behind.Truncate(time.Second))
}

func (rs Reports) memberIDs() (ids []raft.ID) {
	for _, m := range rs.Members() {
		ids = append(ids, raft.ID(m.GetId()))
	}
	return ids
}

// shareMachine reports whether two servers run on the same machine. It compares their addresses only if one of them
// doesn't identify its machine, because containers on one machine differ in address, and machines behind NAT may not.
func (rs Reports) shareMachine(a, b raft.ID) bool {
	first := rs.Of(a).GetMachine()
	second := rs.Of(b).GetMachine()
	if len(first) > 0 && len(second) > 0 {
		return bytes.Equal(first, second)
	}
	return a == b || (rs.hostOf(a) != "" && rs.hostOf(a) == rs.hostOf(b))
}

func (rs Reports) hostOf(id raft.ID) string {
	host, _, _ := net.SplitHostPort(memberStatusIn(rs.Newest(), id).GetAddress()) // empty on error
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsLoopback() {
		return "localhost"
	}
	return strings.ToLower(host)
}

// bestCopyOutside returns the server on another machine that has the most data, or 0 if none has any. A server that
// doesn't respond counts if it has ever been connected, but only as a last resort.
func (rs Reports) bestCopyOutside(machine []raft.ID) raft.ID {
	copies := filter(rs.memberIDs(), func(id raft.ID) bool {
		hasData := memberStatusIn(rs.Newest(), id).GetMet()
		if r := rs.Of(id); r != nil {
			hasData = r.GetQuarantine() == "" && r.GetApplied() > 0
		}
		return hasData && !slices.Contains(machine, id)
	})
	if len(copies) == 0 {
		return 0
	}
	return slices.MaxFunc(copies, func(a, b raft.ID) int {
		return cmp.Compare(rs.Of(a).GetApplied(), rs.Of(b).GetApplied())
	})
}

// newestBackupOutside returns the newest good backup of the machine's servers that may survive the machine, or nil.
// hasLocal reports whether there is one that won't.
func (rs Reports) newestBackupOutside(machine []raft.ID) (newest *wire.BackupStatus, hasLocal bool) {
	for _, id := range machine {
		switch b := rs.Of(id).GetBackups(); {
		case b == nil || b.GetAgeMs() < 0:
		case isLostWithMachine(b):
			hasLocal = true
		case newest == nil || maxBackupLagMs(b) < maxBackupLagMs(newest):
			newest = b
		}
	}
	return newest, hasLocal
}

func isLostWithMachine(b *wire.BackupStatus) bool {
	return b.GetLocation() == BackupsOnDataDisk || b.GetLocation() == BackupsOnThisMachine
}

// Standby returns the learner from which to recover if the cluster's only voter, which is not running or can't be
// reached, is permanently lost. It returns zeros in every other situation.
func (v *Verdict) Standby() (standby, voter raft.ID) {
	rs := v.cluster.Reports
	voters := rs.voters()
	if len(voters) != 1 || v.IsRunning(voters[0]) {
		return 0, 0
	}
	failure := v.cluster.failure(voters[0])
	standby = rs.bestCopyOutside(voters)
	if rs.Of(standby) == nil || failure == HasNoSpace { // freeing space loses nothing
		return 0, 0
	}
	return standby, voters[0]
}
