package chat

import "testing"

// Whoever was here before a namesake is warned of it until they write to it, whatever the namesake writes.
func TestNamesake(t *testing.T) {
	w := administeredAt(t, Rooms)
	w.must(dev("ada"), Set{"max-queue", "1000"})
	warned := func(viewer, name string) bool {
		a, _ := w.s.Lookup(viewer)
		b, _ := w.s.Lookup(name)
		return w.s.NamesakeDeletionDate(a, b) != 0
	}
	w.join("kim", founding)
	equal(t, "the first of a name", warned("ada", "kim"), false)
	w.send("ada", "kim", "hello")
	w.must(dev("kim"), DeleteAccount{})
	w.try(dev("stranger"), Signup{Name: "KIM"}, Evidence{Invite: founding})
	w.join("newcomer", founding)
	equal(t, "a partner", warned("ada", "kim"), true)
	equal(t, "who shared only a room", warned("bob", "kim"), true)
	equal(t, "who came later", warned("newcomer", "kim"), false)
	equal(t, "the namesake, of itself", warned("kim", "kim"), false)
	equal(t, "the namesake, of others", warned("kim", "ada"), false)

	flood := func() {
		for range 2 * maxAuthors {
			w.must(dev("stranger"), Send{To: "ada", Body: "it is me"})
		}
		w.must(dev("ada"), MarkRead{In: Where{Name: "kim"}, Seq: 1 << 40})
		w.s = w.reload()
	}
	flood()
	equal(t, "after the namesake wrote", warned("ada", "kim"), true)
	w.send("ada", "kim", "who are you?")
	equal(t, "after an answer", warned("ada", "kim"), false)
	flood()
	equal(t, "long after it", warned("ada", "kim"), false)
}
