package chat

import (
	"slices"

	"parley/core/row"
)

// From feature level 14 on, a deleted reply does not count in its thread's summary. The summary is in the root's activity
// row, which the command that deletes a reply can neither read nor reserve. Deletions are therefore counted in memory,
// with one row for each thread that has any, and subtracted when the summary is shown. For the same reason, no new
// summary is pushed. A client that shows one reads it again when it receives the deletion.

// deletedReplies records the deleted replies of all threads.
type deletedReplies struct {
	s *State

	threads rowSet[threadDeletions]
}

// threadDeletions summarises the deleted replies of one thread.
type threadDeletions struct {
	conversation ConversationID
	root         uint64 // sequence number
	count        uint64
	changed      uint64 // log index of the last deletion
	// seqs is a numberSet of the KeptNumbers highest sequence numbers, and so covers threadOfReplies.recent.
	seqs string
}

// record counts a message that has just lost its text or was imported without one, if it is a reply.
func (dr *deletedReplies) record(at Stamp, msg *Message) {
	s := dr.s
	isReply := msg.Placement != InConversation && msg.ReplyTo > s.erasure.ErasedThrough(msg.Conversation)
	if s.level < levelDeletedReplies || !isReply {
		return
	}
	old := dr.inThread(msg.Conversation, msg.ReplyTo)
	seqs := encodeNumberSet(sortedSet(append(numberSet(old.seqs).appendTo(nil), msg.Seq)), s.sizes.KeptNumbers)
	putRow(s, &dr.threads, threadDeletions{msg.Conversation, msg.ReplyTo, old.count + 1, at.Index, string(seqs)})
}

func (dr *deletedReplies) inThread(id ConversationID, root uint64) threadDeletions {
	d, _ := findRow(dr.threads, rowKey{uint64(id), root})
	return d
}

// dropThrough forgets the threads whose roots have been erased.
func (dr *deletedReplies) dropThrough(id ConversationID, through uint64) {
	for _, d := range slices.Clone(rowsWithPrefix(dr.threads, uint64(id))) {
		if d.root <= through {
			removeRow(dr.s, &dr.threads, d.key())
		}
	}
}

// remaining returns the replies of a list that have not been deleted.
func (d threadDeletions) remaining(recent []reply) []reply {
	if d.count == 0 {
		return recent
	}
	return slices.DeleteFunc(slices.Clone(recent), func(r reply) bool { return numberSet(d.seqs).has(r.seq) })
}

func (d *threadDeletions) columns(c *columnVisitor) {
	c.number("conversation", &d.conversation)
	c.number("root", &d.root)
	c.number("count", &d.count)
	c.number("changed", &d.changed)
	c.blob("seqs", &d.seqs)
}

func (d threadDeletions) key() rowKey  { return rowKey{uint64(d.conversation), d.root} }
func (d threadDeletions) row() row.Row { return rowOf(deletedRepliesTable, &d) }

var deletedRepliesTable = &row.Table{
	Name: "deleted_replies", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(threadDeletions)),
}

var deletedRepliesState = unownedRowSetTable(deletedRepliesTable, Level14,
	func(s *State) *rowSet[threadDeletions] { return &s.deletedReplies.threads },
	validatingDecoder(func(s *State, d threadDeletions) bool {
		return s.threadOf(d.conversation).hasUnerasedMessage(d.root) && d.count > 0
	})).onRestore(restoresAsInBackup)
