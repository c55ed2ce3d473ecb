package scenario

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/fault"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// PushOutages returns the feature that ends a run with one fault at a time while notifications are pending.
func PushOutages() world.Feature {
	return world.Feature{Name: "push outages", Epilogue: &world.Epilogue{
		Due: func(w *world.World) bool { return w.Plan.HasNotifications() && !w.Plan.AllRules },
		Run: runNotificationScenarios,
	}}
}

// notificationLimit allows for the push delay, a second for each of three conversations, a second for a failure, and a
// second to spare.
const notificationLimit = 6 * time.Second

// runNotificationScenarios is the epilogue for notifications. It injects a single fault at a time, which allows short
// deadlines.
func runNotificationScenarios(w *world.World) {
	if w.Model().PushKey(chatmodel.Now) == (chat.PushKey{}) || w.Atlas.Excused() {
		return
	}
	saved := w.Plan
	defer func() {
		w.Plan = saved
		w.Push.EndOutages()
	}()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Knobs = defaultKnobsFrom(&saved.Knobs)
	w.Plan.Knobs.Limits.PushTesters = saved.Knobs.Limits.PushTesters
	w.Plan.Knobs.Limits.PushTexts = saved.Knobs.Limits.PushTexts
	w.Plan.Network.Streams = true
	w.RestartAll() // discard any backoff from earlier failures
	devices := subscribeDevices(w)
	scenarios := []func(*world.World, []*chatmodel.Device){
		editAfterFailure, hangOneService, killBeforeNotifying, pauseBeforeNotifying, failOneEndpoint,
	}
	for _, run := range scenarios {
		if !w.Failed() && len(devices) > 0 {
			run(w, devices)
		}
	}
}

// editAfterFailure edits messages after the leader has already read their text for a notification that failed.
func editAfterFailure(w *world.World, devices []*chatmodel.Device) {
	requestTestNotifications(w, devices[0], 3, time.Millisecond) // the later requests join the first
	w.RecordScenarioStep("all push services fail for a moment")
	messageSubscribers(w, devices[:1], 1)
	w.Push.SetOutage(service.PushServiceOutage{Mode: service.PushFails,
		Until: w.Now() + 1400*time.Millisecond, SurvivesHealing: true})
	w.Run(w.Now() + 1400*time.Millisecond)
	var requests []chatfuzz.Request
	for _, d := range devices[1:] {
		for _, alert := range d.Account.PendingAlerts() {
			w.AdvanceCallID()
			if alert.Author == devices[0].Account.UID {
				requests = append(requests, chatfuzz.Request{Device: devices[0].ID,
					Command: chat.Edit{In: chat.Where{ID: alert.Conversation}, Seq: alert.Seq,
						Body: fmt.Sprint("e", w.LastCallID())}})
			}
		}
	}
	commitRequests(w, requests[max(0, len(requests)-len(devices)):])
	w.Push.AwaitNotifications(notificationLimit, "", "the push services recovered")
}

// hangOneService makes every user message every other while one push service hangs. The other services must not be
// delayed.
func hangOneService(w *world.World, devices []*chatmodel.Device) {
	host := service.PushHosts()[0]
	w.RecordScenarioStep("one push service never answers")
	w.Push.SetOutage(service.PushServiceOutage{Host: host, Mode: service.PushHangs,
		Until: w.Now() + time.Hour, SurvivesHealing: true})
	messageSubscribers(w, devices, 1)
	w.Push.AwaitNotifications(notificationLimit, w.Model().PushService("https://"+host+"/", chatmodel.Now).Name,
		"it was written, with only a different push service hanging")
}

// killBeforeNotifying crashes the leader with notifications pending. In half of the runs, it sends more messages than a
// conversation keeps alerts for.
func killBeforeNotifying(w *world.World, devices []*chatmodel.Device) {
	messageSubscribers(w, devices[:1], 1+int(w.Plan.Seed%2)*17)
	if !w.Failed() {
		w.RecordScenarioStep("the push service is back, and the leader dies")
		w.Push.EndOutages()
		w.Kill(w.Leader(), 100*time.Millisecond)
		w.Push.AwaitNotifications(notificationLimit, "", "the leader crashed")
	}
}

// pauseBeforeNotifying pauses the leader with notifications pending. It hides message text first, so that the
// leader could send without reading its store.
func pauseBeforeNotifying(w *world.World, devices []*chatmodel.Device) {
	var requests []chatfuzz.Request
	for _, d := range devices {
		requests = append(requests, chatfuzz.Request{Device: d.ID,
			Command: chat.SetNotify{Parts: chat.NotifyText, Settings: chat.NotifySettings{HideText: true}}})
	}
	commitRequests(w, requests)
	messageSubscribers(w, devices[:1], 1)
	if !w.Failed() {
		nap := time.Duration(2+w.Plan.Seed%4) * time.Second / 2
		w.RecordScenarioStep("the leader oversleeps")
		w.Leader().PauseWithLateTimers(nap)
		w.Run(w.Now() + nap)
		w.Push.AwaitNotifications(notificationLimit, "", "the leader was paused")
	}
}

// subscribeDevices subscribes up to four devices, alternating between two services, and clears their notification
// pauses.
func subscribeDevices(w *world.World) (devices []*chatmodel.Device) {
	for _, set := range []chat.Set{{Name: "push", Value: "on"}, {Name: "push-delay", Value: "1s"}} {
		commitRequests(w, []chatfuzz.Request{{Query: replica.Operate{Command: set}}})
	}
	var requests []chatfuzz.Request
	for _, open := range w.Checks.Ledger.SignedInDevices(0) {
		if d := w.Model().Device(chat.DeviceID(open.ID)); d.MayRead(chatmodel.Now) && len(devices) < 4 {
			requests = append(requests, chatfuzz.Request{Device: d.ID,
				Command: w.Push.Subscription(service.PushHosts()[len(devices)%2], fmt.Sprint("drill", len(devices)))},
				chatfuzz.Request{Device: d.ID, Command: chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyQuiet}})
			devices = append(devices, d)
		}
	}
	commitRequests(w, requests)
	return devices
}

// messageSubscribers makes each device send the given number of messages to the accounts of the last four subscriptions.
func messageSubscribers(w *world.World, devices []*chatmodel.Device, messages int) {
	var requests []chatfuzz.Request
	for _, from := range devices {
		list := w.Model().Subscriptions()
		for _, sub := range list[max(0, len(list)-4):] {
			for range messages {
				w.AdvanceCallID()
				requests = append(requests, chatfuzz.Request{Device: from.ID,
					Command: chat.Send{To: sub.Device.Account.Name, Body: fmt.Sprint("d", w.LastCallID())}})
			}
		}
	}
	commitRequests(w, requests)
}

// failOneEndpoint fails one subscription until its backoff exceeds notificationLimit. Other subscriptions at the same
// service must not be delayed.
func failOneEndpoint(w *world.World, devices []*chatmodel.Device) {
	const untilLongPause = 8500 * time.Millisecond // it fails after 1, 2, 4 and 8 s
	const longestPause = 16 * time.Second
	sub := devices[0].Subscription(chatmodel.Now)
	// The third device uses the same service as the first.
	if !w.Plan.IsSetUpFor(service.PartialPushOutage) || sub == nil || len(devices) < 3 {
		return
	}
	w.RecordScenarioStep("a push service fails for one endpoint")
	w.Mark(fault.EndpointOutageTested, "")
	w.Push.SetOutage(service.PushServiceOutage{Endpoint: sub.Endpoint, Mode: service.PushFails,
		Until: w.Now() + time.Hour, SurvivesHealing: true})
	messageSubscribers(w, devices[1:], 1)
	w.Run(w.Now() + untilLongPause)
	requestTestNotifications(w, devices[0], 4, 100*time.Millisecond) // more than a server allows
	messageSubscribers(w, devices[:2], 1)
	w.Push.AwaitNotifications(notificationLimit, sub.Endpoint, "it was written, with only a different endpoint failing")
	w.Push.EndOutages()
	w.Push.AwaitNotifications(longestPause+notificationLimit, "", "the endpoint recovered")
}

// requestTestNotifications simulates a user who requests several test notifications.
func requestTestNotifications(w *world.World, d *chatmodel.Device, tests int, every time.Duration) {
	device := w.Checks.Ledger.Devices[session.DeviceID(d.ID)]
	for range tests {
		if lead := w.Leader(); lead != nil {
			lead.CallNow(replica.Call{Device: device.ID, Token: device.Token, Query: replica.TryNotify{}})
		}
		w.Run(w.Now() + every)
	}
}
