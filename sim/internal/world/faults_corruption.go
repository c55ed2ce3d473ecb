package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// scrubEvery returns the interval between scrubber runs.
func (w *World) scrubEvery() time.Duration {
	return cmp.Or(time.Duration(w.Plan.Knobs.Scrub), 2*time.Second)
}

// TimedDamage returns the feature that corrupts data at critical moments.
func TimedDamage() Feature {
	return Feature{Name: "timed damage", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.RotRead, Aim: aimRandomServer, Times: 3, Chance: 250_000}, (*World).corruptAndRead},
		{plan.FaultSpec{Kind: plan.RotExport, Aim: at(coverage.SnapshotWritten, 2), Chance: 250_000},
			func(w *World, f plan.Fault) { w.corruptDuringSnapshot(f) }},
		{plan.FaultSpec{Kind: plan.RotInstall, Aim: at(coverage.SnapshotInstalling, 2),
			Chance: 250_000}, func(w *World, f plan.Fault) {
			if s := w.serverOf(f); w.corruptDuringSnapshot(f) {
				s.afterScrub(func() {
					s.later(time.Duration(f.For)/10, "rot-restart", func() {
						if !w.healed {
							w.kill(s, 50*time.Millisecond)
						}
					})
				})
			}
		}},
		{plan.FaultSpec{Kind: plan.RotStage, Aim: at(coverage.SnapshotStaged, 4), Chance: 250_000,
			Longest: 200 * time.Millisecond}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			w.kill(s, time.Duration(f.For))
			if data := s.Disk.Staged.Data; len(data) > 0 {
				data[len(data)/2] ^= 1
			}
		}},
	}}
}

// corruptAndRead corrupts a row that a client's conversation or feed needs, and makes the client read that row.
func (w *World) corruptAndRead(f plan.Fault) {
	s := w.serverOf(f)
	r := w.dice.Roll(diskPurpose, 1<<63|f.ID)
	l := &w.Checks.Ledger
	readers := slices.DeleteFunc(slices.Clone(w.Clients), func(c *Client) bool {
		_, code := l.Chat.Access(chat.DeviceID(c.dev.id))
		return !c.up || !c.member || c.cursor == 0 || code != chat.OK
	})
	if !s.Up || len(readers) == 0 || !w.mayDamage(s) {
		return
	}
	c := readers[r.UpTo(len(readers))]
	there := int(s.ID) - 1
	uid := l.Devices[c.dev.id].UID
	n := 1 + r.Next()%c.cursor
	if !c.finished && w.Roll("rot root", f.ID).UpTo(3) == 0 {
		w.corruptEditedRoot(c, f)
		return
	}
	if w.corruptActivity(s, c, w.Roll("rot activity", f.ID)) {
		return
	}
	event := w.Checks.FeedEvent(uid, n)
	byFeed := r.UpTo(2) == 0
	if w.corruptRevision(s, c, event.Conversation, w.Roll("rot revision", f.ID)) {
		return
	}
	where := []row.Range{chat.MessageAt(event.Index), chat.ThreadRange(event.Conversation, event.From, event.From)}
	if byFeed {
		where[1] = chat.FeedRange(uid, n, n)
	}
	rows, err := s.Disk.Scan(where[r.UpTo(3)/2])
	if err != nil || len(rows) == 0 || event.Kind != chat.MessageEvent {
		return
	}
	w.damageRow(s, rows[0], r)
	if byFeed {
		c.EndSecondFeed()
		c.BeginSecondFeed(there, n-1)
		return
	}
	w.readPageAt(s, c, event.Conversation, event.From+1+r.Next()%2)
}

// readPageAt makes a client read a history page from server s. The page ends just before sequence number before.
func (w *World) readPageAt(s *Server, c *Client, id chat.ConversationID, before uint64) {
	members, direct := w.Checks.Ledger.Chat.Members(id)
	page := replica.History{Members: members, Before: before, Limit: w.Plan.Knobs.Page}
	if !direct {
		page.Conversation = id
	}
	c.sendUnmanaged(int(s.ID)-1, replica.Call{Device: c.dev.id, Token: c.dev.token, Stale: true, Query: page})
}

// corruptRevision may corrupt the database row of a message's edit or deletion, and then makes a client read that
// message. It prefers deletions because they are rare, and reports whether it corrupted a row.
func (w *World) corruptRevision(s *Server, c *Client, id chat.ConversationID, r *plan.Roll) bool {
	edits := chat.EditRange(id, 1, 1<<62)
	for _, where := range []row.Range{chat.RemovalRange(edits), edits, chat.EditedRange(edits)} {
		if rows, err := s.Disk.Scan(where); err == nil && len(rows) > 0 && r.UpTo(2) == 0 {
			victim := rows[r.UpTo(len(rows))]
			w.damageRow(s, victim, r)
			w.readPageAt(s, c, id, uint64(victim.Values[1].Int)+1)
			return true
		}
	}
	return false
}

// corruptEditedRoot makes a client send a message, edit a mention into it, and reply to it after the leader's row for
// the edit is corrupted. The data that the leader reads for a reply goes into the log, so corruption could spread to
// all replicas.
func (w *World) corruptEditedRoot(c *Client, f plan.Fault) {
	var root chat.Result
	body := func(step int) string { return fmt.Sprintf("rot%d.%d.%d;", c.Number, f.ID, step) }
	write := func() {
		c.Submit(chat.Send{To: chat.General, Body: body(0)}, false, func(r *replica.Reply, code string) {
			if r != nil && code == "" {
				root = r.Result
			}
			c.Answered(r, code)
		})
	}
	edit := func() {
		if root.Seq != 0 {
			c.Send(chat.Edit{In: chat.Where{Name: chat.General}, Seq: root.Seq,
				Body: body(1) + " @" + AccountName((c.Account+1)%w.Plan.Clients)})
		}
	}
	reply := func() {
		s := w.leader()
		if s == nil || w.healed || root.Seq == 0 {
			return
		}
		if rows, err := s.Disk.Scan(chat.EditRange(root.Conversation, root.Seq, root.Seq)); err == nil &&
			len(rows) > 0 && w.mayDamage(s) {
			w.damageRow(s, rows[0], w.Roll("rot edit", f.ID))
			c.Send(chat.Send{To: chat.General, Body: body(2), ReplyTo: root.Seq, Placement: chat.InThread})
		}
	}
	c.insertedSteps = append(c.insertedSteps, write, edit, reply)
}

// corruptActivity corrupts a database row of a message's reactions, a thread or a list such as pins, and makes a client
// read it. It reports whether it found a row to corrupt.
func (w *World) corruptActivity(s *Server, c *Client, r *plan.Roll) bool {
	l := &w.Checks.Ledger
	active := l.Model.MessagesWithActivity()
	uid := l.Devices[c.dev.id].UID
	if len(active) == 0 || r.UpTo(4) == 0 {
		return false
	}
	root := active[r.UpTo(len(active))]
	id := root.Conversation
	last := l.Model.Conversation(root.Conversation).Last()
	thread := replica.History{Conversation: id, Root: root.Seq, Latest: r.UpTo(2) == 0, Limit: w.Plan.Knobs.Page}
	choices := []struct {
		rows  row.Range
		query replica.Query
	}{
		{chat.ActivityRanges(id, root.Seq, root.Seq)[0], thread},
		{chat.ActivityRanges(id, root.Seq, root.Seq)[r.UpTo(2)], thread},
		{chat.ReplyRange(id, root.Seq, 1, last), thread},
		{chat.PageWindow{To: last, Last: true}.RunRanges(id)[0],
			replica.History{Conversation: id, WithoutReplies: true, Latest: true}},
		{chat.PinList(chat.Summary{ID: id}), replica.ListMessages{Kind: replica.Pins, In: chat.Where{ID: id}}},
		{chat.FollowedList(uid), replica.ListMessages{Kind: replica.FollowedThreads}},
		{chat.MentionList(uid), replica.ListMessages{Kind: replica.Mentions}},
		{chat.MentionRange(id, 1, last), replica.History{Conversation: id, Latest: true}},
	}
	choice := choices[r.UpTo(len(choices))]
	rows, err := s.Disk.Scan(choice.rows)
	if err != nil || len(rows) == 0 {
		return false
	}
	w.damageRow(s, rows[r.UpTo(len(rows))], r)
	c.sendUnmanaged(int(s.ID)-1, replica.Call{Device: c.dev.id, Token: c.dev.token, Stale: true, Query: choice.query})
	return true
}

// damageRow deletes or changes a row that is about to be read.
func (w *World) damageRow(s *Server, victim row.Row, r *plan.Roll) {
	if s.Disk.IsRedundantRowCorrupt(victim) {
		return
	}
	how := []func(*disk.Disk, row.Row) disk.Scar{disk.RemoveRow, disk.RemoveRow, disk.ChangeRow}[r.UpTo(3)]
	s.Disk.AddScar(how(s.Disk, victim))
	w.say(tape.Node(s.ID), "a row of table %s is damaged", victim.Table.Name)
	w.Mark(coverage.DamagedRowRead, s.Name)
}

// corruptDuringSnapshot deletes a row, and delays the snapshot in progress until the scrubber has run. It reports
// whether it deleted a row.
func (w *World) corruptDuringSnapshot(f plan.Fault) bool {
	s := w.serverOf(f)
	hasRows := s.Up && s.Status.Quarantine == "" && s.Status.Mending == ""
	if !hasRows || !w.mayDamage(s) || !disk.LoseRow(s.Disk, w.dice.Roll(diskPurpose, 1<<63|f.ID)) {
		return false
	}
	w.say(tape.Node(s.ID), "a row is gone")
	s.waitingForScrub = []func(){}
	s.later(2*w.scrubEvery(), "relief", s.releaseAfterScrub)
	return true
}

// afterScrub calls do now or, if corruptDuringSnapshot is active, after the scrubber has run.
func (s *Server) afterScrub(do func()) {
	if s.waitingForScrub == nil {
		do()
		return
	}
	s.waitingForScrub = append(s.waitingForScrub, do)
}

// releaseAfterScrub runs the actions that afterScrub deferred. They race with the scrubber's report.
func (s *Server) releaseAfterScrub() {
	for _, do := range s.waitingForScrub {
		s.later(2*s.shellDelay(), "snapshot-done", do)
	}
	s.waitingForScrub = nil
}
