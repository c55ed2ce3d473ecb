package sim

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/simnames"
	"parley/sim/internal/describe"
	"parley/sim/internal/report"
)

// smallPlan has three servers, ada and bob, and the given fields of JSON.
func smallPlan(t *testing.T, fields string) Plan {
	t.Helper()
	p, err := ReadPlan(strings.NewReader(`{"seed": 1, "voters": 3, "clients": 2, "chaos": "4s", ` + fields + `}`))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const lunch = `{"op": "send", "client": 0, "to": 1, "at": "2s", "text": "Lunch?"}`

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("nothing says %q:\n%s", part, text)
		}
	}
}

// A summary counts the messages. One that waits for the servers to come back is not acknowledged during the chaos.
func TestSummaryCountsTheMessages(t *testing.T) {
	t.Parallel()
	r := Run(smallPlan(t, `"faults": [{"kind": "power-cut", "at": "3s", "for": "1s"}],
		"ops": [`+lunch+`, {"op": "send", "client": 1, "to": 0, "at": "3.5s", "text": "Yes"}]`))
	want := "messages     2 acknowledged (1 during the faults); none lost, duplicated or reordered\n"
	if text := PassReport(&r, "how"); !strings.Contains(text, want) || strings.Contains(text, "skipped") {
		t.Error(text)
	}
}

// A summary tells each fault of a small plan. Of many faults it tells each kind once, and says how many it skips.
func TestSummaryAccountsForAllFaults(t *testing.T) {
	t.Parallel()
	r := Run(readPlan(t, "testdata/lost-message.json"))
	text := PassReport(&r, "how")
	wantAll(t, text, "n1's disk hangs", "n3's disk hangs", "n1 crashes", "n2 crashes", "n3 crashes")
	if strings.Contains(text, "more") {
		t.Errorf("a fault is skipped:\n%s", text)
	}
	jumps := strings.Repeat(`{"kind": "clock-jump", "on": "n1", "at": "1s"}, `, 10)
	r = Run(smallPlan(t, `"faults": [`+jumps+`{"kind": "crash", "on": "n2", "at": "2s", "for": "1s"}]`))
	wantAll(t, PassReport(&r, "how"), "faults       11 (", "The wall clock of n1 jumps",
		"n2 crashes", "and 9 more (see the timeline)")
}

// lyingDisks loses an acknowledged message while bob's client is down.
const lyingDisks = `"faults": [{"kind": "client-crash", "on": "c1", "at": "1.8s", "for": "1s"},
	{"kind": "lying-disk", "on": "n1", "at": "1.9s"}, {"kind": "lying-disk", "on": "n2", "at": "1.9s"},
	{"kind": "lying-disk", "on": "n3", "at": "1.9s"}, {"kind": "power-cut", "at": "2.2s", "for": "100ms"}],
	"ops": [` + lunch + `, {"op": "send", "client": 1, "to": 0, "at": "3.5s", "text": "Plans?"}]`

// Porcupine finds the loss although a checker stops the world before it, and the card says who has lost what.
func TestPorcupineIsAskedAfterACheckerHasFailed(t *testing.T) {
	t.Parallel()
	c := NewCase(smallPlan(t, lyingDisks))
	if o := report.Porcupine(&c); c.Result.Failure == nil || o.Word != "Pass" {
		t.Fatalf("up to the failure %v, Porcupine says %v", c.Result.Failure, o)
	}
	Options{}.AskPorcupine(&c)
	wantAll(t, Card(&c), "FAIL durable-ack", `ada's message "Lunch?" was acknowledged and then lost`,
		"Porcupine finds that the conversation of ", `bob sends "Plans?", which is stored as message 1`)
	wantAll(t, strings.Split(Card(&c), "\n")[1], "then lost")
	picture, err := report.Picture(&c)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"by":"Porcupine","word":"Fail"`, "which is stored as message 1 (call", "client-crash of bob", "power-cut",
	} {
		if !strings.Contains(string(picture), want) {
			t.Errorf("the picture lacks %q", want)
		}
	}
}

// The summary claims nothing for the messages of a run that Porcupine did not check.
func TestSummaryClaimsOnlyWhatWasChecked(t *testing.T) {
	t.Parallel()
	r := RunWith(smallPlan(t, lyingDisks), Options{Without: append(Checkers(), Refusals()...), Events: 100_000})
	if text := PassReport(&r, "how"); strings.Contains(text, "none lost") ||
		!strings.Contains(text, "not checked for loss") {
		t.Error(text)
	}
}

// The plan with which the README shows a loss passes while no bug is planted.
func TestPlanOfTheLostMessagePasses(t *testing.T) {
	t.Parallel()
	runPlans(t, "testdata/lost-message.json")
}

// cardOf fails a plan at the first step of which wrong says something.
func cardOf(t *testing.T, p Plan, wrong func(m Moment) string) string {
	t.Helper()
	c := Options{Checks: []Check{{Name: "own", Begin: func() Watch { return Watch{Stepped: wrong} }}}}.Case(p)
	if c.Result.Failure == nil {
		t.Fatal("the world passes")
	}
	return Card(&c)
}

// A card shows that the client which gets a wrong answer has crashed, and that the same question was answered before.
func TestCardShowsCrashAndRepeatedQuestion(t *testing.T) {
	t.Parallel()
	p := smallPlan(t, `"knobs": {"save_min": "2ms", "save_max": "4ms"}, "network": {"delay_min": "10ms", "delay_max": "10ms"},
		"faults": [{"kind": "client-crash", "on": "c0", "at": "2.035s", "for": "500ms"}], "ops": [`+lunch+`]`)
	card := cardOf(t, p, func(m Moment) string {
		for _, r := range m.Out.Replies {
			if r.Replayed && r.Result.Seq == 1 {
				return "an answer is repeated"
			}
		}
		return ""
	})
	wantAll(t, card, `ada's client crashes, after its request to send "Lunch?" to "bob"; it restarts at 2.535`,
		`commits up to entry 5; responds to ada`,
		`responds to ada: send "Lunch?" to "bob": done (cached response to a retry) at entry 5   <- here`)
}

// A card shows the upgrade of the cluster and of the server that it names.
func TestCardShowsUpgrades(t *testing.T) {
	t.Parallel()
	card := cardOf(t, smallPlan(t, `"older": [1], "ops": [`+lunch+`]`), func(m Moment) string {
		if m.Machine.Status().Level == chat.NewestLevel {
			return "n1 is too new"
		}
		return ""
	})
	wantAll(t, card, fmt.Sprint("n1 restarts with another version, which supports feature level ", chat.NewestLevel),
		fmt.Sprintf("an upgrade: put feature level %d in force", chat.NewestLevel))
}

// A card shows the earlier entries that share a value with the one that it names, whoever has given them.
func TestCardShowsEntriesWithTheSameValue(t *testing.T) {
	t.Parallel()
	p := smallPlan(t, `"ops": [{"op": "send", "client": 1, "to": 1, "at": "1.5s", "text": "LUNCH?"}, `+lunch+`]`)
	card := cardOf(t, p, func(m Moment) string {
		for _, r := range m.Out.Replies {
			if r.Result.Seq == 1 && r.Result.Members[0] != r.Result.Members[1] {
				return fmt.Sprintf("entry %d is wrong", r.Pos.Index)
			}
		}
		return ""
	})
	wantAll(t, card, `which also has "lunch?": bob: send "LUNCH?" to "bob"`)
}

// A summary names the reads and messages that were skipped while their client was down.
func TestSummaryNamesSkippedReads(t *testing.T) {
	t.Parallel()
	r := Run(smallPlan(t, `"faults": [{"kind": "client-crash", "on": "c0", "at": "2.5s", "for": "1s"}], "ops": [`+lunch+`,
		{"op": "history", "client": 0, "to": 1, "at": "3s"}, {"op": "send", "client": 0, "to": 1, "at": "3.1s", "text": "Tea?"}]`))
	wantAll(t, PassReport(&r, "how"), "the read at 3s did not happen, because ada is not running",
		`the message "Tea?" at 3.1s was not sent`)
}

// A card says that a run goes on without checkers only if it does, and says where Porcupine's view ends.
func TestCardSaysHowFarPorcupineHasSeen(t *testing.T) {
	t.Parallel()
	p := smallPlan(t, `"ops": [`+lunch+`]`)
	c := Options{Events: 300}.Case(p)
	Options{}.AskPorcupine(&c)
	wantAll(t, Card(&c), "FAIL budget",
		"clients  Porcupine finds the clients' history linearizable, until the run stopped at event 301")
	for events, want := range map[uint64]string{
		300: "clients  Porcupine finds", 350: "continues past this failure, Porcupine finds",
	} {
		again := Options{Events: events}.Case(p)
		report.AttachUncheckedRun(&c, &again)
		wantAll(t, Card(&c), want, fmt.Sprint("until the run stopped at event ", events+1))
	}
}

// Short hashes and keys are not taken for clients.
func TestHexIsNoName(t *testing.T) {
	for _, text := range []string{
		describe.Hash([]byte{0, 0xc3}), describe.Hash([]byte{0xc3, 0x12}), describe.Value([8]byte{0xc0}),
	} {
		if named := simnames.Replace(text); named != text {
			t.Errorf("%s became %s", text, named)
		}
	}
}
