package scenario

import (
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/fault"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Restores returns the feature that takes a backup and later founds a new cluster from it.
func Restores() world.Feature {
	return world.Feature{Name: "restores", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.BackupRestore, Aim: fault.AimRandomServer, Chance: 200_000,
			Once: true}, Inject: func(w *world.World, f plan.Fault) {
			if w.TakeBackup(w.ServerOf(f)) {
				w.Files.BackUpFiles(f)
			}
		}},
	}, Epilogue: &world.Epilogue{First: true, Due: func(w *world.World) bool { return w.Backup() != nil }, Run: restoreFromBackup}}
}

// restoreFromBackup founds a new cluster from the backup and runs it. One founder starts late, and a leader crashes.
func restoreFromBackup(w *world.World) {
	w.ShutDown()
	w.KeepFounders()
	w.RecordScenarioStep("a new cluster begins with the backup of entry %d", w.Backup().Of.Mark.Index)
	w.ReplaceLog(w.RewindToBackup)
	r := w.Roll("restore", 0)
	w.Files.MarkDeletedObjectsLost()
	late := r.UpTo(len(w.Servers))
	w.ForgetServers()
	for i, s := range w.Servers {
		s.Replace(w.RestoredDisk(), w.Files.RestoredFolder(s))
		w.After(time.Duration(cluster.Bit(i == late))*r.Between(0, time.Second), "birth", uint64(s.ID), s.Start)
	}
	w.Checks.Restored(&w.Servers[0].Server)
	if w.Upgrades.HasMixedVersions() {
		w.Upgrades.RequestNewestLevel(0)
	}
	w.Pool.DropExtraClients()
	for _, c := range w.Pool.Clients {
		c.ReturnAfterRestore(r)
	}
	w.Run(w.Now() + r.Between(300*time.Millisecond, time.Second))
	if s := w.Leader(); s != nil && !w.Failed() {
		w.Kill(s, 50*time.Millisecond)
	}
	w.Run(w.Now() + time.Second)
	w.Recover()
	confirmBucket(w)
	confirmNotifications(w)
	confirmProvider(w)
	runItemsAfterRestore(w)
	w.Pool.StopClients()
}

// confirmBucket simulates an operator who either confirms that the restored cluster takes over the bucket, or moves its
// files to the servers' disks.
func confirmBucket(w *world.World) {
	b := w.Model().Bucket(chatmodel.Now)
	if b.URL == "" || w.Failed() || w.Atlas.Excused() {
		return
	}
	cmd := chat.SetBucket{URL: []string{b.URL, b.URL, ""}[w.Files.FileRoll().UpTo(3)], Folder: "another", Epoch: w.Epoch()}
	w.RecordScenarioStep("an operator sets the bucket to %q", cmd.URL)
	w.Files.MustSetBucket(cmd)
	w.MarkIf(cmd.URL != "", service.BucketConfirmed, "")
	w.Files.AwaitFilePlacement()
}

// confirmNotifications simulates an operator who confirms that a restored cluster replaces the old one. Notifications
// that were held for the confirmation must then be sent.
func confirmNotifications(w *world.World) {
	unconfirmed := func() bool {
		return w.Model().PushUnconfirmed(chatmodel.Now, w.Epoch()) || w.Model().MailUnconfirmed(chatmodel.Now, w.Epoch())
	}
	if !unconfirmed() || w.Failed() || w.Atlas.Excused() {
		return
	}
	queueBeforeConfirmation(w)
	w.RecordScenarioStep("an operator confirms the restore")
	ask := w.ThrottleRetries(func() { w.Files.SendOperatorCommand(chat.ConfirmRestore{Epoch: w.Epoch()}) })
	if !w.RunUntil(time.Minute, func() bool { ask(); return !unconfirmed() }) {
		w.Fail("liveness", "the restore cannot be confirmed after a minute without faults")
	}
	w.AwaitNotificationsAndEmails()
}

// queueBeforeConfirmation queues an email that a restored cluster must hold until its relay is confirmed.
func queueBeforeConfirmation(w *world.World) {
	if w.Model().MailUnconfirmed(chatmodel.Now, w.Epoch()) {
		w.Files.SendOperatorCommand(chat.MailInvite{Address: "new@example.org", LifeNs: int64(time.Hour), Link: chatfuzz.MailLink(1 << 41)})
		w.Run(w.Now() + 2*time.Second)
	}
}

// confirmProvider confirms a restore, so that the cluster refreshes tokens again. The old cluster has already used some
// of them.
func confirmProvider(w *world.World) {
	if w.Model().Provider().Issuer != "" && !w.Failed() {
		w.Files.SendOperatorCommand(chat.ConfirmRestore{Epoch: w.Epoch()})
		w.Run(w.Now() + time.Second)
		w.SSO.AwaitSignOuts()
	}
}

// runItemsAfterRestore lets the scheduled items in a backup become due. In half of the runs it doesn't confirm the
// restore, as in a test restore.
func runItemsAfterRestore(w *world.World) {
	r := w.Roll("items of a backup", 0)
	if len(w.Model().ScheduledItems()) == 0 || !w.IsUncorrupted() {
		return
	}
	w.Pool.StopClients()
	if r.UpTo(2) == 0 {
		w.RecordScenarioStep("an operator confirms the restore")
		commitRequests(w, []chatfuzz.Request{{Query: replica.Operate{Command: chat.ConfirmRestore{Epoch: w.Epoch()}}}})
	}
	stayDownUntil(w, w.Date()+r.Between(time.Hour, 10*check.Day).Milliseconds())
	w.AwaitScheduledItems(0, world.ScheduledItemLimit, "the restored cluster started")
}
