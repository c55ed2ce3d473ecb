package world

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatmodel"
	"parley/sim/plan"
)

// A plan with a partial outage ends with a lasting one. The scenario for the identity provider is in package chatfuzz,
// with the other sign-in scenarios.

const (
	endpointDrilled plan.Mark = "one endpoint keeps failing while its push service must serve another"
	bucketDrilled   plan.Mark = "bucket keeps refusing two files while it must take the others"
)

// failOneEndpoint fails one subscription until its backoff exceeds notificationLimit. Other subscriptions at the same
// service must not be delayed.
func (w *World) failOneEndpoint(devices []*chatmodel.Device) {
	const untilLongPause = 8500 * time.Millisecond // it fails after 1, 2, 4 and 8 s
	const longestPause = 16 * time.Second
	sub := devices[0].Subscription(chatmodel.Now)
	// The third device uses the same service as the first.
	if !w.Plan.Expects(pushUneven) || sub == nil || len(devices) < 3 {
		return
	}
	w.announce("a push service fails for one endpoint")
	w.Mark(endpointDrilled, "")
	w.push.outages = []pushServiceOutage{{endpoint: sub.Endpoint, how: pushFails, until: w.now + time.Hour, survivesHealing: true}}
	w.writeToAll(devices[1:], 1)
	w.run(w.now + untilLongPause)
	w.requestTestNotifications(devices[0], 4, 100*time.Millisecond) // more than a server allows
	w.writeToAll(devices[:2], 1)
	w.awaitNotifications(notificationLimit, sub.Endpoint, "it was written, with only a different endpoint failing")
	w.push.outages = nil
	w.awaitNotifications(longestPause+notificationLimit, "", "the endpoint recovered")
}

// requestTestNotifications simulates a user who requests several test notifications.
func (w *World) requestTestNotifications(d *chatmodel.Device, tests int, every time.Duration) {
	device := w.Checks.Ledger.Devices[session.DeviceID(d.ID)]
	for range tests {
		if lead := w.leader(); lead != nil {
			lead.ask(replica.Call{Device: device.ID, Token: device.Token, Query: replica.TryNotify{}})
		}
		w.run(w.now + every)
	}
}

// runBucketScenario moves all files to a new bucket, which rejects the two oldest. The other files must still be moved,
// and those two must follow once the bucket accepts them.
func (w *World) runBucketScenario() {
	const refused = 2 // the number of files that a leader moves concurrently
	files := slices.DeleteFunc(w.storedFiles(), func(f *chatmodel.File) bool { return !w.hasReachableCopy(f) })
	if len(files) <= refused || w.atlas.excused() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Network.Streams = saved.Network.Streams
	w.Plan.Knobs = plainReplicaKnobs(&saved.Knobs)
	w.restartAll()
	w.announce("an operator sets a bucket that refuses some files")
	w.Mark(bucketDrilled, "")
	for _, f := range files[:refused] {
		w.files.rejectedByBucket = append(w.files.rejectedByBucket, f.Key().ID)
	}
	w.mustSetBucket(chat.SetBucket{URL: "s3://uneven", Folder: "drill", Epoch: w.epoch})
	w.settleFiles()
	w.announce("the bucket takes all files")
	w.files.rejectedByBucket = nil
	w.settleFiles()
}
