package released

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/tier"
)

// A released client lists reminders that skip weeks or months with their next date, and cancels them.
func TestReleasedClientsListAndCancelIntervals(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Everyday, func(t *testing.T, r release) {
		r.promised(t, programsWork)
		s := found(t, today, 1, "init", "--login-policy", "multi").serve(today)
		today.operate(t, "upgrade", "--data", s.Dirs[0])
		password := newFile(t, "password", "correct horse\n")
		ada := s.person(today, "ada")
		old := s.person(r.commands(t), "ada")
		ada.parley("signup", "ada", "--password-file", password)
		old.parley("login", "ada", "--password-file", password)
		for _, schedule := range []string{"every 3 weeks", "every year on 25 january", "every mon-thu"} {
			line := ada.parley("remind", "--zone", "UTC", schedule, "plan")
			id, _, _ := strings.Cut(strings.TrimSpace(line), " ")
			_, next, found := strings.Cut(line, "next on ")
			if !found {
				t.Fatalf("%s: %s", schedule, line)
			}
			old.parley("later", "edit", id, "plan") // this must keep the interval
			contains(t, ada.parley("later", "--zone", "UTC"), line)
			contains(t, old.parley("later", "--zone", "UTC"), id+"  scheduled", next)
			contains(t, old.parley("later", "cancel", id), "cancelled")
			sameObjects(t, ada.parley("later", "--json"), "")
		}
	})
}
