package replica_test

import (
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// A history without a limit of its own has at most as many messages as the setting page-messages allows.
func TestHistoryWithoutALimitObeysPageMessages(t *testing.T) {
	a := start(t, func(s *chat.Settings) { s.PageMessages = 2 })
	ada := a.signup(1, "ada")
	a.apply(ada, chat.Send{To: "ada", Body: "1"}, chat.Send{To: "ada", Body: "2"}, chat.Send{To: "ada", Body: "3"})
	if page := a.ask(ada, replica.History{With: "ada"}).Thread; len(page.Messages) != 2 || page.Last != 3 {
		t.Errorf("%d of %d messages, want 2 of 3", len(page.Messages), page.Last)
	}
}
