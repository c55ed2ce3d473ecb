package linemode

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/realnet/client"
)

// AllVerbs is the table of package verbs, which imports this one. verbs_test.go sets it.
var AllVerbs Verbs

// told is what a dialogue does, a line each.
func told(acts []Action) string {
	var lines []string
	for _, a := range acts {
		switch a := a.(type) {
		case say:
			lines = append(lines, a.text)
		case hello:
			lines = append(lines, a.text)
		case note:
			lines = append(lines, "-- "+a.text)
		case fail:
			if a.words == "" {
				a.words = "-- " + a.problem.Text
			}
			lines = append(lines, a.words)
		case alert:
			lines = append(lines, "<alert "+a.from+">")
		case send:
			lines = append(lines, fmt.Sprintf("<send %s %q>", a.letter.to, a.letter.body))
		case enter:
			lines = append(lines, fmt.Sprintf("<enter %s signup=%t password=%q takeover=%t>", a.contact.Name,
				a.contact.Signup, a.contact.Password, a.contact.Takeover))
		default:
			lines = append(lines, strings.TrimPrefix(fmt.Sprintf("<%T %v>", a, a), "<linemode."))
		}
	}
	return strings.Join(lines, "\n")
}

// exchange is something that happens, what comes of it, and the prompt after it.
type exchange struct {
	in     input
	want   string
	prompt string
}

func play(t *testing.T, d *Dialogue, turns []exchange) {
	t.Helper()
	d.verbs = AllVerbs
	for i, x := range turns {
		got := told(d.step(x.in))
		prompt, _ := d.prompt()
		if d.mode == busy {
			prompt = "busy"
		}
		if got != x.want || prompt != x.prompt {
			t.Fatalf("turn %d, %+v\n got %q, prompt %q\nwant %q, prompt %q", i+1, x.in, got, prompt, x.want, x.prompt)
		}
	}
}

func no(code string, d problem.Details) error { return problem.Refusal(session.Rejected, code, d) }

// At the door: the original's words, and the new ones on lines of their own.
func TestDialogueAtTheDoor(t *testing.T) {
	open := true
	play(t, &Dialogue{open: &open}, []exchange{
		{typed{""}, invalidInput, askDoor},
		{typed{"1|"}, invalidInput, askDoor},
		{typed{"1|a b"}, invalidInput, askDoor},
		{typed{"1|bob!"}, invalidInput, askDoor},
		{typed{"12|bob"}, invalidInput, askDoor},
		{typed{"1|" + strings.Repeat("a", 33)}, invalidInput, askDoor},
		{typed{"1|bob"}, `<enter bob signup=true password="" takeover=false>`, "busy"},
		{enterDone{"bob", no("E_NAME_TAKEN", problem.Details{})}, nameTaken, askDoor},
		{typed{" 2|bob "}, `<enter bob signup=false password="" takeover=false>`, "busy"},
		{enterDone{"bob", no("E_NO_SUCH_USER", problem.Details{})}, noSuchUser, askDoor},
		{typed{"2|bob"}, `<enter bob signup=false password="" takeover=false>`, "busy"},
		{enterDone{"bob", errors.New("no route")}, "-- no route", askDoor},
		{typed{"2|bob!"}, `<enter bob signup=false password="" takeover=true>`, "busy"},
		{enterDone{"bob", nil}, render.LoginDone + "\n" + commands, ""},
		{feedOver{why: "device closed"}, "-- device closed", askDoor},
		{ctrlC{}, "quit {130}>", askDoor},
		{inputEnd{}, "quit {0}>", askDoor},
	})
}

// With passwords they are asked for: twice to sign up, once to log in.
func TestDialoguePasswords(t *testing.T) {
	d := &Dialogue{}
	play(t, d, []exchange{
		{typed{"1|bob"}, "askPolicy {}>", "busy"},
		{policyIs{err: errors.New("no server")}, "-- no server", askDoor},
		{typed{"1|bob"}, "askPolicy {}>", "busy"},
		{policyIs{open: false}, "", askSecret},
		{typed{"one"}, "", askSecret},
		{typed{"two"}, "-- the passwords do not match", askDoor},
		{typed{"1|bob"}, "", askSecret},
		{typed{"s"}, "", askSecret},
		{typed{"s"}, `<enter bob signup=true password="s" takeover=false>`, "busy"},
		{enterDone{"bob", nil}, render.SignupDone + "\n" + commands, ""},
		{typed{`\delete`}, "", render.AskDelete},
		{typed{"y"}, "", askSecret},
		{typed{"s"}, "remove {s}>", "busy"},
		{deleteDone{false, no("E_BAD_PASSWORD", problem.Details{})}, "-- wrong password", ""},
		{typed{`\delete`}, "", render.AskDelete},
		{typed{"Y"}, notDeleted, ""},
		{typed{`\delete`}, "", render.AskDelete},
		{typed{"y"}, "", askSecret},
		{typed{"s"}, "remove {s}>", "busy"},
		{deleteDone{true, nil}, render.NoUser, askDoor},
	})
	if _, secret := (&Dialogue{mode: atSecret}).prompt(); !secret {
		t.Error("the password is echoed")
	}
}

// An email address signs in only if the cluster has email, and never signs up.
func TestDialogueAddress(t *testing.T) {
	play(t, &Dialogue{}, []exchange{
		{typed{"1|bob@example.com"}, invalidInput, askDoor},
		{typed{"2|bob@example.com"}, "askPolicy {}>", "busy"},
		{policyIs{}, invalidInput, askDoor},
	})
	play(t, &Dialogue{}, []exchange{
		{typed{"2|bob@example.com!"}, "askPolicy {}>", "busy"},
		{policyIs{mail: true}, "", askSecret},
		{typed{"s"}, `<enter bob@example.com signup=false password="s" takeover=true>`, "busy"},
	})
}

// The commands, long and short; / works for \.
func TestDialogueCommands(t *testing.T) {
	d := &Dialogue{mode: atWork, me: "ada"}
	play(t, d, []exchange{
		{typed{"hello"}, invalidCommand, ""},
		{typed{""}, invalidCommand, ""},
		{typed{`\nonsense`}, invalidCommand, ""},
		{typed{`\send`}, "", askTo},
		{typed{"bob"}, "", askText},
		{typed{`\quit is text here`}, `<send bob "\\quit is text here">`, ""},
		{typed{`/send @bob  two spaces`}, `<send bob " two spaces">`, ""},
		{typed{`\send bob`}, "", askText},
		{typed{""}, needBoth, ""},
		{typed{`\send`}, "", askTo},
		{typed{""}, "", askText},
		{typed{"text"}, needBoth, ""},
		{typed{`\send b!b text`}, noRecipient, ""},
		{typed{`@bob hello`}, `<send bob "hello">`, "[@bob] "},
		{typed{"and more"}, `<send bob "and more">`, "[@bob] "},
		{typed{""}, "", "[@bob] "},
		{typed{`\\quit`}, `<send bob "\\quit">`, "[@bob] "},
		{typed{"//usr"}, `<send bob "/usr">`, "[@bob] "},
		{typed{"@carl"}, "", "[@carl] "},
		{typed{"@not a name!"}, `<send not "a name!">`, "[@not] "},
		{typed{"@a!b x"}, invalidCommand, ""},
		{typed{"@not"}, "", "[@not] "},
		{typed{`\history`}, "showPast {not 20}>", "busy"},
		{workDone{}, "", "[@not] "},
		{typed{`\history bob 5`}, "showPast {bob 5}>", "busy"},
		{workDone{err: errors.New("gone")}, "-- gone", "[@not] "},
		{typed{"@"}, "", ""},
		{typed{`\history`}, invalidCommand, ""},
		{typed{`\list`}, "", askQuery},
		{typed{""}, "showNames {}>", "busy"},
		{workDone{acts: []Action{say{text: "ada"}}}, "ada", ""},
		{typed{`\list al`}, "showNames {al}>", "busy"},
		{workDone{}, "", ""},
		{typed{strings.Repeat("x", 70000)}, invalidCommand, ""},
		{typed{"@bob " + strings.Repeat("x", 70000)}, "-- the message is too large", "[@bob] "},
		{typed{`\logout`}, "logout {}>", "busy"},
		{leftDone{nil}, render.LogoutDone, askDoor},
	})
}

// Several lines at once were pasted: they are asked about, and go as one.
func TestDialoguePaste(t *testing.T) {
	ask := "Send these 2 lines as one message? [y/N]: "
	play(t, &Dialogue{mode: atWork, me: "ada", to: "bob"}, []exchange{
		{typed{"one\ntwo"}, "", ask},
		{typed{"y"}, `<send bob "one\ntwo">`, "[@bob] "},
		{typed{"one\ntwo"}, "", ask},
		{typed{""}, "-- not sent", "[@bob] "},
		{typed{"one\ntwo"}, "", ask},
		{ctrlC{}, "-- not sent", "[@bob] "},
		{typed{"@carl one\ntwo"}, "", ask},
		{typed{"y"}, `<send carl "one\ntwo">`, "[@carl] "},
		{typed{"\\list\nx"}, invalidCommand, "[@carl] "},
	})
}

// Ctrl+C on an empty line logs out, wherever one is; while that is under way it quits.
func TestDialogueInterrupt(t *testing.T) {
	for _, m := range []mode{atWork, atTo, atText, atQuery, atConfirm, atSecret} {
		play(t, &Dialogue{mode: m, me: "ada"}, []exchange{
			{ctrlC{}, "logout {}>", "busy"},
			{ctrlC{}, "quit {130}>", "busy"},
			{leftDone{errors.New("no server")}, "-- no server", ""},
		})
	}
}

// A login that is refused says where the account is in use, and how to take it over (T8).
func TestT8DialogueElsewhere(t *testing.T) {
	open := true
	err := no("E_LOGGED_IN_ELSEWHERE", problem.Details{Name: "bob", Label: "lap\ntop", Since: 1})
	d := &Dialogue{open: &open}
	d.step(typed{"2|bob"})
	want := elsewhere + "\n-- signed in on \"lap\\ntop\" since " + format.Clock(1) + "; type 2|bob! to sign in here instead"
	play(t, d, []exchange{
		{enterDone{"bob", err}, want, askDoor},
		{typed{"2|bob!"}, `<enter bob signup=false password="" takeover=true>`, "busy"},
		{enterDone{"bob", nil}, render.LoginDone + "\n" + commands, ""},
		{feedOver{why: `taken over by "phone"`, name: "bob"}, `-- taken over by "phone"; 2|bob! takes it back`, askDoor},
	})
}

func own(seq uint64, body string) event.Event {
	return event.Event{Kind: event.KindMessage, Me: 1, Members: [2]uint64{1, 2}, Names: [2]string{"ada", "bob"}, Seq: seq, From: 1, Body: body}
}

func stored(seq uint64) replica.Reply {
	return replica.Reply{Class: session.Applied, Result: chat.Result{Members: [2]chat.UID{1, 2}, Seq: seq}}
}

// Each of one's own messages is shown once, whether the answer or the feed comes first; one that
// another device sent is shown when it comes.
func TestDialogueOwnMessages(t *testing.T) {
	d := &Dialogue{mode: atWork, me: "ada", to: "bob"}
	theirs := own(9, "hi ada")
	theirs.From = 2
	play(t, d, []exchange{
		{typed{"one"}, `<send bob "one">`, "[@bob] "},
		{sendDone{1, stored(1), nil}, "S[bob] one", "[@bob] "},
		{sendSlow{1}, "", "[@bob] "},
		{came{own(1, "one")}, "", "[@bob] "},
		{typed{"two"}, `<send bob "two">`, "[@bob] "},
		{sendSlow{2}, "S[bob] two" + pendingMark, "[@bob] "},
		{came{own(3, "two")}, "", "[@bob] "},
		{came{own(2, "from the phone")}, "", "[@bob] "},
		{came{theirs}, "R[bob] hi ada", "[@bob] "},
		{sendDone{2, stored(3), nil}, "S[bob] two\nS[bob] from the phone", "[@bob] "},
		{came{own(4, "phone again")}, "S[bob] phone again", "[@bob] "},
	})
	if len(d.sent.acked)+len(d.sent.held)+len(d.sent.under) != 0 {
		t.Errorf("left over: %+v", d.sent)
	}
}

// Messages without an answer are shown as pending in the order in which they were typed, whichever
// timer fires first.
func TestDialoguePendingInOrder(t *testing.T) {
	d := &Dialogue{mode: atWork, me: "ada", to: "bob"}
	play(t, d, []exchange{
		{typed{"one"}, `<send bob "one">`, "[@bob] "},
		{typed{"two"}, `<send bob "two">`, "[@bob] "},
		{typed{"three"}, `<send bob "three">`, "[@bob] "},
		{typed{"four"}, `<send bob "four">`, "[@bob] "},
		{sendDone{2, stored(1), nil}, "S[bob] two", "[@bob] "},
		{sendSlow{3}, "S[bob] one" + pendingMark + "\nS[bob] three" + pendingMark, "[@bob] "},
		{sendSlow{1}, "", "[@bob] "},
		{sendSlow{4}, "S[bob] four" + pendingMark, "[@bob] "},
	})
}

// What cannot be sent says so, with its text if that was long ago.
func TestDialogueRefusedMessage(t *testing.T) {
	d := &Dialogue{mode: atWork, me: "ada", to: "bob"}
	play(t, d, []exchange{
		{typed{"one"}, `<send bob "one">`, "[@bob] "},
		{sendDone{1, replica.Reply{}, no("E_NO_SUCH_USER", problem.Details{Name: "bob"})}, noRecipient, "[@bob] "},
		{typed{"two"}, `<send bob "two">`, "[@bob] "},
		{sendSlow{2}, "S[bob] two" + pendingMark, "[@bob] "},
		{sendDone{2, replica.Reply{}, no("E_QUEUE_FULL", problem.Details{Name: "bob"})},
			"-- \"bob\" has too many undelivered messages\n-- not sent to bob: two", "[@bob] "},
		{typed{"three"}, `<send bob "three">`, "[@bob] "},
		{sendDone{3, replica.Reply{}, client.ErrClosed}, "-- this message to bob may not have been sent: three", "[@bob] "},
	})
}

// A note to oneself is received, once; and what is to be known of an account is said.
func TestDialogueEvents(t *testing.T) {
	self := event.Event{Kind: event.KindMessage, Me: 1, Members: [2]uint64{1, 1}, Names: [2]string{"ada", "ada"}, Seq: 1, From: 1, Body: "note"}
	fresh := own(1, "hi")
	fresh.From, fresh.Recreated = 2, 1
	lost := own(5, "")
	lost.Kind, lost.To, lost.Names[1] = event.KindUndeliverable, 7, "bob (deleted)"
	play(t, &Dialogue{mode: atWork, me: "ada"}, []exchange{
		{came{self}, "R[ada] note", ""},
		{came{fresh}, "-- bob is a new account: an earlier account with that name was deleted on " + format.Day(1) + "\nR[bob] hi", ""},
		{came{lost}, "-- not delivered to bob (deleted): messages 5 to 7; the account was deleted", ""},
	})
}

// A group that closes while the prompt stands in it is called closed, and the prompt leaves it.
func TestGroupClosesUnderThePrompt(t *testing.T) {
	d := atTerminal()
	d.to, d.toUID = "ada,bob,eve", 57
	d.step(typed{"hi"})
	got := told(d.step(sendDone{id: 1, err: no("E_NO_SUCH_USER", problem.Details{Name: d.to})}))
	if !strings.Contains(got, "is closed") || !strings.Contains(got, "parley history ada,bob,eve:57") || d.to != "" {
		t.Errorf("the prompt is %q after\n%s", d.to, got)
	}
}
