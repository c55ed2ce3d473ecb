package world

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file enforces the deadlines of the "notifications" checker: after all faults have healed, every due, unread
// message must reach its push service.

// longestRetryPause is a leader's maximum backoff for a failed service. The backoff also never exceeds the time for
// which the failures have lasted.
const longestRetryPause = 5 * time.Minute

const notificationOverdue = "a message is due and unread, and not handed to its push service"

// awaitNotifications requires all pending notifications to be sent within limit, apart from those for the service or
// endpoint except.
func (w *World) awaitNotifications(limit time.Duration, except, since string) {
	w.Checks.Looked("notifications")
	began := w.leadersDate() // a quiet period that ends during the wait leaves less than the full limit
	owed := func() string { return w.Checks.PendingNotification(chatmodel.Now, except, began, w.leadersDate()) }
	logged := len(w.Checks.Log)
	for end := w.now + limit; w.failure == nil && !w.atlas.excused() &&
		owed() != ""; w.run(w.now + 100*time.Millisecond) {
		if w.now > end && w.now > end+timeForScheduled(w.Checks.Log[logged:]) {
			w.fail("notifications", notificationOverdue+"\n%s\nthis is still the case %v after %s",
				owed(), limit, since)
		}
	}
}

// timeForScheduled allows for the scheduled messages and notices among the entries. A device gets one notification per
// second, so each of them can delay the others by that long.
func timeForScheduled(entries []raft.Entry) (extra time.Duration) {
	for i := range entries {
		request, _ := store.DecodeRequest(entries[i].Data) // other kinds of entries have no command
		switch request.Command.(type) {
		case chat.Fire, chat.TellWriter:
			extra += time.Second
		}
	}
	return extra
}

func (w *World) leadersDate() int64 {
	if lead := w.leader(); lead != nil {
		return lead.date()
	}
	return w.Date()
}

// settleNotifications waits for pending notifications and emails. The limit allows for the push delay, a hung request,
// a stale wall-clock reading and the backoff.
func (w *World) settleNotifications() {
	if w.push.enabled && w.failure == nil {
		w.awaitNotifications(time.Minute+min(w.now, longestRetryPause), "", "all faults healed")
		w.mustConverge("the last notification")
		w.settleEmails()
	}
}

// confirmNotifications simulates an operator who confirms that a restored cluster replaces the old one. Notifications
// that were held for the confirmation must then be sent.
func (w *World) confirmNotifications() {
	unconfirmed := func() bool {
		return w.model().PushUnconfirmed(chatmodel.Now, w.epoch) || w.model().MailUnconfirmed(chatmodel.Now, w.epoch)
	}
	if !unconfirmed() || w.failure != nil || w.atlas.excused() {
		return
	}
	w.queueBeforeConfirmation()
	w.announce("an operator confirms the restore")
	ask := w.throttleRetries(func() { w.operate(chat.ConfirmRestore{Epoch: w.epoch}) })
	if !w.runUntil(time.Minute, func() bool { ask(); return !unconfirmed() }) {
		w.fail("liveness", "the restore cannot be confirmed after a minute without faults")
	}
	w.settleNotifications()
}

// notificationLimit allows for the push delay, a second for each of three conversations, a second for a failure, and a
// second to spare.
const notificationLimit = 6 * time.Second

// runNotificationScenarios is the epilogue for notifications. It injects a single fault at a time, which allows short
// deadlines.
func (w *World) runNotificationScenarios() {
	if w.model().PushKey(chatmodel.Now) == (chat.PushKey{}) || w.atlas.excused() {
		return
	}
	saved := w.Plan
	defer func() {
		w.Plan = saved
		w.push.outages = nil
	}()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Knobs = plainReplicaKnobs(&saved.Knobs)
	w.Plan.Knobs.Limits.PushTesters = saved.Knobs.Limits.PushTesters
	w.Plan.Knobs.Limits.PushTexts = saved.Knobs.Limits.PushTexts
	w.Plan.Network.Streams = true
	w.restartAll() // discard any backoff from earlier failures
	devices := w.subscribeDevices()
	drills := []func([]*chatmodel.Device){
		w.editAfterFailure, w.hangOneService, w.killBeforeNotifying, w.oversleepBeforeNotifying, w.failOneEndpoint,
	}
	for _, drill := range drills {
		if w.failure == nil && len(devices) > 0 {
			drill(devices)
		}
	}
}

// editAfterFailure edits messages after the leader has already read their text for a notification that failed.
func (w *World) editAfterFailure(devices []*chatmodel.Device) {
	w.requestTestNotifications(devices[0], 3, time.Millisecond) // the later requests join the first
	w.announce("all push services fail for a moment")
	w.writeToAll(devices[:1], 1)
	w.push.outages = []pushServiceOutage{{how: pushFails, until: w.now + 1400*time.Millisecond, survivesHealing: true}}
	w.run(w.push.outages[0].until)
	var orders []chatfuzz.Request
	for _, d := range devices[1:] {
		for _, alert := range d.Account.PendingAlerts() {
			w.calls++
			if alert.Author == devices[0].Account.UID {
				orders = append(orders, chatfuzz.Request{Device: devices[0].ID,
					Command: chat.Edit{In: chat.Where{ID: alert.Conversation}, Seq: alert.Seq,
						Body: fmt.Sprint("e", w.calls)}})
			}
		}
	}
	w.commitOrders(orders[max(0, len(orders)-len(devices)):])
	w.awaitNotifications(notificationLimit, "", "the push services recovered")
}

// hangOneService makes every user message every other while one push service hangs. The other services must not be
// delayed.
func (w *World) hangOneService(devices []*chatmodel.Device) {
	host := PushHosts()[0]
	w.announce("one push service never answers")
	w.push.outages = []pushServiceOutage{{host: host, how: pushHangs, until: w.now + time.Hour, survivesHealing: true}}
	w.writeToAll(devices, 1)
	w.awaitNotifications(notificationLimit, w.model().PushService("https://"+host+"/", chatmodel.Now).Name,
		"it was written, with only a different push service hanging")
}

// killBeforeNotifying crashes the leader with notifications pending. In half of the runs, it sends more messages than a
// conversation keeps alerts for.
func (w *World) killBeforeNotifying(devices []*chatmodel.Device) {
	w.writeToAll(devices[:1], 1+int(w.Plan.Seed%2)*17)
	if w.failure == nil {
		w.announce("the push service is back, and the leader dies")
		w.push.outages = nil
		w.kill(w.leader(), 100*time.Millisecond)
		w.awaitNotifications(notificationLimit, "", "the leader crashed")
	}
}

// oversleepBeforeNotifying pauses the leader with notifications pending. It hides message text first, so that the
// leader could send without reading its store.
func (w *World) oversleepBeforeNotifying(devices []*chatmodel.Device) {
	var orders []chatfuzz.Request
	for _, d := range devices {
		orders = append(orders, chatfuzz.Request{Device: d.ID,
			Command: chat.SetNotify{Parts: chat.NotifyText, Settings: chat.NotifySettings{HideText: true}}})
	}
	w.commitOrders(orders)
	w.writeToAll(devices[:1], 1)
	if w.failure == nil {
		nap := time.Duration(2+w.Plan.Seed%4) * time.Second / 2
		w.announce("the leader oversleeps")
		w.leader().oversleep(nap)
		w.run(w.now + nap)
		w.awaitNotifications(notificationLimit, "", "the leader was paused")
	}
}

// subscribeDevices subscribes up to four devices, alternating between two services, and clears their notification
// pauses.
func (w *World) subscribeDevices() (devices []*chatmodel.Device) {
	for _, set := range []chat.Set{{Name: "push", Value: "on"}, {Name: "push-delay", Value: "1s"}} {
		w.commitOrders([]chatfuzz.Request{{Query: replica.Operate{Command: set}}})
	}
	var orders []chatfuzz.Request
	for _, open := range w.Checks.Ledger.SignedInDevices(0) {
		if d := w.model().Device(chat.DeviceID(open.ID)); d.MayRead(chatmodel.Now) && len(devices) < 4 {
			orders = append(orders, chatfuzz.Request{Device: d.ID,
				Command: w.Subscription(PushHosts()[len(devices)%2], fmt.Sprint("drill", len(devices)))},
				chatfuzz.Request{Device: d.ID, Command: chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyQuiet}})
			devices = append(devices, d)
		}
	}
	w.commitOrders(orders)
	return devices
}

// writeToAll makes each device send the given number of messages to the accounts of the last four subscriptions.
func (w *World) writeToAll(devices []*chatmodel.Device, messages int) {
	var orders []chatfuzz.Request
	for _, from := range devices {
		list := w.model().Subscriptions()
		for _, sub := range list[max(0, len(list)-4):] {
			for range messages {
				w.calls++
				orders = append(orders, chatfuzz.Request{Device: from.ID,
					Command: chat.Send{To: sub.Device.Account.Name, Body: fmt.Sprint("d", w.calls)}})
			}
		}
	}
	w.commitOrders(orders)
}

// commitOrders waits for a stable leader, sends it the orders and waits for its responses.
func (w *World) commitOrders(orders []chatfuzz.Request) {
	w.runUntil(time.Minute, func() bool { s := w.leader(); return s != nil && w.now > s.won+timing.PreferWithin })
	if w.waitUntilCaughtUp() {
		(&fuzzCluster{w: w}).sendOrders(w.leader(), orders)
		w.waitUntilCaughtUp()
	}
}
