package released

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/tier"
)

// To a released client, a scheduled message and one's own reminder are ordinary messages. It counts a mention through a
// user group, and shows a custom emoji by its name.
func TestReleasedClientsReadWhatIsScheduled(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		r.promised(t, programsWork)
		s := found(t, today, 1, "init", "--login-policy", "multi", "--send-rate", "0").serve(today)
		today.operate(t, "upgrade", "--data", s.Dirs[0])
		password := newFile(t, "password", "correct horse\n")
		ada := s.person(today, "ada")
		bob := s.person(today, "bob")
		old := s.person(r.commands(t), "bob")
		ada.parley("signup", "ada", "--password-file", password)
		bob.parley("signup", "bob", "--password-file", password)
		old.parley("login", "bob", "--password-file", password)
		today.operate(t, "user", "role", "ada", "admin", "--data", s.Dirs[0])
		shows := func(text string, parts ...string) {
			t.Helper()
			for _, part := range parts {
				if !strings.Contains(text, part) {
					t.Errorf("%q is not in\n%s", part, text)
				}
			}
		}

		sendNow := func(p person, args ...string) {
			id, _, _ := strings.Cut(strings.TrimSpace(p.parley(append(args, "--zone", "UTC")...)), " ")
			p.parley("later", "send", id)
		}
		sendNow(ada, "send", "bob", "--at", "2h", "good morning")
		sendNow(bob, "remind", "2h", "tea")
		shows(old.parley("read"), "good morning", "Reminder: tea")
		shows(old.parley("history", "bob"), "Reminder: tea")
		if r.Level < chat.Teams {
			return
		}

		ada.parley("usergroup", "create", "oncall", "bob")
		ada.parley("emoji", "add", "dot", newFile(t, "dot.png", string(storyFiles()["dot.png"].Data)))
		ada.parley("send", chat.General, "@oncall look")
		ada.parley("react", chat.General, "last", "dot")
		shows(old.parley("mentions"), "@oncall look")
		shows(old.parley("history", chat.General, "--json"), ":dot:")
		old.parley("audit")
	})
}
