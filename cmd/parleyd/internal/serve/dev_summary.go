package serve

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
)

// devSummary condenses the JSON logs of the development servers for display at a terminal. All servers log the same
// elections and sign-ins, so it shows each event once.
type devSummary struct {
	out     io.Writer
	servers int

	mu          sync.Mutex
	phase       devPhase
	leader      string
	term        uint64          // the leader's term
	index       uint64          // log index of the last account event shown
	isReachable map[string]bool // whether each server is reachable by its peers; absent until first contact
}

type devPhase int

const (
	devStarting devPhase = iota // only warnings and errors are shown
	devRunning
	devStopping // only errors are shown
)

// logRecord has the fields of a log line that the summary reads.
type logRecord struct {
	Level, Msg         string
	Leader, Peer, Name string
	Term, Index        uint64
}

var accountEvents = map[string]string{
	"account created": "has signed up", "account deleted": "was deleted", "signed in": "has signed in",
	"signed out": "has signed out",
}

func newDevSummary(out io.Writer, servers int) *devSummary {
	return &devSummary{out: out, servers: servers, isReachable: map[string]bool{}}
}

// setPhase advances the summary to the next phase. It does nothing if s is nil.
func (s *devSummary) setPhase(next devPhase) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.phase = max(s.phase, next)
	s.printLeader()
}

// handleLine processes one log line from a server. Lines that aren't JSON, such as a panic or an exit message, are
// always shown.
func (s *devSummary) handleLine(server string, line []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var fields map[string]json.RawMessage
	if json.Unmarshal(line, &fields) != nil {
		fmt.Fprintf(s.out, "%s  %s\n", server, line)
		return
	}
	var r logRecord
	// Unmarshal skips fields of the wrong type, such as a second "level" field that holds the feature level.
	_ = json.Unmarshal(line, &r)
	switch {
	case r.Msg == "leader elected" && r.Term > s.term:
		s.leader = r.Leader
		s.term = r.Term
		s.printLeader()
	case accountEvents[r.Msg] != "" && r.Index > s.index:
		s.index = r.Index
		s.printf("    %s %s", r.Name, accountEvents[r.Msg])
	case r.Msg == "peer connected":
		s.peerLinked(r.Peer)
	case r.Msg == "cannot connect to peer":
		s.peerLost(r.Peer)
	case r.Level == "ERROR":
		fmt.Fprintf(s.out, "%s  error: %s%s\n", server, r.Msg, formatFields(fields))
	case r.Level == "WARN" && s.phase != devStopping:
		fmt.Fprintf(s.out, "%s  warning: %s%s\n", server, r.Msg, formatFields(fields))
	}
}

func (s *devSummary) printf(format string, args ...any) {
	if s.phase == devRunning {
		fmt.Fprintf(s.out, format+"\n", args...)
	}
}

func (s *devSummary) printLeader() {
	if s.leader != "" {
		s.printf("%s  is the leader", s.leader)
	}
}

func (s *devSummary) peerLinked(server string) {
	if linked, met := s.isReachable[server]; met && !linked {
		s.printf("%s  is back", server)
	}
	s.isReachable[server] = true
}

func (s *devSummary) peerLost(server string) {
	if !s.isReachable[server] {
		return
	}
	s.isReachable[server] = false
	left := s.servers
	for _, linked := range s.isReachable {
		if !linked {
			left--
		}
	}
	outlook := "the chat keeps working"
	if left <= s.servers/2 {
		outlook = "messages wait until a majority is back"
	}
	s.printf("%s  is down. With %d of %d servers, %s", server, left, s.servers, outlook)
}

// formatFields formats a log record's fields, except the standard ones. Values stay in JSON, so that control characters
// remain escaped.
func formatFields(fields map[string]json.RawMessage) (text string) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains([]string{"time", "level", "msg", "node"}, name) {
			text += fmt.Sprintf(" %s=%s", name, fields[name])
		}
	}
	return text
}
