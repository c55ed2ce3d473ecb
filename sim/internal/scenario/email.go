package scenario

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// EmailEpilogue returns the epilogue for runs with email. The relay fails while emails about missed messages are
// pending, a recipient's state changes, and the leader then crashes or is paused. The scenarios in email_relays.go
// follow.
func EmailEpilogue() *world.Epilogue {
	return &world.Epilogue{Run: runEmailScenario, Due: func(w *world.World) bool {
		return slices.ContainsFunc(w.Plan.Ops, func(op plan.Op) bool { return op.Kind == plan.DoEmail })
	}}
}

func runEmailScenario(w *world.World) {
	if w.Atlas.Excused() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Network.Streams = true
	w.Plan.Knobs = defaultKnobsFrom(&saved.Knobs)
	w.Plan.Knobs.Limits.EmailsPerStep = saved.Knobs.Limits.EmailsPerStep
	w.Plan.Knobs.Limits.EmailFailuresPerEntry = saved.Knobs.Limits.EmailFailuresPerEntry
	w.RestartAll()
	devices := addEmailAddresses(w)
	r := w.Roll("email drill", 0)
	for round := 0; round < 2 && !w.Failed() && len(devices) > 1; round++ {
		w.RecordScenarioStep("the mail relay fails")
		w.Mail.IsDown = true
		sendMessagesInRing(w, devices, len(devices))
		before := w.Mail.Attempts()
		w.RunUntil(7*time.Second, func() bool { return w.Mail.Attempts() > before })
		w.Run(w.Now() + 100*time.Millisecond) // wait until the attempt has failed
		w.Mail.RequireMailWarning()
		changeOpenBatches(w, devices, r)
		sendTestEmail(w, replica.MailFailed)
		w.Mail.IsDown = false
		if r.UpTo(3) == 0 {
			sendTestEmail(w, replica.MailAccepted)
		}
		if lead := w.Leader(); lead != nil && round == 0 {
			w.RecordScenarioStep("the mail relay is back, and the leader dies")
			w.Run(w.Now() + r.Between(0, 3*time.Second))
			w.Kill(lead, 100*time.Millisecond)
		} else if lead != nil {
			w.RecordScenarioStep("the mail relay is back, and the leader oversleeps")
			lead.PauseWithLateTimers(4 * time.Second)
			w.Run(w.Now() + 4*time.Second)
		}
		w.Mail.AwaitEmails()
	}
	if !w.Failed() && len(devices) > 1 {
		runFaultyRelay(w, devices, r)
	}
	if !w.Failed() && len(devices) > 1 && r.UpTo(2) == 0 {
		bounceOneUser(w, devices)
	}
}

// addEmailAddresses gives up to three accounts an address, and returns a device of each.
func addEmailAddresses(w *world.World) (devices []*chatmodel.Device) {
	commitRequests(w, []chatfuzz.Request{{Query: replica.Operate{Command: w.Mail.SetMailRelay()}}})
	for _, a := range w.Model().Accounts() {
		i := slices.IndexFunc(a.Devices, func(d *chatmodel.Device) bool { return d.MayRead(chatmodel.Now) })
		if i < 0 || a.IsIntegration() || len(devices) == 3 {
			continue
		}
		d := a.Devices[i]
		link := chatfuzz.MailLink(1<<40 + uint64(a.UID))
		commitRequests(w, []chatfuzz.Request{{Device: d.ID, Command: chat.Prove{}}})
		w.Run(w.Now() + 100*time.Millisecond) // wait for the password check
		commitRequests(w, []chatfuzz.Request{
			{Device: d.ID, Command: chat.SetEmail{Address: fmt.Sprintf("drill%d@example.org", a.UID), Link: link}},
			{Device: d.ID, Command: chat.ConfirmEmail{Hash: link.Hash}},
			{Device: d.ID, Command: chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyQuiet}},
		})
		devices = append(devices, d)
	}
	w.Mail.AwaitEmails()
	return devices
}

// sendMessagesInRing sends a direct message from each of the first few devices to the account of the next.
func sendMessagesInRing(w *world.World, devices []*chatmodel.Device, senders int) {
	var requests []chatfuzz.Request
	for i, from := range devices[:senders] {
		w.AdvanceCallID()
		requests = append(requests, chatfuzz.Request{Device: from.ID,
			Command: chat.Send{To: devices[(i+1)%len(devices)].Account.Name, Body: fmt.Sprint("d", w.LastCallID())}})
	}
	commitRequests(w, requests)
}

// changeOpenBatches changes what the pending emails must contain. It sends newer messages, and makes one recipient read
// the conversation, mute it or pause notifications.
func changeOpenBatches(w *world.World, devices []*chatmodel.Device, r *plan.Roll) {
	slices.Reverse(devices)
	sendMessagesInRing(w, devices, len(devices))
	if missed := w.Model().MissedMessagesAt(devices[0].Account, chatmodel.Now); len(missed) > 0 {
		in := chat.Where{ID: missed[0].Conversation}
		changes := []chat.Command{
			chat.MarkRead{In: in, Seq: missed[0].Seq},
			chat.SetNotifyLevel{In: in, Level: chat.NotifyNothing},
			chat.SetNotify{Parts: chat.NotifyPause, Settings: chat.NotifySettings{PausedUntil: w.LeadersDate() + 6000}},
		}
		commitRequests(w, []chatfuzz.Request{{Device: devices[0].ID, Command: changes[r.UpTo(len(changes))]}})
	}
}
