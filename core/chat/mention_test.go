package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/core/chat/texttest"
	"parley/internal/testing/mentiontest"
)

// The table of examples says who is mentioned, by a message and by an edit.
func TestNoMentionInCodeOrLink(t *testing.T) {
	w := withRooms(t)
	w.signup("writer")
	w.internal(Raise{Level: NewestLevel})
	w.at.Level = NewestLevel
	for _, e := range texttest.All {
		w.send("writer", General, e.Typed)
		seq := w.send("writer", General, "@ada").Seq
		w.must(dev("writer"), Edit{In: general, Seq: seq, Body: e.Typed})
		for _, name := range texttest.People {
			what := fmt.Sprintf("%s in %q", name, e.Typed)
			equal(t, what, Mentions(e.Typed, name), e.Mentions(name))
			equal(t, "count of "+what, w.summary(name, general).Mentions, 2*bit(e.Mentions(name)))
			w.must(dev(name), MarkRead{In: general, Seq: seq})
		}
	}
}

// What clients send reaches those whom the table names. As it was typed, a text reaches nobody else.
func TestMentionsInEveryScript(t *testing.T) {
	w := withRooms(t)
	w.internal(Raise{Level: Level9})
	w.at.Level = Level9
	for _, p := range mentiontest.Team {
		if _, exists := w.s.Lookup(p[0]); !exists {
			w.signup(p[0])
		}
	}
	for _, e := range mentiontest.SendCases {
		seq := w.send("ada", General, cmp.Or(e.Sent, e.Typed)).Seq
		for _, p := range mentiontest.Team {
			what := fmt.Sprintf("%s in %q", p[0], e.Typed)
			isMeant := slices.Contains(strings.Fields(e.Reaches), p[0])
			equal(t, what, w.summary(p[0], general).Mentions, bit(isMeant))
			equal(t, "by mistake, "+what, Mentions(e.Typed, p[0]) && !isMeant, false)
			w.must(dev(p[0]), MarkRead{In: general, Seq: seq})
		}
	}
}

// Below level Teams a name counts in code and links too, as it does for the released servers that apply the same log.
func TestMentionInCodeBelowTeams(t *testing.T) {
	w := withRooms(t)
	for _, body := range strings.Fields(
		"`@bob` ```@bob``` https://a.example/@bob www.a.example/@bob [@bob](https://a.example)",
	) {
		w.send("ada", General, body)
	}
	equal(t, "mentions", w.summary("bob", general).Mentions, 5)
}

// Below level 9 a name ends inside a word, as it does for released servers.
func TestNameEndsInsideWordBelowContinuity(t *testing.T) {
	for level, want := range map[uint8]uint64{Upkeep: 1, Level9: 0} {
		w := withRooms(t)
		w.internal(Raise{Level: level})
		w.at.Level = level
		w.send("ada", General, "@bobé")
		w.send("ada", General, "@channelé")
		equal(t, "mentions", w.summary("bob", general).Mentions, 2*want)
		equal(t, "followers", bit(w.s.NamedIn("@bobé") != ""), want)
	}
}

// The time for each byte is the same for both sizes.
func BenchmarkMentionsInHardTexts(b *testing.B) {
	for _, size := range []int{16 << 10, 64 << 10} {
		for name, text := range texttest.PathologicalTexts(size) {
			b.Run(fmt.Sprint(name, "/", size>>10, "KiB"), func(b *testing.B) {
				b.SetBytes(int64(len(text)))
				for b.Loop() {
					Mentions(text, "bob")
				}
			})
		}
	}
}
