package tui

import (
	"strings"
	"testing"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/event"
)

func (w *team) marks(word string) {
	w.Helper()
	if !strings.Contains(w.m.View().Content, reverseOn+word+"\x1b[m") {
		w.Fatalf("%q is not marked:\n%s", word, w.screen())
	}
}

// The match is in sight and marked, in the list and in the message, however far into the text it stands.
func TestHitShowsItsMatch(t *testing.T) {
	for _, c := range []struct{ typed, body, marked string }{
		{"zeppelin", strings.Repeat("many words ", 30) + "the *Zeppelin* project", "Zeppelin"},
		{"cafe", strings.Repeat("a line\n", 80) + "Café\n" + strings.Repeat("a line\n", 80), "Café"},
		{"東京", strings.Repeat("今日は", 60) + "東京です", "東京"},
		{"Nora", strings.Repeat("many words ", 30) + "ask @nq", "nq"},
		{"builds", longLink + "/builds/1", "builds"},
	} {
		w := newTeam(t)
		for range 2 { // the chosen row is in reverse as a whole
			w.post(ops, "bob", event.Event{Body: c.body, Mention: true})
		}
		w.start(80, 24).press("^f " + c.typed + " enter")
		w.marks(c.marked)
		w.press("enter")
		w.marks(c.marked)
		w.closesItsLinks(w.m.View().Content)
	}
}

// Keys lead from hit to hit, and back to their list. Typing there begins a new search.
func TestKeysLeadThroughHits(t *testing.T) {
	w := newTeam(t)
	w.post(general, "bob", event.Event{Body: "ship one", Mention: true})
	w.post(ops, "bob", event.Event{Body: "ship two", Mention: true})
	w.start(80, 24).press("^f ship enter enter alt+n")
	w.sees("result 2 of 2", 1)
	w.sees("ship two", 1)
	w.press("alt+n")
	w.sees("the last result", 1)
	w.press("esc ^f")
	w.sees("› ship", 1)
	w.press("enter")
	w.sees("result 2 of 2", 1)
	w.press("alt+p")
	w.sees("ship one", 1)
	w.press("^f new")
	w.sees("› new ", 1)
	w.tell(linemode.ClusterRestored{})
	w.press("esc alt+n")
	w.sees("ship two", 0)
}

// A search without hits says how to find more.
func TestSearchWithoutHitsGivesAdvice(t *testing.T) {
	w := newTeam(t).start(80, 24)
	w.press("^f zeppelin enter")
	w.sees("No results. Try fewer.", 1)
}

// slowSearch finds one message, stops, and finds another when it is continued.
type slowSearch struct{ *team }

func (w slowSearch) search(_ string, before uint64) (found SearchResult, err error) {
	found, err = w.team.search("", 0)
	found.Hits = found.Hits[:1]
	found.Hits[0].Body = "older hit"
	if before == 0 {
		found.Hits[0].Body = "newer hit"
		found.StoppedAt = 7
		found.Building = true
	}
	return found, err
}

// A slow search lists its hits so far, and its last row continues the search.
func TestSlowSearchOffersToContinue(t *testing.T) {
	w := newTeam(t)
	w.post(ops, "bob", event.Event{Body: "hit", Mention: true})
	w.start(80, 24)
	w.m.backend = slowSearch{w}
	w.press("^f zeppelin enter")
	w.sees("still indexing", 1)
	w.sees("Continue searching", 1)
	w.press("down enter")
	w.sees("newer hit", 1)
	w.sees("older hit", 1)
	w.sees("Continue searching", 0)
}
