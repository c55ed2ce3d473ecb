package chat

import (
	"cmp"
	"slices"
	"testing"

	"parley/core/row"
	"parley/internal/testing/tier"
)

// damaged gives the rows without some percent of them. Some tables are spared.
func (g *generator) damaged(percent int, spared ...*row.Table) []row.Row {
	g.flush()
	return slices.DeleteFunc(g.store.all(), func(r row.Row) bool {
		return g.draw(100) < percent && !slices.Contains(spared, r.Table)
	})
}

// salvaged gives a world of what Salvage makes of the rows that are left, with the log or without.
func (g *generator) salvaged(left []row.Row) (*generator, []LostData) {
	rows, lost := Salvage(SurvivingRows{Settings: g.s.Settings(), Applied: g.at.Index, Level: g.at.Level, Rows: left,
		LoggedMessages: pick(g, g.said, g.said, nil)})
	w := &world{t: g.t, s: New(Settings{}), at: g.at, store: store{}, every: 64}
	for _, r := range stands(g.t, rows) {
		w.put(row.Effect{Op: row.Insert, Row: r})
	}
	g.want("load", w.s.Load(w.store.hot()), nil)
	g.wantNoForeignText(w.store)
	return &generator{world: w, t: g.t, draw: g.draw, leader: testLeader{w: w, draw: g.draw}}, lost
}

// wantNoForeignText checks that text taken from the log is restored only to the message it belongs to.
func (g *generator) wantNoForeignText(salvaged store) {
	type number struct {
		in  ConversationID
		seq uint64
	}
	original := map[number]Message{}
	for _, r := range g.store.rows(messageTable) {
		msg, _ := MessageOf(r)
		original[number{msg.Conversation, msg.Seq}] = msg
	}
	for _, r := range salvaged.rows(messageTable) {
		msg, _ := MessageOf(r)
		was, ok := original[number{msg.Conversation, msg.Seq}]
		if ok && !slices.Contains([]string{"", lostBody, was.Body, g.said[was.Index].Send.Body}, msg.Body) {
			g.t.Fatalf("message %d of conversation %d was %q, and is now %q", msg.Seq, msg.Conversation, was.Body, msg.Body)
		}
		if ok && msg.ReplyTo != 0 {
			g.want("the message that a salvaged message replies to", msg.ReplyTo, was.ReplyTo)
		}
	}
}

// wantWholeBack demands that Salvage changes nothing in a store without damage, but for some tables. It would give up
// unfinished imports, and it always drops the cluster's retention.
func (g *generator) wantWholeBack(but ...*row.Table) *generator {
	for _, c := range g.s.imports.conversations {
		g.operated(FinishImport{Conversation: c.id, Name: "#old", Archived: true}, OK)
	}
	g.operated(UpdateImport{End: max(g.s.imports.update.startIndex, 1)}, OK) // Salvage ends it
	// Salvage then begins a walk for imported edits, which it cannot tell from others
	if g.s.erasure.LastIndex() == 0 {
		but = append(but, erasureTable)
	}
	whole, lost := g.salvaged(g.damaged(0))
	g.want("the losses are as expected",
		slices.Equal(lost, []LostData{{Kind: LostRetention}}[:bit(g.s.erasure.RetentionSec() != 0)]), true)
	for _, rows := range []store{g.store, whole.store} {
		for key, r := range rows {
			if g.outlivesSweep(r) {
				g.want("values of "+key, len(whole.store[key].Values), 0)
			} else if !slices.Contains(but, r.Table) {
				g.want(key, whole.store[key].Values, g.store[key].Values)
			}
		}
	}
	g.want("the salvaged messages", whole.messages(), g.messages())
	return whole
}

// outlivesSweep says that a row logs an edit from below level Teams, of a message that is swept. Such an edit has no
// reference, so a sweep finds at most a message's last one. The row has no text, and Salvage drops it.
func (g *generator) outlivesSweep(r row.Row) bool {
	return r.Table == editLogTable && uint64(r.Values[0].Int) < g.raised &&
		uint64(r.Values[3].Int) <= g.s.threadOf(ConversationID(r.Values[2].Int)).erasedPart().swept
}

// A whole store comes back from Salvage as it was. Of a damaged one, all threads, lists, alerts and activities can be
// read, and agree with the messages.
func TestSoundConversationsStand(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "sweeps")
	eachSeed(t, 4, func(t *testing.T, seed uint64) {
		g := newGenerator(t, seeded(200+seed), false)
		g.steps(400)
		for _, percent := range []int{0, 2, 10, 50, 90} {
			left := g.damaged(percent)
			salvaged, _ := g.salvaged(left)
			salvaged.wantReadable(left)
		}
		g.wantWholeBack()
	})
}

// The sweeps of a damaged store end, however far they were. Nothing erased comes back while the rows stand that say
// what is erased.
func TestSoundKeepsErasures(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "sweeps")
	eachSeed(t, 4, func(t *testing.T, seed uint64) {
		g := newGenerator(t, seeded(300+seed), true)
		for _, percent := range []int{50, 10, 2} {
			g.steps(150)
			salvaged, _ := g.salvaged(g.damaged(percent))
			salvaged.leader.finish(func() {})

			salvaged, _ = g.salvaged(g.damaged(percent, erasedTable, erasedAccountTable, editTable))
			for _, r := range salvaged.store.rows(messageTable) {
				msg, _ := MessageOf(r)
				g.want(storeKey(r)+" is back", msg.Seq <= g.s.threadOf(msg.Conversation).erasedPart().swept, false)
			}
			salvaged.leader.finish(func() {})
			salvaged.wantOnlyTextsOf(g.messages())

			// Salvage counts replies without those that are swept.
			g.wantWholeBack(retentionTable, replyTable, runTable, threadRunsTable).sweep(map[*row.Table]bool{})
		}
	})
}

// wantReadable reads a salvaged store as a replica does. Reactions and pins must be those of the rows that were left.
func (g *generator) wantReadable(left []row.Row) {
	rows := g.store.sorted()
	messages := map[ConversationID][]Message{}
	there := map[uint64]bool{}
	for _, r := range rows[messageTable] {
		msg, _ := MessageOf(r)
		messages[msg.Conversation] = append(messages[msg.Conversation], msg)
		there[msg.Index] = true
	}
	for _, r := range slices.Concat(rows[pinTable], rows[mentionTable], rows[followedTable], rows[unreadThreadTable]) {
		_, entry := DecodeListRow(r)
		g.want("the message of "+storeKey(r)+" is there", there[entry], true)
	}
	for _, r := range slices.Concat(rows[alertTable], rows[sharedAlertTable]) {
		g.want("the message of "+storeKey(r)+" is there", there[uint64(r.Values[0].Int)], true)
	}
	for id, list := range messages {
		slices.SortFunc(list, func(a, b Message) int { return cmp.Compare(a.Seq, b.Seq) })
		w := PageWindow{From: 1, To: uint64(len(list)), Limit: len(list)}
		replies := map[uint64][]uint64{}
		var shown []uint64
		for _, msg := range list {
			if msg.Placement != InThread {
				shown = append(shown, msg.Seq)
			}
			if msg.Placement != InConversation {
				replies[msg.ReplyTo] = append(replies[msg.ReplyTo], msg.Index)
			}
		}
		g.want("without replies", w.WithoutReplies(rows.read(w.RunRanges(id)...)), shown)
		stored, _, err := ActivitiesOf(rows.read(ActivityRanges(id, 1, w.To)...))
		g.want("error", err, nil)
		for _, a := range stored {
			got, err := RepliesOf(rows.read(ReplyRange(id, a.Seq, 1, w.To)))
			g.want("replies", []any{got, err, a.activity.replies, a.Message},
				[]any{replies[a.Seq], nil, uint64(len(got)), list[a.Seq-1].Index})
			delete(replies, a.Seq)
		}
		g.want("threads without an activity", len(replies), 0)
	}
	for _, r := range left {
		if was, err := activityOf(r); err == nil && messages[was.Conversation] != nil {
			now, err := activityOf(g.store[storeKey(r)])
			g.want(storeKey(r), []any{err, now.activity.reactions, now.activity.pinnedBy},
				[]any{nil, was.activity.reactions, was.activity.pinnedBy})
		}
	}
}
