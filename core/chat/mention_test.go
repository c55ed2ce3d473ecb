package chat

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat/texttest"
)

// From level Teams on the table of examples says who is mentioned, by a message and by an edit.
func TestNoMentionInCodeOrLink(t *testing.T) {
	w := withRooms(t)
	w.signup("writer")
	w.internal(Raise{Level: Teams})
	w.at.Level = Teams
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

// Below level Teams a name counts in code and links too, as it does for the released servers that apply the same log.
func TestMentionInCodeBelowTeams(t *testing.T) {
	w := withRooms(t)
	for _, body := range strings.Fields("`@bob` ```@bob``` https://a.example/@bob www.a.example/@bob [@bob](https://a.example)") {
		w.send("ada", General, body)
	}
	equal(t, "mentions", w.summary("bob", general).Mentions, 5)
}

// The time for each byte is the same for both sizes.
func BenchmarkMentionsInHardTexts(b *testing.B) {
	for _, size := range []int{16 << 10, 64 << 10} {
		for name, text := range texttest.Hard(size) {
			b.Run(fmt.Sprint(name, "/", size>>10, "KiB"), func(b *testing.B) {
				b.SetBytes(int64(len(text)))
				for b.Loop() {
					Mentions(text, "bob")
				}
			})
		}
	}
}
