package profile

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/session"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
)

func reopen(t *testing.T, path string) *Inbox {
	t.Helper()
	in, err := OpenInbox(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(in.Close)
	return in
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func numbered(ns ...uint64) []event.Event {
	var list []event.Event
	for _, n := range ns {
		list = append(list, event.Event{N: n, Seq: n, Kind: event.KindMessage, Body: fmt.Sprint(n)})
	}
	return list
}

func (in *Inbox) all(names ...string) []event.Event {
	list, _, err := in.Unread(names...)
	if err != nil {
		panic(err)
	}
	return list
}

// state is an inbox in short: whose, up to where, and what is unread.
func (in *Inbox) state() string {
	var unread []string
	for _, e := range in.all() {
		unread = append(unread, e.Body)
	}
	return fmt.Sprintf("uid %d cursor %d unread %s", in.uid, in.Cursor, strings.Join(unread, " "))
}

// What was stored is there in the next life, with the cursor, until it was shown.
func TestInboxKeepsWhatWasNotShown(t *testing.T) {
	path := filepath.Join(t.TempDir(), "inbox")
	in := reopen(t, path)
	ok(t, in.Begin(7, 10, session.Anchor{}))
	ok(t, in.Store(numbered(11, 12, 13, 14), 14, session.Anchor{}))
	ok(t, in.Store(numbered(13, 14, 15), 15, session.Anchor{})) // the feed repeats itself
	ok(t, in.MarkShown(in.all()[:2]...))
	ok(t, in.MarkShown(in.all()[1])) // 14: of another conversation
	for life := range 3 {
		if got, want := in.state(), "uid 7 cursor 15 unread 13 15"; got != want {
			t.Fatalf("life %d: %s, want %s", life, got, want)
		}
		in = reopen(t, path)
	}
	ok(t, in.Begin(7, 12, session.Anchor{}))
	ok(t, in.Begin(7, 20, session.Anchor{})) // another device went ahead
	if got, want := in.state(), "uid 7 cursor 20 unread 13 15"; got != want {
		t.Errorf("after a login: %s, want %s", got, want)
	}
	ok(t, in.Begin(8, 3, session.Anchor{}))
	if got, want := reopen(t, path).state(), "uid 8 cursor 3 unread "; got != want {
		t.Errorf("another account's: %s, want %s", got, want)
	}
}

// A crash leaves any prefix of the file. What is found then was stored in order, and the cursor says
// how far.
func TestInboxAfterACrash(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "inbox")
	in := reopen(t, path)
	ok(t, in.Begin(7, 0, session.Anchor{}))
	ok(t, in.Store(numbered(1, 2), 2, session.Anchor{}))
	group := numbered(3, 3, 3)
	group[0].More, group[1].More = true, true
	ok(t, in.Store(group, 3, session.Anchor{}))
	data, err := os.ReadFile(path)
	ok(t, err)
	seen := map[string]bool{}
	for n := range len(data) + 1 {
		ok(t, os.WriteFile(path, data[:n], 0o600))
		seen[reopen(t, path).state()] = true
	}
	for _, want := range []string{"uid 0 cursor 0 unread ", "uid 7 cursor 0 unread ", "uid 7 cursor 1 unread 1",
		"uid 7 cursor 2 unread 1 2", "uid 7 cursor 3 unread 1 2 3 3 3"} {
		if !seen[want] {
			t.Errorf("never seen: %s", want)
		}
		delete(seen, want)
	}
	if len(seen) > 0 {
		t.Errorf("seen too: %v", seen)
	}
}

// Damage in the middle is refused, and so is a file that others may read.
func TestInboxRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "inbox")
	ok(t, os.WriteFile(path, []byte("{}\nnonsense\n{}\n"), 0o600))
	var p *problem.Error
	if _, err := OpenInbox(path); !errors.As(err, &p) || p.Exit != exit.Config {
		t.Errorf("damaged: %v", err)
	}
	ok(t, os.WriteFile(path, nil, 0o600))
	ok(t, os.Chmod(path, 0o644))
	if _, err := OpenInbox(path); !errors.As(err, &p) || p.Exit != exit.Config {
		t.Errorf("open to others: %v", err)
	}
}

// A long file is written anew when most of it has been shown.
func TestInboxStaysShort(t *testing.T) {
	path := filepath.Join(t.TempDir(), "inbox")
	in := reopen(t, path)
	ok(t, in.Begin(7, 0, session.Anchor{}))
	for n := uint64(1); n <= 2000; n++ {
		ok(t, in.append(inboxLine{Event: &numbered(n)[0]}))
		ok(t, in.MarkShown(in.all()[0]))
	}
	data, err := os.ReadFile(path)
	ok(t, err)
	if lines := bytes.Count(data, []byte("\n")); lines > 1010 || in.Cursor != 2000 || len(in.all()) != 0 {
		t.Errorf("%d lines, %s", lines, in.state())
	}
}

// inRoom is event n, as message seq of the room with that id.
func inRoom(id, n, seq uint64) event.Event {
	return event.Event{N: n, Seq: seq, Epoch: 1, Kind: event.KindMessage, Me: 7, Members: [2]uint64{0, id},
		Names: [2]string{fmt.Sprint("#", id), "ada"}, Conversation: chat.ConversationID(id), Body: fmt.Sprint(n)}
}

// Whatever is stored, edited and shown, with or without a crash between, each conversation has what a plain list has.
func TestInboxAgreesWithAList(t *testing.T) {
	t.Parallel()
	path, draw := filepath.Join(t.TempDir(), "inbox"), rand.New(rand.NewPCG(1, 2)).Uint64N
	in := reopen(t, path)
	ok(t, in.Begin(7, 0, session.Anchor{}))
	var want []event.Event
	for step := range uint64(400) {
		id := 1 + draw(3)
		name := []string{fmt.Sprint("#", id), fmt.Sprint("#old:", id)}[draw(2)]
		switch draw(12) {
		case 0:
			ok(t, in.rewrite())
		case 1, 2:
			in.closeFile()
			in = reopen(t, path)
		case 3:
			if i := int(draw(uint64(len(want) + 1))); i < len(want) {
				ok(t, in.MarkShown(want[i]))
				want = slices.Delete(want, i, i+1)
			}
		case 4:
			of := slices.DeleteFunc(slices.Clone(want), func(e event.Event) bool { return !e.IsIn(name) })
			if got := in.all(name); !slices.EqualFunc(got, of, func(a, b event.Event) bool { return reflect.DeepEqual(a, b) }) {
				t.Fatalf("step %d: %s has\n%v\nwant\n%v", step, name, got, of)
			}
		default:
			e := inRoom(id, in.Cursor+1, 1+draw(20))
			if e.ReplyTo = draw(20); e.ReplyTo != 0 && e.ReplyTo != e.Seq {
				e.Quote = &event.Quote{From: "ada", Body: "quoted"}
			}
			if draw(4) == 0 {
				e.Kind, e.Edited, e.Quote = event.KindEdit, true, nil
				for i := range want {
					want[i].Follow(&e)
				}
			}
			ok(t, in.append(inboxLine{Event: &e}))
			want = append(want, e)
		}
	}
	if got := reopen(t, path).all(); !reflect.DeepEqual(got, want) {
		t.Errorf("at the end\n%v\nwant\n%v", got, want)
	}
}

// To read one conversation nothing of the others is decoded: damage there is met only by who asks for them.
func TestInboxReadsOnlyWhatIsAskedFor(t *testing.T) {
	path := filepath.Join(t.TempDir(), "inbox")
	in := reopen(t, path)
	ok(t, in.Begin(7, 0, session.Anchor{}))
	var events []event.Event
	for n := range uint64(1000) {
		events = append(events, inRoom(1+n%2, n+1, n/2+1))
	}
	ok(t, in.Store(events, 1000, session.Anchor{}))
	in.Close()
	data, err := os.ReadFile(path)
	ok(t, err)
	ok(t, os.WriteFile(path, bytes.Replace(data, []byte(`"body":"1"`), []byte(`"body":!!!`), 1), 0o600))
	for _, want := range []int{500, 0} {
		in = reopen(t, path)
		list, earlier, err := in.Unread("#2")
		if err != nil || len(list) != want || earlier != want {
			t.Fatalf("%d events, %d earlier ones, want %d; %v", len(list), earlier, want, err)
		}
		ok(t, in.MarkShown(list...))
		in.Close()
	}
	var p *problem.Error
	if _, _, err := reopen(t, path).Unread("#1"); !errors.As(err, &p) || p.Exit != exit.Config {
		t.Errorf("the damaged conversation: %v", err)
	}
}

// A file of version 0.1 or 0.2 opens whole. Unread events from before a restore do not move the cursor.
func TestInboxOfEarlierVersions(t *testing.T) {
	line := func(n, epoch int, more bool) string {
		return fmt.Sprintf(`{"event":{"n":%d,"epoch":%d,"kind":"msg","me":7,"members":[7,%d],"names":["me","you"],"seq":%[1]d,"body":"%[1]d","more":%[4]t}}`+"\n",
			n, epoch, 8+n%2, more)
	}
	for file, want := range map[string]string{
		`{"base":{"uid":7,"cursor":0}}` + "\n" + line(1, 1, false) + line(2, 1, false) + line(3, 1, false) + line(4, 1, false) + line(5, 1, false) +
			`{"shown":{"n":2,"seq":2}}` + "\n" + `{"shown":{"first":2}}` + "\n" + line(6, 1, true) + `{"event":`: "uid 7 cursor 5 unread 4 5",
		`{"base":{"uid":7,"cursor":3,"epoch":2,"had":9}}` + "\n" + line(9, 1, false) + line(4, 2, false): "uid 7 cursor 4 unread 9 4",
	} {
		path := filepath.Join(t.TempDir(), "inbox")
		ok(t, os.WriteFile(path, []byte(file), 0o600))
		for life := range 2 {
			if got := reopen(t, path).state(); got != want {
				t.Errorf("life %d: %s, want %s", life, got, want)
			}
		}
	}
}

// A crash within the tail loses nothing of the sections, and nothing that stands before it in the tail.
func TestInboxWithSectionsAfterACrash(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "inbox")
	in := reopen(t, path)
	ok(t, in.Begin(7, 0, session.Anchor{}))
	ok(t, in.Store([]event.Event{inRoom(2, 1, 1), inRoom(1, 2, 1)}, 2, session.Anchor{}))
	ok(t, in.rewrite())
	ok(t, in.Store([]event.Event{inRoom(2, 3, 2)}, 3, session.Anchor{}))
	ok(t, in.MarkShown(inRoom(1, 2, 1)))
	data, err := os.ReadFile(path)
	ok(t, err)
	for n := int(in.packed); n <= len(data); n++ {
		ok(t, os.WriteFile(path, data[:n], 0o600))
		want := []string{"uid 7 cursor 2 unread 1 2", "uid 7 cursor 3 unread 1 2 3", "uid 7 cursor 3 unread 1 3"}[bytes.Count(data[in.packed:n], []byte("\n"))]
		if got := reopen(t, path).state(); got != want {
			t.Fatalf("cut at byte %d: %s, want %s", n, got, want)
		}
	}
}
