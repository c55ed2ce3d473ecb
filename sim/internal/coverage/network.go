package coverage

import "parley/sim/plan"

// Coverage points for network faults.
const (
	Overtaken                plan.Mark = "packet overtaken"
	LateCopy                 plan.Mark = "late copy delivered"
	LateAcrossTerms          plan.Mark = "late copy delivered across terms"
	PacketFromOldIncarnation plan.Mark = "packet of a dead life delivered"
	PacketForOldIncarnation  plan.Mark = "packet for a dead life delivered"
	LinkOverflow             plan.Mark = "packet dropped from a full queue of a link"
	ClogReleased             plan.Mark = "clogged packets came all at once"
	BridgeHealed             plan.Mark = "bridge healed"
	RingHealed               plan.Mark = "ring healed"
	FlapEnded                plan.Mark = "flapping link came to rest"
	WrongHint                plan.Mark = "live peer said to be gone"
	StreamStalled            plan.Mark = "stream stalled by a packet sent again"
	PeerStreamReset          plan.Mark = "connection between servers broken"
	StaleLeaderIsolated      plan.Mark = "leader that hears only the past is cut off"
	ClientStranded           plan.Mark = "client talks to a server that it does not reach"
)

var networkMarks = []plan.Mark{
	Overtaken, LateCopy, LateAcrossTerms, PacketFromOldIncarnation, PacketForOldIncarnation, LinkOverflow,
	ClogReleased, BridgeHealed, RingHealed, FlapEnded, WrongHint, StreamStalled,
	PeerStreamReset, StaleLeaderIsolated, ClientStranded,
}
