package chat

import (
	"slices"

	"parley/core/row"
)

// A valid checksum only proves that a row is as it was written, so a bug can leave impossible values in it. Salvage
// rebuilds every message up to the highest sequence number that any row mentions, and one such value would make it run
// out of memory. It therefore treats these rows as lost.

const (
	// maxEntriesAhead is how far rows may be ahead of the applied index, which can be outdated in a corrupt store.
	maxEntriesAhead = 1 << 20
	// maxLogIndex is the highest log index that fits into a message's key.
	maxLogIndex = maxKey >> placeBits
	// maxFeedLength leaves enough event numbers for restartFeed to skip some.
	maxFeedLength = maxKey / 2
)

// possibleRows returns the surviving rows, without those whose values no store can contain.
func (left SurvivingRows) possibleRows() []row.Row {
	lastIndex := left.Applied
	for _, r := range left.Rows {
		if r.Table == messageTable {
			lastIndex = max(lastIndex, keyOf(r)[0]>>placeBits)
		}
	}
	maxSeq := min(lastIndex, maxLogIndex) + maxEntriesAhead // each message has its own log entry
	return slices.DeleteFunc(slices.Clone(left.Rows), func(r row.Row) bool { return !isPossibleRow(r, maxSeq) })
}

// isPossibleRow checks the values from which Salvage rebuilds conversations and feeds. Each table with a learn function
// needs a case. The other tables validate their rows when they load them.
func isPossibleRow(r row.Row, maxSeq uint64) bool {
	number := func(column string) uint64 { return uint64(r.Column(column).Int) }
	atMost := func(limit uint64, columns ...string) bool {
		return !slices.ContainsFunc(columns, func(column string) bool { return number(column) > limit })
	}
	hasPossibleEvents := func() bool {
		events, err := EventsOf(r)
		return err == nil && !slices.ContainsFunc(events, func(e Event) bool { return e.To > maxSeq })
	}
	switch r.Table {
	case mailboxTable:
		return atMost(maxFeedLength, "length") && atMost(number("length"), "cursor", "floor") && hasPossibleEvents()
	case feedTable:
		return atMost(maxFeedLength/blockEvents, "block") && hasPossibleEvents()
	case conversationTable:
		return atMost(maxSeq, "last", "low_delivered", "high_delivered", "low_deferred", "high_deferred") &&
			len(r.Column("chain").Str) == len(Chain{})
	case roomTable:
		return atMost(maxSeq, "last")
	case membershipTable:
		return atMost(maxSeq, "joined", "deferred")
	case threadTable:
		return atMost(maxSeq/threadBlock, "block")
	case messageTable:
		msg, err := MessageOf(r)
		return err == nil && msg.Seq <= maxSeq && (msg.Placement == InConversation || msg.ReplyTo < msg.Seq)
	case erasedTable:
		return atMost(maxSeq, "through") && atMost(number("through"), "swept")
	case activityTable, editTable, editLogTable, fileTable:
		return atMost(maxSeq, "seq")
	}
	return true
}
