//go:build unix && (slow || nightly)

package browser

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// Offboarding lists a room's reminder and an emptied group. The administrator takes the reminder over with the text
// that was posted, and then skips an occurrence.
func TestTakeOverRoomReminder(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	lea := c.named("lea", "Lea Brandt")
	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "pager", People: "lea"})
	daily := chat.Repeat{Zone: "Asia/Tokyo", Minute: 9 * 60, Days: chat.EveryDay}
	due := daily.Next(time.Now().Add(time.Hour).UnixMilli(), func(int64) int { return 9 * 3600 })
	id := chat.ScheduledID(lea.do(
		chat.Schedule{Kind: chat.Reminder, Due: due, Repeat: daily, To: chat.General, Body: "payroll"}).Seq)
	lea.do(chat.ManageScheduled{ID: id, Op: chat.SendScheduledNow})
	lea.do(chat.ChangeScheduled{ID: id, Parts: chat.ScheduledText, Body: "not posted"})

	ada.clicks("Administration", "Lea Brandt", "Offboard")
	ada.sees(".belongings", "Recurring reminders")
	ada.sees(".belongings", "@pager")
	ada.look("offboard-reminders")
	ada.clickAmong("dialog button", "Offboard")
	ada.click("Open Later")
	ada.sees(".room-reminders .written", "payroll")
	ada.look("room-reminders")
	ada.pressAtItem("payroll", "Take over")
	ada.look("take-over")
	ada.clickAmong("dialog form button", "Take over")
	ada.hasScheduled("payroll")

	ada.clickAmong("#later", "Later") // changing the window's width has closed it
	ada.sees(".later", "Reminder for #general")
	ada.seesNo(".room-reminders li")
	ada.pressAtItem("payroll", "Skip next")
	ada.look("skip")
	ada.clickAmong("dialog form button", "Skip")
	ada.until(scheduledItems+"[0].due === $[0]", due+24*time.Hour.Milliseconds())
}
