package coverage

import "parley/sim/plan"

// Coverage points for client requests and the responses to them.
const (
	RetriedElsewhere        plan.Mark = "client retried on another server"
	RepeatedLate            plan.Mark = "answered command repeated seconds later"
	RepeatAnswered          plan.Mark = "retry answered from the table"
	CommandDuplicated       plan.Mark = "command under way sent to another server as well"
	StaleRead               plan.Mark = "old view read on purpose"
	StaleRefused            plan.Mark = "stale read refused by a replica that is cut off"
	FeedElsewhere           plan.Mark = "feed resumed on another replica"
	FeedSkipped             plan.Mark = "feed dropped behind a device that was fenced"
	FeedRewound             plan.Mark = "feed read again from an earlier cursor"
	ReadTwice               plan.Mark = "feed read by two at once"
	NameReused              plan.Mark = "name reused"
	NameSquatted            plan.Mark = "name reused by somebody else"
	Undeliverable           plan.Mark = "message undeliverable: its recipient is gone"
	NumberVoided            plan.Mark = "number voided"
	PasswordChanged         plan.Mark = "password changed"
	ClientAckedTooMuch      plan.Mark = "client claimed what it has not"
	QuitEarly               plan.Mark = "logged out with answers to come"
	DeviceLimitMet          plan.Mark = "limit on devices met"
	TombstoneExpired        plan.Mark = "answer asked for after its week"
	IdleDeviceClosed        plan.Mark = "idle device closed"
	ClientNotifiedOfRestore plan.Mark = "client told that the cluster was restored"

	ClientDiedWithdrawing plan.Mark = "client crashed with a withdrawal pending"
)

// Coverage points for moments in a client's processing, at which a fault can be triggered.
const (
	OutboxWriting plan.Mark = "outbox being written"
	OutboxUntold  plan.Mark = "outbox written, not yet told"
	CommandSent   plan.Mark = "command sent"
	AnswerUnsaved plan.Mark = "answer heard, not yet in the outbox"
	GivenUp       plan.Mark = "command given up"
	EventUnacked  plan.Mark = "event stored, not yet acknowledged"
)

// FollowedRestore marks a device that continues in the new epoch after a restore.
const FollowedRestore plan.Mark = "device goes on after a restore"

// Coverage points for a device detecting a cluster-wide rollback.
const (
	NoticedRollback    plan.Mark = "device notices that the cluster went back in time"
	RollbackWasPassed  plan.Mark = "device notices a rollback, though the cluster has passed its position again"
	RollbackWasCompact plan.Mark = "device notices a rollback, though the cluster has compacted that position"
)

var clientMarks = []plan.Mark{
	RetriedElsewhere, RepeatedLate, RepeatAnswered, CommandDuplicated, StaleRead, StaleRefused,
	FeedElsewhere, FeedSkipped, FeedRewound, ReadTwice, NameReused, NameSquatted,
	Undeliverable, NumberVoided, PasswordChanged, ClientAckedTooMuch, QuitEarly, DeviceLimitMet, ClientDiedWithdrawing,
	TombstoneExpired, IdleDeviceClosed, ClientNotifiedOfRestore, OutboxWriting, OutboxUntold, CommandSent,
	AnswerUnsaved, GivenUp, EventUnacked, FollowedRestore, NoticedRollback, RollbackWasPassed,
	RollbackWasCompact,
}
