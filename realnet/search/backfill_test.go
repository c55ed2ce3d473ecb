package search

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// withBacklog returns an empty index that needs several steps and parts for its store, and the oldest message.
func withBacklog(t *testing.T) (*fixture, *chat.Message) {
	f := newFixture(t, "ada", "eve")
	f.raise()
	f.maxLag = 20
	f.partBytes = 1
	f.at.Date = dayMs
	oldest := f.say("ada", "ada", "rare")
	for range 6 * rowsPerRead {
		f.say("ada", "ada", "filler")
	}
	return f, oldest
}

func (f *fixture) finishBuild() {
	for b, err := f.indexNextBatch(); b == nil || b.indexedThrough() < b.storeIndex ||
		f.Building() != nil; b, err = f.indexNextBatch() {
		f.must(err)
	}
}

func (f *fixture) isUsableByOlderVersions() bool {
	var history string
	f.must(f.file.QueryRow("SELECT history FROM progress").Scan(&history))
	return strings.HasPrefix(history, indexFormat+" ")
}

// A new index finds recent messages after one step, reports that it is incomplete, and resumes after a restart.
func TestNewestMessagesAreIndexedFirst(t *testing.T) {
	f, oldest := withBacklog(t)
	reply := f.do("ada", chat.Send{To: "ada", Body: "rare", ReplyTo: oldest.Seq, Placement: chat.InThread}, oldest)
	f.finds("ada", "rare", reply)
	f.finds("eve", "rare")
	before := *f.Building()
	f.close()
	live := f.say("ada", "ada", "rare")
	f.finds("ada", "rare", live, reply)
	if now := f.Building(); now.Done <= before.Done || now.Done >= now.Total || now.Left <= 0 {
		t.Errorf("progress went from %+v to %+v", before, now)
	}
	q := f.query("ada")
	q.Words = "rare"
	if !f.Find(t.Context(), q, time.Now()).Building || f.isUsableByOlderVersions() {
		t.Error("an incomplete index passes for complete")
	}
	f.finishBuild()
	if f.Find(t.Context(), q, time.Now()).Building || !f.isUsableByOlderVersions() {
		t.Error("a complete index passes for incomplete")
	}
	f.filter = replica.Filter{With: replica.IsThread, Since: dayMs}
	f.finds("ada", "rare", reply, oldest)
}

// Messages are edited and erased while the index has several gaps. A purge leaves none of their text, and the finished
// index has exactly the remaining messages.
func TestErasureDuringBackfill(t *testing.T) {
	for seed := range uint64(*seeds) {
		h := newHistory(t, seed)
		h.raise()
		h.maxLag = 10
		h.partBytes = 1 + int(seed%2)*15_000
		h.longest = 1
		for range 3 {
			for range 3 * rowsPerRead {
				h.send()
			}
			h.follow()
			if h.Building() == nil {
				t.Fatal("the index has no gap")
			}
			for range 8 {
				h.erase(h.IntN(len(h.live)))
				h.sweep()
			}
			h.close()
			h.follow()
			h.purge()
		}
		h.finishBuild()
		if left := h.left(h.erased); len(left) > 0 {
			t.Errorf("the backfill has added erased texts: %q", left)
		}
		h.answers()
	}
}

// A partial search that is continued after each stop finds the same messages as a complete search.
func TestPartialSearchContinues(t *testing.T) {
	f, _ := withBacklog(t)
	f.finishBuild()
	f.file.partialTimeout = 0
	for _, word := range []string{"rare", "filler"} {
		q := f.query("ada")
		q.Words = word
		q.Limit = math.MaxInt32
		want := f.Find(t.Context(), q, time.Now()).Entries
		var got []uint64
		calls := 0
		for q.Partial = true; q.Before != 0; calls++ {
			page := f.Find(t.Context(), q, time.Now())
			got = append(got, page.Entries...)
			q.Before = page.StoppedAt
		}
		if calls < 3 || len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("%q: %d hits in %d calls, want %d in several", word, len(got), calls, len(want))
		}
	}
}
