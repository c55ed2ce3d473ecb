package client

import (
	"io"
	"maps"
	"slices"

	"parley/core/session"
)

// Processes that share an outbox send each other's lines. One of them may stand still for any time, while another
// settles its lines and goes on. The cluster forgets those answers, and a compacted file has only the last few. Two
// rules keep them:
//
//   - A process keeps the answers to the lines it knows as it reads them. It reads a replaced file to its end.
//   - A file is not replaced while it has a line that another process may know.

// outboxLargest is the size at which a file is compacted even so. Two processes that never pause always share a line.
const outboxLargest = 64 * outboxCompact

// awaited has an entry for each line that this process has loaded or added, and has not settled itself. The value is
// the answer that another process saved, or nil.
type awaited map[uint64][]byte

func (a awaited) add(lines []session.Line) {
	for _, line := range lines {
		a[line.DSeq] = nil
	}
}

// answer finds the answer to a settled number.
func (b *outboxState) answer(dseq uint64) ([]byte, bool) {
	if answer := b.awaited[dseq]; answer != nil {
		return answer, true
	}
	answer, ok := b.answers[dseq]
	return answer, ok
}

// await begins to wait for the lines of a Load. Answers to earlier lines stay until the next Load, for
// the client to fetch.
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
		rest, _ := io.ReadAll(io.NewSectionReader(s.file, s.size, 1<<62))
		_, _ = s.box.read(rest)
	}
}

// lastLine is the highest number up to limit that has a line, or 0.
func (b *outboxState) lastLine(limit uint64) (last uint64) {
	for n := range b.lines {
		if n <= limit {
			last = max(last, n)
		}
	}
	return last
}

// answeredElsewhere tells whether another process has the answer to a line that a Save drops.
func (s *OutboxFile) answeredElsewhere(save *session.Save) bool {
	return slices.ContainsFunc(save.Settle, func(n uint64) bool { return s.box.awaited[n] != nil })
}
