package fault

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// This file injects attachment faults and related operator actions. Unlike store corruption, attachment loss is
// unlimited: a file may lose all its copies. The checkers know exactly which copies a fault has destroyed.

const (
	badCopies  plan.FaultKind = "bad-copies"  // some of a server's copies are corrupted or deleted
	badFile    plan.FaultKind = "bad-file"    // all copies of one file are destroyed, or all but one
	slowCopies plan.FaultKind = "slow-copies" // a server's fetches from peers are delayed until the fault ends
	// filesUnmounted unmounts a server's attachment volume, or those of all servers if Arg is odd.
	filesUnmounted plan.FaultKind = "files-away"
	// copiesReturned is like badCopies, but an operator then puts the server's lost copies back in its directory.
	copiesReturned plan.FaultKind = "copy-returns"
	// filesFull leaves only a few bytes free on a server's attachment volume, or on those of all servers if Arg is odd.
	filesFull plan.FaultKind = "files-full"
	// unreadableCopies makes reads of a server's copies fail, and has an operator verify them meanwhile.
	unreadableCopies plan.FaultKind = "unreadable-copies"
	declareLost      plan.FaultKind = "declare-lost" // an operator declares a random file lost, whether or not it is
	setBucket        plan.FaultKind = "set-bucket"   // an operator selects one of two buckets, or none
	// Buckets are unreachable or, if Arg is odd, perform requests but lose the responses.
	bucketOutage plan.FaultKind = "bucket-outage"
	badObject    plan.FaultKind = "bad-object" // an object in the bucket is corrupted or deleted
)

func fileFaultTypes() []world.FaultType {
	// Other faults may leave a run with few files, so most of these faults wait for a trigger.
	after := func(
		m plan.Mark, aim func(*plan.Roll, *plan.Plan, *plan.Fault),
	) func(*plan.Roll, *plan.Plan, *plan.Fault) {
		return func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
			aim(r, p, f)
			f.Arg = uint64(r.UpTo(12))
			if r.UpTo(3) > 0 {
				f.When = m
				f.Nth = r.LogUpTo(8)
				f.At = f.At / 2
			}
		}
	}
	// withCopies aims a fault at a server that is writing a copy, and has written others before.
	withCopies := func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.On = plan.ThatOne
		f.When = service.CopyUnsynced
		f.Nth = 3 + r.LogUpTo(16)
		f.At = 0
		f.Arg = uint64(r.UpTo(12))
	}
	early := func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.At = f.At / plan.Span(1+r.UpTo(3))
		f.Arg = uint64(r.UpTo(4))
	}
	return []world.FaultType{
		{Spec: plan.FaultSpec{Kind: badCopies, Aim: after(coverage.FileSent, AimRandomServer), Times: 2},
			Inject: onFiles((*service.Files).DestroyCopies)},
		{Spec: plan.FaultSpec{Kind: badFile, Aim: after(coverage.FileSent, Nobody)},
			Inject: onFiles((*service.Files).DestroyFile)},
		{Spec: plan.FaultSpec{Kind: slowCopies, Aim: AimRandomServer, Shortest: time.Second,
			Longest: 4 * time.Second}, Inject: onFiles((*service.Files).BlockFetches)},
		{Spec: plan.FaultSpec{Kind: filesUnmounted, Aim: after(coverage.FileSent, AimRandomServer), Shortest: time.Second,
			Longest: 4 * time.Second}, Inject: onFiles((*service.Files).UnmountFiles)},
		{Spec: plan.FaultSpec{Kind: copiesReturned, Aim: withCopies, Chance: 750_000},
			Inject: onFiles((*service.Files).ReturnCopies)},
		{Spec: plan.FaultSpec{Kind: filesFull, Aim: after(service.CopyUnsynced, AimRandomServer), Shortest: time.Second,
			Longest: 3 * time.Second}, Inject: onFiles((*service.Files).FillFileVolumes)},
		{Spec: plan.FaultSpec{Kind: unreadableCopies, Aim: withCopies, Chance: 750_000},
			Inject: onFiles((*service.Files).FailCopyReads)},
		{Spec: plan.FaultSpec{Kind: declareLost, Aim: after(coverage.FileSent, Nobody)},
			Inject: func(w *world.World, f plan.Fault) {
				if file := w.Files.SomeStoredFile(f); file != nil {
					w.Files.SendOperatorCommand(chat.LoseFiles{Files: chat.FileIDsOf(file.Key().ID), GiveUp: f.Arg%2 == 0})
				}
			}},
		{Spec: plan.FaultSpec{Kind: setBucket, Aim: early}, Inject: onFiles((*service.Files).ChooseBucket)},
		{Spec: plan.FaultSpec{Kind: bucketOutage, Aim: after(service.BucketRequested, Nobody)},
			Inject: onFiles((*service.Files).FailBuckets)},
		{Spec: plan.FaultSpec{Kind: badObject, Aim: after(service.BucketRequested, Nobody)},
			Inject: func(w *world.World, f plan.Fault) {
				if file := w.Files.SomeStoredFile(f); file != nil {
					w.Files.FolderAt(w.Model().BucketOf(file, chatmodel.Now).FolderURL()).Corrupt(file.Key(), f.Arg%4 > 0)
				}
			}},
	}
}

// FileFaults returns the feature that injects attachment faults. Only plans with uploads get them.
func FileFaults() world.Feature {
	faults := fileFaultTypes()
	for i := range faults {
		faults[i].Spec.ByHand = true
		faults[i].Spec.AddedByMutator = true
	}
	return world.Feature{Name: "file faults", Mix: addFileFaults, Faults: faults,
		Marks: []plan.Mark{service.CopyUnsynced, cluster.UnsyncedCopyLost, service.BadCopyFound,
			service.BadCopyReplaced, service.NoSpaceForCopy, service.BucketRequested, service.BucketResponseLost,
			client.UploadMoved, service.FileDeclaredLost, service.BucketConfirmed}}
}

// addFileFaults adds the attachment faults, and sometimes a power cut or a full disk while a copy is being written.
// Some plans restore a cluster that has a bucket, and some replace every founder in turn. An upload needs several
// consecutive commits, so most other faults are removed from half of the plans.
func addFileFaults(p *plan.Plan, r *plan.Roll) {
	if !service.HasFilesIn(p) {
		return
	}
	if r.UpTo(2) == 0 {
		kept := []plan.FaultKind{plan.BackupRestore, plan.ClusterRollback, plan.ReplaceServer, plan.RemoveServer,
			plan.AddServer, plan.Rot, plan.LostRow, plan.WrongRow}
		p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool {
			return !slices.Contains(kept, f.Kind) && r.UpTo(5) > 0
		})
	}
	var c plan.Catalog
	for _, f := range fileFaultTypes() {
		c.Faults = append(c.Faults, f.Spec)
	}
	c.AddFaults(p)
	if r.UpTo(2) == 0 {
		p.Faults = append(p.Faults, plan.Fault{Kind: plan.PowerCut, For: plan.Span(50 * time.Millisecond),
			When: service.CopyUnsynced, Nth: r.LogUpTo(64)})
	}
	if r.UpTo(3) == 0 {
		p.Faults = append(p.Faults, plan.Fault{Kind: plan.NoSpace, On: "n1", For: plan.Span(time.Second),
			Arg: cluster.SoftSpace, When: service.CopyUnsynced, Nth: r.LogUpTo(64)})
	}
	has := func(kind plan.FaultKind) bool {
		return slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == kind })
	}
	if has(setBucket) && !has(plan.BackupRestore) && r.UpTo(2) == 0 {
		p.Faults = append(p.Faults, plan.Fault{Kind: plan.BackupRestore, On: "n1", At: p.Chaos * 7 / 8})
	}
	if p.Spares == 0 && p.Voters <= 3 && r.UpTo(3) > 0 {
		p.Spares = p.Voters
		for i := range plan.Span(p.Voters) {
			on := plan.Target(fmt.Sprintf("n%d", i+1))
			p.Faults = append(p.Faults,
				plan.Fault{Kind: plan.ReplaceServer, On: on, At: p.Chaos * (3 + 2*i) / 8, Arg: uint64(r.UpTo(3))})
		}
	}
	for i := range p.Faults {
		p.Faults[i].ID = uint64(i + 1)
	}
}
