package web

import (
	"regexp"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// readUntil gives all frames up to the first that has the text.
func (s *testSocket) readUntil(text string) (all string) {
	s.t.Helper()
	for !strings.Contains(all, text) {
		_, frame, err := s.Read(s.ctx)
		if err != nil {
			s.t.Fatalf("no %s in %s: %v", text, all, err)
		}
		all += string(frame)
	}
	return all
}

// A page gets typists only of what is on its screen, and reactions of all. One that says nothing of its screen, as that
// of 0.2, gets both.
func TestScreenLeavesOutTypists(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{})
	c.Upgraded()
	ada := visit(t, c, 0).signUp("ada").socket()
	bob := visit(t, c, 0).signUp("bob")
	id := regexp.MustCompile(`"conversation":(\d+)`).FindStringSubmatch(
		ada.call(`"dseq":2,"send":{"to":"bob","body":"aGk="}`),
	)[1]
	pages := map[string]*testSocket{"": bob.socket(), `"screen":{"conversations":[` + id + `]},`: bob.socket(),
		`"screen":{},`: bob.socket()}
	for screen, s := range pages {
		s.write(`{` + screen + `"attaches":[{"sub":1,"live":true,"level":7}]}`)
		s.readUntil(`"body":"hi"`)
	}
	contains(t, ada.call(`"typing":{"in":{"id":`+id+`}}`), "CLASS_APPLIED")
	contains(t, ada.call(`"dseq":3,"react":{"in":{"id":`+id+`},"seq":1,"emoji":"👍"}`), "CLASS_APPLIED")
	for screen, s := range pages { // the hidden page's reaction comes by itself, after two seconds
		if typist := strings.Contains(s.readUntil("👍"), `"typist":{`); typist != (screen != `"screen":{},`) {
			t.Errorf("with %s the typist has come: %t", screen, typist)
		}
	}
}
