package fault

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// TimedCorruption returns the feature that corrupts data at critical moments.
func TimedCorruption() world.Feature {
	return world.Feature{Name: "timed damage", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.RotRead, Aim: AimRandomServer, Times: 3, Chance: 250_000}, Inject: corruptAndRead},
		{Spec: plan.FaultSpec{Kind: plan.RotExport, Aim: AimAtMark(coverage.SnapshotWritten, 2), Chance: 250_000},
			Inject: func(w *world.World, f plan.Fault) { w.CorruptDuringSnapshot(f) }},
		{Spec: plan.FaultSpec{Kind: plan.RotInstall, Aim: AimAtMark(coverage.SnapshotInstalling, 2),
			Chance: 250_000}, Inject: func(w *world.World, f plan.Fault) {
			if s := w.ServerOf(f); w.CorruptDuringSnapshot(f) {
				s.AfterScrub(func() {
					s.Later(time.Duration(f.For)/10, "rot-restart", func() {
						if !w.Healed() {
							w.Kill(s, 50*time.Millisecond)
						}
					})
				})
			}
		}},
		{Spec: plan.FaultSpec{Kind: plan.RotStage, Aim: AimAtMark(coverage.SnapshotStaged, 4), Chance: 250_000,
			Longest: 200 * time.Millisecond}, Inject: func(w *world.World, f plan.Fault) {
			s := w.ServerOf(f)
			w.Kill(s, time.Duration(f.For))
			if data := s.Disk.Staged.Data; len(data) > 0 {
				data[len(data)/2] ^= 1
			}
		}},
	}}
}

// corruptAndRead corrupts a row that a client's conversation or feed needs, and makes the client read that row.
func corruptAndRead(w *world.World, f plan.Fault) {
	s := w.ServerOf(f)
	r := w.Dice.Roll(cluster.DiskPurpose, 1<<63|f.ID)
	l := &w.Checks.Ledger
	readers := slices.DeleteFunc(slices.Clone(w.Pool.Clients), func(c *client.Client) bool {
		_, code := l.Chat.Access(chat.DeviceID(c.DeviceID()))
		return !c.IsUp() || !c.IsMember() || c.Cursor() == 0 || code != chat.OK
	})
	if !s.Up || len(readers) == 0 || !w.MayCorrupt(s) {
		return
	}
	c := readers[r.UpTo(len(readers))]
	serverIndex := int(s.ID) - 1
	uid := l.Devices[c.DeviceID()].UID
	n := 1 + r.Next()%c.Cursor()
	if !c.HasFinished() && w.Roll("rot root", f.ID).UpTo(3) == 0 {
		corruptEditedRoot(w, c, f)
		return
	}
	if corruptActivity(w, s, c, w.Roll("rot activity", f.ID)) {
		return
	}
	event := w.Checks.FeedEvent(uid, n)
	byFeed := r.UpTo(2) == 0
	if corruptRevision(w, s, c, event.Conversation, w.Roll("rot revision", f.ID)) {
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
	corruptRow(w, s, rows[0], r)
	if byFeed {
		c.EndSecondFeed()
		c.BeginSecondFeed(serverIndex, n-1)
		return
	}
	readPageAt(w, s, c, event.Conversation, event.From+1+r.Next()%2)
}

// readPageAt makes a client read a history page from server s. The page ends just before sequence number before.
func readPageAt(w *world.World, s *cluster.Server, c *client.Client, id chat.ConversationID, before uint64) {
	members, direct := w.Checks.Ledger.Chat.Members(id)
	page := replica.History{Members: members, Before: before, Limit: w.Plan.Knobs.Page}
	if !direct {
		page.Conversation = id
	}
	c.ReadStaleFrom(s, page)
}

// corruptRevision may corrupt the database row of a message's edit or deletion, and then makes a client read that
// message. It prefers deletions because they are rare, and reports whether it corrupted a row.
func corruptRevision(w *world.World, s *cluster.Server, c *client.Client, id chat.ConversationID, r *plan.Roll) bool {
	edits := chat.EditRange(id, 1, 1<<62)
	for _, where := range []row.Range{chat.RemovalRange(edits), edits, chat.EditKeyRange(edits)} {
		if rows, err := s.Disk.Scan(where); err == nil && len(rows) > 0 && r.UpTo(2) == 0 {
			victim := rows[r.UpTo(len(rows))]
			corruptRow(w, s, victim, r)
			readPageAt(w, s, c, id, uint64(victim.Values[1].Int)+1)
			return true
		}
	}
	return false
}

// corruptEditedRoot makes a client send a message and edit a mention into it. It then corrupts the leader's row for the
// edit, and makes the client reply in that message's thread. The data that the leader reads for a reply goes into the
// log, so the corruption could spread to all replicas.
func corruptEditedRoot(w *world.World, c *client.Client, f plan.Fault) {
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
				Body: body(1) + " @" + client.AccountName((c.Account+1)%w.Plan.Clients)})
		}
	}
	reply := func() {
		s := w.Leader()
		if s == nil || w.Healed() || root.Seq == 0 {
			return
		}
		if rows, err := s.Disk.Scan(chat.EditRange(root.Conversation, root.Seq, root.Seq)); err == nil &&
			len(rows) > 0 && w.MayCorrupt(s) {
			corruptRow(w, s, rows[0], w.Roll("rot edit", f.ID))
			c.Send(chat.Send{To: chat.General, Body: body(2), ReplyTo: root.Seq, Placement: chat.InThread})
		}
	}
	c.InsertSteps(write, edit, reply)
}

// corruptActivity corrupts a database row of a message's reactions, a thread or a list such as pins, and makes a client
// read it. It reports whether it found a row to corrupt.
func corruptActivity(w *world.World, s *cluster.Server, c *client.Client, r *plan.Roll) bool {
	l := &w.Checks.Ledger
	active := l.Model.MessagesWithActivity()
	uid := l.Devices[c.DeviceID()].UID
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
	corruptRow(w, s, rows[r.UpTo(len(rows))], r)
	c.ReadStaleFrom(s, choice.query)
	return true
}

// corruptRow deletes or changes a row that is about to be read.
func corruptRow(w *world.World, s *cluster.Server, victim row.Row, r *plan.Roll) {
	if s.Disk.IsRedundantRowCorrupt(victim) {
		return
	}
	how := []func(*disk.Disk, row.Row) disk.Scar{disk.RemoveRow, disk.RemoveRow, disk.ChangeRow}[r.UpTo(3)]
	s.Disk.AddScar(how(s.Disk, victim))
	w.Say(tape.Node(s.ID), "a row of table %s is damaged", victim.Table.Name)
	w.Mark(coverage.DamagedRowRead, s.Name)
}

// HardToRepairCorruption returns the feature that injects corruption that is hard to repair.
func HardToRepairCorruption() world.Feature {
	aLog := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
		if f.Arg = uint64(r.UpTo(8)); f.Arg&1 == 0 {
			// At this trigger the server has just saved log entries, and cannot have applied them yet.
			AimAtMark(coverage.SaveUnreported, 300)(r, p, f)
		} else {
			AimAtMark(coverage.CommandProposed, 20)(r, p, f)
		}
	}
	inQuarantine := func(_ *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.On = plan.ThatOne
		f.When = coverage.QuarantineBegins
		f.Nth = 1
		f.At = 0
	}
	return world.Feature{Name: "repairs", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.RotLog, Chance: 250_000, Aim: aLog}, Inject: corruptLog},
		{Spec: plan.FaultSpec{Kind: plan.ReadCondemned, Chance: 800_000, Once: true,
			Aim: inQuarantine}, Inject: func(w *world.World, f plan.Fault) {
			for _, stale := range []bool{true, false} {
				if s := w.ServerOf(f); s.Up {
					s.CallNow(replica.Call{Query: replica.Barrier{}, Stale: stale})
				}
			}
		}},
	}}
}

// corruptLog crashes a server and destroys an entry that it has not applied. See plan.RotLog for the bits of f.Arg.
func corruptLog(w *world.World, f plan.Fault) {
	s := w.ServerOf(f)
	r := w.Dice.Roll(cluster.DiskPurpose, 1<<63|f.ID)
	wait := time.Duration(0)
	if f.Arg&1 != 0 {
		w.Isolate(s, f)
		wait = timing.Heartbeat
	}
	afterUnlessHealed(w, wait, f, func() {
		if !s.Up || !w.MayCorrupt(s) {
			return
		}
		w.Kill(s, time.Duration(f.For))
		if lead, until := w.Leader(), w.Now()+timing.ElectionBase; lead != nil && w.Plan.Knobs.KeepEntries <= 16 {
			// Keep the leader busy, so that the peers compact the log entries that the corrupt server will request.
			w.Load(lead, func() bool { return w.Now() < until })
		}
		loseEntryAfter := func(i raft.Index) {
			if last := s.Disk.Last(); last > i {
				disk.LoseEntry(s.Disk, last-raft.Index(r.UpTo(int(last-i))))
			}
		}
		loseEntryAfter(s.Disk.Applied)
		if f.Arg&2 != 0 {
			disk.LoseRow(s.Disk, r)
		}
		if f.Arg&4 != 0 {
			loseEntryAfter(s.Disk.Compact.Index)
		}
	})
}
