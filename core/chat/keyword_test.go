package chat

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/row"
)

func keywordsAre(list string) SetNotify {
	return SetNotify{Parts: NotifyKeywords, Settings: NotifySettings{Keywords: list}}
}

// A keyword matches whole words in any case, but not inside a URL.
func TestKeywordMatching(t *testing.T) {
	for _, c := range []struct{ keywords, matches, misses string }{
		{"deploy", "Deploy|we DEPLOY!|_deploy_|`deploy`|[deploy](https://a.example)", "redeploy|deploys|https://a.example/deploy"},
		{"on call,on", "on|who is On Call?|on caller", "one call|upon"},
		{"release train", "release release train", "release|release trains|train"},
		{"c++,v2.1", "C++|is it v2.1?", "c+|abc++|v2.10"},
		{"über,Сбой,ΛΑΘΟΣ", "ÜBER|(сбой)|λαθος", "überall|uber|сбойка"},
		{"障害,🔥", "大障害です|a🔥b", "障 害"},
	} {
		w := withNewestLevel(t)
		w.must(dev("bob"), keywordsAre(c.keywords))
		w.s = w.reload()
		for text := range strings.SplitSeq(c.matches, "|") {
			w.send("ada", General, text)
			equal(t, text, w.told(), "bob")
		}
		for text := range strings.SplitSeq(c.misses, "|") {
			w.send("ada", General, text)
			equal(t, text, w.told(), "untold")
		}
	}
}

// A keyword mentions only a member of the room who is not the author and has not blocked the author.
func TestKeywordNeedsAReader(t *testing.T) {
	w := withNewestLevel(t)
	w.inRoom("ada", "#ops", CreateRoom)
	for _, name := range []string{"ada", "bob", "eve"} {
		w.must(dev(name), keywordsAre("deploy"))
	}
	w.must(dev("eve"), Block{"ada"})
	for to, want := range map[string]string{General: "bob", "#ops": "untold", "bob": "untold"} {
		w.send("ada", to, "deploy")
		equal(t, to, w.told(), want)
	}
}

// A keyword counts as a mention for push and the badge until an edit removes it. Nobody else learns of the match.
func TestKeywordNotifies(t *testing.T) {
	w := withWebPush(t)
	w.internal(Raise{Level: NewestLevel})
	w.at.Level = NewestLevel
	w.must(dev("bob"), keywordsAre("deploy"))
	before := w.s.notifications.Badge(w.uid("bob"))
	seq := w.send("ada", General, "deploy at noon").Seq
	forAuthor, _ := w.out.Mentions.For(w.uid("ada"), w.out.Message)
	equal(t, "for the author", forAuthor, MentionUntold)
	equal(t, "alerts", w.alerts(), fmt.Sprint([]uint64{seq}))
	equal(t, "badge", w.s.notifications.Badge(w.uid("bob")), before+1)

	w.must(dev("ada"), Edit{In: Where{Name: General}, Seq: seq, Body: "lunch at noon"})
	equal(t, "after the edit", w.told(), "untold")
	equal(t, "badge after the edit", w.s.notifications.Badge(w.uid("bob")), before)
}

// A bot may change its notification settings, except for keywords.
func TestBotCannotSetKeywords(t *testing.T) {
	w := withLeaver(t, Level13)
	w.must(dev("digest"), SetNotify{Parts: NotifyText})
	w.refused(dev("digest"), keywordsAre("deploy"), NotAllowed)
}

// An invalid list changes nothing. Removing the keywords empties the index, but earlier mentions can still be read.
func TestSetKeywords(t *testing.T) {
	w := withNewestLevel(t)
	most := strings.Repeat("on call,", MaxKeywords-1) + strings.Repeat("é", MaxKeywordLength)
	w.must(dev("bob"), keywordsAre(most))
	for _, list := range []string{most + ",a", most + "é", "a,,b", "a, b", "a ", "a\nb", "\xff"} {
		equal(t, list, w.refused(dev("bob"), keywordsAre(list), BadNotifySetting).Label, KeywordsLabel)
	}
	w.must(dev("bob"), SetNotify{Parts: NotifyText})
	equal(t, "kept", w.reload().notifications.Settings(w.uid("bob")).Keywords, most)

	w.send("ada", General, "on call")
	msg := *w.out.Message
	w.must(dev("bob"), keywordsAre(""))
	equal(t, "the index is empty", w.s.keywords.index.IsEmpty(), true)
	equal(t, "read for bob", w.reload().keywords.MayMentionReader(w.uid("bob"), &msg), true)
	equal(t, "read for eve", w.s.keywords.MayMentionReader(w.uid("eve"), &msg), false)
}

// Keywords survive the recovery of a corrupt store, and leave the index with their account.
func TestKeywordsFollowTheirAccount(t *testing.T) {
	w := withNewestLevel(t)
	w.must(dev("bob"), keywordsAre("deploy"))
	salvaged, _ := w.salvage(keywordTable, func(row.Row) bool { return false })
	equal(t, "salvaged", len(salvaged.keywords.index.Matches("deploy")), 1)
	w.must(dev("bob"), DeleteAccount{})
	equal(t, "the index is empty", w.s.keywords.index.IsEmpty(), true)
}

// Stored keywords follow the rules of the level in effect. Raising it keeps them, and the mentions that they have caused.
func TestKeywordsAcrossTheRaise(t *testing.T) {
	w := administeredAt(t, Level13)
	w.must(dev("bob"), keywordsAre("billing,o'neil,障害、停止"))
	for _, level := range []uint8{Level13, Level14} {
		w.internal(Raise{Level: level})
		w.at.Level = level
		for range 2 {
			for text, at := range map[string]uint8{"O’Neil": Level14, "停止": Level14, "www.a.example/billing": Level13} {
				w.send("ada", General, text)
				equal(t, fmt.Sprint(text, " at ", level), w.told() == "bob", at == level)
			}
			w.s = w.reload()
		}
	}
	equal(t, "stored", w.s.keywords.forAccount(w.uid("bob")), "billing,o'neil,障害、停止")
}

// A keyword that more accounts have than the room has members mentions only the members who have it.
func TestPopularKeywordInASmallRoom(t *testing.T) {
	w := withNewestLevel(t)
	w.inRoom("ada", "#ops", CreateRoom)
	w.inRoom("bob", "#ops", JoinRoom)
	for _, name := range []string{"eve", "bob", "ada"} {
		w.must(dev(name), keywordsAre("deploy,Deploy"))
	}
	w.send("ada", "#ops", "deploy")
	equal(t, "mentioned", w.told(), "bob")
}

// BenchmarkKeywords sends a message of 40 words to a room of 1,000 members, who have no keywords or 20 each.
func BenchmarkKeywords(b *testing.B) {
	text := strings.Repeat("The build is green again, so we ship it today. ", 4)
	for _, c := range []struct {
		name, word string
		keywords   int
	}{{"none", "", 0}, {"no-match", "", MaxKeywords}, {"one-match", "w7x3", MaxKeywords},
		{"all-match", "everybody", MaxKeywords}, {"at-channel", "@channel", 0}} {
		b.Run(c.name, func(b *testing.B) {
			s, ids, at := town(MaxMembers, MaxMembers)
			var out Outcome
			do := func(who int, cmd Command) {
				at.Index++
				out.Reset()
				s.Apply(at, ids[who], cmd, Evidence{}, &out)
				if out.Result.Code != OK {
					b.Fatal(out.Result.Code)
				}
			}
			at.Index++
			at.Level = NewestLevel
			s.ApplyInternal(at, Raise{Level: NewestLevel}, &out)
			s.settings.SendPerSec = 0 // no daily limit
			for i := range ids {
				list := "everybody"
				for n := 1; n < c.keywords; n++ {
					list += fmt.Sprintf(",w%dx%d", i, n)
				}
				if c.keywords > 0 {
					do(i, keywordsAre(list))
				}
			}
			var effects []row.Effect
			b.ReportAllocs()
			for b.Loop() {
				do(0, Send{To: General, Body: text + c.word})
				effects = s.Flush(effects[:0])
				for _, a := range s.accounts { // every member keeps up, and so gets an event for each message
					a.cursor = a.length
				}
			}
		})
	}
}

// BenchmarkKeywordsInSmallRoom sends a message of 40 words to a room of two, in clusters whose accounts have 20 keywords
// each. One of them is the same for all accounts.
func BenchmarkKeywordsInSmallRoom(b *testing.B) {
	text := strings.Repeat("The build is green again, so we ship it today. ", 4)
	for _, accounts := range []int{20, 2000, 8000} {
		s, ids, at := town(accounts, 0)
		var out Outcome
		do := func(who int, cmd Command) {
			at.Index++
			out.Reset()
			s.Apply(at, ids[who], cmd, Evidence{}, &out)
		}
		at.Index++
		at.Level = NewestLevel
		s.ApplyInternal(at, Raise{Level: NewestLevel}, &out)
		s.settings.SendPerSec = 0 // no daily limit
		do(0, ChangeRoom{Op: CreateRoom, Room: Where{Name: "#pair"}})
		do(1, ChangeRoom{Op: JoinRoom, Room: Where{Name: "#pair"}})
		members := s.rooms.find(Where{Name: "#pair"}).members
		for i, a := range s.accounts {
			list := "everybody"
			for n := 1; n < MaxKeywords; n++ {
				list += fmt.Sprintf(",w%dx%d", i, n)
			}
			s.keywords.set(a.uid, list)
		}
		effects := s.Flush(nil)
		for _, word := range []string{"nobody", "everybody"} {
			b.Run(fmt.Sprint(word, "-of-", accounts), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					do(0, Send{To: "#pair", Body: text + word})
					if out.Result.Code != OK || len(members) != 2 || (out.Mentions != nil) != (word == "everybody") {
						b.Fatal(out.Result.Code, len(members), out.Mentions)
					}
					effects = s.Flush(effects[:0])
					for _, m := range members {
						m.account.cursor = m.account.length
					}
				}
			})
		}
	}
}
