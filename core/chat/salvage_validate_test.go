package chat

import (
	"fmt"
	"slices"
	"testing"

	"parley/core/row"
	"parley/internal/testing/tier"
)

// Salvage finishes without a panic whichever column has an impossible value. If the column is one from which it rebuilds
// conversations and feeds, the result also loads and has no dangling references.
func TestSalvageSurvivesImpossibleValues(t *testing.T) {
	tier.Slow(t)
	mustLoad := map[*row.Table][]string{
		mailboxTable: {"length", "cursor", "floor", "tail"}, feedTable: {"events"}, threadTable: {"block"},
		conversationTable: {"last", "chain", "low_delivered", "high_deferred"}, roomTable: {"last"},
		membershipTable: {"joined", "deferred"}, messageTable: {"seq", "chain"}, erasedTable: {"through", "swept"},
		activityTable: {"seq"}, editTable: {"seq"}, editLogTable: {"seq"}, fileTable: {"seq"},
	}
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		g := newGenerator(t, seeded(400+seed), seed%2 == 1)
		g.steps(200)
		all := g.damaged(0)
		equal(t, "possible rows of an intact store", len(SurvivingRows{Rows: all}.possibleRows()), len(all))
		for _, table := range Tables() {
			rows := g.store.rows(table)
			if len(rows) == 0 {
				continue
			}
			for i, column := range table.Columns {
				for _, value := range impossibleValues(column.Kind) {
					victim := pick(g, rows...)
					left := slices.Clone(all)
					corrupt := &left[slices.IndexFunc(left, func(r row.Row) bool { return same(r, victim) })]
					corrupt.Values = slices.Clone(corrupt.Values)
					corrupt.Values[i] = value
					t.Run(fmt.Sprint(table.Name, ".", column.Name, "=", value), func(t *testing.T) {
						MinAppliedIndex(left)
						salvaged, _ := Salvage(SurvivingRows{Settings: g.s.Settings(), Applied: g.at.Index, Level: g.at.Level, Rows: left})
						if slices.Contains(mustLoad[table], column.Name) {
							stands(t, salvaged)
						}
					})
				}
			}
		}
	})
}

func impossibleValues(kind row.Kind) []row.Value {
	if kind == row.Int {
		return []row.Value{row.I(-16), row.I(1 << 40)}
	}
	return []row.Value{row.S("?")}
}

// A thread reply whose root does not precede it is reported as lost.
func TestSalvageDropsReplyWithoutRoot(t *testing.T) {
	w := atNewest(t)
	w.signup("ada", "bob")
	w.send("ada", "bob", "root")
	w.must(dev("ada"), Send{To: "bob", Body: "reply", ReplyTo: 1, Placement: InThread})
	w.flush()
	left := w.store.all()
	for _, r := range left {
		if msg, _ := MessageOf(r); msg.Body == "reply" {
			r.Column("reply_to").Int = 3
		}
	}
	rows, lost := Salvage(SurvivingRows{Settings: w.s.Settings(), Applied: w.at.Index, Level: w.at.Level, Rows: left})
	stands(t, rows)
	equal(t, "the reply is reported", len(lost) == 1 && lost[0].Kind == LostMessage && lost[0].Seq == 2, true)
}
