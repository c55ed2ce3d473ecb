package replica

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
)

// Everything that can happen to a replica, and everything it can ask for. Read this file first.

// Conn is a connection of one or several clients to this replica; the shell numbers them and never uses one twice.
type Conn uint64

// Pos is a place in the cluster's history: the log index, with the epoch of the cluster so that a
// place from before a restore is recognised.
type Pos struct {
	Epoch uint64
	Index raft.Index
}

// Input is one thing that happens to a Machine; the set is closed.
type Input interface{ isInput() }

type (
	// Tick says that the deadline may have come.
	Tick struct{}

	// Peer is a message from another replica. It may be late, doubled or missing, never altered.
	Peer struct{ Message *PeerMessage }

	// PeerDown hints that a peer's process is gone: reset, end of stream, refusal; never a timeout.
	PeerDown struct{ Peer raft.ID }

	// Stored is the store's answer to the Save that is out. A store's error never comes in here: it
	// ends the life.
	Stored struct{ Saved store.Saved }

	// Fetched answers a Fetch.
	Fetched struct {
		ID   uint64
		Rows store.Rows
	}

	// Exported answers an Export. Failed: the store could not write it.
	Exported struct {
		ID       uint64
		Snapshot store.Snapshot
		Failed   bool
	}

	// Loaded answers a Load, Staged a Stage.
	Loaded struct {
		Load   Load
		Data   []byte // immutable
		Failed bool
	}
	Staged struct {
		Snapshot store.Snapshot
		Next     uint64 // so much is there without a gap; if it is all, it is good …
		Bad      bool   // … and else it is bad, or the stage is, and it was deleted
	}

	// Calls are commands and reads of clients, in the order of their arrival.
	Calls struct{ List []Call }

	// Verified answers a Verify, Hashed a Hash. Busy: the queue for passwords is full.
	Verified struct {
		ID   uint64
		OK   bool
		Busy bool
	}
	Hashed struct {
		ID   uint64
		Hash string
		Busy bool
	}

	// Attach asks for the feed of a device. A connection may hold several, told apart by Sub.
	Attach struct {
		Conn       Conn
		Sub        uint64
		Device     session.DeviceID
		Token      session.Token
		After      uint64 // deliver from After+1 on; with FromCursor where the device's cursor stands
		FromCursor bool
		Pos        Pos // serve only once applied this far: what the client has seen elsewhere

		Rooms bool // it knows level chat.Rooms. Clients of version 0.2 say only this
		Reads bool // it wants Push.Read

		// Level is the newest feature level whose events the device knows. Later ones come as messages that say to upgrade.
		Level uint8

		Anchor session.Anchor // of the history in which After counts: rollback.go

		Live bool // it wants Push.Activity, Push.Typist, Push.NotifyChanged, Push.Erased and Push.UserGroupsChanged
	}

	// Ack says that a device has stored its feed up to N, and the messages named by Marks.
	Ack struct {
		Conn  Conn
		Sub   uint64
		N     uint64
		Marks []chat.Mark
		Now   bool // the reader waits until this is decided
	}

	// Detach ends one feed, Hangup all feeds of a connection: nobody is there any more. Its commands go on,
	// and their replies go nowhere. Its reads end.
	Detach struct {
		Conn Conn
		Sub  uint64
	}
	Hangup struct{ Conn Conn }

	// Taken says that the answer to a call, which was Long, has left this machine's memory for its client, or never will.
	Taken struct {
		Conn Conn
		ID   uint64
	}

	// Disk says how many bytes are free for this replica's data, beyond what its shell keeps in reserve.
	// A shell that never does has a disk without end.
	Disk struct {
		Free     int64
		Ballast  int64 // the part of the reserve that the shell holds, and releases after the note BallastWanted
		Released int64 // the part that it does not hold: Free + Released bytes can be written
	}

	// Knows says which feature level a member's program knows: what it said when it linked last, be it to an earlier
	// life of this replica. The shell says so of itself, too.
	Knows struct {
		Member raft.ID
		Level  uint8
	}

	// Resign asks the replica to stop gracefully: hand over, answer what is owed. Output.Idle says
	// when nothing is.
	Resign struct{}

	// Drain is Resign for a replica that may have many readers: it first moves them away, within DrainWithin.
	Drain struct{}
)

func (Tick) isInput()     {}
func (Peer) isInput()     {}
func (PeerDown) isInput() {}
func (Stored) isInput()   {}
func (Fetched) isInput()  {}
func (Exported) isInput() {}
func (Loaded) isInput()   {}
func (Staged) isInput()   {}
func (Calls) isInput()    {}
func (Verified) isInput() {}
func (Hashed) isInput()   {}
func (Attach) isInput()   {}
func (Ack) isInput()      {}
func (Detach) isInput()   {}
func (Hangup) isInput()   {}
func (Disk) isInput()     {}
func (Resign) isInput()   {}
func (Drain) isInput()    {}
func (Knows) isInput()    {}
func (Taken) isInput()    {}
func (Scrubbed) isInput() {} // answers a Scrub

// Call is one attempt of a client: a Command under a number, or a Query. One with neither is of a kind that the shell does not
// know, and is refused with E_OLDER_SERVER.
type Call struct {
	Conn    Conn
	ID      uint64 // the reply carries it; the client's, unique per connection
	Device  session.DeviceID
	Token   session.Token // SHA-256 of what the client presented
	DSeq    uint64        // commands only
	Through uint64        // commands only: the client has every answer up to here
	Pos     Pos           // the highest position the client has seen
	Command chat.Command  // or nil
	Query   Query         // or nil
	Secret  bool          // a password came along; the shell keeps it under (Conn, ID). With Passwd
	// there are two: Verify is about the present one, Hash about the new one
	Stale  bool   // queries: answer from what is here, however old
	Origin string // where first contacts are counted: the client's address
	Date   int64  // the shell's wall clock, Unix milliseconds
	Short  bool   // the new password is shorter than this server takes

	Invite chat.InviteHash // Signup, UseReset, SignIn: SHA-256 of the code that the client presented; zero: none

	Anchor session.Anchor // the newest that the client got: rollback.go

	Way     chat.Way // the kind of proof that came along. The shell keeps it as it does a password: see admission_proofs.go
	Passkey string   // with chat.ByPasskey: the id of the credential that the proof names

	// Bot says that there is no device, and that Token is the hash of a bot's token. Only the shell sets it, for the queries of forBots.
	Bot bool

	UnknownZone bool // the shell does not know the command's time zone: see chat.ZoneOf
}

// Code is why a server did not admit a call. Packages session and chat have further codes.
type Code string

// The refusals at admission, before a call reaches the log. docs/reference/errors.md is generated from their comments.
const (
	// NotLeader means that this server is not the leader. The reply names the leader, if the server knows one.
	// Not applied: send the same command there. The clients do so by themselves.
	NotLeader Code = "E_NOT_LEADER"
	// Unavailable means that no server answers, there is no leader, or the server cannot reach a majority.
	// Not applied or unknown: repeat the same command, at any server. If it lasts, `parley status` shows which servers are down.
	Unavailable Code = "E_UNAVAILABLE"
	// Busy means that the server has too much to do, or is not ready for this request yet.
	// Not applied: repeat the same command after `Reply.AfterMs`. The clients do so by themselves.
	Busy Code = "E_BUSY"
	// NoSpace means that a server's disk is too full to store the message or the file.
	// Not applied: ask an operator to free space, and try again.
	NoSpace Code = "E_NO_SPACE"
	// Rate means that the account or its address has sent too much in a short time. It exceeds `send-rate`, `max-logins`, or a fixed
	// limit on signups and logins.
	// Not applied: repeat the same command after `Reply.AfterMs`.
	Rate Code = "E_RATE"
	// BadPassword means that the password is wrong. With the setting `hide-names`, the name may be wrong instead.
	// Not applied: type it again, or ask an administrator for a reset link.
	BadPassword Code = "E_BAD_PASSWORD"
	// Short means that a new password has fewer characters than `min-password` demands.
	// Not applied: choose a longer one.
	Short Code = "E_SHORT_PASSWORD"
	// Guesses means that too many wrong passwords were tried for this account or from this address.
	// Not applied: try again after `Reply.AfterMs`. Devices that are logged in go on working.
	Guesses Code = "E_TOO_MANY_GUESSES"
	// Differ means that writes have stopped, because the servers hold different data and no majority agrees.
	// Not applied: an operator finds the wrong server with `parleyd verify --deep`, and names it to `parleyd condemn`.
	Differ Code = "E_REPLICAS_DIFFER"
	// OlderServer means that the request needs a feature level that is not in force, or that a server does not know. `Reply.Why` says
	// which.
	// Not applied: ask an operator to upgrade all servers, and then to run `parleyd upgrade`.
	OlderServer Code = "E_OLDER_SERVER"
	// WrongEpoch means that the client has seen entries that the cluster lacks, because the cluster was restored from a backup. If
	// `Reply.Pos` has the client's own epoch, the servers were put back to an older copy instead.
	// Not applied: in the terminal, run the command again; `parley audit` lists what is lost. A Go client calls `Resume`, or sets
	// `FollowRestore`.
	WrongEpoch Code = "E_OTHER_HISTORY"
)

// Reply answers a Call.
type Reply struct {
	Conn     Conn
	ID       uint64
	Class    session.Class
	Code     string  // empty: done. Else a Code of replica, session or chat
	Pos      Pos     // a command's own entry; a read's applied index; the door's: what it had applied
	Leader   raft.ID // E_NOT_LEADER: who leads, 0 if nobody known
	AfterMs  int64   // E_RATE, E_BUSY, E_NO_SPACE: worth asking again then
	Expected uint64  // E_SEQ_GAP
	Replayed bool    // the recorded answer of an earlier attempt

	Result   chat.Result    // commands
	Page     *Page          // List
	Thread   *Thread        // History
	Identity *chat.Identity // Whoami

	Why string // for people. E_OLDER_SERVER: who is behind, and what to do; E_BUSY: what there is too much of; E_NO_SESSION: as Closing.By

	Name string // the account that a Send or Login named, if it is spelled otherwise

	Long bool // the shell says with Taken when it has gone out

	Listing *Listing // ListConversations, ListRooms, ListMembers
	Found   *Found   // Search, ListMessages

	Check   uint64      // of the log up to Pos: see session.Anchor. 0: none
	Invites *InviteList // ListInvites

	Devices  *DeviceList  // ListDevices
	Accounts *AccountList // ListAccounts
	Rooms    *RoomList    // ListAllRooms
	Settings *SettingList // ListSettings
	People   *People      // ListPeople

	File   *chat.File  // Upload, OpenFile
	Survey *FileSurvey // SurveyFiles

	Notify *NotifyState // ShowNotify

	Erased  *ErasedList   // ListErased
	Preview *chat.Preview // PreviewErasure
	Reports *ReportList   // ListReports
	Actions *ActionList   // ListActions

	Hooks      *HookList        // ListHooks
	Choices    *ChoiceList      // ListChoices
	Belongings *chat.Belongings // ListBelongings
	Factors    *chat.FactorList // ListFactors

	Scheduled *ScheduledList // ListScheduled, ListRoomReminders

	UserGroups *UserGroupList // ListUserGroups

	Emoji *EmojiList // ListEmoji

	Email *EmailState // ShowEmail

	MailFailures *MailFailureList // ListMailFailures

	SlashCommands *SlashCommandList // ListSlashCommands

	Stopped *chat.StopList // the commands of chat.ReportsStops. A replayed response may lack it

	PrivateItems *PrivateList // ListPrivate
}

// Page is a page of names in key order.
type Page struct {
	Names []string
	More  bool
}

// Thread is a page of a conversation, in order.
type Thread struct {
	Conversation chat.ConversationID
	Members      [2]chat.UID
	Names        [2]string // as they are shown: "alice (deleted)"
	Messages     []chat.Message
	Last         uint64 // the conversation's last number

	// A room has these instead of Members and Names.
	Room    string
	First   uint64   // the first number that the account may read. A direct conversation has it once its beginning is erased
	Authors []string // of each message, as they are shown

	Namesake int64 // of the partner in a direct conversation: see chat.State.NamesakeDeletionDate

	More bool // with History.Root or WithoutReplies: there are further messages in the direction that was asked for
}

// Push is one event of a feed, made whole: it goes to a subscription in order.
type Push struct {
	Conn  Conn
	Sub   uint64
	Event chat.Event
	Pos   Pos
	// Members and Names are those of the event's conversation, sorted by uid.
	Members   [2]chat.UID
	Names     [2]string
	Message   *chat.Message // message events
	Recreated int64         // a message event that is the first with a re-created account: see chat.Result

	Room, Author string // a room's event has these instead of Members and Names; Author is that of Message, or who reacted

	// Read is the present state of a conversation. A Push with it is no event: Event is zero. See Attach.Reads.
	Read *chat.Summary

	Check uint64 // as in Reply

	// A Push with one of these is no event either. See Attach.Live.
	Activity      *ActivityChange
	Typist        *Typist
	NotifyChanged bool // the answer to ShowNotify, ListChoices, ListScheduled or ListPrivate has changed
	Erased        bool // that to ListErased may have changed, or a retention has

	UserGroupsChanged bool // the answer to ListUserGroups may have changed. Only for an Attach.Level that knows user groups

	// Interaction is what a chat.InteractionEvent announces, or nil if it can no longer be claimed.
	Interaction *chat.Interaction
}

// IsEvent says whether p has a number in its feed.
func (p *Push) IsEvent() bool {
	isSignal := p.NotifyChanged || p.Erased || p.UserGroupsChanged
	return p.Read == nil && p.Activity == nil && p.Typist == nil && !isSignal
}

// Attached answers an Attach that was granted: events follow from After+1.
type Attached struct {
	Conn  Conn
	Sub   uint64
	UID   chat.UID
	Epoch uint64
	After uint64
	Pos   Pos
	Check uint64 // as in Reply
}

// Closing ends a feed from this side. Detach need not follow.
type Closing struct {
	Conn Conn
	Sub  uint64
	Why  Why
	By   string // TakenOver: the label of the device that took over. Resume: the limit that was met, if any. Else as chat.Ending.By
	Pos  Pos

	WentBack bool // OtherHistory: the cluster lacks the anchor
	Moved    bool // Resume: the server is about to stop, and it is this reader's turn to go to another
}

// Why says why a feed ended.
type Why uint8

const (
	Resume Why = iota + 1 // attach again, here or elsewhere: nothing is wrong
	LoggedOut
	TakenOver
	AccountDeleted
	DeviceClosed
	NoSession // the device is not known, or the token is not its own
	Fenced
	OtherHistory // the position or cursor the client showed is not of this cluster's history
)

// PeerMessage is what replicas say to each other; one of its parts is set.
type PeerMessage struct {
	From, To raft.ID
	Raft     *raft.Message
	Presence *Presence
	Chunk    *Chunk
	ChunkAck *ChunkAck
	Digests  *Digests
	Refill   *Refill
	Missing  *Missing
	Entries  *Entries
	Operator *chat.ByOperator // to the leader: see operator.go
	Change   *ChangeRequest   // to the leader, and …
	Changed  *ChangeAnswer    // … back: see members.go
	Typist   *Typist          // to all: see feeds_live.go

	Files   *FileReport       // to all: see internal/files
	Reserve *chat.ReserveFile // to the leader: see internal/files
	Relay   *Relay            // to the leader: see relay.go

	Clock *ClockMessage // from the leader, and back: see internal/wallclock

	Survey  *LogSurvey    // from a restarted replica, and back: see rejoin.go
	History *HistoryCheck // to the sender of a snapshot, and back: see rollback.go

	Raise *RaisePoll // from the leader, and back: see internal/autoraise
}

// Presence tells the leader which devices are attached here and how far they have acknowledged, or that a feature level
// is needed.
type Presence struct {
	Items []chat.HeardItem
	Level uint8 // 0: none is
	Now   bool  // readers wait until the items are decided

	Lost []raft.ID // in the other direction, from the leader: see failure_detector.go. Immutable
}

// Refill asks for a snapshot at At or later: the rows here are of no use, or the log is. Done: one at At is
// installed.
type Refill struct {
	At   raft.Index
	Done bool
}

// Chunk is a piece of a snapshot. Without Data it asks how much of it has arrived.
type Chunk struct {
	store.Snapshot
	Offset uint64
	Data   []byte    // immutable
	Term   raft.Term // the sender's

	Members *raft.Members // as of the snapshot; nil: as the cluster began
}

// ChunkAck says how much of the snapshot at Mark has arrived without gaps. An empty one announces free space: see
// transfer_flow_control.go.
type ChunkAck struct {
	Mark    raft.Mark
	Whole   [32]byte
	Next    uint64
	Done    bool    // it is installed, or not needed
	Refused bool    // it is not what it claims to be, or raft did not want it
	By      raft.ID // who sends that snapshot. The others are told, too
}

// Fetch asks the store for rows, from one view at an applied index of at least At.
type Fetch struct {
	ID     uint64
	At     raft.Index
	Ranges []row.Range
}

// Load asks the store for a piece of the snapshot that it exported as Spool.
type Load struct {
	Spool  uint64
	Peer   raft.ID // whom it is for
	Offset uint64
	Size   int
}

// Stage asks the store to put a piece of a snapshot to what it has of it.
type Stage struct {
	Snapshot store.Snapshot
	Offset   uint64
	Data     []byte
}

// Verify asks the shell to check the secret of a call against an encoded hash, which may be a
// dummy: the time it takes must not tell whether a name exists. Hash asks to make one.
type Verify struct {
	ID   uint64
	Conn Conn
	Call uint64
	Hash string
}
type Hash struct {
	ID   uint64
	Conn Conn
	Call uint64
}

// Note is something an operator may want to read in a log: a name or an index, never a body.
type Note struct {
	Kind   NoteKind
	Name   string
	Device chat.DeviceID // LeaseEnded
	Peer   raft.ID
	Term   raft.Term
	Index  raft.Index
	Origin string // WrongGuess, GuessRefused: as in Call. WrongCode: the same, but empty for a chat.Prove
}

// NoteKind says what a Note tells.
type NoteKind uint8

const (
	LeaderElected NoteKind = iota + 1
	LeaderLost
	AccountMade
	AccountEnded
	DeviceOpened
	LeaseEnded
	SnapshotSent
	SnapshotInstalled
	LogCompacted
	SpaceShort // see space.go
	SpaceGone
	SpaceBack
	Quarantined // Name says why
	Refilled
	Diverged // nobody knows which replica is right
	LogMended
	EntriesRotten    // found by the scrubber, up to Index; Name says what
	LoggedOff        // Name closed one of the devices
	Administered     // Name says who did what
	RollbackReported // a device of account Name has seen a history that the cluster lacks
	WrongGuess       // a password, token or reset code for account Name was wrong. Name is empty if there is no such account
	GuessRefused     // the same for one that was not looked at, after too many wrong ones
	WrongCode        // the password or reset link for account Name was right, but its one-time or recovery code was refused
	BallastWanted    // the shell is to release some of its ballast, and then send Disk: see disk_space.go
	DiskStalled      // a Save has been out for Config.StallAfter, so the replica has stopped serving: see disk_stall.go
	DiskBack         // that Save is answered, and the replica serves again
	BackupWanted     // the shell is to take a backup before the feature level rises, and then send BackedUp
)

// Output is what a Step asks of the shell, which owns it. All of it may be done at once and in any
// order, except that Replies, Attacheds, Pushes and Closings to one connection keep theirs, and
// within a connection Attacheds go before Pushes, Pushes before Replies, Replies before Closings.
type Output struct {
	Sends    []PeerMessage
	Save     *store.Save // at most one is out at a time
	Fetches  []Fetch
	Exports  []uint64 // ids
	Loads    []Load
	Drops    []uint64 // ids of exports that are not needed any more; none of their Loads is out
	Stages   []Stage  // at most one is out at a time
	Verifies []Verify
	Hashes   []Hash
	Forget   []Forget // secrets no longer needed
	Attached []Attached
	Pushes   []Push
	Replies  []Reply
	Closings []Closing
	Notes    []Note
	Scrub    int    // the store is to read so many rows or entries again; 0: none. One piece is out at a time
	Idle     bool   // after Resign: nothing is owed any more
	Fatal    string // this replica must stop, for this reason; nothing else in Output counts
	Cuts     []Conn // to be ended: their clients take no answers, and others wait for the memory

	Matches []Match

	FileJobs []FileJob // see files_shell.go

	Notifications []Notification // see notify_host.go
	Clock         *ClockQuery    // see hosts.go

	Purge *Purge // see erase_purge.go

	Proofs    []CheckProof // see admission_proofs.go
	Refreshes []Refresh    // see internal/refresh

	Mails []Mail // see mail.go
}

// Reset empties o and keeps its capacity.
func (o *Output) Reset() {
	*o = Output{Sends: o.Sends[:0], Fetches: o.Fetches[:0], Exports: o.Exports[:0], Verifies: o.Verifies[:0],
		Loads: o.Loads[:0], Drops: o.Drops[:0], Stages: o.Stages[:0], Hashes: o.Hashes[:0], Forget: o.Forget[:0], Attached: o.Attached[:0], Pushes: o.Pushes[:0],
		Replies: o.Replies[:0], Closings: o.Closings[:0], Cuts: o.Cuts[:0], Notes: o.Notes[:0]}
}

// Forget names a call whose secret the shell may drop.
type Forget struct {
	Conn Conn
	Call uint64
}
