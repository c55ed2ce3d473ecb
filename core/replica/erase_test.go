package replica_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
)

// withAdmin is inRoom at the newest level. Ada owns the room, and Cat is an administrator who is not in it.
func withAdmin(t *testing.T) (a *alone, ada, bob, cat *person) {
	a, ada, bob = inRoom(t, nil)
	cat = a.signup(3, "cat")
	a.operator(chat.SetRole{Name: "cat", Admin: true})
	return a, ada, bob, cat
}

func (a *alone) operator(cmd chat.Command) {
	a.t.Helper()
	a.want(a.call(replica.Call{Query: replica.Operate{Command: cmd}}), session.Applied, "")
}

// storedRows waits for the sweeps, and gives all rows of the store as text: a line each, which begins
// with the table's name.
func (a *alone) storedRows() string {
	a.t.Helper()
	a.wait(2 * time.Second)
	spool, err := a.store.Export()
	if err != nil {
		a.t.Fatal(err)
	}
	var all strings.Builder
	if err := store.ReadSnapshot(spool.Snapshot(), spool.Load, store.Catalogue(), func(r row.Row) error {
		_, err := fmt.Fprintf(&all, "\n%s %v", r.Table.Name, r.Values)
		return err
	}); err != nil {
		a.t.Fatal(err)
	}
	return all.String()
}

// wantRows checks how often each text occurs in the store.
func (a *alone) wantRows(want map[string]int) {
	a.t.Helper()
	all := a.storedRows()
	for text, n := range want {
		if got := strings.Count(all, text); got != n {
			a.t.Errorf("the rows have %q %d times, want %d", text, got, n)
		}
	}
}

func (a *alone) wholeHistory(p *person, with string) *replica.Thread {
	a.t.Helper()
	r := a.ask(p, replica.History{With: with, Limit: 500})
	a.want(r, session.Applied, "")
	return r.Thread
}

// chatter writes n messages of all kinds into the room: with mentions, edits, replies, reactions and pins.
func (a *alone) chatter(ada, bob *person, text string, n int) {
	for range n / 3 {
		seq := a.apply(ada, toOps(text+" @bob")).Seq
		a.apply(ada, chat.Edit{In: ops, Seq: seq, Body: text + " again"},
			chat.Edit{In: ops, Seq: seq, Body: text + " @bob once more"})
		reply := chat.Send{To: ops.Name, Body: text, ReplyTo: seq, Placement: chat.InThread}
		a.apply(bob, reply, reply, chat.React{In: ops, Seq: seq, Emoji: "🎉"}, chat.Pin{In: ops, Seq: seq})
	}
}

var noMessageRows = map[string]int{
	"\nmessage ": 0, "\nthread ": 0, "\nedit": 0, "\nactivity": 0, "\nreply": 0, "\nfollowed ": 0, "\npin ": 0,
	"\nmention ": 0, "\nreference ": 0,
	"\nremoval ": 0, "\nreport ": 0,
}

// An edit leaves no copy of the text that it replaces, and taking back none of anything.
func TestEditAndUnsendErase(t *testing.T) {
	a, ada, bob, _ := withAdmin(t)
	seq := a.apply(ada, toOps("first @bob")).Seq
	a.apply(ada, chat.Edit{In: ops, Seq: seq, Body: "second @bob"})
	a.wantRows(map[string]int{"first": 0, "second": 1})

	a.apply(ada, chat.Send{To: ops.Name, Body: "reply", ReplyTo: seq, Placement: chat.InThread})
	if root := a.wholeHistory(bob, ops.Name).Messages[0]; root.Body != "second @bob" || !root.Activity.Following {
		t.Errorf("bob sees %+v with %+v, want to follow the thread whose present text names him", root, root.Activity)
	}
	a.apply(bob, chat.React{In: ops, Seq: seq, Emoji: "🎉"}, chat.Pin{In: ops, Seq: seq})
	a.wantRows(map[string]int{"🎉": 1, "\npin ": 1})
	a.apply(ada, chat.Unsend{In: ops, Seq: seq})
	a.want(a.do(bob, chat.React{In: ops, Seq: seq, Emoji: "🎉"}), session.Rejected, "E_UNSENT")
	a.wantRows(map[string]int{"second": 0, "🎉": 0, "\npin ": 0, "\nreply ": 1})
}

// The upgrade erases the first texts of earlier edits, and leaves all that a history shows.
func TestUpgradeErasesReplacedTexts(t *testing.T) {
	a, ada, bob := inRoom(t, nil)
	a.apply(ada, toOps("kept"), toOps("first"), chat.Edit{In: ops, Seq: 3, Body: "second"}, toOps("third"),
		chat.Unsend{In: ops, Seq: 4})
	a.upgradeFrom(chat.Rooms)
	a.wantRows(map[string]int{"first": 0, chat.ReplacedBody: 1})
	a.wantBodies(a.wholeHistory(bob, ops.Name).Messages, "kept|second|")
}

// Owners and administrators remove what they may read. A report shows an administrator one message, wherever it is.
func TestRemoveAndReport(t *testing.T) {
	a, ada, bob, cat := withAdmin(t)
	room := a.apply(bob, toOps("rude"), toOps("ruder"))
	a.want(a.do(bob, chat.RemoveMessage{In: ops, Seq: 2}), session.Rejected, "E_NOT_ALLOWED")
	a.want(a.do(cat, chat.RemoveMessage{In: chat.Where{ID: room.Conversation}, Seq: 2}),
		session.Rejected, "E_NO_SUCH_ROOM")
	a.apply(ada, chat.RemoveMessage{In: ops, Seq: 2})
	if msg := a.wholeHistory(bob, ops.Name).Messages[0]; msg.Body != "" || msg.RemovedBy != "ada" {
		t.Errorf("bob reads %+v", msg)
	}

	direct := chat.Where{
		ID: a.apply(bob, chat.Send{To: "ada", Body: "threat"}, chat.Send{To: "ada", Body: "private"}).Conversation,
	}
	a.want(a.do(ada, chat.RemoveMessage{In: direct, Seq: 1}), session.Rejected, "E_NOT_ALLOWED")
	a.apply(ada, chat.ReportMessage{In: direct, Seq: 1, Reason: "scary"}, chat.ReportMessage{In: ops, Seq: 3})
	a.want(a.ask(bob, replica.ListReports{}), session.Rejected, "E_NOT_ADMIN")
	list := a.ask(cat, replica.ListReports{}).Reports
	report := list.Reports[0]
	showsThreat := report.Message.Body == "threat" && report.In == "ada,bob"
	if list.Open != 2 || !showsThreat || report.By != "ada" || report.Reason != "scary" {
		t.Errorf("the reports are %+v", list)
	}
	if n := len(a.wholeHistory(cat, chat.WarningRoom).Messages); n != 2 {
		t.Errorf("the administrator was told %d times", n)
	}
	a.want(a.do(cat, chat.RemoveMessage{In: direct, Seq: 2}), session.Rejected, "E_NO_SUCH_ROOM")
	a.apply(cat, chat.RemoveMessage{In: direct, Seq: 1},
		chat.DismissReport{In: chat.Where{ID: room.Conversation}, Seq: 3})
	a.wantBodies(a.wholeHistory(ada, "bob").Messages, "|private")
	a.wantRows(map[string]int{"threat": 0, "scary": 0, "rude": 1})

	page := a.ask(cat, replica.ListActions{Limit: 2}).Actions
	actions := append(page.Actions, a.ask(cat, replica.ListActions{Before: page.Next}).Actions.Actions...)
	var got []string
	for _, action := range actions {
		got = append(got, fmt.Sprintf("%d %s: %s", action.Date, action.By, action.Text))
	}
	if want := []string{"1000 cat: dismissed the reports on message 3 of bob in #ops",
		"1000 cat: removed message 1 of bob in ada,bob", "1000 : gave cat the role admin"}; !slices.Equal(got, want) {
		t.Errorf("the record is %q, want %q", got, want)
	}
}

// Only the operator can let authors take old messages back. That never allows an edit, or a second Unsend.
func TestTakeBackAtAnyAge(t *testing.T) {
	a, ada, _, cat := withAdmin(t)
	unsend := chat.Unsend{In: ops, Seq: a.apply(ada, toOps("old")).Seq}
	always := chat.Set{Name: "take-back", Value: "always"}
	skipADay := func() { a.now += 25 * time.Hour; a.wait(2 * time.Second) }
	skipADay()
	a.want(a.do(ada, unsend), session.Rejected, "E_TOO_LATE")
	a.want(a.do(cat, always), session.Rejected, "E_NOT_ALLOWED")
	a.operator(always)
	a.want(a.do(ada, chat.Edit{In: ops, Seq: unsend.Seq, Body: "new"}), session.Rejected, "E_TOO_LATE")
	a.apply(ada, unsend)
	skipADay()
	a.want(a.do(ada, unsend), session.Rejected, "E_UNSENT")
}

// A deleted room is gone at once, and the sweep leaves no row about its messages. What waits in feeds
// says that it is erased.
func TestDeletedRoomLeavesNoRows(t *testing.T) {
	a, ada, bob, cat := withAdmin(t)
	a.chatter(ada, bob, "secret", 300)
	a.apply(ada, chat.ChangeRoom{Op: chat.SetTopic, Room: ops, Topic: "secret"}, chat.RemoveMessage{In: ops, Seq: 3})
	p := a.ask(cat, replica.PreviewErasure{Kind: replica.PreviewRoom, Name: "#OPS"}).Preview
	if r := a.apply(cat, chat.DeleteRoom{Room: p.Room, Name: "#ops"}); p.Messages != 302 || r.Discarded != 302 {
		t.Errorf("the preview has %d messages, the result %d, want 302", p.Messages, r.Discarded)
	}
	a.want(a.ask(ada, replica.History{With: ops.Name}), session.Rejected, "E_NO_SUCH_ROOM")
	// as a catch-up that comes too late
	a.wantBodies(a.ask(ada, replica.History{Conversation: p.Room, WithoutReplies: true}).Thread.Messages, "")
	if hits := a.ask(bob, replica.ListMessages{Kind: replica.Mentions}).Found.Hits; len(hits) > 0 {
		t.Errorf("bob's mentions still have %d messages", len(hits))
	}
	a.wantRows(noMessageRows)
	a.wantRows(map[string]int{"secret": 0})

	a.step(replica.Attach{Conn: 9, Sub: 1, Device: bob.dev, Token: bob.tok, Level: chat.Teams})
	if len(a.pushedMessages()) > 0 || a.pushes[1].Event.Kind != chat.ErasedEvent {
		t.Errorf("bob's feed has %d messages, and its second event is %+v", len(a.pushedMessages()), a.pushes[1].Event)
	}
	if rooms := a.ask(bob, replica.ListErased{}).Erased.Rooms; !slices.Equal(rooms, []chat.ConversationID{p.Room}) {
		t.Errorf("bob is told of the rooms %v", rooms)
	}
	a.apply(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops})
}

// One message can have more references than a step reads or deletes. They all go, in steps of bounded size.
func TestSweepOfAMessageWithManyEdits(t *testing.T) {
	a, ada, _, cat := withAdmin(t)
	sent := a.apply(ada, toOps("x"))
	for i := range 600 {
		a.apply(ada, chat.Edit{In: ops, Seq: sent.Seq, Body: []string{"@channel", "x"}[i%2]})
	}
	a.apply(cat, chat.DeleteRoom{Room: sent.Conversation, Name: ops.Name})
	a.wantRows(noMessageRows)
}

// A new leader's store can still have the references that the last step has deleted. They do not hide
// those behind them.
func TestSweepGoesOnBeforeTheLastStepIsStored(t *testing.T) {
	a, ada, _, cat := withAdmin(t)
	var id chat.ConversationID
	for range 35 { // two pieces
		id = a.apply(ada, toOps("@bob"), toOps("x")).Conversation
	}
	a.held = new([]replica.Fetch)
	a.apply(cat, chat.DeleteRoom{Room: id, Name: ops.Name})
	a.wait(time.Second)
	a.slowRows = true
	a.answerHeld()
	a.site.Crash()
	a.unsaved = nil
	a.open()
	a.slowRows = false
	a.step(a.perform(&replica.Output{Save: a.unsaved})[0])
	a.wantRows(noMessageRows)
}

// A sweep reads fewer messages at a time if they are long, also if only their edits are.
func TestSweepOfLongEditsReadsSmallPieces(t *testing.T) {
	a, ada, _, cat := withAdmin(t)
	var id chat.ConversationID
	for range 100 {
		sent := a.apply(ada, toOps("x"))
		a.apply(ada, chat.Edit{In: ops, Seq: sent.Seq, Body: strings.Repeat("x", 16<<10)})
		id = sent.Conversation
	}
	a.settle()
	a.held = new([]replica.Fetch)
	a.apply(cat, chat.DeleteRoom{Room: id, Name: ops.Name})
	var pieces []int64
	for len(*a.held) > 0 {
		held := *a.held
		for _, r := range held[0].Ranges {
			if r.Table.Name == "edit" {
				pieces = append(pieces, r.To-r.From+1)
			}
		}
		a.held = nil
		answer := a.perform(&replica.Output{Fetches: held})[0]
		a.held = new([]replica.Fetch)
		a.step(answer)
		a.wait(time.Second)
	}
	if len(pieces) < 2 || slices.Max(pieces[1:]) > 16 {
		t.Errorf("pieces of %v messages, want at most 16 after the first", pieces)
	}
}

// Who has reported a message and blocked its author still hears that it is removed.
func TestRemovalPassesABlock(t *testing.T) {
	a, ada, bob, cat := withAdmin(t)
	direct := chat.Where{ID: a.apply(ada, chat.Send{To: "bob", Body: "threat"}).Conversation}
	a.apply(bob, chat.ReportMessage{In: direct, Seq: 1}, chat.Block{Name: "ada"})
	a.step(replica.Attach{Conn: 9, Sub: 1, Device: bob.dev, Token: bob.tok, Level: chat.Teams})
	a.apply(cat, chat.RemoveMessage{In: direct, Seq: 1})
	a.wantBodies(a.pushedMessages(), "threat|")
}

// Retention erases exactly what is too old, as its preview says, and spares a room that keeps everything.
func TestRetentionErasesWhatIsTooOld(t *testing.T) {
	a, ada, bob, cat := withAdmin(t)
	a.chatter(ada, bob, "ancient", 99)
	a.apply(ada, chat.Send{To: "bob", Body: "ancient"})
	general := a.apply(ada, chat.Send{To: chat.General, Body: "spared"}).Conversation
	a.wait(100 * time.Second)
	a.chatter(ada, bob, "young", 60)
	a.apply(ada, chat.Send{To: "bob", Body: "young"})

	a.apply(cat, chat.SetRetention{Room: general, Seconds: chat.KeepForever})
	if p := a.ask(
		cat, replica.PreviewErasure{Kind: replica.PreviewRetention, Seconds: 60},
	).Preview; p.Messages != 101 || p.Conversations != 2 {
		t.Errorf("the preview is %+v, want 101 messages in 2 conversations", p)
	}
	a.apply(cat, chat.SetRetention{Cluster: true, Seconds: 60})
	if room, direct := a.wholeHistory(bob, ops.Name), a.wholeHistory(bob, "ada"); room.First != 101 ||
		len(room.Messages) != 60 || direct.First != 2 {
		t.Errorf("the room has %d messages from %d, the direct conversation begins at %d",
			len(room.Messages), room.First, direct.First)
	}
	if sum := a.ask(
		bob, replica.ListConversations{Only: chat.Where{Name: "ada"}},
	).Listing.Conversations[0]; sum.Unread != 1 || sum.Erased != 1 || sum.RetentionSec != 60 {
		t.Errorf("bob sees %+v", sum)
	}
	a.wantRows(map[string]int{"ancient": 0, "\nmessage ": 62})

	a.store.Close()
	a.open() // the sweep continues after a restart
	a.wait(70 * time.Second)
	a.wantRows(map[string]int{"young": 0, "spared": 1})
	a.apply(cat, chat.SetRetention{Room: general})
	a.wantRows(noMessageRows)
}

// An erased account's messages and reactions are in no answer at once, and soon in no row. Those of others stay.
func TestErasedAccountLeavesNoTexts(t *testing.T) {
	a, ada, bob, _ := withAdmin(t)
	a.chatter(ada, bob, "of ada and bob", 150)
	last := a.apply(bob, toOps("of bob")).Seq
	a.apply(ada, chat.React{In: ops, Seq: last, Emoji: "🙈"}, chat.React{In: ops, Seq: last, Emoji: "👍"},
		chat.Send{To: "bob", Body: "of ada"})
	a.apply(bob, chat.React{In: ops, Seq: last, Emoji: "👍"})

	a.apply(ada, chat.DeleteAccount{Erase: true})
	before := a.wholeHistory(bob, ops.Name).Messages
	if root, msg := before[0], before[150]; !root.AuthorErased || root.Body != "" || root.Activity.Replies != 2 ||
		fmt.Sprint(msg.Activity.Reactions) != "[{👍 1 [bob] true}]" {
		t.Errorf("bob reads %+v with %+v, and %+v", root, root.Activity, msg.Activity)
	}
	a.wantRows(map[string]int{"of ada": 100, "of bob": 1, "🙈": 0, "🎉": 0, "👍": 1, "\npin ": 0, "\nedit ": 0})
	after := a.wholeHistory(bob, ops.Name).Messages
	for i := range before {
		if x, y := before[i], after[i]; x.Body != y.Body || x.Edited != y.Edited ||
			fmt.Sprint(x.Activity) != fmt.Sprint(y.Activity) {
			t.Fatalf("the sweep has changed an answer from %+v to %+v", x, y)
		}
	}
}

// Reads and commands whose rows are swept while they wait for the store begin anew, and do not take that for damage.
func TestSweepOvertakesReaders(t *testing.T) {
	a, ada, bob, cat := withAdmin(t)
	a.chatter(ada, bob, "secret", 99)
	a.wait(100 * time.Second)
	var held []replica.Fetch
	a.held = &held
	calls := []replica.Call{
		{Query: replica.History{With: ops.Name}}, {Query: replica.History{With: ops.Name, WithoutReplies: true}},
		{Query: replica.ListMessages{Kind: replica.Pins, In: ops}}, {Command: chat.React{In: ops, Seq: 2, Emoji: "👍"}},
		{Command: chat.MarkRead{In: ops, Back: true}},
	}
	for i, c := range calls {
		p := device(byte(10 + i))
		a.apply(cat, chat.Set{Name: "login-policy", Value: "multi"})
		a.apply(p, chat.Login{Name: "bob", Token: chat.Token(p.tok)})
		c.Conn = 2
		c.ID = uint64(100 + i)
		c.Device = p.dev
		c.Token = p.tok
		c.DSeq = p.next
		c.Through = p.next - 1
		a.step(replica.Calls{List: []replica.Call{c}})
	}
	a.held = nil
	a.apply(cat, chat.SetRetention{Cluster: true, Seconds: 60})
	a.wantRows(noMessageRows)
	a.replies = nil
	for _, f := range held {
		rows, _ := a.store.Rows(f.Ranges)
		a.step(replica.Fetched{ID: f.ID, Rows: rows})
	}
	if len(held) < 3 || len(a.replies) != len(calls) || strings.Contains(fmt.Sprint(a.replies), "secret") {
		t.Errorf("after %d late fetches the answers are %+v", len(held), a.replies)
	}
}

// The log is compacted past an erasure once a server that was briefly away has had its time. Then the files are purged,
// and again after a restart.
func TestPurgeFollowsCompaction(t *testing.T) {
	a, ada, _, _ := withAdmin(t)
	a.apply(ada, toOps("secret"))
	erased := a.do(ada, chat.Unsend{In: ops, Seq: 2}).Pos.Index
	a.wait(119 * time.Second)
	if s := a.m.Status(); s.Raft.Compact.Index != 0 || len(a.purged) > 0 || s.Erasure.Last != erased ||
		s.Erasure.Waiting < 119*time.Second {
		t.Errorf("too early: compacted to %d, purged %v, status %+v", s.Raft.Compact.Index, a.purged, s.Erasure)
	}
	a.wait(2 * time.Second)
	if s := a.m.Status(); s.Raft.Compact.Index != erased ||
		s.Erasure != (replica.ErasureStatus{Last: erased, Purged: erased}) {
		t.Errorf("compacted to %d, status %+v, want %d", s.Raft.Compact.Index, s.Erasure, erased)
	}
	a.wait(10 * time.Minute)
	a.store.Close()
	a.open()
	if !slices.Equal(a.purged, []raft.Index{erased, erased}) {
		t.Errorf("purged through %v, want %d once in each life", a.purged, erased)
	}
}

// A script that erases a name twice does not meet an earlier bearer of it.
func TestPreviewSparesAnEarlierNamesake(t *testing.T) {
	a, _, bob, cat := withAdmin(t)
	a.apply(bob, chat.DeleteAccount{})
	a.signup(4, "bob")
	q := replica.PreviewErasure{Kind: replica.PreviewAccount, Name: "bob"}
	second := a.ask(cat, q).Preview.UID
	a.apply(cat, chat.EraseUser{Name: "bob", UID: second}, chat.EraseUser{Name: "bob", UID: second})
	a.want(a.ask(cat, q), session.Rejected, "E_NO_SUCH_USER")
	q.Deleted = true
	if first := a.ask(cat, q).Preview; first.UID >= second || !first.Deleted {
		t.Errorf("the earlier bob is %+v, the later one %d", first, second)
	}
}

// The rows of late edits go with their message, also if a whole read of references about later messages
// stands before them.
func TestSweepReadsOnToALateEdit(t *testing.T) {
	a, ada, _, cat := withAdmin(t)
	seq := a.apply(ada, toOps("ancient")).Seq
	a.wait(100 * time.Second)
	const later = 40 // a small piece is read with 16 references
	for range later {
		a.apply(ada, toOps("young @bob"))
	}
	a.apply(ada, chat.Edit{In: ops, Seq: seq, Body: "ancient @bob"},
		chat.Edit{In: ops, Seq: seq, Body: "ancient @bob again"})
	a.wantRows(map[string]int{"\nreference ": later + 2})

	a.apply(cat, chat.SetRetention{Cluster: true, Seconds: 60})
	a.wantRows(map[string]int{"ancient": 0, "\nedit": 0, "\nmessage ": later, "\nreference ": later,
		"\nmention ": later})
}

// The preview of a retention counts the pins among the messages that would go, and no others.
func TestRetentionPreviewCountsPins(t *testing.T) {
	a, ada, _, cat := withAdmin(t)
	pin := func(to string) {
		a.apply(ada, chat.Pin{In: chat.Where{Name: to}, Seq: a.apply(ada, chat.Send{To: to, Body: "keep"}).Seq})
	}
	pin("bob")
	pin(chat.General)
	a.wait(100 * time.Second)
	pin("bob")
	for name, want := range map[string]uint64{"": 2, chat.General: 1} {
		q := replica.PreviewErasure{Kind: replica.PreviewRetention, Name: name, Seconds: 60, Pins: true}
		if got := a.ask(cat, q).Preview.Pins; got != want {
			t.Errorf("%q: %d pins, want %d", name, got, want)
		}
	}
}
