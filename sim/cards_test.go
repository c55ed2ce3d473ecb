package sim

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// thirdMessage fails when a conversation gets its third message.
func thirdMessage() Watch {
	return Watch{Stepped: func(m Moment) string {
		for _, r := range m.Out.Replies {
			if r.Result.Seq == 3 && r.Result.Date != 0 {
				return fmt.Sprintf("conversation %d is too long\n  got:      3\n  expected: 2", r.Result.Conversation)
			}
		}
		return ""
	}}
}

// Shrinking removes the moves of a crowd, the small plan fails again when it is read from a file, and its card lists
// the whole log.
func TestCrowdShrinksToACardWithTheWholeLog(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	o := Options{Checks: []Check{{Name: "third-message", Begin: thirdMessage}}}
	s := Shrink(ShrinkOptions{Options: o,
		Plan: Plan{Format: 1, Profile: plan.Lite, Seed: 1, Voters: 1, Clients: 1, Chaos: plan.Span(time.Second),
			Knobs: plan.DefaultKnobs(), Network: plan.ReliableNetwork(), Ops: []plan.Op{{ID: 1, Kind: "crowd"}}}})
	small, err := o.ReadPlan(bytes.NewReader(s.Now.Plan.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	c := o.Case(small)
	if c.Result.Failure == nil || c.Result.Trace != s.Now.Trace {
		t.Fatalf("the saved plan runs in another way: %v", c.Result.Failure)
	}
	card := Card(&c)
	if was, now := s.Was.Stats.Committed, s.Now.Stats.Committed; now > 20 || 3*now > 2*was {
		t.Errorf("%d of %d entries are left:\n%s", now, was, card)
	}
	for _, want := range []string{
		"actual   3\n", "expected 2\n", "edge-case commands", "the whole log", "   entry 1: ", "* entry ",
	} {
		if !strings.Contains(card, want) {
			t.Errorf("nothing says %q:\n%s", want, card)
		}
	}
}

// Cards show every command and query in words, name constants, and begin with the field in which two structs differ.
func TestCardsUseWords(t *testing.T) {
	var texts []string
	for _, cmd := range chat.Commands() {
		texts = append(texts, describe.Command(cmd))
	}
	for _, q := range replica.Queries() {
		texts = append(texts, describe.Query(q))
	}
	for _, text := range texts {
		if text == "" || strings.Contains(text, "chat.") || strings.Contains(text, "replica.") ||
			strings.Contains(text, "%!") {
			t.Errorf("%q is not in words", text)
		}
	}
	a := replica.ListMessages{Kind: replica.Pins, In: chat.Where{Name: "#ops", ID: 7}}
	b := a
	b.In.ID = 0
	want := `field: ListMessages.In.ID: expected 0, got 7
expected: {kind pins, in {name "#ops"}}
got: {kind pins, in {name "#ops", id 7}}`
	if got := describe.Mismatch(a, b); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}
