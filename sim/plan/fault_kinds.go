package plan

// Process faults. Replicas and clients crash and restart at any moment, shut down gracefully, or pause and resume
// later.
const (
	Crash       FaultKind = "crash"        // a replica crashes and restarts
	CrashLeader FaultKind = "crash-leader" // the current leader crashes and restarts
	CrashLoop   FaultKind = "crash-loop"   // a replica crashes again soon after each start
	KillWinners FaultKind = "kill-winners" // for a while, every election winner crashes soon after winning
	Rolling     FaultKind = "rolling"      // the replicas restart one at a time, gracefully or not
	PowerCut    FaultKind = "power-cut"    // all replicas crash simultaneously
	Pause       FaultKind = "pause"        // a replica freezes, then processes its backlog
	PauseLeader FaultKind = "pause-leader" // the leader freezes long enough to be replaced; its links stay up
	// Suspend freezes the leader's whole machine, including its clock. The machine resumes before its links do.
	Suspend     FaultKind = "suspend"
	Resign      FaultKind = "resign"       // a replica shuts down gracefully and restarts
	ClientCrash FaultKind = "client-crash" // a client crashes and restarts with its outbox
)

// Triggered faults. Random timing rarely hits a narrow window, so these faults wait for a coverage point.
const (
	CrashWhen   FaultKind = "crash-when"   // a replica crashes at the trigger
	PauseWhen   FaultKind = "pause-when"   // a replica pauses at the trigger
	IsolateWhen FaultKind = "isolate-when" // a replica is cut off from its peers at the trigger
	CrashMidway FaultKind = "crash-midway" // a replica crashes after performing only part of a step's output
	// Orphan stalls a replica's disk while it installs a snapshot, and crashes the leader.
	Orphan FaultKind = "orphan"
)

// Clock faults. Each incarnation of a node has a monotonic clock with a random origin and a small, varying drift. Each
// node also has a wall clock that persists across restarts and can freeze or jump in either direction. Wall-clock time
// is stored in entries only for display, and TestWallClocksDecideNothing checks that no decision depends on it.
const (
	// ClockJump moves a replica's wall clock by between 10 ms and an hour. Half of the jumps are later reversed.
	ClockJump   FaultKind = "clock-jump"
	ClockFreeze FaultKind = "clock-freeze" // a replica's wall clock stops
	// A replica's monotonic clock drifts by up to 5%, regardless of Knobs.DriftPpm.
	ClockDrift FaultKind = "clock-drift"
)

// Temporary network faults. Links between servers drop packets silently, and a client may still reach a server that its
// peers can't.
const (
	Partition   FaultKind = "partition"    // the servers are split into two groups
	Groups      FaultKind = "groups"       // the servers are split into three or more groups
	Bridge      FaultKind = "bridge"       // the servers are split into two groups, and one server reaches both
	Ring        FaultKind = "ring"         // each server reaches a different majority
	OneWay      FaultKind = "one-way"      // all packets from one server are dropped
	Deaf        FaultKind = "deaf"         // all packets to one server are dropped, but it can still send
	CutLink     FaultKind = "cut-link"     // the link between two servers fails in one or both directions
	Flap        FaultKind = "flap"         // a link repeatedly fails and recovers
	Isolate     FaultKind = "isolate"      // the leader is cut off from its peers, but not from clients
	IsolateNext FaultKind = "isolate-next" // the leader's preferred successor is cut off from its peers
	Clog        FaultKind = "clog"         // a server's packets are held, then delivered in a burst
	Swizzle     FaultKind = "swizzle"      // several servers' links clog one by one, and recover in a different order
	LossBurst   FaultKind = "loss-burst"   // many packets are lost
	DupBurst    FaultKind = "dup-burst"    // many packets are duplicated
	LateBurst   FaultKind = "late-burst"   // many packets are delivered again much later
	SlowBurst   FaultKind = "slow-burst"   // many packets get long, independent delays
	LateAcks    FaultKind = "late-acks"    // packets to the leader are delayed, then packets from it are dropped
	PeerReset   FaultKind = "peer-reset"   // connections between servers break, or appear to

	StreamReset FaultKind = "stream-reset" // a client's connections break
	ClientCut   FaultKind = "client-cut"   // a client can reach only some servers, or none
	ClientSlow  FaultKind = "client-slow"  // a client's traffic is delayed in both directions
)

// Faults that target election messages. Elections are short and rare, so uniformly random packet faults seldom affect
// them, and a message from one election is most dangerous during the next.
const (
	// LateVotes crashes the leader and delays each vote independently by up to three election timeouts.
	LateVotes FaultKind = "late-votes"
	// Echo removes the leader and replays vote messages, either during a later election or after all faults have
	// healed.
	Echo FaultKind = "echo"
)

// Disk faults. Slowness and I/O errors are temporary, but corruption is permanent.
const (
	SlowDisk   FaultKind = "slow-disk"   // a replica's saves are very slow
	Stall      FaultKind = "stall"       // disk operations hang, while the network still works
	TornSave   FaultKind = "torn-save"   // a replica crashes in the middle of a save
	FsyncError FaultKind = "fsync-error" // a save fails, with unknown outcome
	NoSpace    FaultKind = "no-space"    // a disk has little free space left
	ReadError  FaultKind = "read-error"  // a disk cannot be read
	Rot        FaultKind = "rot"         // stored data is changed, lost or misplaced; see disk.Rots
	Wipe       FaultKind = "wipe"        // a data directory is emptied
	BadExport  FaultKind = "bad-export"  // an exported snapshot differs from the data on disk
	LostRow    FaultKind = "lost-row"    // a row disappears without a trace
	WrongRow   FaultKind = "wrong-row"   // a replica silently writes a different row than its peers
	BadStart   FaultKind = "bad-start"   // all replicas crash, and disk reads fail while they restart
	NoFiles    FaultKind = "no-files"    // a replica starts while no file can be opened
	LostSuffix FaultKind = "lost-suffix" // the most recent saves are lost, although they were acknowledged
	OldImage   FaultKind = "old-image"   // a data directory is rolled back to an earlier state
	Clone      FaultKind = "clone"       // a data directory is replaced with a copy of another server's
)

// Corruption at critical moments. Corruption at a random time is almost always found by the scrubber while the replica
// is otherwise idle.
const (
	// RotRead loses or corrupts an old message, or the row that points to it, and then reads it immediately.
	RotRead FaultKind = "rot-read"
	// RotExport loses a row during a snapshot export. The loss is detected before the export finishes.
	RotExport  FaultKind = "rot-export"
	RotInstall FaultKind = "rot-install" // like RotExport, but during an install; the receiver then restarts
	// RotStage corrupts a partly received snapshot on disk, and then restarts the receiver.
	RotStage FaultKind = "rot-stage"

	// RotLog crashes a server and corrupts an entry that it has not applied. Arg is a bit mask. Bit value 1 isolates
	// the server just before, so that a leader has entries that never commit. 2 also loses a row, and 4 also loses
	// another entry.
	RotLog FaultKind = "rot-log"

	ReadCondemned FaultKind = "read-condemned" // a replica receives a read just after it enters quarantine
)

// ClientCrashWhen crashes a client between two steps of its outbox or its feed.
const ClientCrashWhen FaultKind = "client-crash-when"

// StallUnderLoad hangs the leader's disk and keeps sending it commands for as long as it leads. Ordinary clients would
// stop and wait for their responses.
//
// The "hung-disk" checker requires such a leader to step down within timing.HungDiskLimit, even though its followers
// could commit without it.
const StallUnderLoad FaultKind = "stall-under-load"

// Depose drops all peer traffic to a leader just after it proposes a command, while its clients stay connected. Amid
// other faults, the leader rarely survives long enough to learn the outcome of their commands, so the run repeats this
// fault in its epilogue.
const Depose FaultKind = "depose"

// DaysPass advances the leader's monotonic clock, which drives cluster time, by Arg hours.
//
// Less than a week passes in total while clients have pending requests, because their guarantees last only that long.
// The epilogue then advances time by several months, so that tombstones expire and idle devices are closed.
const DaysPass FaultKind = "days-pass"

// BackupRestore takes a backup from a replica. At the end of the run, all disks are lost and a new cluster starts from
// the last backup, in the next epoch. The clients reconnect with their existing state, and most have seen entries that
// the backup lacks.
//
// The "restore" checker verifies that the new cluster has exactly the state at the time of the backup, and that it
// notifies any client that presents a position from the old cluster. All the usual checks then apply to the new
// cluster.
const BackupRestore FaultKind = "backup-restore"

// ClusterRollback copies all disks at the end of the run, like a snapshot of virtual machines. The clients continue for
// a while. All servers are then rolled back to the copies and the clients reconnect, some of them late.
//
// The "restore" checker knows which devices have seen a lost entry. Such a device must not be served until it has been
// notified, and its feed must not resume after a lost event, because it would skip the new events that reuse those
// sequence numbers. No other device may be notified.
//
// With Arg 1, the disks are copied under load, so their logs can differ and end with uncommitted entries.
const ClusterRollback FaultKind = "cluster-rollback"

// Die crashes a replica at an exact time. Arg is the Remains of the in-flight save. Generated plans use Crash, which
// chooses both at random.
const Die FaultKind = "die"

// ClientDie is like Die, but crashes a client. Its in-flight outbox save survives only if Arg is SaveDurable.
const ClientDie FaultKind = "client-die"

// LyingDisk makes a replica's disk acknowledge saves without keeping them, until the replica restarts. No protocol can
// tolerate this, so the generator never draws it.
const LyingDisk FaultKind = "lying-disk"
