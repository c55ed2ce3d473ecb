package chat

import (
	"slices"
	"testing"

	"parley/core/row"
)

// withKeyCopies has a bot's message in #fire that has a layout and mentions a user group.
func withKeyCopies(t *testing.T, level uint8) (g *generator, bot UID, sent Result) {
	g = newGenerator(t, seeded(1), true)
	g.internal(Raise{Level: level})
	g.at.Level = level
	bot = g.operated(CreateBot{"digest", botHash}, OK).UID
	g.operated(ChangeUserGroup{Op: CreateUserGroup, Name: "wardens"}, OK)
	g.carry(ChangeRoom{Op: CreateRoom, Room: Where{Name: "#fire"}}, 1, OK)
	sent = g.carry(Send{To: "#fire", Body: "@wardens\nb"}, 2, OK)
	g.flush()
	return g, bot, sent
}

func (w *world) keyCopies() int {
	return len(w.store.rows(layoutKeyTable)) + len(w.store.rows(mentionedKeyTable))
}

func TestNoKeyCopiesBelowSafeguards(t *testing.T) {
	g, _, _ := withKeyCopies(t, Level10)
	equal(t, "keys", g.keyCopies(), 0)
}

func TestKeyCopiesAreErased(t *testing.T) {
	for _, eraseAuthor := range []bool{false, true} {
		g, bot, sent := withKeyCopies(t, Level11)
		equal(t, "keys before", g.keyCopies(), 2)
		if eraseAuthor {
			g.operated(EraseUser{"digest", bot}, OK)
		} else {
			g.operated(DeleteRoom{sent.Conversation, "#fire"}, OK)
		}
		g.sweep(map[*row.Table]bool{})
		equal(t, "keys after", g.keyCopies(), 0)
	}
}

func TestSalvageDropsTheKeyOfALostRow(t *testing.T) {
	copies := []keyCopy{layoutKeys, groupMentionKeys} // for blocks, see TestLostBlocksAreNoticed
	for _, lost := range copies {
		g, _, _ := withKeyCopies(t, Level11)
		rows, _ := Salvage(
			SurvivingRows{Rows: slices.DeleteFunc(g.store.all(), func(r row.Row) bool { return r.Table == lost.original })},
		)
		for _, c := range copies {
			kept := slices.ContainsFunc(rows, func(r row.Row) bool { return r.Table == c.keys })
			equal(t, c.keys.Name+" without "+lost.original.Name, kept, c != lost)
		}
	}
}
