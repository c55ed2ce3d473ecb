package tui

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/event"
)

// addMany adds conversations whose names have their ids.
func (w *team) addMany(form string, n int) (last chat.ConversationID) {
	for range n {
		last = chat.ConversationID(len(w.rooms) + 1)
		w.rooms = append(w.rooms,
			&fakeRoom{Summary: chat.Summary{ID: last, Name: fmt.Sprintf(form, last), Member: true}})
	}
	return last
}

// sidebar gives its rows, with single spaces.
func (w *team) sidebar() (rows []string) {
	for line := range strings.Lines(w.screen()) {
		if left, _, found := strings.Cut(line, "│"); found && strings.TrimSpace(left) != "" {
			rows = append(rows, strings.Join(strings.Fields(left), " "))
		}
	}
	return rows
}

func (w *team) lists(want ...string) {
	w.Helper()
	for _, row := range want {
		if !slices.Contains(w.sidebar(), row) {
			w.Fatalf("the list lacks %q:\n%s", row, w.screen())
		}
	}
}

// Conversations that are read give way to those in which something waits, and those to what is personal, wherever the
// list is scrolled to. The open one and a star stay in sight.
func TestWhatWaitsIsInSight(t *testing.T) {
	for _, height := range []int{11, 24, 50} {
		w := newTeam(t)
		room := w.addMany("#room-%d", 40)
		person := w.addMany("zed%d", 40)
		w.choices = []chat.Choice{{Key: "star:2", Value: "1"}}
		w.start(80, height)
		w.chatter(room, 1)
		w.chatter(person, 2)
		w.tell()
		w.lists("#room-45 1", "zed85 2", "#general")
		for id := range chat.ConversationID(30) {
			w.chatter(room-id-1, 1)
		}
		w.post(room, "bob", event.Event{Body: "@ada", Mention: true})
		w.tell()
		w.tell()
		w.lists("#room-45 @1 2", "zed85 2", "#general")
		if height > 11 {
			w.lists("#ops")
			w.tell(tea.MouseWheelMsg{Y: 7, Button: tea.MouseWheelDown})
			w.lists("#room-45 @1 2", "zed85 2", "#room-13")
		}
	}
}

// Stars stand first, people by their newest message, and a closed conversation only while it is open.
func TestListFollowsChoices(t *testing.T) {
	w := sampleTeam(t)
	w.room(withBob).Read = 2
	w.room(w.addMany("zed%d", 1)).LastIndex = 9
	w.choices = []chat.Choice{{Key: "star:5", Value: "1"}, {Key: "closed:3", Value: "2"},
		{Key: "saved:1:3", Value: "1"}}
	w.start(80, 24)
	want := []string{"Mentions 1", "Threads", "Saved 1", "Starred", "#東京", "Rooms", "#general", "#ops @1 1",
		"Direct messages", "zed6", "bob, cy"}
	if got := w.sidebar(); !slices.Equal(got, want) {
		t.Errorf("the list is %q, want %q", got, want)
	}
	w.press("^k bob enter")
	w.lists("bob")
	w.tell(linemode.CommandOutput{Lines: []string{"closed"},
		Ends: &linemode.Command{Place: w.m.active.toLineModePlace(), Line: "/close"}})
	w.sees("Message #general", 1)
}

// The sidebar shows the account's sections in their order. A collapsed section keeps only what is open or unread.
func TestSidebarShowsSections(t *testing.T) {
	w := sampleTeam(t)
	w.sections = []chat.Section{{ID: chat.DirectSection, Collapsed: true}, {ID: chat.StarredSection},
		{ID: 9, Name: "Work", Conversations: []chat.ConversationID{1, 5}}, {ID: 10, Name: "Empty"},
		{ID: chat.RoomsSection}}
	w.start(80, 24)
	want := []string{"Mentions 1", "Threads", "▸ Direct messages", "bob 2", "Work", "#general", "#東京", "Rooms",
		"#ops @1 1"}
	if got := w.sidebar(); !slices.Equal(got, want) {
		t.Errorf("the sidebar is %q, want %q", got, want)
	}
	w.press("alt+z")
	w.tell()
	if got := w.sidebar(); !slices.Equal(got[4:7], []string{"▸ Work", "#general", "Rooms"}) {
		t.Errorf("after collapsing Work, the sidebar is %q", got)
	}
}

// Unread DMs stay visible, however many sections there are.
func TestManySectionsHideNoUnreadDM(t *testing.T) {
	for _, sections := range []int{6, 50} {
		w := newTeam(t)
		w.sections = chat.DefaultSections()
		for i := range sections {
			last := w.addMany("#room-%d", 2)
			w.sections = slices.Insert(w.sections, 1, chat.Section{ID: chat.SectionID(10 + i),
				Name: strings.Repeat("long ", 16), Conversations: []chat.ConversationID{last - 1, last}})
		}
		person := w.addMany("zed%d", 1)
		w.start(80, 24)
		w.chatter(person, 2)
		w.tell()
		w.lists(fmt.Sprintf("zed%d 2", person), "#general")
	}
}

// The keys for choices undo what holds, and the list of saved messages leads to each.
func TestKeysForChoices(t *testing.T) {
	for keys, want := range map[string]string{
		"alt+s":                    "#general 0 /unstar",
		"^k bob enter alt+s alt+x": "bob 0 /star; bob 0 /close",
		"up alt+b":                 "#general 0 /save 4",
		"alt+v enter alt+b":        "bob 0 /unsave 2",
		"up up alt+m":              "#general 0 /mark unread 3",
	} {
		w := sampleTeam(t)
		w.choices = []chat.Choice{{Key: "star:1", Value: "1"}, {Key: "saved:3:2", Value: "1"}}
		w.start(80, 24).press(keys)
		if got := strings.Join(w.did, "; "); got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

// People have their display names, unless those could be taken for others, and a sign while they are online.
func TestPeopleInTheList(t *testing.T) {
	w := newTeam(t)
	w.addMany("eve%d", 3)
	w.persons = []chat.Person{{Name: "bob", DisplayName: "Bob Ström", Online: true},
		{Name: "cy", DisplayName: "Cy Young"},
		{Name: "eve6", DisplayName: "CY"}, {Name: "eve7", DisplayName: "#ops"}, {Name: "eve8", DisplayName: "Eve ●"}}
	w.start(80, 24).lists("Bob Ström ●", "Bob, Cy", "eve6", "eve7", "eve8")
	w.persons[0].Online = false
	w.tell(tick(w.m.now.Add(personCacheTTL)))
	w.lists("Bob Ström")
}

// A DM's title shows the other user's local time.
func TestLocalTimeInTitle(t *testing.T) {
	w := newTeam(t)
	w.persons = []chat.Person{{Name: "bob", Zone: "Asia/Kathmandu"}}
	w.restart("bob")
	w.sees(w.m.now.In(time.FixedZone("", 345*60)).Format("15:04")+" local time", 1)
}

// BenchmarkKeyWithManyConversations types into a screen whose account has 5,000 conversations, each with
// an unread message.
func BenchmarkKeyWithManyConversations(b *testing.B) {
	w := newTeam(b)
	w.start(120, 36)
	var list []chat.Summary
	for i := range 5000 {
		name := fmt.Sprint([]string{"#room", "person"}[i%2], i)
		list = append(list,
			chat.Summary{ID: chat.ConversationID(100 + i), Name: name, Member: true, Unread: 1, Last: 1})
	}
	w.m.mergeSummaries(list...)
	for b.Loop() {
		w.m.Update(keyOf("left"))
		w.m.View()
	}
}
