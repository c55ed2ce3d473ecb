package tui

import (
	"context"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/profile"
	"parley/internal/testing/attentiontest"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// The full screen reads and counts as the table says that line mode and the page follow too.
func TestAttentionCases(t *testing.T) {
	tier.Slow(t)
	settings := realnettest.Settings()
	settings.MultiLogin = true
	c := realnettest.Start(t, realnettest.Options{Size: 1, Settings: &settings, NoSearch: true}).Upgraded()
	startClient := func(t *testing.T, w *attentiontest.World) attentiontest.Client {
		a := &app.App{Stdout: io.Discard, Getenv: func(string) string { return "" }}
		device := &profile.Device{UID: w.Ada.UID, Account: w.Ada.Name}
		s := &cluster.Session{App: a, Profile: &profile.Profile{Device: device}, Link: deviceLink{Device: w.Ada}}
		b := withoutDisk{clusterBackend{Screen: &linemode.Screen{Session: s}, ctx: t.Context()}}
		screen := &team{TB: t, m: newModel(b, w.Ada.Name, "", noon)}
		return watcher{screen.start(60, 24), w, b}
	}
	attentiontest.Run(t, c.Addresses(), realnettest.NewPerson, startClient)
}

// deviceLink has only the methods of the device.
type deviceLink struct {
	*attentiontest.Device
	noLink
}

// Status reports that the newest feature level is in force.
func (deviceLink) Status(context.Context) []client.ServerStatus {
	return []client.ServerStatus{{Level: chat.NewestLevel}}
}

type noLink struct{ app.Link }

type withoutDisk struct{ clusterBackend }

func (withoutDisk) save([]profile.SavedPlace) error { return nil }

// watcher is the full screen on a real server, for a case. It has room for one pane, so a thread covers its
// conversation.
type watcher struct {
	*team
	world   *attentiontest.World
	backend backend
}

func (w watcher) in() *conversation { return w.m.list.byID(w.world.Conversation) }

func (w watcher) message(seq uint64) event.Event {
	e, err := w.backend.message(event.MessageID{Conversation: w.world.Conversation, Seq: seq})
	if err != nil {
		w.Fatal(err)
	}
	return e
}

func (w watcher) Hear(seq uint64, changed bool) {
	id := w.world.Conversation
	news := linemode.FeedUpdate{Live: []replica.Push{{Read: &chat.Summary{ID: id}}}}
	if seq != 0 {
		news.Events = []event.Event{w.message(seq)}
	} else {
		news.Live = append(news.Live, replica.Push{NotifyChanged: true})
	}
	if changed {
		news.Events[0].Kind = event.KindEdit
	}
	if a := w.message(w.world.Root).Activity; a != nil && seq == 0 {
		news.Live = append(news.Live,
			replica.Push{Activity: &replica.ActivityChange{Conversation: id, Seq: w.world.Root, Activity: *a}})
	}
	w.tell(news)
}

func (w watcher) Open() { w.tell(asyncResult(func() { w.m.open(w.in()) })) }

func (w watcher) OpenThread() {
	w.tell(asyncResult(func() { w.m.openMessage(w.message(w.world.Root), true) }))
}

// MarkUnread does what the shell would for /mark unread.
func (w watcher) MarkUnread(seq uint64) {
	id := w.world.Conversation
	if _, err := w.world.Ada.Do(
		w.Context(), chat.MarkRead{In: chat.Where{ID: id}, Seq: seq - 1, Back: true},
	); err != nil {
		w.Fatal(err)
	}
	w.tell(linemode.CommandOutput{UnreadFrom: event.MessageID{Conversation: id, Seq: seq}})
	w.Hear(0, false)
}

func (w watcher) PressKey() { w.press("left") }
func (w watcher) WalkAway() { w.walkAway() }

func (w watcher) Sign() attentiontest.Badge {
	s := w.in().indicator
	return attentiontest.Badge{Unread: s.Unread, Mentions: s.Mentions, Threads: s.Threads,
		Personal: s.Personal, Added: s.Added,
		Starred: s.Starred, Unlisted: !slices.Contains(w.m.sidebarConversations(), w.in())}
}

func (w *team) walkAway() { w.tell(tick(w.m.now.Add(attention.PresenceTimeout + time.Second))) }

func (w *team) hasRead(id chat.ConversationID, want uint64) {
	w.Helper()
	if got := w.room(id).Read; got != want {
		w.Fatalf("the mark is %d, want %d:\n%s", got, want, w.screen())
	}
}

// Only what a person does shows that they are there. What has come meanwhile stays in view, and only that
// much is read then.
func TestOnlyAPersonReads(t *testing.T) {
	for _, sign := range []tea.Msg{
		keyOf("left"), tea.FocusMsg{}, tea.PasteMsg{Content: "a"}, tea.MouseClickMsg{}, keyOf("^k"),
	} {
		w := newTeam(t).start(80, 24)
		w.walkAway()
		w.chatter(general, 50)
		w.tell(tea.WindowSizeMsg{Width: 81, Height: 24}, linemode.Attached{})
		w.hasRead(general, 0)
		w.sees("line 1.", 1)
		w.tell(sign)
		if read := w.room(general).Read; read == 0 || read > 20 {
			t.Errorf("after %#v the mark is %d", sign, read)
		}
	}
}

// A screen that nobody looks at goes on to the end when its messages are read on the phone.
func TestViewFollowsWhatIsReadElsewhere(t *testing.T) {
	w := newTeam(t).start(80, 24)
	w.walkAway()
	w.chatter(general, 50)
	w.tell()
	w.room(general).Read = 50
	w.tell(linemode.FeedUpdate{Live: []replica.Push{{Read: &chat.Summary{ID: general}}}})
	w.sees("line 50.", 1)
}

// What was marked as unread gets its line, and stays unread through a search hit. End reads it.
func TestEndReadsWhatWasMarkedUnread(t *testing.T) {
	w := newTeam(t)
	w.post(general, "bob", event.Event{Body: "@ada", Mention: true})
	w.start(80, 24).hasRead(general, 1)
	w.room(general).Read = 0
	w.chatter(general, 1)
	w.press("left ^g enter esc")
	w.hasRead(general, 0)
	w.sees(", new ─", 1)
	w.press("end")
	w.hasRead(general, 2)
}

// The key for the next unread one leads to each mention in a thread, also far up in a long one of the open
// conversation.
func TestNextUnreadLeadsToMentionsInThreads(t *testing.T) {
	w := newTeam(t)
	w.chatter(general, 1)
	for i := range 100 {
		w.post(general, "bob",
			event.Event{Body: fmt.Sprintf("reply %d.", i), ReplyTo: 1, Placement: chat.InThread, Mention: i%50 == 10})
	}
	w.chatter(withBob, 1)
	w.start(60, 24).sees("mention in a thread", 1)
	for _, next := range []string{"reply 10.", "reply 60.", "Message bob"} {
		w.press("^n")
		w.sees(next, 1)
	}
}

// A room to which one was added says so until it is opened, and other devices hear of that.
func TestOpeningAcceptsARoom(t *testing.T) {
	w := newTeam(t)
	w.room(ops).Added = true
	w.start(80, 24).sees("new │", 1)
	w.press("^n")
	w.sees("new │", 0)
	if want := []chat.Choice{{Key: "opened:2", Value: "0"}}; !slices.Equal(w.choices, want) {
		t.Errorf("the choices are %v", w.choices)
	}
}
