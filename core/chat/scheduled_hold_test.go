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
	w.schedule(Schedule{Kind: StatusExpiry, Body: "away"})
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

// From level 12 on, marking a recurring reminder as done neither deletes it nor ends its review.
func TestDoneKeepsAHeldRecurringReminder(t *testing.T) {
	for level, want := range map[uint8]string{Level11: "", Level12: "held #ops daily review"} {
		w := withSchedules(t)
		w.at.Level = level
		once := w.schedule(Schedule{Kind: Reminder, Body: "once"})
		daily := w.schedule(Schedule{Kind: Reminder, To: "#ops", Body: "daily", Repeat: Repeat{Zone: "UTC", Days: EveryDay}})
		w.must(dev("ada"), HoldScheduled{})
		w.must(dev("ada"), ManageScheduled{ID: once, Op: ReminderDone})
		w.must(dev("ada"), ManageScheduled{ID: daily, Op: ReminderDone})
		equal(t, "items", w.items(), want)
	}
}

// Offboarding holds a bot's messages from level 11 on, and a new token does not release them.
func TestOffboardHoldsBotMessages(t *testing.T) {
	for _, c := range []struct {
		level                   uint8
		keepTokens, revokeFirst bool
		want                    ScheduledState
	}{
		{Level10, false, false, Pending},
		{Level11, false, false, Held},
		{Level11, false, true, Held},
		{Level11, true, false, Pending},
	} {
		w := withLeaver(t, c.level)
		w.must(dev("digest"), Schedule{Kind: ScheduledMessage, Due: w.at.Date + hourMs, To: "bob", Body: "bye"})
		if c.revokeFirst {
			w.must(dev("lea"), SetBotToken{Name: "digest"})
		}
		w.must(dev("cy"), Offboard{Name: "lea", UID: w.lea, KeepTokens: c.keepTokens})
		w.must(dev("cy"), SetBotToken{Name: "digest", Hash: InviteHash{9}})
		list, _ := w.reload().schedules.ScheduledOf(w.uid("digest"), 0, 1)
		equal(t, fmt.Sprintf("%+v", c), list[0].State, c.want)
	}
}

// withBotItems has two scheduled messages of the bot digest, whose token lea holds.
func withBotItems(t *testing.T, level uint8) *leaver {
	w := withLeaver(t, level)
	for range 2 {
		w.must(dev("digest"), Schedule{Kind: ScheduledMessage, Due: w.at.Date + hourMs, To: "bob", Body: "bye"})
	}
	return w
}

// toldOfHold lists the people who receive a notice about the held items of withBotItems.
func (w *leaver) toldOfHold() string {
	var names []string
	for _, name := range []string{"ada", "bob", "cy", "lea"} {
		if strings.Contains(w.news(name), "of the bot digest are held for review (2 in total)") {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

// From level 12 on, a person is notified when a bot's items are held, and so is whoever gets its next token.
func TestHeldBotItemsAreAnnounced(t *testing.T) {
	offboard := func(c Offboard) func(*leaver) {
		return func(w *leaver) {
			c.Name = "lea"
			c.UID = w.lea
			w.operated(c, OK)
			w.operated(c, OK) // a retry
		}
	}
	for _, c := range []struct {
		name              string
		level             uint8
		hold              func(*leaver)
		told, toldOfToken string
	}{
		{"successor", Level12, offboard(Offboard{To: "bob"}), "bob", "cy"},
		{"no successor", Level12, offboard(Offboard{}), "cy", "cy"},
		{"tokens kept", Level12, offboard(Offboard{To: "bob", KeepTokens: true}), "", ""},
		{"older level", Level11, offboard(Offboard{To: "bob"}), "", ""},
		{"held by another", Level12, func(w *leaver) { w.must(dev("cy"), HoldScheduled{"digest"}) }, "lea", "cy"},
		{"held by the holder", Level12, func(w *leaver) { w.must(dev("lea"), HoldScheduled{"digest"}) }, "", "cy"},
	} {
		w := withBotItems(t, c.level)
		c.hold(w)
		equal(t, c.name, w.toldOfHold(), c.told)
		w.must(dev("cy"), SetBotToken{Name: "digest", Hash: InviteHash{9}})
		equal(t, c.name+", with a new token", w.toldOfHold(), c.toldOfToken)
		w.must(dev("cy"), SetBotToken{Name: "digest"})
		equal(t, c.name+", after a revocation", w.toldOfHold(), "")
	}
}

// From level 12 on, the holder of a bot's token learns that a restored cluster has held one of its items.
func TestBotHolderLearnsOfAHoldAfterARestore(t *testing.T) {
	for _, level := range []uint8{Level11, Level12} {
		w := withBotItems(t, level)
		items, _ := w.s.schedules.ScheduledOf(w.uid("digest"), 0, 1)
		fire := w.fireOf(w.uid("digest"), items[0].ID)
		fire.Fork = w.at.Index
		w.internal(fire)
		equal(t, "notified", strings.Contains(w.news("lea"), "set by digest is held"), level == Level12)
	}
}

// Belongings predicts what an offboarding holds, even if the bot's token is already revoked.
func TestBelongingsPredictTheHold(t *testing.T) {
	w := withBotItems(t, Level12)
	w.must(dev("digest"), Schedule{Kind: StatusExpiry, Due: w.at.Date + hourMs, Body: "busy"})
	w.must(dev("lea"), SetBotToken{Name: "digest"})
	before, _ := w.s.admin.PreviewOffboarding(0, "lea", w.at.Time)
	held := w.operated(Offboard{Name: "lea", UID: w.lea}, OK).Discarded
	equal(t, "predicted and held", fmt.Sprint(before.BotItems, held), "[{digest 2}] 2")
	after, _ := w.s.admin.PreviewOffboarding(0, "lea", w.at.Time)
	equal(t, "left", len(after.BotItems), 0)
}
