package chat

import "parley/core/row"

// Pins, files, mentions and followed threads are stored as lists in cold tables. A row's key is the list's owner and a
// position in the list, and its last column is the log index of a message. A row does not grant access to that message,
// so readers must check permissions.

func listRange(t *row.Table, owner, from uint64) row.Range {
	return row.Range{Table: t, Eq: int64(owner), From: int64(from), To: maxKey, Desc: true}
}

// DecodeListRow decodes a row of PinList, FileList, MentionList or FollowedList. It returns the position in the list and the
// message's log index.
func DecodeListRow(r row.Row) (place, message uint64) {
	return uint64(r.Values[1].Int), uint64(r.Values[len(r.Values)-1].Int)
}
