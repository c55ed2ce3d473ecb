package realnet_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// moderated is one server with Go clients: the administrator root, and the members ada and eve.
type moderated struct {
	*realnettest.Cluster
	t              *testing.T
	ctx            context.Context
	root, ada, eve invitee
}

func startModerated(t *testing.T) moderated {
	t.Parallel()
	m := moderated{Cluster: realnettest.Start(t, memory(realnettest.Options{Size: 1, NoSearch: true})),
		t: t, ctx: patient(t)}
	m.root = signUpWith(t, m.Cluster, "root", nil, chat.OK)
	m.ada = signUpWith(t, m.Cluster, "ada", nil, chat.OK)
	m.eve = signUpWith(t, m.Cluster, "eve", nil, chat.OK)
	m.operate(chat.SetRole{Name: "root", Admin: true})
	return m
}

func (m moderated) operate(cmd chat.Command) {
	m.t.Helper()
	if _, err := operator.Operate(m.ctx, m.Dir(0), cmd); err != nil {
		m.t.Fatalf("%T: %v", cmd, err)
	}
}

func (m moderated) refused(p invitee, cmd chat.Command, code chat.Code) {
	m.t.Helper()
	if r, err := p.Do(m.ctx, cmd); err != nil || r.Code != string(code) {
		m.t.Fatalf("%T: %q, %v; want %s", cmd, r.Code, err, code)
	}
}

func (m moderated) watch(p invitee) *client.Feed {
	m.t.Helper()
	f, err := p.Watch(m.ctx, client.WatchFrom{Cursor: true, Level: chat.Teams, Live: true})
	if err != nil {
		m.t.Fatal(err)
	}
	return f
}

// await gives the next push that is wanted.
func (m moderated) await(f *client.Feed, wanted func(replica.Push) bool) replica.Push {
	m.t.Helper()
	for {
		p, err := f.Next(m.ctx)
		if err != nil {
			m.t.Fatal(err)
		}
		if wanted(p) {
			return p
		}
	}
}

// wantActions demands the newest actions, as "by kind". Each has a date.
func (m moderated) wantActions(want ...string) {
	m.t.Helper()
	var got []string
	for q := (replica.ListActions{Limit: 1}); len(got) < len(want); {
		page := m.root.ask(q).Actions
		if len(page.Actions) != 1 || page.Actions[0].Date == 0 {
			m.t.Fatalf("after %q: %+v", got, page)
		}
		got = append(got, page.Actions[0].By+" "+page.Actions[0].Kind)
		q.Before = page.Next
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("the actions are %q, want %q", got, want)
	}
}

// An administrator sees a direct message only through its report, and removes it or dismisses the report.
func TestReportAndRemoveThroughTheClient(t *testing.T) {
	m := startModerated(t)
	withEve := chat.Where{Name: "eve"}
	feed := m.watch(m.ada)
	m.eve.must(chat.Send{To: "ada", Body: "rude"})
	m.eve.must(chat.Send{To: "ada", Body: "harmless"})
	m.refused(m.ada, chat.ReportMessage{In: withEve, Seq: 1, Reason: strings.Repeat("x", 2000)}, chat.TooLarge)
	m.ada.must(chat.ReportMessage{In: withEve, Seq: 1, Reason: "an insult"})
	m.ada.must(chat.ReportMessage{In: withEve, Seq: 2})

	list := m.root.ask(replica.ListReports{}).Reports
	if list.Open != 2 || len(list.Reports) != 2 || m.Status(0).GetErasure().GetReports() != 2 {
		t.Fatalf("the reports are %+v", list)
	}
	first := list.Reports[0]
	showsMessage := first.Message.Body == "rude" && first.Author == "eve" && first.In == "ada,eve"
	if !showsMessage || first.By != "ada" || first.Reason != "an insult" || first.Date == 0 {
		t.Errorf("the first report is %+v", first)
	}
	in := chat.Where{ID: first.Message.Conversation}
	m.root.must(chat.RemoveMessage{In: in, Seq: 1})
	m.root.must(chat.DismissReport{In: in, Seq: 2})
	m.refused(m.root, chat.DismissReport{In: in, Seq: 1}, "E_NO_SUCH_REPORT")

	if p := m.await(feed, func(p replica.Push) bool { return p.Event.Kind == chat.EditEvent }); p.Message.Body != "" ||
		p.Message.RemovedBy != "root" {
		t.Errorf("the feed shows %+v", p.Message)
	}
	if got := m.ada.ask(replica.History{With: "eve"}).Thread.Messages; !got[0].Unsent() || got[0].RemovedBy != "root" ||
		got[1].Body != "harmless" {
		t.Errorf("the history is %+v", got)
	}
	m.wantActions("root dismissreport", "root removemessage", " setrole")
}

// A report about the only administrator keeps its text, is hidden from that administrator, and reaches the operator.
func TestOperatorHandlesAReportAboutTheAdministrator(t *testing.T) {
	m := startModerated(t)
	withAda := chat.Where{Name: "ada"}
	m.root.must(chat.Send{To: "ada", Body: "a typo"})
	m.root.must(chat.Edit{In: withAda, Seq: 1, Body: "a threat"})
	m.ada.must(chat.ReportMessage{In: chat.Where{Name: "root"}, Seq: 1})
	m.root.must(chat.Unsend{In: withAda, Seq: 1})
	if list := m.root.ask(replica.ListReports{}).Reports; list.Open != 0 || len(list.Reports) != 0 {
		t.Errorf("the administrator sees %+v", list)
	}
	m.refused(m.root, chat.DismissReport{In: withAda, Seq: 1}, chat.NoSuchReport)

	reports, err := operator.ReadReports(m.ctx, m.Dir(0))
	if err != nil || len(reports) != 1 || reports[0].ReportedText != "a threat" || !reports[0].Message.Unsent() {
		t.Fatalf("the operator sees %+v, %v", reports, err)
	}
	m.operate(chat.DismissReport{In: chat.Where{ID: reports[0].Message.Conversation}, Seq: 1})
	if reports, err = operator.ReadReports(m.ctx, m.Dir(0)); err != nil || len(reports) != 0 {
		t.Errorf("after the dismissal the operator sees %+v, %v", reports, err)
	}
}

// A preview gives the id of a room. After its deletion devices are told to ask, and a message that waited
// arrives as an ErasedEvent.
func TestDeleteRoomThroughTheClient(t *testing.T) {
	m := startModerated(t)
	m.ada.must(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#ärger"}, Private: true})
	m.ada.must(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: "#ärger"}, User: "eve"})
	m.ada.must(chat.Send{To: "#ärger", Body: "waits for eve"})
	feed := m.watch(m.ada)
	before := m.ada.ask(replica.ListErased{})

	q := replica.PreviewErasure{Kind: replica.PreviewRoom, Name: "#ÄRGER"}
	p := m.root.ask(q).Preview
	if same, err := operator.PreviewErasure(m.ctx, m.Dir(0), q); err != nil || *same != *p ||
		p.Name != "#ärger" || p.Messages == 0 {
		t.Fatalf("an administrator's preview is %+v, and an operator's %+v, %v", p, same, err)
	}
	m.refused(m.root, chat.DeleteRoom{Room: p.Room, Name: "#other"}, chat.NotConfirmed)
	m.root.must(chat.DeleteRoom{Room: p.Room, Name: "#ÄRGER"})

	m.await(feed, func(p replica.Push) bool { return p.Erased })
	if got := m.ada.ask(replica.ListErased{After: before.Pos.Index}).Erased; len(before.Erased.Rooms) > 0 ||
		!slices.Equal(got.Rooms, []chat.ConversationID{p.Room}) {
		t.Errorf("erased were %+v, and are %+v", before.Erased, got)
	}
	last := m.await(m.watch(m.eve), func(push replica.Push) bool {
		return push.Event.Conversation == p.Room && push.Event.From == p.Messages && push.Event.Kind != chat.JoinedEvent
	})
	if last.Event.Kind != chat.ErasedEvent || last.Message != nil {
		t.Errorf("eve gets %+v", last)
	}
	var refusal *operator.RejectedError
	if _, err := operator.PreviewErasure(m.ctx, m.Dir(0), q); !errors.As(err, &refusal) ||
		refusal.Code != chat.NoSuchRoom {
		t.Errorf("a preview of the deleted room: %v", err)
	}
}

// An account is erased by itself or by an administrator. A plain deletion leaves its messages.
func TestEraseAccountsThroughTheClient(t *testing.T) {
	m := startModerated(t)
	m.ada.must(chat.Send{To: chat.General, Body: "of ada"})
	m.eve.must(chat.Send{To: chat.General, Body: "of eve"})
	wantErased := func(want ...bool) {
		t.Helper()
		got := m.root.ask(replica.History{With: chat.General}).Thread.Messages
		if !slices.EqualFunc(got, want, func(msg chat.Message, erased bool) bool {
			return msg.AuthorErased == erased && msg.Unsent() == erased
		}) {
			t.Fatalf("the history is %+v, want erased: %v", got, want)
		}
	}
	for _, o := range []client.Outcome{
		<-m.ada.Submit(chat.DeleteAccount{Erase: true}, "ada-first-password"),
		<-m.eve.Submit(chat.DeleteAccount{}, "eve-first-password"),
	} {
		if o.Err != nil || o.Reply.Code != "" {
			t.Fatalf("%q, %v", o.Reply.Code, o.Err)
		}
	}
	wantErased(true, false)

	p := m.root.ask(replica.PreviewErasure{Kind: replica.PreviewAccount, Name: "eve", Deleted: true}).Preview
	m.root.must(chat.EraseUser{Name: p.Name, UID: p.UID})
	wantErased(true, true)
	if got := m.root.ask(replica.ListErased{}).Erased.Accounts; !p.Deleted || len(got) != 2 ||
		!slices.Contains(got, p.UID) {
		t.Errorf("the preview was %+v, and erased are %v", p, got)
	}
	m.wantActions("root eraseuser")
}

// Members see the retention that operators and administrators have set, and whether they may take back at any age.
func TestRetentionThroughTheClient(t *testing.T) {
	const day = 24 * 3600
	m := startModerated(t)
	feed := m.watch(m.ada)
	m.operate(chat.Set{Name: "take-back", Value: "always"})
	m.operate(chat.SetRetention{Cluster: true, Seconds: 30 * day})
	m.await(feed, func(p replica.Push) bool { return p.Erased })
	if got := m.ada.ask(replica.ListErased{}).Erased; got.RetentionSec != 30*day || !got.UnsendAlways ||
		m.Status(0).GetErasure().GetRetentionSec() != 30*day {
		t.Errorf("ada is told %+v, and the status is %v", got, m.Status(0).GetErasure())
	}
	p := m.root.ask(replica.PreviewErasure{Kind: replica.PreviewRetention, Name: chat.General, Seconds: day}).Preview
	m.refused(m.root, chat.SetRetention{Seconds: day}, "E_BAD_RETENTION")
	m.root.must(chat.SetRetention{Room: p.Room, Seconds: day})
	shown := m.ada.ask(replica.ListConversations{Only: chat.Where{Name: chat.General}}).Listing.Conversations[0]
	if own := m.root.ask(replica.ListAllRooms{}).Rooms.Rooms[0]; shown.RetentionSec != day || own.RetentionSec != day {
		t.Errorf("ada sees %+v, and root %+v", shown, own)
	}
	m.wantActions("root setretention", " setretention", " set")
}
