package verbs

import (
	"regexp"
	"testing"

	"parley/core/chat"
)

// A webhook that has only refused posts doesn't look unused, and its reason stays text.
func TestHookListShowsLastRefusal(t *testing.T) {
	h := chat.Hook{Refusal: chat.BotRefusal{Date: 1, Error: "no_text\x1b[2J"}}
	if got := describeUse(h); !regexp.MustCompile(`^last refusal .+: no_text\\x1b\[2J$`).MatchString(got) {
		t.Errorf("the list says %q", got)
	}
	if got := hookObject(h, "active"); got.Refusal != h.Refusal.Error || got.RefusedAt == "" {
		t.Errorf("the JSON object is %+v", got)
	}
}
