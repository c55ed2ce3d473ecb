package replica

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// This file enforces retention periods. The age of a message is known only from its row, which Apply can't read. The
// leader therefore periodically runs a survey, which searches each conversation in the store for its last expired
// message, and proposes entries that erase the conversation up to that message.

// expirer enforces retention periods on the leader. It periodically searches the store for expired messages and
// proposes entries that erase them.
type expirer struct {
	survey survey
	read   storeRead
	// proposedIndex is the log index of the last entry that the expirer proposed.
	proposedIndex raft.Index
	nextSurveyAt  time.Duration // when the next search for expired messages begins
}

// The interval between searches for expired messages is the shortest retention period divided by surveysPerRetention,
// clamped to these bounds.
const (
	surveysPerRetention = 20
	minSurveyInterval   = time.Second
	maxSurveyInterval   = time.Hour
)

func (e *expirer) expire(m *Machine, out *Output) {
	if !m.decides() {
		*e = expirer{}
		return
	}
	if e.read.id != 0 || m.applied < e.proposedIndex {
		return
	}
	if e.survey.isFinished() {
		if m.now < e.nextSurveyAt {
			return
		}
		e.beginSurvey(m, out)
	}
	if len(e.survey.expiries)+len(e.survey.importedExpiries) < m.cfg.Limits.ExpiryProbes {
		if ranges := e.survey.nextRanges(m.chat, m.cfg.Limits.ExpiryProbes); len(ranges) > 0 {
			e.read = m.startRead(ranges, out)
			return
		}
	}
	if step := e.survey.nextCommand(m.chat); step != nil {
		if e.proposedIndex = proposeBackgroundStep(m, step, out); e.proposedIndex == 0 {
			*e = expirer{nextSurveyAt: m.now + proposalRetryDelay}
		}
	}
}

func (e *expirer) beginSurvey(m *Machine, out *Output) {
	shortest := time.Duration(m.chat.Erasure().ShortestRetentionSec()) * time.Second
	e.nextSurveyAt = never
	if shortest == 0 {
		return
	}
	now := m.clusterNow(m.now)
	e.survey = survey{unsearched: m.chat.Erasure().AddImportCandidates(m.chat.Erasure().Aging(now), now,
		m.chat.Erasure().ImportsDateMs(now)), isForErasure: true}
	e.nextSurveyAt = m.now + min(max(shortest/surveysPerRetention, minSurveyInterval), maxSurveyInterval)
	// A new leader resumes cluster time from the last entry, so an idle cluster would lose all the time since then. An
	// empty entry records the current time.
	if m.now-m.clockedAt >= maxSurveyInterval {
		m.proposeOwn(m.now, chat.ExpireMessages{}, out)
	}
}

func (e *expirer) expireDeadline(m *Machine) time.Duration {
	if m.decides() && e.read.id == 0 && m.applied >= e.proposedIndex {
		if !e.survey.isFinished() {
			return m.now
		}
		return e.nextSurveyAt
	}
	return never
}

// These methods implement the reader interface for reads from the store. needs returns no requirement, because the rows
// of each conversation are validated separately.
func (e *expirer) pending() *storeRead                { return &e.read }
func (e *expirer) needs() need                        { return need{} }
func (e *expirer) overtaken(*Machine, raft.Index)     {}
func (e *expirer) take(m *Machine, v view, _ *Output) { e.survey = e.survey.withResults(m, v) }

// survey finds the last expired message in each of a list of conversations. Cluster time never decreases
// within a conversation, so it can use binary search. Its slices are never modified in place.
type survey struct {
	unsearched []chat.RetentionCandidate // conversations whose search hasn't started
	searches   []expirySearch
	expiries   []chat.Expiry
	// importedExpiries holds the results for imported messages, which expire by their dates instead of cluster time.
	importedExpiries []chat.Expiry

	// isForErasure is true if the messages found will be erased, and false for a preview. The dates of imported
	// messages are not monotonic, so an erasure reads them one by one and stops at the first that has not expired. A
	// preview must be fast and uses binary search anyway, which may overcount but never undercounts.
	isForErasure bool
}

// expirySearch is the state of the binary search for the last expired message in one conversation.
type expirySearch struct {
	chat.RetentionCandidate
	lastExpired chat.Expiry // the last message known to be expired, or zero
	// firstRetained is the sequence number of the first message known not to be expired. It starts at one past the
	// conversation's last message.
	firstRetained uint64
	seq           uint64 // the sequence number of the message to read next
	// index is the log index of the message to read next, or 0 if it must be looked up first.
	index uint64
}

func (v *survey) isFinished() bool {
	return len(v.unsearched)+len(v.searches)+len(v.expiries)+len(v.importedExpiries) == 0
}

// nextCommand removes as many results as one entry should erase, and returns the command that erases them. It returns
// nil if there are no results.
func (v *survey) nextCommand(s *chat.State) chat.Command {
	if items := s.Erasure().ExpiriesForOneEntry(v.expiries); len(items) > 0 {
		v.expiries = v.expiries[len(items):]
		return chat.ExpireMessages{Items: items}
	}
	if items := s.Erasure().ExpiriesForOneEntry(v.importedExpiries); len(items) > 0 {
		v.importedExpiries = v.importedExpiries[len(items):]
		return chat.ExpireImported{Items: items}
	}
	return nil
}

// nextRanges collects the results of the conversations whose search has finished, starts searching further ones, and
// returns one row range to read for each active search. It returns no ranges once all conversations have been searched.
func (v *survey) nextRanges(s *chat.State, maxProbes int) (ranges []row.Range) {
	probes := v.searches
	v.searches = nil
	v.expiries = slices.Clip(v.expiries)
	v.importedExpiries = slices.Clip(v.importedExpiries)
	for len(probes) > 0 || (len(v.unsearched) > 0 && len(v.searches) < maxProbes) {
		var p expirySearch
		if len(probes) > 0 {
			p = probes[0]
			probes = probes[1:]
		} else {
			p = expirySearch{RetentionCandidate: v.unsearched[0]}
			v.unsearched = v.unsearched[1:]
		}
		// Start with the first remaining message, because usually not even that one has expired.
		if erased := s.Erasure().ErasedThrough(p.Conversation); p.seq <= erased {
			p = expirySearch{RetentionCandidate: p.RetentionCandidate, firstRetained: p.Last + 1, seq: erased + 1}
		}
		if p.seq < p.firstRetained {
			if places := s.Places(p.Conversation, p.seq, p.seq); len(places) > 0 {
				p.index = places[0]
			}
			v.searches = append(v.searches, p)
			ranges = append(ranges, p.nextRange())
		} else if p.lastExpired.Through != 0 && p.ByDate {
			v.importedExpiries = append(v.importedExpiries, p.lastExpired)
		} else if p.lastExpired.Through != 0 {
			v.expiries = append(v.expiries, p.lastExpired)
		}
	}
	return ranges
}

func (p expirySearch) nextRange() row.Range {
	if p.index == 0 {
		return chat.ThreadRange(p.Conversation, p.seq, p.seq)
	}
	return chat.MessageAt(p.index)
}

// withResults returns a copy of the survey that has been advanced with the rows read for nextRanges.
func (v survey) withResults(m *Machine, answer view) survey {
	v.searches = slices.Clone(v.searches)
	for i := range v.searches {
		p := &v.searches[i]
		own, ok := answer.splitOffRanges(m, 1, need{conversation: p.Conversation, from: p.seq})
		// The message was erased during the read, and nextRanges will restart the search in this conversation.
		if !ok {
			continue
		}
		// A message's log index and time never change, so the in-memory overlay of unsaved rows is needed only if the
		// row is not in the database yet.
		rows := own.stored(0)
		if len(rows) == 0 {
			rows = own.current()
		}
		if err := p.handleRows(rows, v.isForErasure); err != nil {
			m.stop("read message %d of conversation %d: %v; verify the store", p.seq, p.Conversation, err)
		}
	}
	return v
}

func (p *expirySearch) handleRows(rows []row.Row, erases bool) error {
	if p.index == 0 {
		places, err := chat.PlacesOf(rows, p.Conversation, p.seq, p.seq)
		if err == nil {
			p.index = places[0]
		}
		return err
	}
	msg, err := decodeExpectedMessage(rows, p.Conversation, p.seq)
	if err != nil {
		return err
	}
	sentAt := msg.Time
	if p.ByDate {
		sentAt = msg.Date
	}
	if sentAt <= p.Cutoff {
		p.lastExpired = chat.Expiry{Conversation: p.Conversation, Through: p.seq, Time: max(sentAt, p.lastExpired.Time)}
	} else {
		p.firstRetained = p.seq
		if p.lastExpired.Through == 0 {
			return nil
		}
	}
	p.seq = (p.lastExpired.Through + p.firstRetained + 1) / 2
	p.index = 0
	if p.ByDate && erases {
		p.seq = p.lastExpired.Through + 1
	}
	return nil
}
