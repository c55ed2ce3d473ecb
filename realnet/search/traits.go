package search

// has:link, has:file and is:thread. Each is a term of the message, so it costs a search no more than a word does.

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/internal/markup"
)

const knownTraits = replica.HasLink | replica.HasFile | replica.IsThread

// traitTerms gives the term of each trait, with a separator before it.
func traitTerms(separator string, traits replica.Traits) (terms string) {
	for trait := replica.Traits(1); trait < knownTraits; trait <<= 1 {
		if traits&trait != 0 {
			terms += separator + "_t" + strconv.Itoa(int(trait))
		}
	}
	return terms
}

func (d *document) traits() (traits replica.Traits) {
	if hasLink(d.body) {
		traits |= replica.HasLink
	}
	if d.keepsFiles || namesFile(d.body) {
		traits |= replica.HasFile
	}
	if d.inThread {
		traits |= replica.IsThread
	}
	return traits
}

func hasLink(body string) bool {
	mayHave := func(part string) bool { return strings.Contains(body, part) } // spares most texts the parser
	isLink := func(s markup.Span) bool { return s.Target != "" }
	return slices.ContainsFunc([]string{"://", "](", "w.", "W."}, mayHave) &&
		slices.ContainsFunc(markup.Parse(body), func(l markup.Line) bool {
			return slices.ContainsFunc(l.Spans, isLink)
		})
}

// namesFile looks for a line of chat.WithFiles, because an import can bring the file itself later, without an edit.
// The replica checks that the file is there.
func namesFile(body string) bool {
	return strings.HasPrefix(body, "[file: ") || strings.Contains(body, "\n[file: ")
}

// editedWithFiles returns the entries of the messages that have files although their edited text names none.
func editedWithFiles(rows Rows, edits []chat.Revision) (map[uint64]bool, error) {
	var ranges []row.Range
	for _, e := range edits {
		if e.Body != "" && !namesFile(e.Body) {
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
		_, entry := chat.Listed(r)
		entries[entry] = true
	}
	return entries, err
}

// place is how a reply names its root.
type place struct {
	conversation chat.ConversationID
	seq          uint64
}

// markRoots puts the roots of the batch's replies into their threads. FTS5 cannot add a term to a message, so a root
// of an earlier batch is indexed again, like an edit.
func (b *batch) markRoots(rows Rows) error {
	for i, d := range b.documents {
		if at := (place{d.conversation, d.seq}); b.roots[at] && !d.edited {
			b.documents[i].inThread = true
			delete(b.roots, at)
		}
	}
	for some := range slices.Chunk(slices.Collect(maps.Keys(b.roots)), rowsAtOnce) {
		roots, err := readRoots(rows, some)
		if err != nil {
			return err
		}
		documents := make([]document, len(roots))
		for i := range roots {
			documents[i] = documentOf(&roots[i])
			documents[i].edited = true
			documents[i].inThread = true
		}
		if err := b.addWithPresentTexts(rows, documents); err != nil {
			return err
		}
	}
	return nil
}

// readRoots finds each root's entry in its activity. It leaves out those that are erased.
func readRoots(rows Rows, places []place) ([]chat.Message, error) {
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
