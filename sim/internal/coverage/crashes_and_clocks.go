package coverage

import "parley/sim/plan"

// Coverage points for crashes, pauses, restarts and clock faults.
const (
	DiedSaving                plan.Mark = "died with a save in flight"
	CrashedBeforeSaveReported plan.Mark = "died with a save durable and not told"
	AllDown                   plan.Mark = "all replicas down"
	WinnerKilled              plan.Mark = "winner of an election killed"
	ResignedLeader            plan.Mark = "leader handed over and stopped"
	WokeDeposed               plan.Mark = "leader paused, and woke with a successor"
	ResumedWithBacklog        plan.Mark = "woke with a full inbox"
	CameBackBehind            plan.Mark = "came back behind the others' logs"
	ShortLife                 plan.Mark = "life shorter than an election timeout"
	ClientDiedSaving          plan.Mark = "client died while its outbox was written"
	ClientDiedOwing           plan.Mark = "client died with commands in its outbox"
	ClockJumpedBack           plan.Mark = "clock jumped back"
	ClockJumpedAhead          plan.Mark = "clock jumped ahead"
	ClockFroze                plan.Mark = "clock stood still"
	ClockDrifted              plan.Mark = "clock changed its pace"
)

// LevelRaised marks the moment at which a replica switches to a newer feature level.
const LevelRaised plan.Mark = "a newer feature level is in force"

var crashAndClockMarks = []plan.Mark{
	DiedSaving, CrashedBeforeSaveReported, AllDown, WinnerKilled, ResignedLeader, WokeDeposed,
	ResumedWithBacklog, CameBackBehind, ShortLife, ClientDiedSaving, ClientDiedOwing, ClockJumpedBack,
	ClockJumpedAhead, ClockFroze, ClockDrifted, LevelRaised,
}
