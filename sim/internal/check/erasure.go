package check

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "erasure" checker verifies that erased content disappears from the servers' storage, and that nothing else does.
// Package chatmodel tracks what is erased, and checks each response against that.

const ofErasure = "erasure"

const (
	purgeChecked     plan.Mark = "disk searched for erased texts after a purge"
	purgeWaited      plan.Mark = "purge waits for a snapshot or for a server that catches up"
	purgedAfterStart plan.Mark = "purge made up after a restart or a snapshot"
)

func erasureChecker() Checker {
	return Checker{
		Name:   ofErasure,
		Demand: "erased data is removed from every server promptly, and nothing else is erased",
		Marks:  []plan.Mark{purgeChecked, purgeWaited, purgedAfterStart},
		Begin: func(k *Checks) Hooks {
			k.erasure.textCounts = map[string]int{}
			return Hooks{Output: k.checkPurgeProgress, Applied: k.checkErasureAfterCommand}
		},
	}
}

type erasureCheck struct {
	purgeStates [plan.MaxMachines + 1]purgeState
	// textCounts counts the commands that contained each text. Searches for erased texts skip texts that are not
	// unique.
	textCounts map[string]int
}

// purgeState tracks how far a server has purged erased data from its disk since it last started.
type purgeState struct {
	incarnation   int
	applied       []appliedTime // in ascending order
	purgedThrough raft.Index
	// retainsWholeLog is true if the server is configured to keep so many entries that only a purge of erased data
	// compacts its log.
	retainsWholeLog bool
}

// appliedTime records when a server first reached an applied index.
type appliedTime struct {
	index raft.Index
	at    time.Duration // on the server's clock
}

// appliedAt returns when the server applied an entry, or when it started if it already had the entry. It returns 0 if
// the entry has not been applied.
func (l *purgeState) appliedAt(index raft.Index) time.Duration {
	i, _ := slices.BinarySearchFunc(l.applied, index, func(a appliedTime, index raft.Index) int {
		return int(a.index) - int(index)
	})
	if i == len(l.applied) {
		return 0
	}
	return l.applied[i].at
}

// clusterTimeAt returns the cluster time of a committed entry.
func (k *Checks) clusterTimeAt(pos uint64) int64 {
	if pos == 0 {
		return 0
	}
	return int64(k.Log[pos-1].Time)
}

// checkErasureAfterCommand compares the messages that the real state machine has erased with the model, and verifies
// that cluster time doesn't run ahead of simulated time.
func (k *Checks) checkErasureAfterCommand(a AppliedCommand) {
	if text := textOf(a.Command); text != "" && k.w.Plan().HasErasure() {
		k.erasure.textCounts[text]++
	}
	if _, step := a.Command.(chat.BlankErased); step {
		k.checkSweepComplete(a.Entry.Index)
	}
	if _, walking := k.Ledger.Chat.Erasure().PendingSweeps(); walking != k.Ledger.Model.IsSweeping() {
		k.fail(ofErasure,
			"the erasure sweep started or ended at the wrong entry\nrunning after entry %d: %t, expected the opposite",
			a.Entry.Index, walking)
	}
	if !a.Outcome.ErasedChanged {
		return
	}
	k.Looked(ofErasure)
	m := k.Ledger.Model
	for _, v := range m.Conversations() {
		if is, want := k.Ledger.Chat.Erasure().ErasedThrough(v.ID), v.ErasedThrough(chatmodel.Now); is != want {
			k.fail(ofErasure, "conversation %d is erased up to message %d, expected up to %d%s", v.ID, is, want,
				m.EntriesText(uint64(a.Entry.Index), uint64(a.Entry.Index)))
		}
	}
	passed := k.w.Now() + k.w.Now()/1_000_000*2*timing.MaxDriftPpm + k.w.TimeSkipped()
	if aged := k.clusterTimeBetween(1, a.Entry.Index); aged > passed {
		k.fail(ofErasure, "the retention clock has advanced by %v at entry %d, but at most %v have passed",
			aged, a.Entry.Index, passed)
	}
}

// checkSweepComplete verifies that a finished erasure sweep leaves no text or reaction of an erased account. It must
// run immediately, because the sweep for the next account would remove whatever this one has missed.
func (k *Checks) checkSweepComplete(at raft.Index) {
	if k.Ledger.Model.IsSweeping() {
		return
	}
	k.Looked(ofErasure)
	if msg := k.Ledger.Model.FindUnerasedMessage(k.Ledger.Chat.HotRows()); msg != nil {
		k.fail(ofErasure,
			"the erasure sweep ended, but a row still contains an erased account's text or reaction\nit is message %d of conversation %d, from entry %d; entry %d ended the sweep",
			msg.Seq, msg.Conversation, msg.Index, at)
	}
}

func textOf(cmd chat.Command) string {
	switch c := cmd.(type) {
	case chat.Send:
		return c.Body
	case chat.Edit:
		return c.Body
	case chat.Schedule:
		return c.Body
	case chat.ChangeScheduled:
		return c.Body
	case chat.ManageReminder:
		return c.Body
	case chat.RespondPublicly:
		return c.Body
	case chat.Post:
		return c.Body + textOf(c.InnerCommand())
	case chat.ImportMessage:
		return c.Body
	}
	return ""
}

// checkPurgeProgress verifies that a server keeps its log long enough for a briefly absent peer to catch up, and that
// each purge claimed in its status has really removed the erased texts from its disk.
func (k *Checks) checkPurgeProgress(step view.Step) {
	s := step.Server
	if !k.w.Plan().HasErasure() || s.Out.Fatal != "" {
		return
	}
	l := &k.erasure.purgeStates[s.ID]
	now := k.w.LocalTime(s)
	after := time.Duration(k.w.Plan().Knobs.PurgeAfter)
	if l.incarnation != s.Life {
		cfg := k.w.Config(s)
		*l = purgeState{incarnation: s.Life, retainsWholeLog: cfg.KeepEntries >= 1<<20 && cfg.KeepLog == 0}
	}
	if n := len(l.applied); n == 0 || l.applied[n-1].index < s.Status.Applied {
		l.applied = append(l.applied, appliedTime{s.Status.Applied, now})
	}
	for _, n := range s.Out.Notes {
		if kept := now - l.appliedAt(n.Index); n.Kind == replica.LogCompacted && l.retainsWholeLog && kept < after {
			k.fail(ofErasure,
				"n%d compacted its log only %v after applying entry %d, so a server that is down for %v would need a snapshot",
				s.ID, kept, n.Index, after)
		}
	}
	status := &s.Status.Erasure
	k.markOn(status.Why != "" && s.Disk.Compact.Index < status.Last, purgeWaited, s.Name)
	if status.Purged > l.purgedThrough && k.hasIntactDisk(s) {
		k.Looked(ofErasure)
		k.markOn(status.Purged <= l.applied[0].index, purgedAfterStart, s.Name)
		if found := k.erasedTextOn(s, uint64(status.Purged)); found != "" {
			k.fail(ofErasure,
				"n%d reported its purge as complete, but still has erased text in %s\nit reported a purge up to entry %d",
				s.ID, found, status.Purged)
		}
	}
	l.purgedThrough = status.Purged
}

// hasIntactDisk reports whether a server is running and no fault has altered its stored data.
func (k *Checks) hasIntactDisk(s *view.Server) bool {
	return s.Up && !k.w.Damaged(s) && len(s.Disk.Scars) == 0 && s.Status.Quarantine == ""
}

// minSearchedLength is the length below which a text can match by chance, as "2" does in a row that encodes numbers.
const minSearchedLength = 4

// erasedTextOn searches a server's storage for texts that were erased by the entries up to upTo. It describes the first
// match, or returns "". It doesn't search a copy that was set aside for a repair, which may keep such texts.
func (k *Checks) erasedTextOn(s *view.Server, upTo uint64) string {
	texts := slices.DeleteFunc(k.Ledger.Model.ErasedTexts(), func(t chatmodel.ErasedText) bool {
		return t.Gone > upTo || t.Reported || k.erasure.textCounts[t.Text] != 1 || len(t.Text) < minSearchedLength
	})
	if len(texts) == 0 {
		return ""
	}
	erased := make(map[string]bool, len(texts))
	var hasLength [256]bool // by length modulo 256, which rules out most values without a map lookup
	for _, t := range texts {
		erased[t.Text] = true
		hasLength[uint8(len(t.Text))] = true
	}
	k.reporter.Mark(purgeChecked, s.Name)
	d := s.Disk
	for i, rows := range []func(func(row.Row) bool){d.EachRow, slices.Values(d.Freed.Rows)} {
		for r := range rows {
			if at := slices.IndexFunc(r.Values, func(v row.Value) bool {
				return hasLength[uint8(len(v.Str))] && erased[v.Str]
			}); at >= 0 {
				return fmt.Sprintf("%s\nthe text is %q, in table %s",
					[...]string{"a row", "a deleted row's free space"}[i], r.Values[at].Str, r.Table.Name)
			}
		}
	}
	for i, entries := range [][]raft.Entry{d.Log, d.Freed.Entries} {
		for _, e := range entries {
			req, err := store.DecodeRequest(e.Data)
			// An uncommitted copy of a post or an imported message may contain the text, and textCounts doesn't count
			// it.
			lateCopy := !req.Numbered && (int(e.Index) > len(k.Log) || k.Log[e.Index-1].Term != e.Term)
			if e.Kind == raft.Command && err == nil && erased[textOf(req.Command)] && !lateCopy {
				return fmt.Sprintf("%s\nit is entry %d: %s",
					[...]string{"its log", "a deleted entry's free space"}[i], e.Index, describe.Entry(e))
			}
		}
	}
	for _, snap := range append(k.w.Exports(s), &d.Staged) {
		for _, t := range texts {
			if snap != nil && uint64(snap.Of.Mark.Index) < min(t.Gone, k.Ledger.Chat.Erasure().LastIndex()) &&
				bytes.Contains(snap.Data, []byte(t.Text)) {
				return fmt.Sprintf("a snapshot\nthe text is %q, in the snapshot at entry %d",
					t.Text, snap.Of.Mark.Index)
			}
		}
	}
	return ""
}

// maxAwaitedRetention is the longest retention period that a simulation run waits for.
const maxAwaitedRetention = 10 * time.Second

// PendingErasure describes erasure work that the log entries up to the index upTo require and that is still pending: expiring
// a message, deleting its rows or purging it from a disk. It returns "" if all of it is done.
func (k *Checks) PendingErasure(upTo uint64) string {
	m := k.Ledger.Model
	for _, v := range m.Conversations() {
		keep := m.Retention(v, chatmodel.Now)
		next := v.ErasedThrough(chatmodel.Now)
		if v.SweptThrough() < v.ErasedThrough(upTo) {
			return fmt.Sprintf("erased messages have not been swept from storage\nthey are messages %d to %d of conversation %d",
				v.SweptThrough()+1, next, v.ID)
		}
		if keep == 0 || next == v.Last() || v.Messages[next].Index > upTo {
			continue
		}
		if next < v.CountOlderThan(m.CurrentDate(chatmodel.Now, k.clusterTimeAt(uint64(len(k.Log)))), keep+keep/10,
			chatmodel.Now) {
			return fmt.Sprintf(
				"an imported message should have expired by its original date, but still exists\nit is message %d of conversation %d, whose retention is %v",
				next+1, v.ID, keep,
			)
		}
		if age := time.Duration(k.clusterTimeAt(uint64(len(k.Log))) - v.Messages[next].Time); keep <= maxAwaitedRetention ||
			age > keep+keep/10 {
			return fmt.Sprintf("a message should have expired, but still exists\nit is message %d of conversation %d, whose retention is %v",
				next+1, v.ID, keep)
		}
	}
	if k.Ledger.Model.IsSweeping() {
		return "the sweep that blanks erased text has not finished"
	}
	last := raft.Index(min(k.Ledger.Chat.Erasure().LastIndex(), upTo))
	for _, s := range k.membersRequiredToErase() {
		if status := &s.Status.Erasure; status.Purged < last {
			return fmt.Sprintf("n%d has not purged erased data from its disk\nit has purged up to entry %d of %d, and reports %q",
				s.ID, status.Purged, last, status.Why)
		}
	}
	return ""
}

// membersRequiredToErase returns the healthy members, which must complete erasure. A member may keep files until its
// peers confirm that its database rows are correct. Such a member is excluded if another has halted permanently,
// because the confirmation may never come.
func (k *Checks) membersRequiredToErase() []*view.Server {
	halted := len(k.unhaltedMembers()) < len(k.w.Members())
	return slices.DeleteFunc(k.unhaltedMembers(), func(s *view.Server) bool {
		awaitsConfirmation := s.Status.Erasure.Files > 0 && (k.RowsAreCopy(s.ID) || k.HasQuarantinedData(s.ID))
		return !k.hasIntactDisk(s) || (halted && awaitsConfirmation)
	})
}

// CheckErasureComplete is called once PendingErasure returns "". It verifies that no erased text and no row of a swept
// message remains, and that all other messages still exist.
func (k *Checks) CheckErasureComplete() {
	m := k.Ledger.Model
	for _, f := range m.Files() {
		if f.Message != nil && f.RemovedAt() == 0 && m.IsErased(f.Message, chatmodel.Now) {
			k.fail(ofErasure, "an erased message's file still has a row\nit is file %d", f.Key().ID)
		}
	}
	for _, s := range k.membersRequiredToErase() {
		k.Looked(ofErasure)
		if found := k.erasedTextOn(s, chatmodel.Now); found != "" {
			k.fail(ofErasure, "n%d still has erased text in %s", s.ID, found)
		}
		for _, r := range s.Disk.AllRows() {
			if k.isRowOfSweptMessage(r) {
				k.fail(ofErasure, "n%d still has a row for a message that was swept\nit is %s",
					s.ID, describe.Key(r))
			}
		}
		for _, v := range m.Conversations() {
			for _, msg := range v.Messages[v.SweptThrough():] {
				k.checkMessageStored(s, msg)
			}
		}
	}
}

// isRowOfSweptMessage reports whether a database row refers to a message that the erasure sweep has removed, and so
// should have been deleted too. It uses column names, so it also covers tables that are added in the future.
func (k *Checks) isRowOfSweptMessage(r row.Row) bool {
	column := func(name string) uint64 {
		if i := slices.IndexFunc(r.Table.Columns, func(c row.Column) bool { return c.Name == name }); i >= 0 {
			return uint64(r.Values[i].Int)
		}
		return 0
	}
	const placesInRow = 16
	m := k.Ledger.Model
	id := chat.ConversationID(column("conversation"))
	seq := column("seq")
	switch msg := m.MessageOf(column("message")); {
	case r.Table.Name == "report" && slices.Contains(m.ReportedMessages(), msg): // an open report outlives its message
		return false
	case r.Table.Name == "unsent", r.Table.Name == "erasure":
		// Rows of "unsent" expire after a day, and "erasure" records the progress of a sweep.
		return false
	case r.Table.Name == "post":
		// A retried post must find its idempotency key, or it would bring the text back.
		return false
	case r.Table.Name == "interaction" && r.Values[len(r.Values)-1].Str == "":
		// A click without its payload holds only numbers, and expires after about a minute.
		return false
	case msg != nil:
		id = msg.Conversation
		seq = msg.Seq
	case r.Table.Name == "reply_run":
		seq = column("last")
	case r.Table.Name == "thread":
		seq = uint64(r.Values[1].Int+1) * placesInRow
	}
	return seq != 0 && m.Conversation(id) != nil && seq <= m.Conversation(id).SweptThrough()
}

// checkMessageStored verifies that a disk has a message with its current text, once the disk has applied all entries
// about that message.
func (k *Checks) checkMessageStored(s *view.Server, msg *chatmodel.Message) {
	want := msg.At(chatmodel.Now)
	if max(want.Index, want.Edited) > uint64(s.Disk.Applied) {
		return
	}
	rows, _ := s.Disk.Scan(chat.MessageAt(msg.Index))
	edits, _ := s.Disk.Scan(chat.EditRange(msg.Conversation, msg.Seq, msg.Seq))
	revisions, _ := chat.RevisionsOf(edits)
	var got chat.Message
	if len(rows) > 0 {
		got, _ = chat.MessageOf(rows[0])
	}
	if len(revisions) > 0 {
		got.Body = revisions[0].Body
	}
	if got.Seq != want.Seq || got.Body != want.Body {
		k.fail(ofErasure,
			"n%d has lost a message that was not erased, or its text\nmessage %d of conversation %d: expected %q, got %q",
			s.ID, msg.Seq, msg.Conversation, want.Body, got.Body)
	}
}
