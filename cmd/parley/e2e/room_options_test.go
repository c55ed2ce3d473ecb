package e2e

import (
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// An owner limits who writes, and an administrator has newcomers join. Each refusal says why.
func TestRoomOptions(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.does("bob room owners-only ops on", exit.Refused, "only an owner")
	p.does("ada room owners-only ops yes", exit.Usage, "on or off")
	p.does("ada room owners-only ops on", 0, "Only owners can now post")
	p.does("bob send #ops hi", exit.Refused, "only owners can post in #ops")
	p.does("ada room auto-join ops on", exit.Refused, "only administrators")
	p.operate(chat.SetRole{Name: "bob", Admin: true})
	p.does("bob room auto-join general off", exit.Refused, "cannot be turned off")
	p.does("bob room auto-join ops on", 0, "New users will join #ops")
	p.does("cat signup cat", 0)
	p.does("cat --json room info ops", 0, `"role":"member"`, `"owners_only":true,"auto_join":true`)
	p.does("ada room owners-only ops off", 0)
	p.does("cat send #ops hi", 0)
}

// Quiet hours and quiet days keep each other, and end together.
func TestQuietDays(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.does("ada quiet 22-7 Asia/Tokyo", 0)
	p.does("ada quiet sun,sat", 0, "22:00-07:00 sat,sun Asia/Tokyo")
	p.does("ada quiet 23-6 UTC", 0, "23:00-06:00 sat,sun UTC")
	p.does("ada --json quiet mon-sun", 0, `"quiet_days":["mon",`, `"silent":true`)
	p.does("ada quiet off", 0, "are off")
}
