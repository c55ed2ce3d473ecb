package chatmodel

import (
	"slices"

	"parley/core/chat"
	"parley/core/row"
)

// This file checks the rows that the search index and backups read from a server's store.

// CompareStoredRows checks the reads that need a store. The state and the store must be at the latest position, and
// scan must not fail.
func (m *Model) CompareStoredRows(s *chat.State, scan func(row.Range) []row.Row, upTo func(n int) int) {
	r := directReadCheck{m, s, upTo}
	fetch := func(ranges []row.Range) (sets [][]row.Row, _ error) {
		for _, part := range ranges {
			sets = append(sets, scan(part))
		}
		return sets, nil
	}
	rowsIn := func(ranges ...row.Range) []row.Row {
		sets, _ := fetch(ranges)
		return slices.Concat(sets...)
	}
	for _, v := range filter(m.conversations, func(v *Conversation) bool { return !v.Deleted(Now) && !v.Importing(Now) }) {
		r.compareAudience(v, rowsIn(chat.AudienceRanges([]chat.ConversationID{v.ID})...))
		if v.Source != "" {
			r.compareImportedMessages(v, fetch)
		}
	}
	after := uint64(upTo(len(m.entries) + 1))
	changes := chat.ChangesAfter(after, len(m.entries))
	r.compareChanges(after, scan(changes[0]), scan(changes[1]))
	r.compareErasures(rowsIn(chat.ErasureRanges()...), chat.LastErasureOf(scan(chat.LastErasureRange())))
	r.compareBackedUpRows(s.HotRows())
}

func (r directReadCheck) compareAudience(v *Conversation, rows []row.Row) {
	want := chat.Audience{Public: !v.IsDirect() && !v.Private}
	if v.IsDirect() {
		want.Pair = [2]chat.UID{v.Members[0].Account.UID, v.Members[len(v.Members)-1].Account.UID}
	}
	var got []any
	for _, stored := range rows {
		id, audience := chat.AudienceOf(stored)
		slices.Sort(audience.Pair[:])
		got = append(got, id, audience)
	}
	r.expect("AudienceOf", v.ID, got, []any{v.ID, want})
}

// compareChanges checks that the search index learns of each message and each edited message after a log index. It
// ignores erased messages, whose rows are deleted gradually.
func (r directReadCheck) compareChanges(after uint64, messages, edits []row.Row) {
	type change struct {
		conversation chat.ConversationID
		seq, index   uint64
	}
	stored := map[change]bool{}
	for _, message := range messages {
		msg, _ := chat.MessageOf(message)
		stored[change{msg.Conversation, msg.Seq, msg.Index}] = true
	}
	for _, edit := range edits {
		rev, _ := chat.RevisionOf(edit)
		stored[change{rev.Conversation, rev.Seq, rev.Index}] = true
	}
	for _, v := range r.conversations {
		for _, msg := range filter(v.Messages, func(msg *Message) bool { return !r.IsErased(msg, Now) }) {
			for _, index := range []uint64{msg.Index, msg.At(Now).Edited} {
				if c := (change{v.ID, msg.Seq, index}); stored[c] != (index > after) {
					r.expect("ChangesAfter", []any{after, c}, stored[c], index > after)
				}
			}
		}
	}
}

func (r directReadCheck) compareErasures(rows []row.Row, last uint64) {
	var want chat.Erasures
	var latest uint64
	for _, a := range filter(r.accounts, func(a *Account) bool { return a.Erased(Now) }) {
		want.Accounts = append(want.Accounts, a.UID)
		latest = max(latest, a.erasedAt)
	}
	for _, v := range r.conversations {
		if v.Deleted(Now) {
			want.Rooms = append(want.Rooms, v.ID)
		} else if v.ErasedThrough(Now) > 0 {
			want.Conversations = append(want.Conversations,
				chat.ErasedSpan{Conversation: v.ID, Through: v.ErasedThrough(Now)})
		}
		latest = max(latest, v.erased.changed())
	}
	got, err := chat.ErasuresOf(rows)
	r.expect("ErasuresOf", nil, []any{got, err}, []any{want, nil})
	r.expect("LastErasureOf", nil, min(last, latest), latest) // it also covers erasures of other data
}

// compareBackedUpRows checks what a backup learns from the rows without loading them.
func (r directReadCheck) compareBackedUpRows(rows []row.Row) {
	var got, want []chat.File
	files, err := chat.FilesOf(rows)
	for _, f := range files {
		got = append(got, f.File)
	}
	for _, f := range filter(r.files, func(f *File) bool { return f.State(Now) != 0 }) {
		want = append(want, f.At(Now))
	}
	r.expect("FilesOf", nil, []any{got, err}, []any{want, nil})

	buckets, err := chat.BucketsOf(rows)
	current := r.Bucket(Now)
	r.expect("BucketsOf", nil, []any{current.Since == 0 || slices.Contains(buckets, current), err}, []any{true, nil})

	var settings chat.Settings
	for _, stored := range rows {
		settings.Take(stored)
	}
	r.expect("Settings.Take", nil, []any{settings, settings.Check()}, []any{r.state.Settings(), nil})
}
