package search

// This file implements the has:link, has:file and is:thread filters. Each trait is indexed as a term of the message, so
// filtering by it costs no more than searching for a word.

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/internal/text/markup"
)

const knownTraits = replica.HasLink | replica.HasFile | replica.IsThread

// traitTerms returns the index terms for the has:link, has:file and is:thread traits that are set, each preceded by
// separator.
func traitTerms(separator string, traits replica.MessageTraits) (terms string) {
	for trait := replica.MessageTraits(1); trait < knownTraits; trait <<= 1 {
		if traits&trait != 0 {
			terms += separator + "_t" + strconv.Itoa(int(trait))
		}
	}
	return terms
}

func (d *document) traits() (traits replica.MessageTraits) {
	if hasLink(d.body) {
		traits |= replica.HasLink
	}
	if d.hasUnlistedFiles || listsAttachment(d.body) {
		traits |= replica.HasFile
	}
	if d.inThread {
		traits |= replica.IsThread
	}
	return traits
}

func hasLink(body string) bool {
	mayHave := func(part string) bool { return strings.Contains(body, part) } // avoids parsing most texts
	isLink := func(s markup.Span) bool { return s.Target != "" }
	return slices.ContainsFunc([]string{"://", "](", "w.", "W."}, mayHave) &&
		slices.ContainsFunc(markup.Parse(body), func(l markup.Line) bool {
			return slices.ContainsFunc(l.Spans, isLink)
		})
}

// listsAttachment reports whether body has an attachment line as written by chat.WithFiles. The text is checked because
// an import can add the file itself later, without an edit. The replica verifies that the file exists.
func listsAttachment(body string) bool {
	return strings.HasPrefix(body, "[file: ") || strings.Contains(body, "\n[file: ")
}

// editedWithFiles returns the entries of the messages that have attachments although their edited text lists none.
func editedWithFiles(rows Rows, edits []chat.Revision) (map[uint64]bool, error) {
	var ranges []row.Range
	for _, e := range edits {
		if e.Body != "" && !listsAttachment(e.Body) {
			listed := chat.FileList(chat.Summary{ID: e.Conversation, First: e.Seq})
			listed.To = listed.From
			ranges = append(ranges, listed)
		}
	}
	if len(ranges) == 0 {
		return nil, nil
	}
	view, err := rows(ranges)
	entries := map[uint64]bool{}
	for _, r := range slices.Concat(view.Sets...) {
		_, entry := chat.DecodeListRow(r)
		entries[entry] = true
	}
	return entries, err
}

// threadRootRef identifies a thread root in the way that a reply refers to it.
type threadRootRef struct {
	conversation chat.ConversationID
	seq          uint64
}

// markThreadRoots sets inThread on the roots of the batch's replies. FTS5 can't add a term to an existing row, so a root from
// an earlier batch is reindexed as if it had been edited.
func (b *batch) markThreadRoots(rows Rows) error {
	for i, d := range b.documents {
		if at := (threadRootRef{d.conversation, d.seq}); b.threadRoots[at] && !d.edited {
			b.documents[i].inThread = true
			delete(b.threadRoots, at)
		}
	}
	for some := range slices.Chunk(slices.Collect(maps.Keys(b.threadRoots)), rowsPerRead) {
		roots, err := readThreadRoots(rows, some)
		if err != nil {
			return err
		}
		documents := make([]document, len(roots))
		for i := range roots {
			documents[i] = documentOf(&roots[i])
			documents[i].edited = true
			documents[i].inThread = true
		}
		if err := b.addWithCurrentTexts(rows, documents); err != nil {
			return err
		}
	}
	return nil
}

// readThreadRoots loads the given thread roots. It finds each root's log index in the database row that holds its thread
// summary and reactions. It omits erased roots.
func readThreadRoots(rows Rows, places []threadRootRef) ([]chat.Message, error) {
	var ofActivities, ofMessages []row.Range
	for _, at := range places {
		ofActivities = append(ofActivities, chat.ActivityRanges(at.conversation, at.seq, at.seq)...)
	}
	view, err := rows(ofActivities)
	if err != nil {
		return nil, err
	}
	activities, _, err := chat.ActivitiesOf(slices.Concat(view.Sets...))
	if err != nil {
		return nil, err
	}
	for _, a := range activities {
		ofMessages = append(ofMessages, chat.MessageAt(a.Message))
	}
	if view, err = rows(ofMessages); err != nil {
		return nil, err
	}
	return decodeAll(slices.Concat(view.Sets...), chat.MessageOf)
}
