package chat

import (
	"fmt"
	"testing"
)

func withNewestLevel(t *testing.T, settings ...string) *world {
	w := withLimits(t, settings...)
	w.internal(Raise{Level: NewestLevel})
	w.at.Level = NewestLevel
	return w
}

// A full store takes no new key, but still changes and removes one. It is one account's, and goes with it.
func TestChoicesAreBounded(t *testing.T) {
	w := withNewestLevel(t)
	ada := w.uid("ada")
	for i := range MaxChoices {
		w.must(dev("ada"), SetChoice{fmt.Sprint("k", i), "1"})
	}
	w.refused(dev("ada"), SetChoice{"more", "1"}, TooManyChoices)
	w.must(dev("bob"), SetChoice{"k0", "bob's"})
	for _, c := range []SetChoice{{"absent", ""}, {"k0", "2"}, {"k1", ""}, {"more", "1"}} {
		w.must(dev("ada"), c)
	}
	equal(t, "the oldest", fmt.Sprint(w.reload().Preferences(ada)[:2]), "[{k0 2} {k2 1}]")
	w.must(dev("ada"), DeleteAccount{})
	equal(t, "after the deletion", len(w.reload().Preferences(ada)), 0)
}
