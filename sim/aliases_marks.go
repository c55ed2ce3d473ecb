package sim

import (
	"parley/sim/internal/coverage"
	"parley/sim/internal/workload"
)

// Coverage points for limits.
const (
	RoomLimitReached  = coverage.RoomLimitReached
	DailyLimitReached = coverage.DailyLimitReached
	RoomsCleaned      = coverage.RoomsCleaned
	InvitationUndone  = coverage.InvitationUndone
)

// Coverage points for accounts.
const (
	OperatedOnFollower = coverage.OperatedOnFollower
	OperatorInDoubt    = coverage.OperatorInDoubt
	OperatorCopyLate   = coverage.OperatorCopyLate
	InviteUsed         = coverage.InviteUsed
	InviteRefused      = coverage.InviteRefused
	LoginSuspended     = coverage.LoginSuspended
	PasswordReset      = coverage.PasswordReset
	SettingChanged     = coverage.SettingChanged
	PolicyEndedDevice  = coverage.PolicyEndedDevice
	DeletedByOperator  = coverage.DeletedByOperator
	SearchHit          = coverage.SearchHit
)

// Coverage points for clients.
const (
	OutboxWriting    = coverage.OutboxWriting
	OutboxUntold     = coverage.OutboxUntold
	CommandSent      = coverage.CommandSent
	AnswerUnsaved    = coverage.AnswerUnsaved
	GivenUp          = coverage.GivenUp
	EventUnacked     = coverage.EventUnacked
	FollowedRestore  = coverage.FollowedRestore
	RetriedElsewhere = coverage.RetriedElsewhere
	RepeatedLate     = coverage.RepeatedLate
	RepeatAnswered   = coverage.RepeatAnswered
	Doubled          = coverage.Doubled
	StaleRead        = coverage.StaleRead
	StaleRefused     = coverage.StaleRefused
	FeedElsewhere    = coverage.FeedElsewhere
	FeedSkipped      = coverage.FeedSkipped
	FeedRewound      = coverage.FeedRewound
	ReadTwice        = coverage.ReadTwice
	NameReused       = coverage.NameReused
	NameSquatted     = coverage.NameSquatted
	Undeliverable    = coverage.Undeliverable
	NumberVoided     = coverage.NumberVoided
	PasswordChanged  = coverage.PasswordChanged
	Overclaimed      = coverage.Overclaimed
	QuitEarly        = coverage.QuitEarly
	DeviceLimitMet   = coverage.DeviceLimitMet
	TombstoneExpired = coverage.TombstoneExpired
	IdleDeviceClosed = coverage.IdleDeviceClosed
	ToldOfRestore    = coverage.ToldOfRestore
)

// Coverage points for disks.
const (
	SaveFailed             = coverage.SaveFailed
	SaveOverdue            = coverage.SaveOverdue
	StallOutlasted         = coverage.StallOutlasted
	TornDropped            = coverage.TornDropped
	VisibleNotDurable      = coverage.VisibleNotDurable
	VisibleLost            = coverage.VisibleLost
	OutOfSpace             = coverage.OutOfSpace
	RefusedForSpace        = coverage.RefusedForSpace
	EntriesDeclined        = coverage.EntriesDeclined
	FullHandOver           = coverage.FullHandOver
	CommandRefusedForSpace = coverage.CommandRefusedForSpace
	RefusedUnreadable      = coverage.RefusedUnreadable
	RefusedForFiles        = coverage.RefusedForFiles
	DamageUnconfirmed      = coverage.DamageUnconfirmed
	PersonCame             = coverage.PersonCame
	AsideReleased          = coverage.AsideReleased
	RefusedDamaged         = coverage.RefusedDamaged
	HaltedForDamage        = coverage.HaltedForDamage
	StoppedForDamage       = coverage.StoppedForDamage
	StartedDamaged         = coverage.StartedDamaged
	StartedWithHoles       = coverage.StartedWithHoles
	RotScrubbed            = coverage.RotScrubbed
	EntriesMissed          = coverage.EntriesMissed
	EntriesMended          = coverage.EntriesMended
	RowAstray              = coverage.RowAstray
	QuarantineBegins       = coverage.QuarantineBegins
	QuarantineEnds         = coverage.QuarantineEnds
	ReplicasDiffer         = coverage.ReplicasDiffer
	SnapshotSpoiled        = coverage.SnapshotSpoiled
	StageLost              = coverage.StageLost
	DamageForbidden        = coverage.DamageForbidden
	PeerNotBelieved        = coverage.PeerNotBelieved
	BeyondExcused          = coverage.BeyondExcused
)

// Coverage points for elections.
const (
	ElectionWon        = coverage.ElectionWon
	LeaderUnsaved      = coverage.LeaderUnsaved
	LeaderDeposed      = coverage.LeaderDeposed
	LeaderCommitted    = coverage.LeaderCommitted
	PreVoteAsked       = coverage.PreVoteAsked
	PreVoteGranted     = coverage.PreVoteGranted
	PreVoteRefused     = coverage.PreVoteRefused
	PreVoteBeside      = coverage.PreVoteBeside
	VoteRefused        = coverage.VoteRefused
	VoteRefusedStale   = coverage.VoteRefusedStale
	VoteRefusedTaken   = coverage.VoteRefusedTaken
	VoteIgnored        = coverage.VoteIgnored
	VoteRepeated       = coverage.VoteRepeated
	ElectionLost       = coverage.ElectionLost
	ElectionSplit      = coverage.ElectionSplit
	CandidateOvertaken = coverage.CandidateOvertaken
	QuorumLost         = coverage.QuorumLost
	LeaderOvertaken    = coverage.LeaderOvertaken
	TermLearned        = coverage.TermLearned
	LeaderFound        = coverage.LeaderFound
	LeaderAlone        = coverage.LeaderAlone
	ContactEnded       = coverage.ContactEnded
	TransferOpened     = coverage.TransferOpened
	TransferObeyed     = coverage.TransferObeyed
	TransferDone       = coverage.TransferDone
	TransferTimedOut   = coverage.TransferTimedOut
	OldOrder           = coverage.OldOrder
	SuccessionHeard    = coverage.SuccessionHeard
	DiskHungHandOver   = coverage.DiskHungHandOver
	ResignAsked        = coverage.ResignAsked
	ResignIdle         = coverage.ResignIdle
)

// Coverage points for feeds.
const (
	FeedOpened      = coverage.FeedOpened
	FeedWaits       = coverage.FeedWaits
	FeedEnds        = coverage.FeedEnds
	FeedResumed     = coverage.FeedResumed
	FeedFenced      = coverage.FeedFenced
	FeedTakenOver   = coverage.FeedTakenOver
	FeedLoggedOut   = coverage.FeedLoggedOut
	FeedAccountGone = coverage.FeedAccountGone
	FeedUnknown     = coverage.FeedUnknown
	FeedCatchUp     = coverage.FeedCatchUp
	FeedByFollower  = coverage.FeedByFollower
	FeedLong        = coverage.FeedLong
	FeedHungUp      = coverage.FeedHungUp
)

// Coverage points for crashes, pauses, clocks and feature levels.
const (
	DiedSaving       = coverage.DiedSaving
	DiedUntold       = coverage.DiedUntold
	AllDown          = coverage.AllDown
	WinnerKilled     = coverage.WinnerKilled
	ResignedLeader   = coverage.ResignedLeader
	WokeDeposed      = coverage.WokeDeposed
	WokeBusy         = coverage.WokeBusy
	CameBackBehind   = coverage.CameBackBehind
	ShortLife        = coverage.ShortLife
	ClientDiedSaving = coverage.ClientDiedSaving
	ClientDiedOwing  = coverage.ClientDiedOwing
	ClockJumpedBack  = coverage.ClockJumpedBack
	ClockJumpedAhead = coverage.ClockJumpedAhead
	ClockFroze       = coverage.ClockFroze
	ClockDrifted     = coverage.ClockDrifted
	LevelRaised      = coverage.LevelRaised
)

// Coverage points for log replication.
const (
	AppendRefused      = coverage.AppendRefused
	AppendGap          = coverage.AppendGap
	AppendKnown        = coverage.AppendKnown
	AppendOldLeader    = coverage.AppendOldLeader
	LogConflict        = coverage.LogConflict
	LogConflictUnsaved = coverage.LogConflictUnsaved
	OldTermCommitted   = coverage.OldTermCommitted
	EntriesResent      = coverage.EntriesResent
	AckLate            = coverage.AckLate
	RejectLate         = coverage.RejectLate
	CommitUnsaved      = coverage.CommitUnsaved
	ApplyHeld          = coverage.ApplyHeld
	AppendLong         = coverage.AppendLong
	CommitLong         = coverage.CommitLong
	SaveCutAppend      = coverage.SaveCutAppend
	SaveGathers        = coverage.SaveGathers
	SaveLong           = coverage.SaveLong
	SavePromise        = coverage.SavePromise
	SaveRows           = coverage.SaveRows
	SaveBoth           = coverage.SaveBoth
	LogShort           = coverage.LogShort
	ReplayedAtStart    = coverage.ReplayedAtStart
)

// Coverage points for membership changes.
const (
	LowestLeads           = coverage.LowestLeads
	HigherLeads           = coverage.HigherLeads
	ConfigAppended        = coverage.ConfigAppended
	JointAppended         = coverage.JointAppended
	FinalAppended         = coverage.FinalAppended
	JointInherited        = coverage.JointInherited
	ConfigCut             = coverage.ConfigCut
	ConfigInstalled       = coverage.ConfigInstalled
	LearnerPromoted       = coverage.LearnerPromoted
	LeaderRemoved         = coverage.LeaderRemoved
	BrokenRemoved         = coverage.BrokenRemoved
	AddressChanged        = coverage.AddressChanged
	ChangeRejected        = coverage.ChangeRejected
	ChangeWaitsForUpgrade = coverage.ChangeWaitsForUpgrade
	ChangedInChaos        = coverage.ChangedInChaos
	ChangedWithoutSome    = coverage.ChangedWithoutSome
)

// Coverage points that trigger faults.
const (
	CampaignBegun      = coverage.CampaignBegun
	VoteUnsaved        = coverage.VoteUnsaved
	VoteTold           = coverage.VoteTold
	SaveUntold         = coverage.SaveUntold
	TransferBegun      = coverage.TransferBegun
	ReadWaiting        = coverage.ReadWaiting
	SnapshotSending    = coverage.SnapshotSending
	SnapshotHalf       = coverage.SnapshotHalf
	SnapshotInstalling = coverage.SnapshotInstalling
	DiedMidway         = coverage.DiedMidway
	CommandProposed    = coverage.CommandProposed
	SnapshotWritten    = coverage.SnapshotWritten
	SnapshotStaged     = coverage.SnapshotStaged
	CallersAtInstall   = coverage.CallersAtInstall
	DamagedRowRead     = coverage.DamagedRowRead
)

// Coverage points for the network.
const (
	Overtaken       = coverage.Overtaken
	LateCopy        = coverage.LateCopy
	LateAcrossTerms = coverage.LateAcrossTerms
	DeadSender      = coverage.DeadSender
	ForDeadLife     = coverage.ForDeadLife
	LinkOverflow    = coverage.LinkOverflow
	ClogReleased    = coverage.ClogReleased
	BridgeHealed    = coverage.BridgeHealed
	RingHealed      = coverage.RingHealed
	FlapEnded       = coverage.FlapEnded
	WrongHint       = coverage.WrongHint
	StreamStalled   = coverage.StreamStalled
	PeerStreamReset = coverage.PeerStreamReset
	HearsThePast    = coverage.HearsThePast
	ClientStranded  = coverage.ClientStranded
)

// Coverage points for reads.
const (
	ReadIndexAsked  = coverage.ReadIndexAsked
	ReadIndexGiven  = coverage.ReadIndexGiven
	ReadIndexDenied = coverage.ReadIndexDenied
	ReadRound       = coverage.ReadRound
	ReadTooYoung    = coverage.ReadTooYoung
	ReadLeaderless  = coverage.ReadLeaderless
	ReadByLeader    = coverage.ReadByLeader
	ReadByFollower  = coverage.ReadByFollower
	ReadGivenUp     = coverage.ReadGivenUp
	ReadFetches     = coverage.ReadFetches
)

// Coverage points for rooms.
const (
	RoomCatchUp       = coverage.RoomCatchUp
	RoomJoinDeferred  = coverage.RoomJoinDeferred
	RoomLeftBehind    = coverage.RoomLeftBehind
	RoomPastHidden    = coverage.RoomPastHidden
	RoomAdministered  = coverage.RoomAdministered
	MembersAnnounced  = coverage.MembersAnnounced
	RoomOnOldDevice   = coverage.RoomOnOldDevice
	EditShown         = coverage.EditShown
	EditTooLate       = coverage.EditTooLate
	EditOfUnsent      = coverage.EditOfUnsent
	MentionCounted    = coverage.MentionCounted
	MarkPushedOn      = coverage.MarkPushedOn
	BlockedEditHidden = coverage.BlockedEditHidden
	OlderOwnCounted   = coverage.OlderOwnCounted
)

// Coverage points for sessions.
const (
	CallElsewhere   = coverage.CallElsewhere
	CallLeaderless  = coverage.CallLeaderless
	CallHeld        = coverage.CallHeld
	CallReplayed    = coverage.CallReplayed
	CallGap         = coverage.CallGap
	CallReused      = coverage.CallReused
	CallForgotten   = coverage.CallForgotten
	CallUnknown     = coverage.CallUnknown
	CallFenced      = coverage.CallFenced
	CallQueueFull   = coverage.CallQueueFull
	CallNameTaken   = coverage.CallNameTaken
	CallElsewhereOn = coverage.CallElsewhereOn
	CallNobody      = coverage.CallNobody
	CallPassword    = coverage.CallPassword
	CallRetry       = coverage.CallRetry
	CallBusy        = coverage.CallBusy
	ConnectionCut   = coverage.ConnectionCut
	AccountOpened   = coverage.AccountOpened
	AccountClosed   = coverage.AccountClosed
	DeviceOpened    = coverage.DeviceOpened
	LeaseOver       = coverage.LeaseOver
	AnswerOwed      = coverage.AnswerOwed
)

// Coverage points for snapshots.
const (
	SnapshotNeeded    = coverage.SnapshotNeeded
	SnapshotExported  = coverage.SnapshotExported
	SnapshotOffered   = coverage.SnapshotOffered
	SnapshotResumed   = coverage.SnapshotResumed
	SnapshotArrived   = coverage.SnapshotArrived
	SnapshotOlder     = coverage.SnapshotOlder
	SnapshotInstalled = coverage.SnapshotInstalled
	SnapshotContinued = coverage.SnapshotContinued
	SnapshotCuts      = coverage.SnapshotCuts
)

// Coverage points for messages.
const (
	HistoryBackwards = workload.HistoryBackwards
	HistoryByName    = workload.HistoryByName
	ListContinued    = workload.ListContinued
)

// Outdated is a coverage point that is never reached, because no version stops at an entry that it doesn't know. It
// remains for programs written against commit 0423539.
const Outdated Mark = "older version stopped at an entry of a newer one"
