package client

import (
	"io"
	"maps"
	"slices"

	"parley/core/session"
	"parley/internal/sys/bounded"
)

// Processes that share an outbox send each other's pending commands (lines). One process may be paused indefinitely
// while another settles its commands and continues. The cluster eventually forgets the responses, and a compacted file
// keeps only the last few. Two rules preserve them for the paused process:
//
//   - A process retains the responses to the commands it knows about as it reads them, and reads a replaced file to the
//     end.
//   - A file is not replaced while it contains a pending command that another process may know about.

// outboxLargest is the size at which a file is compacted even if it contains shared commands. Without this limit, two
// continuously busy processes would prevent compaction forever.
const outboxLargest = 64 * outboxCompact

// awaited has an entry for each command that this process has loaded or added but not settled itself, keyed by sequence
// number. The value is the response that another process saved, or nil.
type awaited map[uint64][]byte

func (a awaited) add(lines []session.Line) {
	for _, line := range lines {
		a[line.DSeq] = nil
	}
}

// answer returns the stored response for a settled sequence number.
func (b *outboxState) answer(dseq uint64) ([]byte, bool) {
	if answer := b.awaited[dseq]; answer != nil {
		return answer, true
	}
	answer, ok := b.answers[dseq]
	return answer, ok
}

// await starts tracking the commands that a Load returned. Responses to earlier commands are kept until the next Load,
// so that the client can fetch them.
func (s *OutboxFile) await(lines []session.Line) {
	for _, n := range s.fetched {
		if _, open := s.box.lines[n]; !open {
			delete(s.box.awaited, n)
		}
	}
	s.fetched = s.fetched[:0]
	maps.DeleteFunc(s.box.awaited, func(n uint64, answer []byte) bool {
		if answer != nil {
			s.fetched = append(s.fetched, n)
		}
		return answer == nil
	})
	s.box.awaited.add(lines)
}

// drain reads the rest of a file that was replaced. If that fails, some outcomes are reported as unknown.
func (s *OutboxFile) drain() {
	if s.file != nil && len(s.box.awaited) > 0 {
		rest, _ := bounded.ReadAll(io.NewSectionReader(s.file, s.size, 1<<62), bounded.Journal)
		_, _ = s.box.read(rest)
	}
}

// lastLine returns the highest sequence number up to limit that has a pending command, or 0.
func (b *outboxState) lastLine(limit uint64) (last uint64) {
	for n := range b.lines {
		if n <= limit {
			last = max(last, n)
		}
	}
	return last
}

// answeredElsewhere reports whether another process has saved a response to a command that save settles.
func (s *OutboxFile) answeredElsewhere(save *session.Save) bool {
	return slices.ContainsFunc(save.Settle, func(n uint64) bool { return s.box.awaited[n] != nil })
}
