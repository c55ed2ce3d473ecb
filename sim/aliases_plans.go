package sim

import (
	"parley/sim/internal/check"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// The kinds of facts in a recording.
const (
	FactNote    = tape.FactNote
	FactTook    = tape.FactTook
	FactSent    = tape.FactSent
	FactLost    = tape.FactLost
	FactMissed  = tape.FactMissed
	FactArrived = tape.FactArrived
	FactBegun   = tape.FactBegun
	FactDurable = tape.FactDurable
	FactKept    = tape.FactKept
	FactGone    = tape.FactGone
	FactBorn    = tape.FactBorn
	FactDied    = tape.FactDied
	FactPaused  = tape.FactPaused
	FactWoke    = tape.FactWoke
	FactRole    = tape.FactRole
	FactCommit  = tape.FactCommit
	FactApplied = tape.FactApplied
	FactLog     = tape.FactLog
	FactAsked   = tape.FactAsked
	FactCall    = tape.FactCall
	FactReply   = tape.FactReply
	FactPush    = tape.FactPush
	FactHeard   = tape.FactHeard
	FactFault   = tape.FactFault
	FactMark    = tape.FactMark
	FactHealed  = tape.FactHealed
	FactBroken  = tape.FactBroken
	FactMembers = tape.FactMembers
)

// Targets that are resolved when a fault is injected.
const (
	TheLeader  = plan.TheLeader
	TheNext    = plan.TheNext
	TheLongest = plan.TheLongest
	TheSaver   = plan.TheSaver
	TheSole    = plan.TheSole
	TheLaggard = plan.TheLaggard
	ThatOne    = plan.ThatOne
)

// The profiles.
const (
	Lite = plan.Lite
	Std  = plan.Std
	Long = plan.Long

	UnderLoad = plan.UnderLoad
)

// The failures that a server can have throughout a liveness phase.
const (
	Down          = plan.Down
	Asleep        = plan.Asleep
	CutOff        = plan.CutOff
	Mute          = plan.Mute
	HardOfHearing = plan.HardOfHearing
	Bridged       = plan.Bridged
	Whispers      = plan.Whispers
	FarOff        = plan.FarOff
	WornDisk      = plan.WornDisk
	Damaged       = plan.Damaged
)

// The kinds of operations.
const (
	DoOperate    = plan.DoOperate
	DoAdminister = plan.DoAdminister
	DoJoin       = plan.DoJoin
	DoSet        = plan.DoSet
	DoManage     = plan.DoManage
	DoSend       = plan.DoSend
	DoList       = plan.DoList
	DoHistory    = plan.DoHistory
	DoWhoami     = plan.DoWhoami
	DoLogout     = plan.DoLogout
	DoDelete     = plan.DoDelete
	DoTakeover   = plan.DoTakeover
	DoPasswd     = plan.DoPasswd
	DoRepeat     = plan.DoRepeat
	DoRest       = plan.DoRest
	DoDouble     = plan.DoDouble
	DoPeek       = plan.DoPeek
	DoBrowse     = plan.DoBrowse
	DoReadTwice  = plan.DoReadTwice
	DoMoveFeed   = plan.DoMoveFeed
	DoHurry      = plan.DoHurry
	DoBlock      = plan.DoBlock
	DoSquat      = plan.DoSquat
	DoOverclaim  = plan.DoOverclaim
	DoQuit       = plan.DoQuit
	DoMistype    = plan.DoMistype
	DoLimit      = plan.DoLimit
	DoRoomSend   = plan.DoRoomSend
	DoRoom       = plan.DoRoom
	DoRoomRead   = plan.DoRoomRead
	DoEdit       = plan.DoEdit
	DoMarkRead   = plan.DoMarkRead
	DoSearch     = plan.DoSearch
)

// The delay distributions.
const (
	Uniform     = plan.Uniform
	Constant    = plan.Constant
	Exponential = plan.Exponential
	TwoMode     = plan.TwoMode
)

// The kinds of membership changes.
const (
	AddServer       = plan.AddServer
	ReplaceServer   = plan.ReplaceServer
	RemoveServer    = plan.RemoveServer
	MoveServer      = plan.MoveServer
	LeadServer      = plan.LeadServer
	CrashInChange   = plan.CrashInChange
	IsolateInChange = plan.IsolateInChange
)

// The kinds of faults.
const (
	CrashWhen       = plan.CrashWhen
	PauseWhen       = plan.PauseWhen
	IsolateWhen     = plan.IsolateWhen
	CrashMidway     = plan.CrashMidway
	Orphan          = plan.Orphan
	LateVotes       = plan.LateVotes
	Echo            = plan.Echo
	LyingDisk       = plan.LyingDisk
	ClientCrashWhen = plan.ClientCrashWhen
	ClientDie       = plan.ClientDie
	ClockJump       = plan.ClockJump
	ClockFreeze     = plan.ClockFreeze
	ClockDrift      = plan.ClockDrift
	DaysPass        = plan.DaysPass
	Depose          = plan.Depose
	SlowDisk        = plan.SlowDisk
	Stall           = plan.Stall
	TornSave        = plan.TornSave
	FsyncError      = plan.FsyncError
	NoSpace         = plan.NoSpace
	ReadError       = plan.ReadError
	Rot             = plan.Rot
	Wipe            = plan.Wipe
	BadExport       = plan.BadExport
	LostRow         = plan.LostRow
	WrongRow        = plan.WrongRow
	BadStart        = plan.BadStart
	NoFiles         = plan.NoFiles
	LostSuffix      = plan.LostSuffix
	OldImage        = plan.OldImage
	Clone           = plan.Clone
	Crash           = plan.Crash
	CrashLeader     = plan.CrashLeader
	CrashLoop       = plan.CrashLoop
	KillWinners     = plan.KillWinners
	Rolling         = plan.Rolling
	PowerCut        = plan.PowerCut
	Pause           = plan.Pause
	PauseLeader     = plan.PauseLeader
	Suspend         = plan.Suspend
	Resign          = plan.Resign
	ClientCrash     = plan.ClientCrash
	StallUnderLoad  = plan.StallUnderLoad
	Partition       = plan.Partition
	Groups          = plan.Groups
	Bridge          = plan.Bridge
	Ring            = plan.Ring
	OneWay          = plan.OneWay
	Deaf            = plan.Deaf
	CutLink         = plan.CutLink
	Flap            = plan.Flap
	Isolate         = plan.Isolate
	IsolateNext     = plan.IsolateNext
	Clog            = plan.Clog
	Swizzle         = plan.Swizzle
	LossBurst       = plan.LossBurst
	DupBurst        = plan.DupBurst
	LateBurst       = plan.LateBurst
	SlowBurst       = plan.SlowBurst
	LateAcks        = plan.LateAcks
	PeerReset       = plan.PeerReset
	StreamReset     = plan.StreamReset
	ClientCut       = plan.ClientCut
	ClientSlow      = plan.ClientSlow
	Die             = plan.Die
	BackupRestore   = plan.BackupRestore
	RotRead         = plan.RotRead
	RotExport       = plan.RotExport
	RotInstall      = plan.RotInstall
	RotStage        = plan.RotStage
)

// The scripted packet and save faults of a plan that sets Plan.Still.
const (
	Lose   = plan.Lose
	Double = plan.Double
	Late   = plan.Late
	Slow   = plan.Slow
	Keep   = plan.Keep
)

// The states in which a crash can leave an in-flight save.
const (
	NothingThere = plan.NothingThere
	AllThere     = plan.AllThere
	HalfThere    = plan.HalfThere
	OnlyVisible  = plan.OnlyVisible
)

// Certificate names the part of the "history" checker that relies on the log positions returned to clients. See
// Options.Without.
const (
	Certificate = check.Certificate
)
