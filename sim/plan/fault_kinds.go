package plan

// The fault model of lives: replicas and clients die at any moment and are started again, stop as an
// operator stops them, or do nothing for a while and wake in the future.
const (
	Crash       FaultKind = "crash"        // a replica dies and is started again
	CrashLeader FaultKind = "crash-leader" // whoever leads when it strikes
	CrashLoop   FaultKind = "crash-loop"   // a replica dies again soon after each start
	KillWinners FaultKind = "kill-winners" // for a while whoever wins an election dies soon after
	Rolling     FaultKind = "rolling"      // one replica after the other is stopped and started, gracefully or not
	PowerCut    FaultKind = "power-cut"    // all replicas at once
	Pause       FaultKind = "pause"        // a replica does nothing, then everything
	PauseLeader FaultKind = "pause-leader" // the leader, long enough for a successor; its links stay
	// the leader's whole machine stops, clock and all, and comes back before its links do
	Suspend     FaultKind = "suspend"
	Resign      FaultKind = "resign"       // a replica is stopped gracefully and started again
	ClientCrash FaultKind = "client-crash" // a client dies and comes back with its outbox
)

// Faults that look before they strike: random times rarely hit a narrow moment, so these wait for one.
const (
	CrashWhen   FaultKind = "crash-when"   // a replica dies at a moment
	PauseWhen   FaultKind = "pause-when"   // … does nothing for a while from then on
	IsolateWhen FaultKind = "isolate-when" // … is cut off from its peers
	CrashMidway FaultKind = "crash-midway" // a replica dies having done only part of what a step asked for
	// while a replica installs a snapshot its disk stands still, and the leader dies
	Orphan FaultKind = "orphan"
)

// The fault model of clocks. Every life of a node has a monotonic clock that starts anywhere and runs
// a little wrong, now more and now less. Every node has a clock on the wall besides, which outlives
// its lives: it jumps, back too, and stands still. Its reading goes into entries as a date for people;
// nothing may depend on it, which TestWallClocksDecideNothing holds.
const (
	// a replica's wall clock is set, by ten milliseconds to an hour; every other time back again
	ClockJump   FaultKind = "clock-jump"
	ClockFreeze FaultKind = "clock-freeze" // a replica's wall clock stands still
	ClockDrift  FaultKind = "clock-drift"  // a replica's monotonic clock runs up to 5 % wrong, whatever the knob says
)

// What happens to links for a while. Links between servers are shut without a word; a client may reach
// a server that its peers cannot.
const (
	Partition   FaultKind = "partition"    // the servers fall into two groups
	Groups      FaultKind = "groups"       // … into three or more
	Bridge      FaultKind = "bridge"       // … into two, and one server sees both
	Ring        FaultKind = "ring"         // everybody sees a majority, no two the same
	OneWay      FaultKind = "one-way"      // packets from one server do not arrive
	Deaf        FaultKind = "deaf"         // packets to one server do not arrive: it can only talk
	CutLink     FaultKind = "cut-link"     // two servers do not hear each other; or only one the other
	Flap        FaultKind = "flap"         // a link is shut and opened again and again
	Isolate     FaultKind = "isolate"      // the leader is cut off from its peers, not from clients
	IsolateNext FaultKind = "isolate-next" // … who is next in rank
	Clog        FaultKind = "clog"         // packets of a server wait, then come all at once
	Swizzle     FaultKind = "swizzle"      // some servers' links clog one by one, and go on in another order
	LossBurst   FaultKind = "loss-burst"   // many packets are lost
	DupBurst    FaultKind = "dup-burst"    // … come twice
	LateBurst   FaultKind = "late-burst"   // … come again much later
	SlowBurst   FaultKind = "slow-burst"   // … take very long, each its own time
	LateAcks    FaultKind = "late-acks"    // what the leader hears grows old, then nobody hears it any more
	PeerReset   FaultKind = "peer-reset"   // connections between servers break, or seem to

	StreamReset FaultKind = "stream-reset" // a client's connections break
	ClientCut   FaultKind = "client-cut"   // a client reaches only some servers, or none
	ClientSlow  FaultKind = "client-slow"  // what a client says and hears takes long
)

// Faults that look at what a packet says. Elections are short and few, so accidents that hit any packet
// alike rarely hit them; and what was said in one matters most in the next.
const (
	// the leader dies, and votes take up to three election timeouts, each its own time
	LateVotes FaultKind = "late-votes"
	// the leader leaves, and what is said about votes is said again: in a later election, or when all has healed
	Echo FaultKind = "echo"
)

// What happens to disks. The first ones are over after a while; damage stays.
const (
	SlowDisk   FaultKind = "slow-disk"   // a replica's saves take very long
	Stall      FaultKind = "stall"       // nothing that a disk is asked for finishes, while packets flow
	TornSave   FaultKind = "torn-save"   // a replica dies in the middle of a save
	FsyncError FaultKind = "fsync-error" // a save fails, with unknown outcome
	NoSpace    FaultKind = "no-space"    // a disk has only so many bytes left
	ReadError  FaultKind = "read-error"  // a disk cannot be read
	Rot        FaultKind = "rot"         // something changes, goes, or lands elsewhere: see rots
	Wipe       FaultKind = "wipe"        // a directory is empty
	BadExport  FaultKind = "bad-export"  // a snapshot is not what was read from the disk
	LostRow    FaultKind = "lost-row"    // a row is gone, and nothing is where it was
	WrongRow   FaultKind = "wrong-row"   // a replica writes another row than the others, and nothing shows
	BadStart   FaultKind = "bad-start"   // all replicas die, and disks cannot be read while they start
	NoFiles    FaultKind = "no-files"    // a replica starts while no file can be opened
	LostSuffix FaultKind = "lost-suffix" // the last saves, though acknowledged, are gone
	OldImage   FaultKind = "old-image"   // a directory is what it was some time ago
	Clone      FaultKind = "clone"       // a directory is a copy of another server's
)

// Damage at the moments at which it matters. Damage at a random time is nearly always found by the scrubber, while
// nothing else goes on.
const (
	// an old message, or the row that leads to it, is lost or changed, and somebody reads it at once
	RotRead FaultKind = "rot-read"
	// a row is lost while a snapshot is written, and that is found before the snapshot is done
	RotExport  FaultKind = "rot-export"
	RotInstall FaultKind = "rot-install" // the same while one is installed; then the receiver restarts
	// what has arrived of a snapshot changes on the disk; then the receiver restarts
	RotStage FaultKind = "rot-stage"

	// RotLog crashes a server, and damages an entry that it has not applied. The bits of Arg add to that: 1, it is cut
	// off a moment before, so that a leader has entries that come to nothing; 2, a row is lost as well; 4, so is any
	// other entry.
	RotLog FaultKind = "rot-log"

	ReadCondemned FaultKind = "read-condemned" // a replica is asked to read just when it has gone into quarantine
)

// ClientCrashWhen has a client die between two steps of its outbox or its feed.
const ClientCrashWhen FaultKind = "client-crash-when"

// StallUnderLoad has the disk of a leader hang, while commands keep coming as long as it leads. People would pause, and
// wait for their answers.
//
// The checker "hung-disk": a leader whose disk hangs stays no longer than timing.HungDiskLimit, though its followers
// could carry it.
const StallUnderLoad FaultKind = "stall-under-load"

// Depose has a leader hear no peer any more, just when it has proposed a command. Its callers stay. Among other faults
// it rarely lives until it learns what became of their commands, so a world that had this fault repeats it at its end.
const Depose FaultKind = "depose"

// DaysPass has Arg hours pass at once on the monotonic clock of the leader, from which cluster time comes.
//
// While clients wait for answers, less than a week passes in all: beyond that nothing is promised to them. But a world
// that had this fault grows old at its end, by some months, so that tombstones expire and idle devices are closed.
const DaysPass FaultKind = "days-pass"

// BackupRestore has a replica give a backup. At the end of the world all disks are lost, and a new cluster begins with
// the last backup, in the next epoch. The clients come back with what they have: most have seen more than it holds.
//
// The checker "restore": the new cluster holds just what the log had come to at the backup, and tells whoever shows a
// position of the old one. From there on it is held to all that any cluster is.
const BackupRestore FaultKind = "backup-restore"

// ClusterRollback has all disks copied at the end of the world, as a snapshot of virtual machines does. The clients go
// on for a while. Then all servers are put back to their copies, and the clients come back with what they have seen,
// some of them late.
//
// The checker "restore" knows which devices have seen a lost entry. Such a device is served nothing until it was told,
// and its feed never goes on behind a lost event: it would skip the new events that have those numbers. No other device
// is told.
//
// With Arg 1, the disks are copied under load, so their logs can differ and end with uncommitted entries.
const ClusterRollback FaultKind = "cluster-rollback"

// Die is a death at an exact moment. Its Arg is the Remains of the save in flight. Seeds leave both to the dice.
const Die FaultKind = "die"

// ClientDie is Die for a client: the save of its outbox is there if Arg is AllThere, and else gone.
const ClientDie FaultKind = "client-die"

// LyingDisk makes a replica's disk report saves that it does not keep, until the replica's next
// life. No protocol survives that, and no seed draws it.
const LyingDisk FaultKind = "lying-disk"
