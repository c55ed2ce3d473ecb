package realnet_test

import (
	"sync/atomic"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// Nothing is pushed during a pause, quiet hours or a quiet day. When the clock ends that period, the messages that are
// still unread are pushed, also after a restart and although no command wakes the server.
func TestPushResumesWhenSilenceEnds(t *testing.T) {
	tier.Slow(t)
	// A Saturday in Berlin, on the night before daylight saving time starts.
	evening := time.Date(2030, time.March, 30, 22, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		set            chat.SetNotify
		silent, awaken time.Duration // after evening
	}{
		"pause": {chat.SetNotify{Parts: chat.NotifyPause,
			Settings: chat.NotifySettings{PausedUntil: evening.Add(time.Hour).UnixMilli()}}, 55 * time.Minute, time.Hour},
		// 07:00 comes an hour early.
		"quiet hours": {chat.SetNotify{Parts: chat.NotifyQuiet,
			Settings: chat.NotifySettings{QuietFrom: 22 * 60, QuietTo: 7 * 60, Zone: "Europe/Berlin", OffsetMin: 60}},
			6*time.Hour + 55*time.Minute, 7 * time.Hour},
		"quiet weekend": {chat.SetNotify{Parts: chat.NotifyQuiet,
			Settings: chat.NotifySettings{QuietDays: 1<<time.Saturday | 1<<time.Sunday, Zone: "Europe/Berlin", OffsetMin: 60}},
			23*time.Hour + 55*time.Minute, 24 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			var clock atomic.Int64
			clock.Store(evening.UnixMilli())
			cluster := startPush(t, realnettest.Options{Size: 1, WallDate: clock.Load})
			quiet := cluster.subscribe(cluster.bob)
			awake := cluster.subscribe(cluster.ada)
			cluster.do(cluster.bob, c.set, chat.OK)
			cluster.release(0)
			// Messages are pushed in order, so once a later one has reached ada, bob's would have been sent too.
			checkSilence := func(text string) {
				t.Helper()
				cluster.bob.Say(t, chat.General, "@ada "+text)
				for awake.Next(t).Body != "@ada "+text { // a restart may repeat an earlier notification
				}
				if n := quiet.Requests(); n != 0 {
					t.Fatalf("%d notifications %s", n, text)
				}
			}
			read := cluster.ada.Say(t, "bob", "read meanwhile").Result
			checkSilence("at first")
			cluster.do(cluster.bob, chat.MarkRead{In: chat.Where{Name: "ada"}, Seq: read.Seq}, chat.OK)
			cluster.ada.Say(t, "bob", "still unread")

			clock.Store(evening.Add(c.silent).UnixMilli())
			cluster.Stop(0)
			cluster.Restart(0)
			checkSilence("shortly before the end")

			clock.Store(evening.Add(c.awaken).UnixMilli())
			cluster.wantOnly(quiet, "still unread")
		})
	}
}
