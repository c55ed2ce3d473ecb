package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica/internal/refresh"
	"parley/core/replica/internal/wallclock"
)

// host gives the replica's subsystems, such as the mailer and the notifier, access to the Machine. It implements
// part.Host and the other methods that several subsystems need, and each subsystem's own host type embeds it. It
// consists of a single pointer, so converting it to an interface does not allocate.
type host struct{ m *Machine }

func (h host) Now() time.Duration { return h.m.now }
func (h host) ClusterNow() int64  { return h.m.clusterNow(h.m.now) }
func (h host) Epoch() uint64      { return h.m.cfg.Epoch }
func (h host) Chat() *chat.State  { return h.m.chat }
func (h host) Limits() *Limits    { return &h.m.cfg.Limits }
func (h host) MayPropose() bool   { return h.m.decides() }
func (h host) Resigning() bool    { return h.m.resigning }

func (h host) Propose(cmd chat.Command) raft.Placed {
	h.m.proposeOwn(h.m.now, cmd, h.m.out)
	return h.m.rout.Proposed
}

// send sends a message from this replica to a peer.
func (h host) send(msg PeerMessage) {
	msg.From = h.m.cfg.Raft.ID
	h.m.out.Sends = append(h.m.out.Sends, msg)
}

// ClockQuery asks the I/O layer for the wall-clock time and for the UTC offsets of the time zones in Zones. If Around
// is not 0, the response must also contain each zone's rules around that date. Only one query is open at a time.
type ClockQuery = wallclock.ClockQuery

// ZonesBeforeMs and ZonesAfterMs define the period around ClockQuery.Around that a time zone's rules must cover: 3 days
// back and 375 days ahead, which is enough for a yearly repetition.
const (
	ZonesBeforeMs = wallclock.ZonesBeforeMs
	ZonesAfterMs  = wallclock.ZonesAfterMs
)

// ClockRead is the response to a ClockQuery. Date is in Unix milliseconds. Offsets omits the zones that the shell does
// not know.
type ClockRead wallclock.ClockRead

func (ClockRead) isInput() {}

// ZoneOffset states how many Minutes the time zone Zone is currently east of UTC. Its Rules field is nil unless the
// query set ClockQuery.Around.
type ZoneOffset = wallclock.ZoneOffset

// ZoneRules contains a zone's offsets over a period, as one or more Spans in order. The first span also applies to all
// earlier dates.
type ZoneRules = wallclock.ZoneRules

// ZoneSpan is a period in which a time zone has a constant UTC offset. It starts at the date From, and the offset is
// Seconds east of UTC.
type ZoneSpan = wallclock.ZoneSpan

// ClockMessage is the leader's request for a voter's wall clock, or the voter's response. The shell only transports it.
type ClockMessage = wallclock.ClockMessage

func newWallClock(cfg *raft.Config) wallclock.Clock {
	return wallclock.New(wallclock.Config{ID: cfg.ID, Base: cfg.Base})
}

// askClock passes any pending request for the wall-clock time or time zone offsets to the I/O layer.
func (m *Machine) askClock(_ time.Duration, out *Output) {
	if query := m.wall.NextQuery(); query != nil {
		out.Clock = query
	}
}

func (m *Machine) clockRead(in ClockRead) {
	m.date = in.Date
	m.wall.Read(m.clockHost(), wallclock.ClockRead(in))
}

// clockHost gives the wallclock package access to the replica, by implementing wallclock.Host.
type clockHost struct{ host }

func (m *Machine) clockHost() clockHost { return clockHost{host{m}} }

func (h clockHost) Members() *raft.Members             { return h.m.raft.Members() }
func (h clockHost) Send(to raft.ID, msg *ClockMessage) { h.send(PeerMessage{To: to, Clock: msg}) }
func (h clockHost) DatesChanged()                      { h.m.scheduler.clockRead() }

func (h clockHost) LocalTimesChanged() {
	h.m.notifier.Wake()
	h.m.mailer.Wake(h.m.now)
}

// ClusterTime estimates the cluster time that the leader would assign to an entry at now, which is measured on the same
// clock as Step's argument.
func (m *Machine) ClusterTime(now time.Duration) int64 { return m.clusterNow(now) }

// Refresh asks the I/O layer to redeem a user's SSO refresh token (Token) at the identity provider. Subject identifies
// the user at that provider. The response is a RefreshDone with the same ID.
type Refresh = refresh.Refresh

// RefreshDone is the response to the Refresh with the same ID.
//
// Claims contains the provider's response. Its Subject is empty if the claims are incomplete, and an empty RefreshToken
// means that the old token remains valid. Date is the shell's wall clock in Unix milliseconds.
//
// Revoked means that the provider returned invalid_grant, and Trouble tells operators why there was no response.
// Failure is more precise than both. If Failure is set, Claims may still contain the next token.
type RefreshDone refresh.RefreshDone

func (RefreshDone) isInput() {}

// refreshApplied tells the SSO session refresher that one of its entries was applied, and logs what the entry changed.
func (m *Machine) refreshApplied(cmd chat.Command, out *Output) {
	m.refresher.Applied(m.refreshHost())
	if action := chat.Audit(cmd, &m.outcome); action != "" {
		m.noteAdministered("the identity provider", action, out)
	}
}

// refreshHost gives the SSO session refresher access to the replica, by implementing refresh.Host.
type refreshHost struct{ host }

func (m *Machine) refreshHost() refreshHost { return refreshHost{host{m}} }

func (h refreshHost) CanPropose() bool {
	m := h.m
	return m.leads() && m.ready && !m.unfit() && !m.comparing.split
}

func (h refreshHost) LogAccepts() bool {
	m := h.m
	return m.raft.Transferring() == 0 && (!m.room.full || m.usesReserve())
}

func (h refreshHost) Start(r Refresh) { h.m.out.Refreshes = append(h.m.out.Refreshes, r) }
