package tui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/profile"
)

// team is a backend in memory, with ada's screen. Requests and news wait until a test delivers them.
type team struct {
	testing.TB
	m        *model
	rooms    []*fakeRoom // the id of each is its index plus one
	requests []tea.Cmd
	answers  []tea.Msg
	feed     []tea.Msg
	outbox   []linemode.QueuedMessage
	sent     []chat.Send
	did      []string // the other commands
	down     bool
	saved    []profile.SavedPlace
	diskErr  error
	choices  []chat.Choice
	sections []chat.Section
	persons  []chat.Person
	fakeDesktop

	scheduled []chat.Scheduled
	ofRooms   []chat.Scheduled
}

type fakeRoom struct {
	chat.Summary
	messages []event.Event
	refusal  error // ada may not read it
}

var noon = time.Date(2026, 3, 12, 12, 0, 0, 0, time.UTC)

const (
	general chat.ConversationID = iota + 1
	ops
	withBob
)

const (
	adaUID   = 101
	otherUID = 102
)

func newTeam(t testing.TB) *team {
	w := &team{TB: t}
	for i, name := range []string{"#general", "#ops", "bob", "ada,bob,cy", "#東京"} {
		w.rooms = append(w.rooms,
			&fakeRoom{Summary: chat.Summary{ID: chat.ConversationID(i + 1), Name: name, Member: true}})
	}
	w.room(withBob).Partner = otherUID
	w.m = newModel(w, "ada", "", noon)
	return w
}

func (w *team) room(id chat.ConversationID) *fakeRoom { return w.rooms[id-1] }

func (w *team) start(width, height int) *team {
	w.feed = nil
	w.tell(tea.WindowSizeMsg{Width: width, Height: height}, linemode.State{Server: "n1"}, linemode.Attached{})
	return w
}

func (w *team) post(id chat.ConversationID, author string, e event.Event) uint64 {
	r := w.room(id)
	r.Last++
	e.Kind = event.KindMessage
	e.Conversation = id
	e.Seq = r.Last
	e.Me = adaUID
	e.From = otherUID
	e.Members = [2]uint64{0, uint64(id)}
	e.Names = [2]string{r.Name, author}
	e.Date = cmp.Or(e.Date, noon.UnixMilli())
	if author == "ada" {
		e.From = adaUID
	}
	r.messages = append(r.messages, e)
	w.feed = append(w.feed, linemode.FeedUpdate{Events: []event.Event{e}})
	return e.Seq
}

// chatter has bob say "line N." so many times, where N is the message's number.
func (w *team) chatter(id chat.ConversationID, n int) {
	for range n {
		w.post(id, "bob", event.Event{Body: fmt.Sprintf("line %d.", w.room(id).Last+1)})
	}
}

func (w *team) edit(id chat.ConversationID, seq uint64, body string) {
	e := &w.room(id).messages[seq-1]
	e.Body = body
	e.Edited = true
	edit := *e
	edit.Kind = event.KindEdit
	w.feed = append(w.feed, linemode.FeedUpdate{Events: []event.Event{edit}})
}

// commit applies the outbox.
func (w *team) commit() {
	for _, c := range w.outbox {
		room, _ := w.summary(c.To)
		seq := w.post(room.ID, "ada", event.Event{Body: c.Body, ReplyTo: c.ReplyTo, Placement: c.Placement})
		w.answers = append(w.answers, linemode.SendResult{ID: c.ID, Result: chat.Result{Conversation: room.ID, Seq: seq}})
	}
	w.outbox = nil
}

func (w *team) update(msg tea.Msg) {
	w.m.Update(msg)
	w.requests = append(w.requests, w.m.cmds...)
}

func take[T any](list *[]T, i int) T {
	x := (*list)[i]
	*list = slices.Delete(*list, i, i+1)
	return x
}

func (w *team) drain() {
	for range 10000 {
		switch {
		case len(w.feed) > 0:
			w.update(take(&w.feed, 0))
		case len(w.answers) > 0:
			w.update(take(&w.answers, 0))
		case len(w.requests) > 0:
			w.update(take(&w.requests, 0)())
		default:
			return
		}
	}
	w.Fatal("the model never stops asking")
}

// tell delivers messages with all that follows from each, and lets a second pass.
func (w *team) tell(list ...tea.Msg) {
	for _, msg := range list {
		w.update(msg)
		w.drain()
	}
	w.drain()
	w.update(tick(w.m.now.Add(time.Second)))
	w.drain()
}

// keyOf reads ^k, the name of a key, or a text.
func keyOf(name string) tea.KeyPressMsg {
	code, named := map[string]rune{"enter": tea.KeyEnter, "esc": tea.KeyEscape, "tab": tea.KeyTab, "up": tea.KeyUp,
		"down": tea.KeyDown, "pgup": tea.KeyPgUp, "pgdown": tea.KeyPgDown, "end": tea.KeyEnd, "f1": tea.KeyF1,
		"left": tea.KeyLeft, "backspace": tea.KeyBackspace}[strings.TrimPrefix(name, "alt+")]
	switch {
	case strings.HasPrefix(name, "alt+"):
		return tea.KeyPressMsg{Code: cmp.Or(code, rune(name[len(name)-1])), Mod: tea.ModAlt}
	case named:
		return tea.KeyPressMsg{Code: code}
	case name[0] == '^':
		return tea.KeyPressMsg{Code: rune(name[1]), Mod: tea.ModCtrl}
	}
	return tea.KeyPressMsg{Code: []rune(name)[0], Text: name}
}

func (w *team) press(keys string) {
	for name := range strings.FieldsSeq(keys) {
		w.tell(keyOf(name))
	}
}

func (w *team) screen() string { return ansi.Strip(w.m.View().Content) }

func (w *team) sees(text string, times int) {
	w.Helper()
	if got := strings.Count(w.screen(), text); got != times {
		w.Fatalf("the screen has %q %d times, want %d:\n%s", text, got, times, w.screen())
	}
}

func (w *team) Send(c chat.Send) uint64 {
	w.sent = append(w.sent, c)
	w.outbox = append(w.outbox, linemode.QueuedMessage{ID: uint64(len(w.sent)), Send: c})
	return uint64(len(w.sent))
}

func (w *team) note(words ...any) error {
	w.did = append(w.did, strings.TrimSpace(fmt.Sprintln(words...)))
	return nil
}

func (w *team) Do(c linemode.Command) {
	if c.ReplyTo != 0 {
		_ = w.note("quote", c.ReplyTo)
	}
	_ = w.note(c.Name, c.Root, c.Line)
}

func (w *team) PauseForm(text string)       { _ = w.note("pause", text) }
func (w *team) MarkSeen(id uint64)          { _ = w.note("seen", id) }
func (w *team) Answer(text string)          { _ = w.note("answer", text) }
func (w *team) Interrupt()                  { _ = w.note("interrupt") }
func (w *team) typing(replica.Typing) error { return nil }

func (w *team) IsMultiline(verb string) bool { return verb == "send" || verb == "remind" }

func (w *team) IsVerb(word string) bool { return slices.Contains(w.VerbNames(), word) }

func (w *team) IsBotCommand(word string) bool { return word == "deploy" }

func (w *team) VerbNames() []string {
	return []string{"send", "remind", "members", "status", "save", "join", "thread"}
}

func (w *team) revise(in string, seq uint64, body string) error {
	return w.note("revise", in, seq, body)
}

func (w *team) react(in string, seq uint64, emoji string, remove bool) error {
	return w.note("react", in, seq, emoji, remove)
}

func (w *team) customEmoji() ([]chat.CustomEmoji, error) {
	return []chat.CustomEmoji{{Name: "shipit"}, {Name: "了解"}}, nil
}

func (w *team) Complete(_, line string) []string {
	if strings.HasSuffix(line, "@b") {
		return []string{"@bea", "@bob"}
	}
	return nil
}

func (w *team) directory() ([]directoryEntry, error) {
	list := []directoryEntry{{"bob", "Röbert"}}
	for _, p := range w.persons {
		list = append(list, directoryEntry{p.Name, p.DisplayName})
	}
	return list, nil
}

func (w *team) mentionNotes(_, body string) []string {
	if strings.Contains(body, "@Иван") {
		return []string{"@Иван reaches nobody"}
	}
	return nil
}

// search finds the mentions, and knows nq as Nora.
func (w *team) search(text string, _ uint64) (SearchResult, error) {
	list, err := w.list(replica.Mentions)
	return SearchResult{Hits: list, Query: replica.Search{Words: text, Forgiving: true, Aliases: "nq Nora"},
		Advice: "try fewer"}, err
}

func (w *team) list(replica.ListKind) (hits []event.Event, _ error) {
	for _, r := range w.rooms {
		for _, e := range r.messages {
			if e.Mention {
				hits = append(hits, e)
			}
		}
	}
	return hits, nil
}

func (w *team) summary(name string) (chat.Summary, error) {
	i := slices.IndexFunc(w.rooms, func(r *fakeRoom) bool { return r.Name == name })
	if i < 0 {
		return chat.Summary{}, errors.New("there is no " + name)
	}
	s := w.rooms[i].Summary
	unread := w.rooms[i].messages[w.rooms[i].Read:]
	s.Unread = uint64(count(unread, func(e event.Event) bool { return !e.Own() }))
	s.UnreadReplies = uint64(count(unread, func(e event.Event) bool { return !e.Own() && e.Root() != 0 }))
	s.Mentions = uint64(count(unread, func(e event.Event) bool { return e.Mention }))
	return s, nil
}

func (w *team) overview(due staleParts) (o listUpdate, _ error) {
	if w.down {
		return o, context.DeadlineExceeded
	}
	o.choices = attention.PreferencesOf(w.choices).WithSections(slices.Clone(w.sections))
	o.scheduled = w.scheduled
	for _, r := range w.rooms {
		switch s, _ := w.summary(r.Name); {
		case !(due.all && r.Member) && !slices.Contains(due.ids, r.ID):
		case r.refusal == nil:
			o.conversations = append(o.conversations, s)
		case !due.all:
			o.conversations = append(o.conversations, chat.Summary{ID: r.ID})
		}
	}
	return o, nil
}

// history gives the messages of a conversation or a thread between two numbers.
func (r *fakeRoom) history(root, after, before uint64) (list []event.Event) {
	for _, e := range r.messages {
		if e.Root() == root && e.Seq > after && e.Seq < before {
			list = append(list, e)
		}
	}
	return list
}

func (w *team) page(q replica.History) (cluster.Page, error) {
	if w.down {
		return cluster.Page{}, context.DeadlineExceeded
	}
	named, _ := w.summary(q.With)
	r := w.room(cmp.Or(q.Conversation, named.ID))
	if r.refusal != nil {
		return cluster.Page{}, r.refusal
	}
	list := r.history(q.Root, max(q.After, max(r.First, 1)-1), cmp.Or(q.Before, r.Last+1))
	p := cluster.Page{Messages: list[:min(len(list), q.Limit)], More: len(list) > q.Limit, Last: r.Last}
	if q.Latest || q.Before != 0 {
		p.Messages = list[len(list)-len(p.Messages):]
	}
	if q.Root != 0 && q.Root >= r.First {
		p.Messages = slices.Insert(p.Messages, 0, r.messages[q.Root-1])
	}
	return p, nil
}

// markShown moves only the marks of conversations, and only over their own messages. TestAttentionCases
// has a real server.
func (w *team) markShown(b attention.Batch) ([]attention.ReadStop, error) {
	for at, v := range b.Visits {
		r := w.room(at.Conversation)
		if at.Root == 0 && v.FirstUnseen(r.history(0, v.AdvanceLimit(r.Read), r.Last+1)) == 0 {
			r.Read = max(r.Read, v.AdvanceLimit(r.Read), v.Here)
		}
	}
	return nil, nil
}

func (w *team) facts(_ []attention.MentionCheck, gaps []attention.Gap) (f unreadDetails, _ error) {
	f.mentions.List, _ = w.list(replica.Mentions)
	slices.Reverse(f.mentions.List)
	for _, g := range gaps {
		f.pages = append(f.pages, w.room(g.Conversation).history(g.Root, g.After, math.MaxInt64))
	}
	return f, nil
}

func (w *team) message(id event.MessageID) (event.Event, error) {
	if r := w.room(id.Conversation); r.refusal == nil && id.Seq >= r.First {
		return r.messages[id.Seq-1], nil
	}
	return event.Event{}, nil
}

func (w *team) roomReminders() ([]chat.Scheduled, error) { return slices.Clone(w.ofRooms), nil }

func (w *team) savedMessages() (list []event.Event, _ error) {
	for _, id := range attention.PreferencesOf(w.choices).Saved {
		list = append(list, w.room(id.Conversation).messages[id.Seq-1])
	}
	return list, nil
}

func (w *team) people(names []string) ([]chat.Person, error) {
	return slices.DeleteFunc(slices.Clone(w.persons), func(p chat.Person) bool {
		return !slices.Contains(names, p.Name)
	}), nil
}

func (w *team) choose(c chat.SetChoice) error {
	w.choices = append(w.choices, chat.Choice(c))
	w.feed = append(w.feed, linemode.FeedUpdate{Live: []replica.Push{{NotifyChanged: true}}})
	return nil
}

func (w *team) changeSidebar(c chat.ChangeSidebar) error {
	for i := range w.sections {
		if w.sections[i].ID == c.Section {
			w.sections[i].Collapsed = c.Op == chat.CollapseSection
		}
	}
	w.feed = append(w.feed, linemode.FeedUpdate{Live: []replica.Push{{NotifyChanged: true}}})
	return nil
}
