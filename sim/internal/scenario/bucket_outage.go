package scenario

import (
	"slices"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/fault"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// BucketOutage returns the feature that ends a run with a bucket that rejects some files.
func BucketOutage() world.Feature {
	return world.Feature{Name: "bucket outage", Epilogue: &world.Epilogue{
		Due: func(w *world.World) bool { return w.Plan.IsSetUpFor(service.PartialBucketOutage) },
		Run: runBucketScenario,
	}}
}

// runBucketScenario moves all files to a new bucket, which rejects the two oldest. The other files must still be moved,
// and those two must follow once the bucket accepts them.
func runBucketScenario(w *world.World) {
	const refused = 2 // the number of files that a leader moves concurrently
	files := slices.DeleteFunc(w.Files.StoredFiles(), func(f *chatmodel.File) bool { return !w.Files.HasReachableCopy(f) })
	if len(files) <= refused || w.Atlas.Excused() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Network.Streams = saved.Network.Streams
	w.Plan.Knobs = defaultKnobsFrom(&saved.Knobs)
	w.RestartAll()
	w.RecordScenarioStep("an operator sets a bucket that refuses some files")
	w.Mark(fault.BucketOutageTested, "")
	w.Files.RejectInBuckets([]chat.FileID{files[0].Key().ID, files[1].Key().ID})
	w.Files.MustSetBucket(chat.SetBucket{URL: "s3://uneven", Folder: "drill", Epoch: w.Epoch()})
	w.Files.AwaitFilePlacement()
	w.RecordScenarioStep("the bucket takes all files")
	w.Files.RejectInBuckets(nil)
	w.Files.AwaitFilePlacement()
}
