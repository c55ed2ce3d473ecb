package replica

import (
	"time"

	"parley/core/raft"
	"parley/core/replica/internal/autoraise"
)

// This file connects internal/autoraise, which decides when the feature level rises without an operator, to the
// replica. feature_levels.go proposes the raise.

// DefaultRaiseAfter is the default for Config.RaiseAfter. It leaves a day to roll back.
const DefaultRaiseAfter = 24 * time.Hour

// RaisePoll asks a member whether it agrees to raising the feature level, or is its response.
type RaisePoll = autoraise.Poll

// RaiseStage is a member's response in a RaisePoll.
type RaiseStage = autoraise.Stage

// Tenure records since when a server has supported its newest feature level. The shell stores it, and derives
// Config.SupportedFor from it.
type Tenure = autoraise.Tenure

// BackedUp responds to the note BackupWanted. Failed is false if the server has taken a backup or its backups are off.
type BackedUp struct{ Failed bool }

func (BackedUp) isInput() {}

// RaiseWait returns how much longer this server delays an automatic raise of the feature level.
func (m *Machine) RaiseWait(now time.Duration) time.Duration { return m.raiser.RemainingWait(now) }

// raiseHost implements autoraise.Host.
type raiseHost struct{ host }

func (m *Machine) raiseHost() autoraise.Host { return raiseHost{host{m}} }

func (h raiseHost) Self() raft.ID      { return h.m.cfg.Raft.ID }
func (h raiseHost) Members() []raft.ID { return h.m.raft.Members().IDs() }

func (h raiseHost) MayRaise() (raft.Term, bool) {
	m := h.m
	if !m.leads() || !m.ready || m.resigning || m.unfit() {
		return 0, false
	}
	return m.role.Term, m.chat.Level() < m.knows() && len(m.levels.behind(m, m.knows())) == 0
}

func (h raiseHost) Send(to raft.ID, p *RaisePoll) { h.send(PeerMessage{To: to, Raise: p}) }

func (h raiseHost) BackUp() { h.m.out.Notes = append(h.m.out.Notes, Note{Kind: BackupWanted}) }
