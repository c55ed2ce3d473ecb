package botform

import (
	"context"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
)

// An option's number is never mistaken for another option's label, nor for its value.
func TestAnswersNameOptions(t *testing.T) {
	menu := func(pairs ...string) *field {
		f := &field{input: chat.Input{Kind: chat.SelectInput, Multiple: true}}
		for pair := range slices.Chunk(pairs, 2) {
			f.input.Options = append(f.input.Options, chat.InputOption{Label: pair[0], Value: pair[1]})
		}
		return f
	}
	words := menu("Low", "2", "High", "1", "Paris, France", "fr")
	numbers := menu("10", "ten", "1", "one")
	for _, c := range []struct {
		menu         *field
		text         string
		isFromScript bool
		want         []string
	}{
		{words, "1", false, []string{"2"}},
		{words, "1", true, []string{"1"}},
		{words, " high,3", false, []string{"1", "fr"}},
		{words, "paris, france", false, []string{"fr"}},
		{numbers, "1", false, []string{"one"}},
		{numbers, "2", false, []string{"2"}},
	} {
		if got := c.menu.parse(c.text, c.isFromScript); !slices.Equal(got, c.want) {
			t.Errorf("%q (from a script: %v) gives %q, want %q", c.text, c.isFromScript, got, c.want)
		}
	}
}

// The line editor obeys colours, so a bot's initial value that has one is shown only in escaped form. Enter keeps it.
func TestInitialValueCannotStyleThePrompt(t *testing.T) {
	f := &field{input: chat.Input{Kind: chat.TextInput, Initial: []string{"a\x1b[8mhidden"}}}
	sh := sheet{terminal: &Terminal{Edits: true, Ask: func(_ context.Context, q Question) (string, error) {
		if shown := q.Prompt + q.Initial; strings.Contains(shown, "\x1b") || !strings.Contains(shown, "hidden") {
			t.Errorf("the line is %q", shown)
		}
		return "", nil
	}}}
	store := func(_ *field, value []string) { t.Errorf("the value becomes %q", value) }
	if err := sh.readField(t.Context(), f, nil, store); err != nil {
		t.Error(err)
	}
}
