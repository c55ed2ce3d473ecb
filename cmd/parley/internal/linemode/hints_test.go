package linemode

import (
	"slices"
	"strconv"
	"testing"

	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

// The first screen explains itself: what may be typed is said before it is asked for.
func TestFirstScreen(t *testing.T) {
	d := &Dialogue{terminal: true, now: monday}
	play(t, d, []exchange{
		{begun{}, "-- Welcome to Parley. To sign up as anna, type 1|anna\n-- Type help for more, or press Ctrl+C to quit.\n-- " +
			nameRule, askDoor},
		{typed{"help"}, told(d.hint(loginPromptHelp)), askDoor},
		{typed{"?"}, told(d.hint(loginPromptHelp)), askDoor},
		{typed{"anna"}, invalidInput + "\n-- type 1|anna to sign up or 2|anna to sign in", askDoor},
		{typed{"1|.anna"}, invalidInput + "\n-- " + nameRule, askDoor},
		{typed{"1|{anna}"}, invalidInput + "\n-- leave out the braces: 1|anna", askDoor},
		{typed{"2|{.anna}"}, invalidInput + "\n-- " + nameRule, askDoor},
		{typed{"3|anna"}, invalidInput + "\n-- type 1|NAME to sign up or 2|NAME to sign in", askDoor},
		{typed{"1|anna"}, "askPolicy {}>", "busy"},
		{policyIs{open: false},
			"-- choose a password for anna (we recommend at least eight characters)", askSecret},
		{typed{""}, "-- the password cannot be empty", askSecret},
		{typed{"s"}, "", askSecret},
		{typed{"s"}, `<enter anna signup=true password="s" takeover=false>`, "busy"},
		{enterDone{"anna", no("E_NAME_TAKEN", problem.Details{})}, nameTaken + "\n-- if this is your account, type 2|anna to sign in", askDoor},
		{typed{"1|anna"},
			"-- choose a password for anna (we recommend at least eight characters)", askSecret},
		{typed{"s"}, "", askSecret},
		{typed{"s"}, `<enter anna signup=true password="s" takeover=false>`, "busy"},
		{enterDone{"anna", nil}, render.SignupDone + "\n" + commands + "\n" + told(d.hint(firstSteps)), ""},
	})
	play(t, &Dialogue{terminal: true}, []exchange{
		{begun{"anna"}, "-- You were signed in as anna: 2|anna! signs you in here again. Type help for more.", askDoor},
		{typed{`\quit`}, "quit {0}>", askDoor},
	})
}

// A second login that is refused says that it is the cluster's choice, and where that is made.
func TestRefusedLoginNamesThePolicy(t *testing.T) {
	open := true
	d := &Dialogue{terminal: true, open: &open}
	d.step(typed{"2|bob"})
	err := no("E_LOGGED_IN_ELSEWHERE", problem.Details{Name: "bob", Label: "vm", Since: 1})
	play(t, d, []exchange{
		{enterDone{"bob", err}, elsewhere + "\n-- signed in on \"vm\" since " + format.Clock(1) +
			"; type 2|bob! to sign in here instead\n-- " + OneDevice, askDoor},
	})
}

// What is not understood is refused with its cause, and with what to type instead.
func TestHintsAfterMistakes(t *testing.T) {
	play(t, atTerminal(), []exchange{
		{typed{""}, "", ""},
		{typed{"hello"}, invalidCommand + "\n-- choose a recipient first: @NAME hello",
			""},
		{came{from("ivan", 1, 0, "hi")}, "09:00 R[ivan] hi\n<alert ivan>", ""},
		{typed{"hello"}, invalidCommand + "\n-- choose a recipient first: @ivan hello",
			""},
		{typed{"logout"}, invalidCommand + "\n-- commands begin with \\: \\logout", ""},
		{typed{"send ivan hi"}, invalidCommand + "\n-- commands begin with \\: \\send NAME TEXT", ""},
		{typed{`\hlep`}, invalidCommand + "\n-- there is no \\hlep: did you mean \\help? \\help shows all commands",
			""},
		{typed{`\delet`}, invalidCommand + "\n-- there is no \\delet: \\help shows all commands", ""},
		{typed{`\nonsense`}, invalidCommand + "\n-- there is no \\nonsense: \\help shows all commands", ""},
		{typed{`/whisper @ivan hi`}, invalidCommand + "\n-- there is no /whisper: \\help shows all commands", ""},
		{typed{`/usr/bin`},
			invalidCommand + "\n-- there is no /usr/bin: \\help shows all commands, // begins a text with /", ""},
		{typed{`\history`}, invalidCommand + "\n-- type \\history NAME to choose a conversation", ""},
		{typed{`\history ivan abc`},
			"-- \"abc\" is not a number of messages\n-- type \\history ivan 50 to see the last 50 messages", ""},
		{typed{`\history ivan 0`}, "-- \"0\" is not a number of messages\n-- type \\history ivan 50 to see the last 50 messages", ""},
		{typed{`\notify loud`}, invalidCommand + "\n-- type \\notify off, \\notify bell or \\notify desktop", ""},
		{typed{`\notify bell`}, "choose {bell}>\n-- New messages will ring the terminal bell.\n<alert parley>", ""},
		{typed{`\history ivan`}, "showPast {ivan 20}>", "busy"},
		{workDone{past: &past{with: "ivan"}}, "-- no messages with ivan yet", ""},
	})
}

// Plain words go to whom they were meant for, or to nobody: not to whom one wrote before, nor to a later
// account of the same name.
func TestPlainWordsNeverGoAstray(t *testing.T) {
	unknown := no("E_NO_SUCH_USER", problem.Details{Name: "ivna"})
	d := atTerminal()
	play(t, d, []exchange{
		{typed{"@ivan hi"}, "meet {ivan}>", "busy"},
		{met{name: "ivan", uid: 7}, `<send ivan "hi">`, "[@ivan] "},
		{typed{"@ivna I love you"}, "meet {ivna}>", "busy"},
		{met{name: "ivna", like: []string{"ivan"}, err: unknown},
			noRecipient + "\n-- not sent to ivna: I love you\n-- no user named ivna: did you mean @ivan? \\list shows all users", ""},
		{typed{"really"}, "-- not sent to ivna: really\n-- choose a recipient first: @NAME or #ROOM", ""},
		{typed{"@carl hi"}, "meet {carl}>", "busy"},
		{met{name: "carl", err: no("E_UNAVAILABLE", problem.Details{})}, `<send carl "hi">`, "[@carl] "},
		{sendDone{2, stored(0), no("E_NO_SUCH_USER", problem.Details{Name: "carl"})},
			noRecipient + "\n-- not sent to carl: hi", ""},
		{typed{"and more"}, "-- not sent to carl: and more\n-- choose a recipient first: @NAME or #ROOM", ""},
	})
	d.to = "ivan"
	d.toUID = 7
	if s, ok := d.step(typed{"hi"})[0].(send); !ok || s.letter.uid != 7 {
		t.Errorf("a message to whom is known names the account %d, want 7", s.letter.uid)
	}
	// The login may end elsewhere while it is looked up who ivan is, or while pasted lines wait for a yes.
	const over = "\n-- taken over by \"phone\"; 2|ada! takes it back"
	play(t, atTerminal(), []exchange{
		{typed{"@ivan hi"}, "meet {ivan}>", "busy"},
		{feedOver{why: "taken over by \"phone\"", name: "ada"}, "-- not sent to ivan: hi" + over, askDoor},
		{met{name: "ivan", uid: 7}, "", askDoor},
	})
	play(t, d, []exchange{
		{typed{"one\ntwo"}, "", "one \u2424 two  Send these 2 lines as one message? [y/N]: "},
		{typed{"n"}, "-- not sent", "[@ivan] "},
		{feedOver{why: "taken over by \"phone\"", name: "ada"}, over[1:], askDoor},
	})
	// In a pipe nobody is asked, but a name that cannot be does not leave the words to somebody else.
	play(t, &Dialogue{mode: atWork, me: "ada", to: "ivan"}, []exchange{
		{typed{"@müller hi"}, invalidCommand, ""},
		{typed{"I love you"}, invalidCommand, ""},
	})
}

// \passwd asks for the present password, and twice for the new one.
func TestChangePassword(t *testing.T) {
	d := atTerminal()
	d.open = new(false)
	var got []string
	start := func() {
		d.ChangePassword(func(old, next string) cluster.Job {
			got = append(got, old, next)
			return nil
		})
	}
	for _, turns := range [][]exchange{
		{{typed{"old"}, "", "New password: "},
			{typed{""}, "-- the password cannot be empty; your password is unchanged", ""}},
		{{typed{"old"}, "", "New password: "}, {typed{"new"}, "", "New password again: "},
			{typed{"nwe"}, "-- the passwords do not match; your password is unchanged", ""}},
		{{ctrlC{}, "-- interrupted; your password is unchanged", ""}},
	} {
		start()
		play(t, d, turns)
	}
	start()
	for _, line := range []string{"old", "new", "new"} {
		d.step(typed{line})
	}
	if !slices.Equal(got, []string{"old", "new"}) || d.mode != busy {
		t.Errorf("the job was created with %q", got)
	}
	play(t, &Dialogue{mode: atWork, me: "ada", open: new(true)},
		[]exchange{{typed{`\passwd`}, "-- this cluster does not use passwords", ""}})
}

// Ctrl+C at a question about what to keep cancels the command, whereas Enter continues it with no.
func TestAskCanBeCancelled(t *testing.T) {
	for in, want := range map[input]string{typed{"y"}: "-- true", typed{""}: "-- false", ctrlC{}: "-- nothing was changed"} {
		d := atTerminal()
		d.Ask(nil, "Keep it?", func(_ *Dialogue, yes bool) []Action { return []Action{note{strconv.FormatBool(yes)}} })
		play(t, d, []exchange{{in, want, ""}})
	}
}
