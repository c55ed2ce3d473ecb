package linearizability

import (
	"fmt"
	"strings"
	"testing"
)

// Each history passes with its first ending, and is illegal with its second.
func TestRules(t *testing.T) {
	const (
		one = "ann send bob a = 1; "
		two = "ann send bob a = 1; ann send bob b = 2; "

		later  = "ann schedule bob a = 9; "
		inDev  = "ann schedule #dev a = 9; bob messages @7 = 3 1:c 2:r 3:a"
		weekly = "ann remind #ops a repeats = 9; "
		own    = "ann remind-me a = 9; ann notes = 1 1:Reminder:~a; "
		sre    = "ann create-user-group SRE = 8; "
		taken  = " ! E_NAME_TAKEN"
	)
	for _, c := range []struct{ name, history, right, wrong string }{
		{"a name is taken", "cat signup ANN", " ! E_NAME_TAKEN", " = 3"},
		{"deleting frees a name", "ann delete =; cat signup ann", " = 3", " ! E_NAME_TAKEN"},
		{"one of two gets a name", "x signup cat; y signup cat = 3; x", " ! E_NAME_TAKEN", " = 4"},
		{"a login finds the account", "x login ann", " = 1", " ! E_NO_SUCH_USER"},
		{"a login without a name is to the account of its answer", "ann delete =; x login", " = 2", " = 1"},
		{"a deleted account stays away", "ann delete =; x signup ann = 3; y login ann", " = 3", " = 1"},
		{"erasing frees a name", "bob erase ann 1 =; x signup ann", " = 3", " ! E_NAME_TAKEN"},
		{"erasing spares a namesake", "ann delete =; x signup ann = 3; bob erase ann 1 =; y login ann",
			" = 3", " ! E_NO_SUCH_USER"},
		{"an unanswered sign-up makes one account", "x signup cat; y login cat = 3; z login cat", " = 3", " = 4"},
		{"an unanswered deletion is final", "ann delete; x login ann = 1; y login ann ! E_NO_SUCH_USER; z login ann",
			" ! E_NO_SUCH_USER", " = 1"},

		{"lost write", one + "ann send bob b", " = 2", " = 1"},
		{"doubled send", one + "bob page ann", " = 1 1:a", " = 2 1:a 2:a"},
		{"stale read", two + "bob page ann", " = 2 1:a 2:b", " = 1 1:a"},
		{"reordered page", two + "bob page ann", " = 2 1:a 2:b", " = 2 1:b 2:a"},
		{"reordered sends", "ann send bob a", "; bob send ann b = 1; ann = 2", " = 2; bob send ann b = 1"},
		{"a number is skipped", one + "ann send bob b", " = 2", " = 3"},
		{"reads do not go back", "ann send bob a; bob page ann = 1 1:a; bob page ann",
			" = 1 1:a; ann = 1", " = 0; ann = 1"},
		{"a page begins where it was asked to", two + "bob page ann", " 1 = 2 2:b", " = 2 2:b"},
		{"a page is full", two, "bob set page-messages=1 =; bob page ann = 2 1:a", "bob page ann = 2 1:a"},
		{"a thread has gaps, and an order", two + "bob thread ann", " = 2 2:b", " = 2 2:b 1:a"},
		{"a message has its author", "", one + "bob page ann = 1 1:a", "bob send ann a = 1; bob page ann = 1 1:a"},

		{"an unanswered send may come late, but once", "ann send bob a; bob page ann = 0; bob page ann",
			" = 1 1:a", " = 2 1:a 2:a"},
		{"an unanswered send need not come", "ann send bob a; bob send ann b", " = 1", " = 3"},
		{"a failed send never comes", "ann send bob a; ann fails; bob page ann", " = 0", " = 1 1:a"},
		{"a refused send never comes", "ann send bob a ! E_RATE; bob page ann", " = 0", " = 1 1:a"},
		{"a send reaches nobody else", "ann send ", "bob a; bob page ann = 1 1:a", "cat a; bob page ann = 1 1:a"},

		{"an edit shows", one + "ann edit bob 1 b =; bob page ann", " = 1 1*:b", " = 1 1:a"},
		{"an edit by id shows", one + "bob messages @5 = 1 1:a; ann edit @5 1 b =; bob page ann",
			" = 1 1*:b", " = 1 1:a"},
		{"an edit by an id that nothing explains", one + "ann edit @5 1 b =; bob page ann", " = 1 1*:b", " = 1 1*:c"},
		{"an unanswered edit stays", one + "ann edit bob 1 b; bob page ann = 1 1*:b; bob page ann",
			" = 1 1*:b", " = 1 1:a"},
		{"a text is taken back", one + "ann unsend bob 1 =; bob page ann", " = 1 1*:", " = 1 1:a"},
		{"taking back is final", one + "ann unsend bob 1 =; ann edit bob 1 b", " ! E_UNSENT", " ="},
		{"a text goes only with its author", one + "x erase ", "ann 1; bob page ann = 1 1*:",
			"bob 2; bob page ann = 1 1*:"},

		{"a notice takes a number", "ann topic #ops = 2; ann send #ops a", " = 3", " = 2"},
		{"a rename may write a notice", "ann rename #ops = 2; ann rename #ops = 2; ann send #ops a", " = 3", " = 4"},
		{"a room's page", "ann send #ops a = 2; bob messages @7", " = 2 1:created 2:a", " = 2 2:a"},
		{"a post is stored once",
			"token-x send #ops a; token-x send #ops a = 2; token-x send #ops a = 2; ann send #ops b", " = 3", " = 4"},
		{"an import appears whole",
			"x import-message @9 1 a =; x import-message @9 1 a =; x import-message @9 2 b =; " +
				"x import-finish @9 =; x import-finish @9 =; bob messages @9", " = 2 1:a 2:b", " = 1 1:a"},

		{"a scheduled message comes once", later + "bob page ann", " = 1 1:a", " = 2 1:a 2:a"},
		{"it need not come, and has its text", later + "bob page ann", " = 0", " = 1 1:b"},
		{"it comes after its call", "", later + "bob page ann = 1 1:a", "bob page ann = 1 1:a; " + later},
		{"it reaches nobody else", "ann schedule ", "bob a = 9; bob page ann = 1 1:a",
			"#ops a = 9; bob page ann = 1 1:a"},
		{"nor another room", "ann schedule ", "#OPS a = 9; bob messages @7 = 2 1:c 2:a",
			"#dev a = 9; bob messages @7 = 2 1:c 2:a"},
		{"also if that is recorded", "ann schedule ",
			"#ops a = 9; operator deliver 9 a = 2; bob messages @7 = 2 1:c 2:a",
			"#dev a = 9; operator deliver 9 a = 2; bob messages @7 = 2 1:c 2:a"},
		{"unless that was renamed", "ann rename #ops #dev", " = 2; " + inDev,
			" ! E_NOT_ALLOWED; ann send #ops r = 2; " + inDev},
		{"or may have been", "ann rename #ops #dev", "; " + inDev, "; ann fails; ann send #ops r = 2; " + inDev},
		{"it may come unseen", later + "bob send ann b", " = 2", " = 3"},
		{"a cancellation wins", later + "ann cancel 9", " ! E_GONE; bob page ann = 1 1:a",
			" = 9; bob page ann = 1 1:a"},
		{"a change wins", later + "ann change-text 9 b = 9; bob page ann", " = 1 1:b", " = 1 1:a"},
		{"a change without an answer may win", later + "ann change-text 9 b; bob page ann", " = 1 1:b", " = 2 1:a 2:b"},
		{"sending now uses it up", later + "ann send-now 9 = 1; bob page ann", " = 1 1:a", " = 2 1:a 2:a"},
		{"two items with one text", later + "ann schedule bob a = 10; bob page ann", " = 2 1:a 2:a",
			" = 3 1:a 2:a 3:a"},
		{"an item without an answer", "ann schedule bob a; ann change-text 9 b = 9; bob page ann",
			" = 1 1:b", " = 2 1:b 2:b"},
		{"a reminder repeats", weekly + "bob messages @7 = 3 1:c 2:Reminder:~a", " 3:Reminder:~a", " 3:a"},
		{"until it is cancelled", weekly + "ann cancel 9 = 9; bob messages @7 = 1 1:c; bob messages @7", " = 1 1:c",
			" = 2 1:c 2:Reminder:~a"},
		{"an own reminder is put off", own, "ann put-off 9 = 9; ann notes = 2 1:Reminder:~a 2:Reminder:~a",
			"ann notes = 2 1:Reminder:~a 2:Reminder:~a"},
		{"a recorded delivery", "ann schedule #ops a = 9; operator deliver 9 a = 2; ", "ann send #ops b = 3",
			"operator deliver 9 a = 3"},

		{"a user group takes a name", sre + "x signup sre", taken, " = 3"},
		{"an account's name is taken for it", "ann create-user-group bob", taken, " = 8"},
		{"it is no account", sre + "x login sre", " ! E_NO_SUCH_USER", " = 8"},
		{"renaming frees its name", sre + "ann rename-user-group sre ops = 8; x signup sre", " = 3", taken},
		{"renaming takes a name", sre + "ann rename-user-group @8 ops = 8; x signup ops", taken, " = 3"},
		{"it may respell its name", sre + "ann rename-user-group @8 sre = 8; x signup sre", taken, " = 3"},
		{"deleting it by its id frees its last name",
			sre + "ann rename-user-group @8 ops = 8; ann delete-user-group @8 = 8; x signup ops",
			" = 3", taken},
		{"and spares who has an earlier one",
			sre + "ann rename-user-group @8 ops = 8; x signup sre = 3; ann delete-user-group @8 = 8; y signup sre",
			taken, " = 4"},
	} {
		for ending, want := range map[string]Verdict{c.right: Pass, c.wrong: Illegal} {
			if r := Check(shorthand(c.history+ending), Options{AssumeComplete: true, NoAudits: true}); r.Verdict != want {
				t.Errorf("%s: %s%s: want %v, got %v", c.name, c.history, ending, want, r)
			}
		}
	}
}

// Items that only wait cost the search nothing, also if some were delivered unseen.
func TestManyWaitingItems(t *testing.T) {
	var many strings.Builder
	for id := 100; id < 1100; id++ {
		fmt.Fprintf(&many, "ann schedule bob w%d = %[1]d; ", id)
	}
	for text, want := range map[string]Verdict{
		"bob page ann = 1 1:w300": Pass, "bob send ann m = 4": Pass,
		"bob send ann m = 4; bob page ann = 0": Illegal,
	} {
		if r := Check(shorthand(many.String()+text), Options{AssumeComplete: true, NoAudits: true, Budget: 1000}); r.Verdict != want {
			t.Errorf("%s: want %v, got %v", text, want, r)
		}
	}
}

// What cannot be decided is no pass, and accuses nobody.
func TestUnknownVerdicts(t *testing.T) {
	cut := shorthand("")
	empty := &History{}
	cut.Events = cut.Events[:len(cut.Events)-1]
	empty.End(1)
	for rule, r := range map[string]Report{
		RuleBudget: Check(shorthand("ann send bob a = 1; ann send bob b = 2; ann send bob c = 2"),
			Options{Budget: 1}),
		RulePart:    Check(shorthand("cat login cat = 9"), Options{}),
		RuleEnd:     Check(cut, Options{}),
		RuleVacuous: Check(empty, Options{}),
	} {
		if r.Verdict != Unknown || r.Findings[0].Rule != rule || r.Counts.SendsChecked != 0 {
			t.Errorf("want %q, got %v", rule, r)
		}
	}
}

// Calls that are closer than the clocks' skew are concurrent.
func TestSkew(t *testing.T) {
	h := shorthand("ann send bob a = 1; bob page ann = 0")
	for skew, want := range []Verdict{Illegal, Pass} {
		h.Meta.Skew = uint64(skew)
		if Check(h, Options{}).Verdict != want {
			t.Errorf("with a skew of %d: want %v", skew, want)
		}
	}
}

// User text is not interpreted as markup in the visualisation.
func TestPictureHasNoMarkup(t *testing.T) {
	for _, ending := range []string{"1", "2"} {
		var page strings.Builder
		err := Check(shorthand("<i> signup <i> = 3; ann send bob </script><i> = "+ending),
			Options{AssumeComplete: true}).HTML(&page)
		if text := page.String(); err != nil || !strings.Contains(text, "‹/script›‹i›") ||
			strings.Contains(text, "<i>") || strings.Contains(text, `\u003ci`) {
			t.Errorf("the text is missing or is markup: %v", err)
		}
	}
}
