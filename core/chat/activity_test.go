package chat

import (
	"fmt"
	"strings"
	"testing"
)

func inThread(to string, root uint64) Send {
	return Send{To: to, Body: "reply", ReplyTo: root, Placement: InThread}
}

// A reaction is one emoji, and nothing else. realnet/emoji tries all that have a name.
func TestReactionIsOneEmoji(t *testing.T) {
	for _, emoji := range []string{
		"👍", "👍🏿", "❤", "❤\ufe0f", "1\ufe0f\u20e3", "#\u20e3", "🇩🇪", "👩🏽\u200d❤\ufe0f\u200d💋\u200d👨🏿", "\U0001faff",
	} {
		equal(t, fmt.Sprintf("%+q is valid", emoji), validEmoji(emoji), true)
	}
	for _, text := range []string{"", "a", "1", ":tada:", "👍👍", "👍 ", "👍a", "🇩🇪🇩🇪", "\ufe0f", "\u200d", "👍\u200d",
		"\u200d👍", "👍\u202e", "👍\xff",
		"<b>", "開", "👍" + strings.Repeat("\u200d👍", 9)} {
		equal(t, fmt.Sprintf("%+q is valid", text), validEmoji(text), false)
	}
}

// A message takes 5,000 reactions in all. Each emoji counts everybody, and names the first twenty.
func TestReactionsAreBounded(t *testing.T) {
	w := withLimits(t)
	w.send("ada", General, "hi")
	full := activity{reactions: []reaction{{emoji: "👍"}}}
	for i := range MaxTotalReactions - 1 {
		full.reactions[0].reactors = append(full.reactions[0].reactors, UID(1000+i))
	}
	react := React{In: general, Seq: 1, Emoji: "👍"}
	ev := w.evidence(dev("ada"), react)
	ev.Activity = string(full.appendTo(nil))
	w.try(dev("ada"), react, ev)
	shown := w.s.Activity(w.uid("ada"), w.out.Activity).Reactions[0]
	equal(t, "count, names, mine", fmt.Sprint(shown.Count, len(shown.Names), shown.Mine), "5000 20 true")
	equal(t, "limit", w.refused(dev("bob"), react, TooManyReactions).Label, "reactions-in-all=5000")
	w.must(dev("ada"), react)
}

// At its daily limit an account adds no reaction and renames no room. It can still take a reaction away,
// pin and follow.
func TestReactionsCountAgainstTheDailyLimit(t *testing.T) {
	w := withLimits(t, "daily-bytes", "200", "max-reactions", "1")
	w.send("ada", General, "hi")
	w.inRoom("bob", "#ops", CreateRoom)
	w.must(dev("bob"), React{In: general, Seq: 1, Emoji: "👍"})
	equal(t, "limit", w.refused(dev("eve"), React{In: general, Seq: 1, Emoji: "🎉"}, TooManyReactions).Label,
		"max-reactions=1")
	w.refused(dev("bob"), React{In: general, Seq: 1, Emoji: "🎉"}, DailyLimit)
	w.refused(dev("bob"), ConfigureRoom{RenameRoom, Where{Name: "#ops"}, "#infra"}, DailyLimit)
	for _, cmd := range []Command{React{general, 1, "👍", true}, Pin{In: general, Seq: 1}, Follow{In: general, Seq: 1}} {
		w.must(dev("bob"), cmd)
	}
}

// A long thread counts all its replies, names its last five repliers, and has at most 32 unread.
func TestLongThread(t *testing.T) {
	w := withLimits(t)
	others := strings.Fields("b c d e f g")
	w.signup(others...)
	w.every = 1000
	w.send("ada", General, "root")
	for i := range 42 {
		w.must(dev(others[i%6]), inThread(General, 1))
	}
	a := w.s.Activity(w.uid("ada"), w.out.Activity)
	equal(t, "thread", fmt.Sprint(a.Replies, a.LastReply, a.Repliers, a.Read, a.Unread), "42 43 [g f e d c] 1 32")
	equal(t, "the root of a reply", w.refused(dev("ada"), inThread(General, 9), IsReply).Seq, 1)
	equal(t, "mark", w.must(dev("ada"), MarkThread{general, 1, 99, false}).Seq, 43)
	equal(t, "mark of somebody who does not follow", w.must(dev("bob"), MarkThread{general, 1, 9, false}).Seq, 0)
}

// Marking a reply as unread moves the mark only back, and no further than the root. It makes the caller follow.
func TestMarkThreadUnread(t *testing.T) {
	w := withLimits(t)
	w.send("ada", General, "root")
	for range 4 {
		w.must(dev("eve"), inThread(General, 1))
	}
	w.at.Level = Level9
	w.internal(Raise{Level: Level9})
	for _, step := range []struct{ seq, mark uint64 }{{99, 5}, {3, 3}, {4, 3}, {0, 1}} {
		equal(t, "mark", w.must(dev("bob"), MarkThread{In: general, Root: 1, Seq: step.seq, Back: true}).Seq, step.mark)
	}
	a := w.s.Activity(w.uid("bob"), w.out.Activity)
	equal(t, "following and unread", fmt.Sprint(a.Following, a.Unread), "true 4")
}

// However many replies stand between them, the unread messages of the conversation itself are counted
// exactly up to 200.
func TestUnreadWithoutRepliesIsExactUpTo200(t *testing.T) {
	w := withLimits(t)
	w.every = 1000
	for n := range uint64(keptRuns + 20) {
		w.send("ada", General, "root")
		root := *w.out.Message
		w.try(dev("eve"), inThread(General, root.Seq), Evidence{Message: &root})
		sum := w.summary("bob", general)
		equal(t, "unread", sum.Unread, 2*(n+1))
		equal(t, "unread without replies", min(sum.Unread-sum.UnreadReplies, 201), min(n+1, 201))
	}
	w.s = w.reload()
	sum := w.summary("bob", general)
	w.must(dev("bob"), MarkRead{In: general, Seq: sum.Last - 400})
	equal(t, "unread replies", w.summary("bob", general).UnreadReplies, 200)
}

// An entry of level Rooms knows no @channel and no groups, and neither a name nor a quoted reply enters a list.
func TestOlderEntriesMentionOnlyNames(t *testing.T) {
	w := withRooms(t)
	w.send("bob", General, "hi")
	w.must(dev("ada"), Send{To: General, Body: "@channel @here @eve", ReplyTo: 1})
	equal(t, "mentions", fmt.Sprint(w.summary("bob", general).Mentions, w.summary("eve", general).Mentions,
		len(w.store.rows(mentionTable))), "0 1 0")
	w.refused(dev("ada"), Send{To: "bob,eve", Body: "hi"}, NoSuchUser)
}

// Nobody is both an administrator and a guest. An invite for guests is still one after a restart.
func TestGuestRoles(t *testing.T) {
	w := withLimits(t)
	invite := CreateInvite{Hash: InviteHash{1}, Uses: 2, LifeNs: 60 * second, Admin: true, Guest: true}
	equal(t, "both roles", w.operate(SetRole{Name: "ada", Admin: true, Guest: true}).Code, NotAllowed)
	equal(t, "an invite for both", w.operate(invite).Code, BadInvite)
	invite.Admin = false
	w.operate(invite)
	w.s = w.reload()
	equal(t, "the invite is for guests", w.s.invites.ListOpen(w.at.Time)[0].Guests, true)
	w.try(dev("gil"), Signup{Name: "gil"}, Evidence{Invite: invite.Hash})
	equal(t, "guest", w.s.Whoami(dev("gil")).Guest && w.s.admin.Accounts("gil", 1)[0].Guest, true)
	w.operate(SetRole{Name: "gil", Admin: true})
	equal(t, "guest after a promotion", w.s.Whoami(dev("gil")).Guest, false)
}

// A command whose message the leader has not found is to be given again. No quick world has such a leader.
func TestCommandWithoutItsMessageIsRetried(t *testing.T) {
	w := withFiles(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.send("bob", General, "hi")
	for _, cmd := range []Command{
		React{general, 1, "👍", false}, Pin{general, 1, false}, Follow{general, 1, false},
		MarkThread{general, 1, 1, false},
		inThread(General, 1),
		Edit{In: general, Seq: 1, Body: "ho"}, RemoveMessage{general, 1}, ReportMessage{general, 1, ""},
	} {
		equal(t, cmd.info().Name, w.try(dev("ada"), cmd, Evidence{}).Code, Retry)
	}
}

// From level 14, a deleted or removed reply is not counted, not unread and not among the repliers. A reply that was
// deleted earlier keeps counting.
func TestDeletedRepliesDoNotCount(t *testing.T) {
	w := administeredAt(t, Level13)
	w.join("cy", founding)
	root := w.send("ada", General, "root").Seq
	var replies []uint64
	for _, name := range []string{"bob", "bob", "cy"} {
		replies = append(replies, w.must(dev(name), inThread(General, root)).Seq)
	}
	stored := w.out.Activity
	check := func(what, want string, changed uint64) {
		t.Helper()
		a := w.reload().Activity(w.uid("ada"), stored)
		equal(t, what, fmt.Sprint(a.Replies, a.Unread, a.Repliers), want)
		equal(t, what+": changed", a.Changed, changed)
		equal(t, what+": last reply", a.LastReply, replies[2])
	}
	written := w.at.Index
	w.must(dev("bob"), Unsend{general, replies[0]})
	check("at level 13", "3 3 [cy bob]", written)
	w.internal(Raise{Level: Level14})
	w.at.Level = Level14
	check("after the raise", "3 3 [cy bob]", written)

	w.must(dev("ada"), RemoveMessage{general, replies[2]})
	check("removed", "2 2 [bob]", w.at.Index)
	w.must(dev("bob"), Unsend{general, replies[1]})
	deleted := w.at.Index
	w.refused(dev("bob"), Unsend{general, replies[1]}, Unsent)
	check("deleted", "1 1 [bob]", deleted)

	w.expireThrough(stored.Conversation, root)
	equal(t, "rows after the root has expired", len(w.store.rows(deletedRepliesTable)), 0)
}
