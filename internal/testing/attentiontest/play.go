package attentiontest

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// Client is Ada's client under test. Each method returns once the client has no more requests to send to the server.
type Client interface {
	// Hear delivers a new or changed message as the feed would. A seq of 0 means that a read mark or a preference
	// changed.
	Hear(seq uint64, changed bool)
	Open()
	OpenThread()
	MarkUnread(seq uint64)
	PressKey()
	WalkAway()
	Sign() Badge
}

// Password is the password of all test accounts.
const Password = "right"

// Person is a user's connection to the cluster. *realnettest.Person implements it, but packages in internal must not
// import realnet.
type Person interface {
	Signup(testing.TB)
	Query(context.Context, replica.Query) (replica.Reply, error)
	Command(context.Context, chat.Command) (replica.Reply, error)
	Close()
}

// World is the state of a running case. Each case has its own accounts.
type World struct {
	Ada          *Device
	Conversation chat.ConversationID
	Name         string // the name by which Ada addresses the conversation
	Root         uint64 // sequence number of the conversation's first message

	t          *testing.T
	bob        *Device
	nameForBob string
	seqs       []uint64 // sequence numbers of the script's messages
}

// Device is a signed-in connection, with the methods that a client's read state logic needs. It is safe for concurrent
// use.
type Device struct {
	Name string
	UID  chat.UID

	mu     sync.Mutex
	person Person
}

// Ask sends a query.
func (d *Device) Ask(ctx context.Context, q replica.Query, _ bool) (replica.Reply, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.person.Query(ctx, q)
}

// Do sends a command.
func (d *Device) Do(ctx context.Context, cmd chat.Command, _ ...string) (replica.Reply, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.person.Command(ctx, cmd)
}

// Run runs each case as a subtest. The cluster at servers must be at the newest feature level and allow MultiLogin.
// newPerson is realnettest.NewPerson, and start starts Ada's client.
func Run[P Person](
	t *testing.T, servers []string, newPerson func(name, password string, servers []string) P,
	start func(*testing.T, *World) Client,
) {
	newDevice := func(t *testing.T, name string) *Device { return signUp(t, name, newPerson(name, Password, servers)) }
	cy := newDevice(t, "cy")
	for i, one := range Cases {
		t.Run(one.Name, func(t *testing.T) {
			w := &World{t: t, Ada: newDevice(t, fmt.Sprint("ada", i)), bob: newDevice(t, fmt.Sprint("bob", i))}
			w.createConversation(one.In, fmt.Sprint("#r", i), cy.Name)
			before, after, _ := strings.Cut(one.Story, "start")
			for word := range strings.FieldsSeq(before) {
				w.perform(word)
			}
			ada := start(t, w)
			actions := map[string]func(){"open": ada.Open, "thread": ada.OpenThread, "key": ada.PressKey,
				"away": ada.WalkAway}
			for word := range strings.FieldsSeq(after) {
				if act := actions[word]; act != nil {
					act()
					continue
				}
				if strings.HasPrefix(word, "keep:") {
					ada.MarkUnread(w.seqIn(word))
					continue
				}
				seq := w.perform(word)
				ada.Hear(seq, strings.HasPrefix(word, "unsend"))
			}
			if got := ada.Sign(); got != one.Want {
				t.Errorf("after %q\n got %+v\nwant %+v", one.Story, got, one.Want)
			}
		})
	}
}

func signUp(t *testing.T, name string, p Person) *Device {
	t.Cleanup(p.Close)
	p.Signup(t)
	reply, err := p.Query(t.Context(), replica.Whoami{})
	if err != nil || reply.Identity == nil {
		t.Fatalf("who is %s? %v %s", name, err, reply.Code)
	}
	return &Device{Name: name, UID: reply.Identity.UID, person: p}
}

func (w *World) mustDo(d *Device, cmd chat.Command) chat.Result {
	w.t.Helper()
	reply, err := d.Do(w.t.Context(), cmd)
	if err != nil || reply.Code != "" {
		w.t.Fatalf("%s: %+v: %v %s", d.Name, cmd, err, reply.Code)
	}
	return reply.Result
}

func (w *World) createConversation(kind, roomName, third string) {
	in := chat.Where{Name: roomName}
	w.Name = roomName
	w.nameForBob = roomName
	first := "say"
	switch kind {
	case inSelfDM:
		w.Name = w.Ada.Name
		first = "remind"
	case inDM:
		w.Name = w.bob.Name
		w.nameForBob = w.Ada.Name
	case inGroupDM:
		w.Name = strings.Join([]string{w.Ada.Name, w.bob.Name, third}, ",")
		w.nameForBob = w.Name
	default:
		w.mustDo(w.bob, chat.ChangeRoom{Op: chat.CreateRoom, Room: in})
	}
	if kind == inRoom {
		w.mustDo(w.Ada, chat.ChangeRoom{Op: chat.JoinRoom, Room: in})
	}
	w.Root = w.perform(first)
	if kind == inInvitedRoom {
		w.mustDo(w.bob, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: w.Ada.Name})
	} else {
		w.perform("read")
	}
}

var (
	placements = map[string]chat.Placement{"say": chat.InConversation, "reply": chat.InThread, "also": chat.InBoth}
	levels     = map[string]chat.NotifyLevel{
		"everything": chat.NotifyEverything, "mentions": chat.NotifyMentions, "mute": chat.NotifyNothing,
	}
)

// seqIn returns the sequence number of the message that a word such as "unsend:2" refers to, or 0.
func (w *World) seqIn(word string) uint64 {
	_, number, _ := strings.Cut(word, ":")
	if n, err := strconv.Atoi(number); err == nil {
		return w.seqs[n-1]
	}
	return 0
}

// perform executes one word of a script. It returns the sequence number of the new or changed message, or 0.
func (w *World) perform(word string) uint64 {
	word, mention, _ := strings.Cut(word, "@")
	seq := w.seqIn(word)
	word, _, _ = strings.Cut(word, ":")
	switch word {
	case "say", "reply", "also":
		text := map[string]string{"": "hello", "ada": "@" + w.Ada.Name, "channel": "@channel"}[mention]
		return w.send(w.bob, chat.Send{To: w.nameForBob, Body: text, Placement: placements[word]})
	case "own":
		return w.send(w.Ada, chat.Send{To: w.Name, Body: "hello"})
	case "remind":
		set := w.mustDo(w.Ada,
			chat.Schedule{Kind: chat.Reminder, Due: time.Now().Add(time.Hour).UnixMilli(), Body: "hello"})
		return w.recordMessage(w.mustDo(w.Ada, chat.ManageScheduled{ID: chat.ScheduledID(set.Seq), Op: chat.SendScheduledNow}))
	case "unsend":
		w.mustDo(w.bob, chat.Unsend{In: chat.Where{ID: w.Conversation}, Seq: seq})
		return seq
	}
	w.mustDo(w.Ada, w.phoneCommand(word, seq))
	return 0
}

func (w *World) send(d *Device, c chat.Send) uint64 {
	if c.Placement != chat.InConversation {
		c.ReplyTo = w.Root
	}
	return w.recordMessage(w.mustDo(d, c))
}

// recordMessage records a new message of the script and returns its sequence number.
func (w *World) recordMessage(r chat.Result) uint64 {
	w.Conversation = r.Conversation
	w.seqs = append(w.seqs, r.Seq)
	return r.Seq
}

func (w *World) phoneCommand(word string, seq uint64) chat.Command {
	in := chat.Where{ID: w.Conversation}
	last := w.seqs[len(w.seqs)-1]
	switch word {
	case "follow":
		return chat.Follow{In: in, Seq: w.Root}
	case "star":
		return chat.SetChoice{Key: fmt.Sprint("star:", in.ID), Value: "1"}
	case "close":
		return chat.SetChoice{Key: fmt.Sprint("closed:", in.ID), Value: fmt.Sprint(last)}
	case "only-unread":
		return chat.SetChoice{Key: word, Value: "1"}
	case "everything", "mentions", "mute":
		return chat.SetNotifyLevel{In: in, Level: levels[word]}
	case "read":
		return chat.MarkRead{In: in, Seq: last}
	case "read-thread":
		return chat.MarkThread{In: in, Root: w.Root, Seq: last}
	case "unread":
		return chat.MarkRead{In: in, Seq: seq - 1, Back: true}
	case "unread-thread":
		return chat.MarkThread{In: in, Root: w.Root, Seq: seq - 1, Back: true}
	}
	w.t.Fatalf("a story has the word %q", word)
	return nil
}
