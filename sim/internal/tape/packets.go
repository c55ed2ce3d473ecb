package tape

import (
	"cmp"
	"fmt"
	"strings"
)

// packetNames translates the packet kinds in plans into the Raft paper's names, or into plain descriptions.
var packetNames = map[string]string{
	"append":              "AppendEntries",
	"append-reply":        "AppendEntries ack",
	"append-reply-no":     "AppendEntries rejection",
	"vote":                "RequestVote",
	"vote-reply":          "vote",
	"vote-reply-no":       "vote rejection",
	"pre-vote":            "pre-vote request",
	"pre-vote-reply":      "pre-vote",
	"pre-vote-reply-no":   "pre-vote rejection",
	"timeout-now":         "TimeoutNow",
	"read-index":          "ReadIndex request",
	"read-index-reply":    "ReadIndex response",
	"read-index-reply-no": "ReadIndex rejection",
	"successors":          "successor list",
	"presence":            "presence update",
	"survey":              "rollback check",
	"survey-reply":        "rollback check response",
	"pledge-notice":       "rollback check notice",
	"history-check":       "log checksum check",
	"raise-poll":          "upgrade poll",
	"clock":               "clock request",
	"clock-reply":         "clock response",
	"typist":              "typing notice",
	"files":               "file status",
	"reserve":             "upload reservation",
	"relay":               "relayed request",
	"chunk":               "snapshot chunk",
	"chunk-ack":           "snapshot chunk ack",
	"digests":             "state checksums",
	"refill":              "snapshot request",
	"operator":            "operator request",
	"change":              "membership change request",
	"changed":             "membership change response",
	"missing":             "log repair request",
	"entries":             "log repair response",
}

// Packet describes the packet of a recorded event, such as "AppendEntries (entries 5-7, term 2)".
func (f *Fact) Packet() string {
	s := f.Say
	var fields []string
	switch {
	case f.Last > uint64(s.Index)+1:
		fields = append(fields, fmt.Sprintf("entries %d-%d", s.Index+1, f.Last))
	case f.Last > 0:
		fields = append(fields, fmt.Sprint("entry ", f.Last))
	case s.Kind == "heartbeat" && s.Index != 0:
		fields = append(fields, fmt.Sprintf("previous index %d", s.Index))
	case s.Index != 0 && s.Term != 0:
		fields = append(fields, fmt.Sprintf("index %d", s.Index))
	}
	name := cmp.Or(packetNames[s.Kind], s.Kind)
	if s.Term == 0 {
		return name
	}
	fields = append(fields, fmt.Sprintf("term %d", s.Term))
	return name + " (" + strings.Join(fields, ", ") + ")"
}
