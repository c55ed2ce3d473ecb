package markup

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/mentiontest"
)

// client gives Sent and Told of a mentiontest.SendCase.
type client func(text, earlier string) []string

func atTerminal(text, earlier string) []string {
	var people []Person
	for _, p := range mentiontest.Team {
		people = append(people, Person{Name: p[0], DisplayName: p[1]})
	}
	d := NewDirectory(people).WithUserGroups(mentiontest.UserGroups)
	var told []string
	for _, n := range d.TypedNames(text, earlier) {
		var fits []string
		for _, p := range n.Candidates {
			fits = append(fits, p.Name)
		}
		if n.Account == "" || fits == nil {
			told = append(told, n.Typed+"?"+strings.Join(fits, ","))
		}
	}
	return []string{d.WithAccountNames(text, earlier), strings.Join(told, " ")}
}

// The terminal sends the text that the table lists, and warns about the same names. An edit keeps a stored ＠.
func TestTypedNames(t *testing.T) { checkTypedNames(t, atTerminal) }

func checkTypedNames(t *testing.T, read client) {
	for _, e := range mentiontest.SendCases {
		if got, want := read(e.Typed, ""), []string{cmp.Or(e.Sent, e.Typed), e.Told}; !slices.Equal(got, want) {
			t.Errorf("%q\n got %q\nwant %q", e.Typed, got, want)
		}
	}
	if got := read("＠channel ＠jo ＠here ＠ivan", "＠channel ＠jo")[0]; got != "＠channel ＠jo @here @ivan" {
		t.Errorf("an edit sends %q", got)
	}
}
