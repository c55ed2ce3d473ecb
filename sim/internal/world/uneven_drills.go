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

// A plan with an uneven outage ends with one that lasts. The drill of the provider is in package crowd,
// with the other sign-ins.

const (
	endpointDrilled plan.Mark = "one endpoint keeps failing while its push service must serve another"
	bucketDrilled   plan.Mark = "bucket keeps refusing two files while it must take the others"
)

// failOneEndpoint lets the pause of one subscription grow beyond drillLimit. The others at its service
// must not wait for it.
func (w *World) failOneEndpoint(devices []*chatmodel.Device) {
	const untilLongPause = 8500 * time.Millisecond // it fails after 1, 2, 4 and 8 s
	const longestPause = 16 * time.Second
	sub := devices[0].Subscription(chatmodel.Now)
	if !w.Plan.Expects(pushUneven) || sub == nil || len(devices) < 3 { // the third has the same service as the first
		return
	}
	w.announce("a push service fails for one endpoint")
	w.Mark(endpointDrilled, "")
	w.push.outages = []outage{{endpoint: sub.Endpoint, how: fails, until: w.now + time.Hour, stays: true}}
	w.writeToAll(devices[1:], 1)
	w.run(w.now + untilLongPause)
	w.testTooOften(devices[0])
	w.writeToAll(devices[:2], 1)
	w.awaitNotifications(drillLimit, sub.Endpoint, "it was written, while only another endpoint fails")
	w.push.outages = nil
	w.awaitNotifications(longestPause+drillLimit, "", "the endpoint is back")
}

// testTooOften is a person who misses notifications, and asks for more tests than a server allows.
func (w *World) testTooOften(d *chatmodel.Device) {
	const tests = 4
	device := w.Checks.Ledger.Devices[session.DeviceID(d.ID)]
	for range tests {
		if lead := w.leader(); lead != nil {
			lead.ask(replica.Call{Device: device.ID, Token: device.Token, Query: replica.TryNotify{}})
		}
		w.run(w.now + 100*time.Millisecond)
	}
}

// drillBucket moves all files to a new bucket, which refuses the two oldest. The others must get there, and these two
// once it takes them.
func (w *World) drillBucket() {
	const refused = 2 // as many as a leader moves at once
	files := slices.DeleteFunc(w.storedFiles(), func(f *chatmodel.File) bool { return !w.reachable(f) })
	if len(files) <= refused || w.atlas.excused() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.PlainNetwork()
	w.Plan.Network.Streams = saved.Network.Streams
	w.Plan.Knobs = plainReplicas(&saved.Knobs)
	w.restartAll()
	w.announce("an operator sets a bucket that refuses some files")
	w.Mark(bucketDrilled, "")
	for _, f := range files[:refused] {
		w.files.refused = append(w.files.refused, f.Key().ID)
	}
	w.mustSetBucket(chat.SetBucket{URL: "s3://uneven", Folder: "drill", Epoch: w.epoch})
	w.settleFiles()
	w.announce("the bucket takes all files")
	w.files.refused = nil
	w.settleFiles()
}
