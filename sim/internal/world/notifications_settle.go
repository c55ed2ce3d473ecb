package world

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/crowd"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// The deadlines of the checker "notifications": when all has healed, what is due and unread must reach
// its push service.

// longestRetryPause is the most that a leader waits for a service that has failed. It never waits longer than the
// failures have lasted.
const longestRetryPause = 5 * time.Minute

const notHanded = "a message is due and unread, and not handed to its push service"

// awaitNotifications demands that within a time nothing is owed any more but to one service or endpoint.
func (w *World) awaitNotifications(limit time.Duration, except, since string) {
	w.Checks.Looked("notifications")
	began := w.leadersDate() // a silence that ends meanwhile leaves less than the limit
	owed := func() string { return w.Checks.NotificationOwed(chatmodel.Now, except, began, w.leadersDate()) }
	logged := len(w.Checks.Log)
	for end := w.now + limit; w.failure == nil && !w.atlas.excused() &&
		owed() != ""; w.run(w.now + 100*time.Millisecond) {
		if w.now > end && w.now > end+timeForScheduled(w.Checks.Log[logged:]) {
			w.fail("notifications", notHanded+"\n%s\nthat is %v after %s", owed(), limit, since)
		}
	}
}

// timeForScheduled allows for the scheduled messages and notices among the entries. A device gets one notification per
// second, so each of them can delay the others by that long.
func timeForScheduled(entries []raft.Entry) (extra time.Duration) {
	for i := range entries {
		request, _ := replica.DecodeRequest(entries[i].Data) // other kinds of entries have no command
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

// settleNotifications allows for the delay, a request that hangs, an old reading of the wall clock, and
// the pause after failures.
func (w *World) settleNotifications() {
	if w.push.on && w.failure == nil {
		w.awaitNotifications(time.Minute+min(w.now, longestRetryPause), "", "all has healed")
		w.mustConverge("the last notification")
		w.settleEmails()
	}
}

// confirmNotifications is the operator who says that a restored cluster replaces the old one. What has waited for that
// is then sent.
func (w *World) confirmNotifications() {
	unconfirmed := func() bool {
		return w.model().PushUnconfirmed(chatmodel.Now, w.epoch) || w.model().MailUnconfirmed(chatmodel.Now, w.epoch)
	}
	if !unconfirmed() || w.failure != nil || w.atlas.excused() {
		return
	}
	w.queueBeforeConfirmation()
	w.announce("an operator confirms the restore")
	ask := w.repeating(func() { w.operate(chat.ConfirmRestore{Epoch: w.epoch}) })
	if !w.runUntil(time.Minute, func() bool { ask(); return !unconfirmed() }) {
		w.fail("liveness", "a minute without faults, and the restore cannot be confirmed")
	}
	w.settleNotifications()
}

// drillLimit is the delay, a second for each of three conversations, one for a failure, and one to spare.
const drillLimit = 6 * time.Second

// drillNotifications ends a world with several troubles in turn, under conditions that are otherwise plain. So its
// deadlines can be short.
func (w *World) drillNotifications() {
	if w.model().PushKey(chatmodel.Now) == (chat.PushKey{}) || w.atlas.excused() {
		return
	}
	saved := w.Plan
	defer func() {
		w.Plan = saved
		w.push.outages = nil
	}()
	w.Plan.Network = plan.PlainNetwork()
	w.Plan.Knobs = plainReplicas(&saved.Knobs)
	w.Plan.Network.Streams = true
	w.restartAll() // nobody remembers failures
	devices := w.subscribeForDrill()
	drills := []func([]*chatmodel.Device){
		w.editAfterFailure, w.hangOneService, w.killBeforeNotifying, w.oversleepBeforeNotifying, w.failOneEndpoint,
	}
	for _, drill := range drills {
		if w.failure == nil && len(devices) > 0 {
			drill(devices)
		}
	}
}

// editAfterFailure changes messages whose texts the leader has read already.
func (w *World) editAfterFailure(devices []*chatmodel.Device) {
	w.announce("all push services fail for a moment")
	w.writeToAll(devices[:1], 1)
	w.push.outages = []outage{{how: fails, until: w.now + 1400*time.Millisecond, stays: true}}
	w.run(w.push.outages[0].until)
	var orders []crowd.Order
	for _, d := range devices[1:] {
		for _, alert := range d.Account.WaitingAlerts() {
			w.calls++
			if alert.Author == devices[0].Account.UID {
				orders = append(orders, crowd.Order{Device: devices[0].ID,
					Command: chat.Edit{In: chat.Where{ID: alert.Conversation}, Seq: alert.Seq,
						Body: fmt.Sprint("e", w.calls)}})
			}
		}
	}
	w.commitForDrill(orders[max(0, len(orders)-len(devices)):])
	w.awaitNotifications(drillLimit, "", "the push services are back")
}

// hangOneService has everybody write to everybody. The other services must not wait for the one that never answers.
func (w *World) hangOneService(devices []*chatmodel.Device) {
	host := PushHosts()[0]
	w.announce("one push service never answers")
	w.push.outages = []outage{{host: host, how: hangs, until: w.now + time.Hour, stays: true}}
	w.writeToAll(devices, 1)
	w.awaitNotifications(drillLimit, w.model().Service("https://"+host+"/", chatmodel.Now).Name,
		"it was written, while only another service hangs")
}

// killBeforeNotifying writes more messages than a conversation keeps, in half of the worlds.
func (w *World) killBeforeNotifying(devices []*chatmodel.Device) {
	w.writeToAll(devices[:1], 1+int(w.Plan.Seed%2)*17)
	if w.failure == nil {
		w.announce("the push service is back, and the leader dies")
		w.push.outages = nil
		w.kill(w.leader(), 100*time.Millisecond)
		w.awaitNotifications(drillLimit, "", "the leader has died")
	}
}

// oversleepBeforeNotifying hides the texts, so that the leader could send without asking its store.
func (w *World) oversleepBeforeNotifying(devices []*chatmodel.Device) {
	var orders []crowd.Order
	for _, d := range devices {
		orders = append(orders, crowd.Order{Device: d.ID,
			Command: chat.SetNotify{Parts: chat.NotifyText, Settings: chat.NotifySettings{HideText: true}}})
	}
	w.commitForDrill(orders)
	w.writeToAll(devices[:1], 1)
	if w.failure == nil {
		nap := time.Duration(2+w.Plan.Seed%4) * time.Second / 2
		w.announce("the leader oversleeps")
		w.leader().oversleep(nap)
		w.run(w.now + nap)
		w.awaitNotifications(drillLimit, "", "the leader has overslept")
	}
}

// subscribeForDrill subscribes up to four devices to two services in turn, and ends their pauses.
func (w *World) subscribeForDrill() (devices []*chatmodel.Device) {
	for _, set := range []chat.Set{{Name: "push", Value: "on"}, {Name: "push-delay", Value: "1s"}} {
		w.commitForDrill([]crowd.Order{{Query: replica.Operate{Command: set}}})
	}
	var orders []crowd.Order
	for _, open := range w.Checks.Ledger.Open(0) {
		if d := w.model().Device(chat.DeviceID(open.ID)); d.MayRead(chatmodel.Now) && len(devices) < 4 {
			orders = append(orders, crowd.Order{Device: d.ID,
				Command: w.Subscription(PushHosts()[len(devices)%2], fmt.Sprint("drill", len(devices)))},
				crowd.Order{Device: d.ID, Command: chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyQuiet}})
			devices = append(devices, d)
		}
	}
	w.commitForDrill(orders)
	return devices
}

// writeToAll has each of some devices send so many messages to the account of each subscription.
func (w *World) writeToAll(devices []*chatmodel.Device, messages int) {
	var orders []crowd.Order
	for _, from := range devices {
		list := w.model().Subscriptions()
		for _, sub := range list[max(0, len(list)-4):] {
			for range messages {
				w.calls++
				orders = append(orders, crowd.Order{Device: from.ID,
					Command: chat.Send{To: sub.Device.Account.Name, Body: fmt.Sprint("d", w.calls)}})
			}
		}
	}
	w.commitForDrill(orders)
}

// commitForDrill gives orders to a leader that stays, and waits for its answers.
func (w *World) commitForDrill(orders []crowd.Order) {
	w.runUntil(time.Minute, func() bool { s := w.leader(); return s != nil && w.now > s.won+timing.PreferWithin })
	if w.calm() {
		(&crowdCluster{w: w}).give(w.leader(), orders)
		w.calm()
	}
}
