package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// withEmoji is a world at level 10. ada and bob are members, cy is an administrator, and gus a guest.
func withEmoji(t failer) *world {
	w := withFiles(t)
	w.at.Level = Level10
	w.internal(Raise{Level: Level10})
	w.signup("gus")
	w.operated(SetRole{Name: "cy", Admin: true}, OK)
	w.operated(SetRole{Name: "gus", Guest: true}, OK)
	return w
}

// emojiUpload stores a picture of 100 bytes that a server has checked, after the changes. Without an
// owner it is an operator's.
func (w *world) emojiUpload(owner, name string, changes ...func(*ReserveFile)) AddEmoji {
	c := w.reservation("ada", name, 100)
	c.Owner = 0
	if owner != "" {
		c.Owner = w.uid(owner)
	}
	c.Type = EmojiUploadType("image/gif")
	for _, change := range changes {
		change(&c)
	}
	w.internal(c)
	id := FileID(w.at.Index)
	w.internal(StoreFiles{Files: FileIDsOf(id), LifeNs: 3600 * second})
	return AddEmoji{Name: name, File: id}
}

// emojiSeenBy has a word for each emoji: its name, who added it, and a star if the viewer may remove it.
func emojiSeenBy(s *State, viewer UID) string {
	list, _ := s.files.EmojiAfter(viewer, "", MaxCustomEmoji)
	var words []string
	for _, e := range list {
		words = append(words, e.Name+"/"+e.By+"*"[:bit(e.MayRemove)])
	}
	return strings.Join(words, " ")
}

// An emoji needs a free name, and the caller's own upload that a server has checked under that name.
func TestAddEmojiRefusals(t *testing.T) {
	w := withEmoji(t)
	party := w.emojiUpload("ada", "party")
	w.refused(dev("bob"), party, NoSuchFile)
	w.refused(dev("ada"), AddEmoji{"other", party.File}, BadFile)
	w.refused(dev("ada"), AddEmoji{"plain", w.upload("ada", "plain", 1)}, BadFile)
	w.refused(dev("ada"), w.emojiUpload("ada", "wide", func(c *ReserveFile) { c.Width = MaxEmojiSide + 1 }), BadFile)
	w.refused(dev("ada"), w.emojiUpload("ada", "heavy", func(c *ReserveFile) { c.Size = MaxEmojiBytes + 1 }), BadFile)
	for _, name := range []string{
		"", "Party", "a b", "a:b", "a,b", "a.b", "a\u202e", "\xff", strings.Repeat("a", MaxEmojiName+1),
	} {
		w.refused(dev("ada"), AddEmoji{name, party.File}, BadEmojiName)
	}
	for _, name := range []string{"party", "+1-ish", "o'clock", "了解", strings.Repeat("a", MaxEmojiName)} {
		w.must(dev("ada"), w.emojiUpload("ada", name))
	}
	w.refused(dev("bob"), w.emojiUpload("bob", "party"), EmojiTaken)
	w.s.sizes.CustomEmoji = 5
	equal(t, "limit", w.refused(dev("bob"), w.emojiUpload("bob", "more"), Quota).Label, "cluster-emoji=5")
}

// Members add emoji unless the setting forbids it. They remove their own, and administrators and
// operators all. Guests only look.
func TestEmojiRights(t *testing.T) {
	w := withEmoji(t)
	add := w.emojiUpload("ada", "a")
	w.must(dev("ada"), add)
	equal(t, "audit", Audit(add, &w.out), "added the emoji :a:")
	w.must(dev("bob"), w.emojiUpload("bob", "b"))
	equal(t, "guest", w.refused(dev("gus"), w.emojiUpload("gus", "g"), NotAllowed).Label, "guest")
	w.must(dev("cy"), Set{"add-emoji", "admins"})
	equal(t, "member", w.refused(dev("ada"), w.emojiUpload("ada", "x"), NotAllowed).Label, "add-emoji=admins")
	w.must(dev("cy"), w.emojiUpload("cy", "c"))
	imported := w.emojiUpload("", "d")
	w.operated(imported, OK)
	w.operated(imported, EmojiTaken)

	s := w.reload()
	equal(t, "for ada", emojiSeenBy(s, w.uid("ada")), "a/ada* b/bob c/cy d/")
	equal(t, "for cy", emojiSeenBy(s, w.uid("cy")), "a/ada* b/bob* c/cy* d/*")
	equal(t, "for gus", emojiSeenBy(s, w.uid("gus")), "a/ b/ c/ d/")
	equal(t, "who may add", fmt.Sprint(s.files.MayAddEmoji(w.uid("ada")), s.files.MayAddEmoji(w.uid("cy"))), "false true")
	equal(t, "gus may read", s.files.MayRead(w.uid("gus"), add.File), true)

	w.refused(dev("bob"), RemoveEmoji{"a"}, NotAllowed)
	w.must(dev("ada"), RemoveEmoji{"a"})
	w.refused(dev("ada"), RemoveEmoji{"a"}, NoSuchEmoji)
	equal(t, "its file is gone", w.reload().files.ByID(add.File), nil)
	w.operated(SetRole{Name: "bob", Guest: true}, OK)
	w.refused(dev("bob"), RemoveEmoji{"b"}, NotAllowed)
	w.must(dev("cy"), RemoveEmoji{"b"})
	w.operated(RemoveEmoji{"c"}, OK)
}

// An emoji counts for nobody's quota, never expires, and stays when its uploader is erased.
func TestEmojiOutlivesItsUploader(t *testing.T) {
	w := withEmoji(t)
	w.operated(Set{"file-quota", "100B"}, OK)
	first := w.emojiUpload("ada", "a")
	w.must(dev("ada"), first)
	w.must(dev("ada"), w.emojiUpload("ada", "b"))
	w.refused(dev("ada"), DropFile{first.File}, NoSuchFile)
	w.refused(dev("ada"), SetPhoto{first.File}, NoSuchFile)
	equal(t, "expires", w.s.files.HasExpiredUploads(w.at.Time+400*dayNs), false)
	w.must(dev("bob"), w.emojiUpload("bob", "c"))
	w.must(dev("bob"), DeleteAccount{})
	w.must(dev("ada"), DeleteAccount{Erase: true})
	s := w.reload()
	equal(t, "emoji", emojiSeenBy(s, w.uid("cy")), "a/* b/* c/bob (deleted)*")
	equal(t, "readable", s.files.MayRead(w.uid("gus"), first.File), true)
	equal(t, "bytes of the cluster", s.files.Totals().All.Bytes, 300)
}

// A reaction can name an emoji while that exists. After its removal people can only join it where it is.
func TestReactWithCustomEmoji(t *testing.T) {
	w := withEmoji(t)
	react := func(seq uint64, emoji string) React { return React{In: Where{Name: General}, Seq: seq, Emoji: emoji} }
	one := w.send("ada", General, "one").Seq
	two := w.send("ada", General, "two").Seq
	w.refused(dev("bob"), react(one, ":party:"), BadEmoji)
	w.must(dev("ada"), w.emojiUpload("ada", "party"))
	for _, other := range []string{"party", ":party", "::party::", ":Party:"} {
		w.refused(dev("bob"), react(one, other), BadEmoji)
	}
	w.must(dev("bob"), react(one, ":party:"))
	w.must(dev("ada"), RemoveEmoji{"party"})
	w.must(dev("cy"), react(one, ":party:"))
	w.refused(dev("cy"), react(two, ":party:"), BadEmoji)
}

// The version tells sets apart, also if their pictures are the same, and a restart keeps it.
func TestEmojiVersion(t *testing.T) {
	w := withEmoji(t)
	samePicture := func(c *ReserveFile) { c.Sum = [32]byte{1} }
	versions := []uint64{w.s.files.EmojiVersion()}
	for _, name := range []string{"a", "b", "c", "d"} {
		w.must(dev("ada"), w.emojiUpload("ada", name, samePicture))
		if slices.Contains(versions, w.s.files.EmojiVersion()) {
			t.Errorf("the version with %s is among %x", name, versions)
		}
		versions = append(versions, w.reload().files.EmojiVersion())
	}
	for i, name := range slices.Backward([]string{"a", "b", "c", "d"}) {
		w.must(dev("ada"), RemoveEmoji{name})
		equal(t, "version", w.s.files.EmojiVersion(), versions[i])
	}
	equal(t, "without emoji", versions[0], 0)
}

// A damaged store keeps an emoji as long as it has that row.
func TestSoundEmojiStands(t *testing.T) {
	w := withEmoji(t)
	w.must(dev("ada"), w.emojiUpload("ada", "a"))
	all := w.store.all()
	for i, gone := range all {
		rows, _ := Salvage(SurvivingRows{Settings: w.s.Settings(), Applied: w.at.Index,
			Rows: slices.Delete(slices.Clone(all), i, i+1)})
		stands(t, rows)
		if files, _ := FilesOf(rows); gone.Table != fileTable && (len(files) != 1 || StoredLevel(rows) != Level10) {
			t.Errorf("without %s: %d files at level %d", storeKey(gone), len(files), StoredLevel(rows))
		}
	}
}
