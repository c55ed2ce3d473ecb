package check

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "chatter" checker detects excessive traffic between servers. It runs in the liveness phase, in which no messages
// are lost among the healthy servers, and verifies that no server floods another or resends the same entries forever.

const ofChatter = "chatter"

func chatterChecker() Checker {
	return Checker{
		Name:   ofChatter,
		Demand: "no server floods a peer with messages or resends the same entries indefinitely",
		Begin: func(k *Checks) Hooks {
			return Hooks{Stepped: k.countPeerMessages}
		},
	}
}

const (
	trafficWindow = timing.ElectionBase
	// A server may send a peer maxIdleMessages messages per window, plus maxMessagesPerEvent for each call, entry or
	// read in the window. Heartbeats and their responses need only four round trips per window. The rest of
	// maxIdleMessages allows for a server that wakes from a long pause, or is behind a congested link, and responds
	// once to everything that was queued for it.
	maxIdleMessages     = 200
	maxMessagesPerEvent = 12
	maxFloodedWindows   = 3 // consecutive windows over the limit that fail the run
	// maxResentEntries, plus four times the length of the log, limits the entries that are resent to one peer in the
	// whole phase. Some resends are normal, because a peer that is probed may receive a range again. The limit applies
	// only to ordered streams, as in production, because each reordered packet causes a resend.
	maxResentEntries = 2000
)

// messageCounts counts the messages from one healthy replica to another.
type messageCounts struct {
	messages       int
	floodedWindows int // consecutive windows over the message limit
	resends        int
}

// peerTrafficCheck holds the message counts of one liveness phase.
type peerTrafficCheck struct {
	phase         int
	currentWindow activityWindow
	countsByLink  [plan.MaxMachines + 1][plan.MaxMachines + 1]messageCounts // indexed by sender and receiver
	// lastSentEntry is the last entry of the most recent Raft append message, indexed by sender and receiver. It is
	// kept across liveness phases.
	lastSentEntry [plan.MaxMachines + 1][plan.MaxMachines + 1]raft.Mark
}

// activityWindow counts the calls, entries and other events in the current window that justify messages.
type activityWindow struct {
	since  time.Duration
	events int
}

func (k *Checks) countPeerMessages(step view.Step) {
	w := k.w
	l := &k.peerTraffic
	s := step.Server
	in := step.In
	defer forEachSentMessage(s, l.recordSent)
	phase, settled := w.LivenessPhase()
	if !settled || w.StaysFaulty(s.ID) {
		return
	}
	if l.phase != phase {
		*l = peerTrafficCheck{phase: phase, lastSentEntry: l.lastSentEntry}
	}
	if w.Now()-l.currentWindow.since > trafficWindow {
		k.endTrafficWindow()
	}
	switch in.(type) {
	case replica.Calls, replica.Stored, replica.Attach, replica.Ack, replica.Verified, replica.Hashed,
		replica.ProofChecked, replica.RefreshDone:
		l.currentWindow.events++
	}
	for i := range s.Out.Sends {
		m := s.Out.Sends[i].Raft
		if m == nil || w.StaysFaulty(m.To) {
			continue
		}
		k.Looked(ofChatter)
		c := &l.countsByLink[s.ID][m.To]
		sent := &l.lastSentEntry[s.ID][m.To]
		if entries := len(m.Entries); entries > 0 && sent.Term == m.Term && m.Index < sent.Index {
			if c.resends += entries; w.Plan().Network.Streams && c.resends > maxResentEntries+4*len(k.Log) {
				k.fail(ofChatter,
					"n%d keeps sending n%d the same entries without progress (%d resends, now from entry %d)",
					s.ID, m.To, c.resends, m.Index+1)
			}
		} else if entries > 0 {
			l.currentWindow.events++
		}
		c.messages++
	}
}

// endTrafficWindow checks the message counts of the current window, and starts a new window.
func (k *Checks) endTrafficWindow() {
	l := &k.peerTraffic
	for from := range l.countsByLink {
		for to := range l.countsByLink[from] {
			c := &l.countsByLink[from][to]
			if c.messages > maxIdleMessages+maxMessagesPerEvent*l.currentWindow.events {
				c.floodedWindows++
			} else {
				c.floodedWindows = 0
			}
			if c.floodedWindows == maxFloodedWindows {
				k.fail(ofChatter,
					"n%d flooded n%d with %d messages in %v, although only %d events called for a message",
					from, to, c.messages, k.w.Now()-l.currentWindow.since, l.currentWindow.events)
			}
			c.messages = 0
		}
	}
	l.currentWindow = activityWindow{since: k.w.Now()}
}

func (l *peerTrafficCheck) recordSent(s *view.Server, m *raft.Message) {
	if m.Kind == raft.Append && len(m.Entries) > 0 {
		l.lastSentEntry[s.ID][m.To] = raft.Mark{Index: m.Index + raft.Index(len(m.Entries)), Term: m.Term}
	}
}
