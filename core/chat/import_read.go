package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// This file lets an importer read back imported messages from a server that keeps applying entries. It returns no text
// that users have written in Parley.

// ImportedMessage is the current state of an imported message.
type ImportedMessage struct {
	Ordinal uint64 // position among the conversation's imported messages; see LateImport
	Basis   ImportBasis
	Note    string

	// Body is empty if the message was edited or deleted in Parley after it was imported, which Basis.Revised
	// indicates.
	Body      string
	Edited    bool
	Files     []File
	Reactions []ImportedReaction
	PinnedBy  UID
	// Touched is true if the message's reactions, pin or thread have changed since the first import.
	Touched bool
}

// ReadImported reads back imported messages by their ascending positions among the imported ones, except those that
// retention has erased. look calls its argument with the state, and fetch reads the store. If the store is missing rows
// that the state knows about, ReadImported fails, and the caller should retry after the store has caught up.
func ReadImported(
	id ConversationID, ordinals []uint64, look func(func(*State)) error, fetch func([]row.Range) ([][]row.Row, error),
) ([]ImportedMessage, error) {
	r := importReader{id: id}
	if err := look(func(s *State) { r.planReads(s, ordinals) }); err != nil || len(r.messages) == 0 {
		return nil, err
	}
	if err := r.read(fetch); err != nil {
		return nil, fmt.Errorf("read the imported messages of conversation %d: %w", id, err)
	}
	return r.messages, look(r.applyCurrentState)
}

type importReader struct {
	id           ConversationID
	initialCount uint64 // number of messages from the first import
	messages     []ImportedMessage
	seqRanges    []threadOnlyRun // sequence numbers of the messages in list
	// recentIndexes holds the log indexes of the messages after lastStoredSeq, which the state has in memory.
	recentIndexes []uint64
	// lastStoredSeq is the last message whose log index must be read from the store.
	lastStoredSeq uint64
}

func (r *importReader) planReads(s *State, ordinals []uint64) {
	c := s.imports.find(r.id)
	t := s.threadOf(r.id)
	if c == nil {
		return
	}
	r.initialCount = c.messages
	r.lastStoredSeq = placesStart(t.last)
	r.recentIndexes = s.Places(r.id, 1, t.last)
	r.messages = make([]ImportedMessage, 0, len(ordinals))
	for _, ordinal := range ordinals {
		switch seq, n := c.seqOfOrdinal(ordinal), len(r.seqRanges); {
		case seq <= t.erasedPart().through, n > 0 && seq <= r.seqRanges[n-1].last:
			continue
		case n > 0 && seq == r.seqRanges[n-1].last+1:
			r.seqRanges[n-1].last = seq
		default:
			r.seqRanges = append(r.seqRanges, threadOnlyRun{seq, seq})
		}
		r.messages = append(r.messages, ImportedMessage{Ordinal: ordinal})
	}
}

// ranges returns the database ranges to read: one per message, followed by those of the messages' edits, importer notes
// and reactions.
func (r *importReader) ranges(fetch func([]row.Range) ([][]row.Row, error)) (messages []row.Range, _ error) {
	var blocks, others []row.Range
	for _, span := range r.seqRanges {
		if span.first <= r.lastStoredSeq {
			blocks = append(blocks, ThreadRange(r.id, span.first, min(span.last, r.lastStoredSeq)))
		}
		others = append(append(others, RevisionRanges(r.id, span.first, span.last)...),
			messageNoteRange(r.id, span.first, span.last))
		others = append(others, ActivityRanges(r.id, span.first, span.last)...)
	}
	sets, err := fetch(blocks)
	for i := 0; i < len(r.seqRanges) && err == nil; i++ {
		span := r.seqRanges[i]
		places := []uint64(nil)
		if i < len(sets) {
			places, err = PlacesOf(sets[i], r.id, span.first, min(span.last, r.lastStoredSeq))
		}
		if span.last > r.lastStoredSeq {
			places = append(places,
				r.recentIndexes[max(span.first-1, r.lastStoredSeq)-r.lastStoredSeq:span.last-r.lastStoredSeq]...)
		}
		for _, index := range places {
			messages = append(messages, MessageAt(index))
		}
	}
	return append(messages, others...), err
}

func (r *importReader) read(fetch func([]row.Range) ([][]row.Row, error)) error {
	ranges, err := r.ranges(fetch)
	if err != nil {
		return err
	}
	sets, err := fetch(ranges)
	if err != nil {
		return err
	}
	bySeq := make(map[uint64]*ImportedMessage, len(r.messages))
	for i := range r.messages {
		m := &r.messages[i]
		if len(sets[i]) != 1 {
			return fmt.Errorf("imported message %d is missing", m.Ordinal)
		}
		msg, err := MessageOf(sets[i][0])
		if err != nil || msg.Conversation != r.id {
			return fmt.Errorf("imported message %d is not in its place", m.Ordinal)
		}
		m.Body = msg.Body
		msg.Body = ""
		m.Basis = ImportBasis{Message: msg, Written: msg.Index}
		bySeq[msg.Seq] = m
	}
	return r.applyEditsAndReactions(bySeq, slices.Concat(sets[len(r.messages):]...))
}

func (r *importReader) applyEditsAndReactions(bySeq map[uint64]*ImportedMessage, rows []row.Row) error {
	if slices.ContainsFunc(rows, func(stored row.Row) bool { return bySeq[keyOf(stored)[1]] == nil }) {
		return fmt.Errorf("one of the messages %d to %d is not in its place",
			r.seqRanges[0].first, r.seqRanges[len(r.seqRanges)-1].last)
	}
	activities, rows, err := ActivitiesOf(rows)
	if err != nil {
		return err
	}
	for i := range activities {
		m := bySeq[activities[i].Seq]
		a := &activities[i].activity
		m.Basis.Activity = activities[i].Bytes
		m.Reactions = importedReactions(a.reactions)
		m.PinnedBy = a.pinnedBy
		m.Touched = a.changed != m.Basis.Message.Index && (a.changed != a.lastIndex || a.lastReply() > r.initialCount)
	}
	revisions, err := RevisionsOf(slices.DeleteFunc(rows, func(stored row.Row) bool {
		if m := bySeq[keyOf(stored)[1]]; stored.Table == messageNoteTable {
			var n messageNote
			readRow(stored.Values, &n)
			m.Basis.Written = n.textWriteIndex
			m.Note = n.note
		}
		return stored.Table == messageNoteTable
	}))
	for _, rev := range revisions {
		m := bySeq[rev.Seq]
		m.Body = rev.Body
		m.Edited = true
		m.Basis.Revised = rev.Index != m.Basis.Written
	}
	return err
}

// applyCurrentState adds the attachments to the messages that were read, and removes content that is erased but still
// present in the stored rows.
func (r *importReader) applyCurrentState(s *State) {
	for i := range r.messages {
		m := &r.messages[i]
		if msg := &m.Basis.Message; s.erasure.IsErased(msg.Author) || msg.Seq <= s.erasure.ErasedThrough(r.id) {
			m.Body = ""
			m.Reactions = nil
			m.PinnedBy = 0
			m.Basis.Revised = true
		} else if files := s.files.Attachments(msg.Index); files != nil {
			m.Files = files.List
		}
		for j := range m.Reactions {
			m.Reactions[j].By = slices.DeleteFunc(m.Reactions[j].By, s.erasure.IsErased)
		}
		m.Basis.Unsent = m.Body == ""
		if m.Basis.Revised {
			m.Body = ""
		}
	}
}

// OutOfOrderRanges returns the ranges of sequence numbers in which message dates may be out of order, and an upper
// bound on those dates. Importing a newer export appends such ranges, and a room that was restored from a backup may be
// one.
func (im *Imports) OutOfOrderRanges(id ConversationID) (runs [][2]uint64, newest int64) {
	c := im.find(id)
	if c == nil {
		return nil, 0
	}
	newest = c.newestDate
	if strings.HasPrefix(c.sourceID, "backup ") { // "parleyd room restore" gives its imports this prefix
		runs = append(runs, [2]uint64{1, c.messages})
		newest = maxKey
	}
	for _, r := range c.appendedRanges {
		runs = append(runs, [2]uint64{r.first, r.last})
	}
	return runs, newest
}
