package chat

import (
	"testing"
	"time"
)

// A quiet day lasts from midnight to midnight in the account's zone, and needs no quiet hours.
func TestQuietDays(t *testing.T) {
	w := withNewestLevel(t)
	weekend := NotifySettings{QuietDays: 1<<time.Saturday | 1<<time.Sunday}
	w.must(dev("ada"), SetNotify{NotifyQuiet, weekend})
	w.must(dev("ada"), SetNotify{Parts: NotifyPause})
	w.refused(dev("ada"), SetNotify{NotifyQuiet, NotifySettings{QuietDays: 129}}, BadNotifySetting)
	equal(t, "stored", w.reload().notifications.Settings(w.uid("ada")), weekend)
	for _, offset := range []int{0, 345, -600} {
		saturday := time.Date(2027, 1, 2, 0, 0, 0, 0, time.FixedZone("", offset*60))
		for after, silent := range map[time.Duration]bool{
			-time.Second: false, 0: true, 48*time.Hour - time.Second: true, 48 * time.Hour: false,
		} {
			equal(t, saturday.Add(after).String(), weekend.Silent(saturday.Add(after).UnixMilli(), offset), silent)
		}
	}
}

// A client of 0.3 sets hours and names no days. That keeps the days.
func TestQuietHoursKeepQuietDays(t *testing.T) {
	w := withNewestLevel(t)
	for given, want := range map[NotifySettings]uint8{
		{QuietTo: 60}: 65, {QuietTo: 60, QuietDays: 2}: 2, {QuietTo: 60, QuietDays: NoQuietDays}: 0, {}: 0,
	} {
		w.must(dev("ada"), SetNotify{NotifyQuiet, NotifySettings{QuietDays: 65}})
		w.must(dev("ada"), SetNotify{NotifyQuiet, given})
		equal(t, "stored", w.reload().notifications.Settings(w.uid("ada")),
			NotifySettings{QuietTo: given.QuietTo, QuietDays: want})
	}
}
