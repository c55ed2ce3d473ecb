package chat

import (
	"fmt"
	"strings"
	"testing"
)

// A hold stops messages and reminders, even if the leader has already proposed one, until their writer
// reschedules them.
func TestHoldScheduled(t *testing.T) {
	w := withSchedules(t)
	id := w.schedule(Schedule{To: "bob", Body: "pay"})
	w.schedule(Schedule{Kind: Reminder, To: "#ops", Body: "daily", Repeat: Repeat{Zone: "UTC", Days: EveryDay}})
	w.schedule(Schedule{Kind: StatusEnd, Body: "away"})
	inFlight := w.fireOf(w.uid("ada"), id)

	w.refused(dev("cy"), HoldScheduled{"ada"}, NotAdmin)
	w.operated(HoldScheduled{}, NoSuchUser)
	equal(t, "held", w.must(dev("ada"), HoldScheduled{}).Discarded, 2)
	equal(t, "held by a retry", w.operated(HoldScheduled{"ada"}, OK).Discarded, 0)
	w.internal(inFlight)
	equal(t, "sent", w.written(), "")
	equal(t, "items", w.items(), "held bob pay review; held #ops daily review; pending due away")
	equal(t, "notice", strings.Count(w.tellAda(), "is held for review"), 2)

	w.must(dev("ada"), ChangeScheduled{ID: id, Parts: ScheduledTime, Due: w.at.Date + hourMs})
	w.fire(id)
	equal(t, "after the review", w.written(), "ada: pay")
}

// Offboarding holds a bot's messages from level Safeguards on, and a new token does not release them.
func TestOffboardHoldsBotMessages(t *testing.T) {
	for _, c := range []struct {
		level                   uint8
		keepTokens, revokeFirst bool
		want                    ScheduledState
	}{
		{Everyday, false, false, Pending},
		{Safeguards, false, false, Held},
		{Safeguards, false, true, Held},
		{Safeguards, true, false, Pending},
	} {
		w := withLeaver(t, c.level)
		w.must(dev("digest"), Schedule{Kind: ScheduledMessage, Due: w.at.Date + hourMs, To: "bob", Body: "bye"})
		if c.revokeFirst {
			w.must(dev("lea"), SetBotToken{Name: "digest"})
		}
		w.must(dev("cy"), Offboard{Name: "lea", UID: w.lea, KeepTokens: c.keepTokens})
		w.must(dev("cy"), SetBotToken{"digest", InviteHash{9}})
		list, _ := w.reload().ScheduledOf(w.uid("digest"), 0, 1)
		equal(t, fmt.Sprintf("%+v", c), list[0].State, c.want)
	}
}
