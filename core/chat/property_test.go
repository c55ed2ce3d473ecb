package chat

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"

	"parley/core/row"
	"parley/internal/testing/tier"
)

// The properties that need no model. TestRules in package sim compares what commands do with the model.

var seeds = flag.Uint64("seeds", 0, "how many worlds each test with a generator makes; 0: a few")

func eachSeed(t *testing.T, usual uint64, test func(t *testing.T, seed uint64)) {
	for seed := range cmp.Or(*seeds, tier.Size(usual, 20*usual)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, seed) })
	}
}

// messages reads all that are not erased, as an export does. Those of unfinished imports are among them.
func (g *generator) messages() (all []ExportedMessage) {
	rows := g.store.sorted()
	for c := g.s.erasure.threadFrom(0); c != nil; c = g.s.erasure.threadFrom(c.id + 1) {
		if first := g.s.erasure.ErasedThrough(c.id) + 1; first <= c.last {
			list, err := g.s.ReadMessages(c.id, first, c.last, rows.fetch)
			g.want("the error of a read", err, nil)
			all = append(all, list...)
		}
	}
	return all
}

// answers asks for what the state derives from its rows, which no hash covers.
func (g *generator) answers() []any {
	s := g.s
	reports, _ := s.reports.Reports(0, 0, 999)
	all := []any{s.Exportable(), s.imports.ImportSite(), reports, s.notifications.AlertCount(), s.notifications.Subscribers(), s.erasure.Aging(g.at.Time), s.Lapsed(g.at.Time)}
	for i, r := range reports {
		if r.Erased != nil { // compare the message instead of its address
			all = append(all, *r.Erased)
			reports[i].Erased = nil
		}
	}
	for _, a := range s.byKey {
		own, _ := s.ListConversations(a.uid, 0, 999, true)
		rooms, _ := s.rooms.ListRooms(a.uid, "", 999)
		people, _ := s.People(a.uid, "", 999)
		hooks, _ := s.bots.Hooks(a.uid, Where{})
		scheduled, _ := s.schedules.ScheduledOf(a.uid, 0, 999)
		all = append(all, s.sidebars.Sections(a.uid))
		all = append(all, scheduled, s.schedules.Totals(), s.schedules.FirstDue(), s.schedules.Untold())
		all = append(all, own, rooms, people, hooks, s.notifications.Alerts(a.uid), s.erasure.Erasures(a.uid, 0), s.notifications.Badge(a.uid), s.rooms.tallies[a.uid])
	}
	return all
}

// A state that is reloaded, cloned and flushed at any time gives the same outcomes, answers and rows as one that is left alone.
func TestReloadsClonesAndFlushesChangeNothing(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "sweeps")
	eachSeed(t, 4, func(t *testing.T, seed uint64) {
		calm, g := newGenerator(t, seeded(seed), true), newGenerator(t, seeded(seed), true)
		calm.every, g.every = 1<<60, 1+seed%4*3
		for round := range 25 {
			for range 16 {
				calm.step()
				g.step()
				g.want("the outcome", g.out, calm.out)
			}
			if round%2 == 0 {
				g.s = g.reload()
			} else {
				g.s = g.s.Clone()
			}
			g.want("the hash", g.s.Hash(), calm.s.Hash())
			g.want("the answers", fmt.Sprint(g.answers()), fmt.Sprint(calm.answers()))
		}
		calm.flush()
		g.flush()
		g.want("the rows are equal", maps.EqualFunc(g.store, calm.store, sameRow), true)
		g.want("the messages", g.messages(), calm.messages())
	})
}

// Whatever the generator draws, the state stays sound and its rows load.
func FuzzGenerator(f *testing.F) {
	f.Add([]byte("each byte is one random choice, so this text makes a few commands"))
	f.Fuzz(func(t *testing.T, script []byte) {
		g := newGenerator(t, func(n int) (drawn int) {
			if len(script) > 0 {
				drawn, script = int(script[0])%n, script[1:]
			}
			return drawn
		}, true)
		for len(script) > 0 && g.at.Index < 300 {
			g.step()
		}
		g.reload()
	})
}

// textMark finds the word that makes each body of a generator one of its own.
var textMark = regexp.MustCompile(`<\d+>`)

// wantOnlyTextsOf demands that rows have no text but the present ones of these messages, and of what is scheduled.
func (g *generator) wantOnlyTextsOf(messages []ExportedMessage) {
	shown := map[string]bool{"": true}
	for _, msg := range messages {
		shown[textMark.FindString(msg.Body)] = true
	}
	for _, agenda := range g.s.schedules.all {
		for _, it := range agenda.items {
			shown[textMark.FindString(it.Body)] = true
		}
	}
	for key, r := range g.store {
		for i, v := range r.Values {
			if r.Table.Columns[i].Kind == row.Text && !shown[textMark.FindString(v.Str)] {
				g.t.Fatalf("after entry %d, %s has the erased text %q", g.at.Index, key, v.Str)
			}
		}
	}
}

// subjectOf finds the message that a cold row is about, or the last of them. It is nil if that is not among these.
func (g *generator) subjectOf(r row.Row, messages []ExportedMessage) *ExportedMessage {
	n := func(column int) uint64 { return uint64(r.Values[column].Int) }
	var index, seq uint64
	switch r.Table {
	case messageTable:
		index = n(0) >> placeBits
	case editLogTable, mentionTable, sharedMentionTable:
		index = n(1)
	case referenceTable, followedTable, unreadThreadTable:
		index = n(2)
	case replyTable:
		index = n(3)
	case editTable, editedTable, removalTable, activityTable, activityKeyTable, pinTable, messageNoteTable, layoutTable, mentionedTable,
		layoutKeyTable, mentionedKeyTable:
		seq = n(1)
	case runTable:
		seq = n(2)
	case threadTable:
		seq = (n(1) + 1) * threadBlock
	default:
		g.t.Fatalf("subjectOf does not know whether a row of %s goes with a message", r.Table.Name)
	}
	for i := range messages {
		if msg := &messages[i]; msg.Index == index || msg.Seq == seq && uint64(msg.Conversation) == n(0) {
			return msg
		}
	}
	return nil
}

// isUntracedEdit says that a row logs an edit below level Teams which a later one has replaced, or which has gone with its author's
// texts. Nothing leads a sweep to such a row, and it has only numbers.
func (g *generator) isUntracedEdit(r row.Row) bool {
	entry := uint64(r.Values[0].Int)
	last := g.edited[uint64(r.Values[1].Int)]
	return r.Table == editLogTable && entry < g.raised && (entry < last.entry || g.s.erasure.erasedAt(last.author) != 0)
}

// sweep lets all sweeps end. They must tell nobody, change nothing that is read, and delete exactly the rows about what is erased.
func (g *generator) sweep(deleted map[*row.Table]bool) {
	messages, before := g.messages(), maps.Clone(g.store)
	g.leader.finish(func() { g.want("events of a sweep", len(g.out.Events), 0) })
	g.flush()
	g.want("the messages after a sweep", g.messages(), messages)
	g.wantOnlyTextsOf(messages)
	for key, r := range before {
		if r.Table.Hot || r.Table == feedTable || r.Table == actionTable {
			continue
		}
		now, stays := g.store[key]
		msg := g.subjectOf(r, messages)
		if msg == nil && g.isUntracedEdit(r) {
			continue
		}
		goesWithText := slices.Contains([]*row.Table{pinTable, layoutTable, mentionedTable, layoutKeyTable, mentionedKeyTable}, r.Table)
		isOfEdit := r.Table == editTable || r.Table == editedTable
		blanked := msg != nil && msg.AuthorErased && (goesWithText || isOfEdit)
		if !blanked || goesWithText {
			g.want(key+" stays", stays, msg != nil && !blanked)
		}
		if deleted[r.Table] = deleted[r.Table] || !stays; now.Table == activityTable {
			a, err := activityOf(now)
			g.want(key, []any{err, importedReactions(a.activity.reactions), a.activity.pinnedBy}, []any{nil, msg.Reactions, msg.PinnedBy})
		}
	}
}

// When the sweeps have ended, no row has an erased text or reaction, or is about a message that is gone. Rows of every kind are swept.
func TestNoRowKeepsWhatIsErased(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "sweeps")
	deleted := map[*row.Table]bool{}
	eachSeed(t, 10, func(t *testing.T, seed uint64) {
		g := newGenerator(t, seeded(100+seed), true)
		for range 4 {
			g.steps(120)
			g.sweep(deleted)
		}
		g.operated(SetRetention{Cluster: true, Seconds: 50}, OK)
		g.internal(g.leader.expiries())
		g.sweep(deleted)
	})
	deleted[layoutTable] = true    // few posts succeed here: TestLayoutIsErased
	deleted[layoutKeyTable] = true // TestKeyCopiesAreErased covers both
	deleted[mentionedKeyTable] = true
	deleted[blocksTable] = true // TestBlocksAreErased covers both
	deleted[blocksKeyTable] = true
	for _, table := range append(slices.Clone(sweptTables), threadTable) {
		equal(t, "a row of "+table.Name+" was swept", deleted[table], table != sharedMentionTable) // that needs many people: TestSharedMentionIsSwept
	}
}
