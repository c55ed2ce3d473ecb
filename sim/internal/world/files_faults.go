package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// This file injects attachment faults and related operator actions. Unlike store corruption, attachment loss is
// unlimited: a file may lose all its copies. The checkers know exactly which copies a fault has destroyed.

const (
	badCopies  plan.FaultKind = "bad-copies"  // some of a server's copies are corrupted or deleted
	badFile    plan.FaultKind = "bad-file"    // all copies of one file are destroyed, or all but one
	slowCopies plan.FaultKind = "slow-copies" // a server's fetches from peers are delayed until the fault ends
	// filesAway unmounts a server's attachment volume, or those of all servers if Arg is odd.
	filesAway plan.FaultKind = "files-away"
	// copyReturns is like badCopies, but an operator then puts the server's lost copies back in its directory.
	copyReturns plan.FaultKind = "copy-returns"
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

const (
	fileGivenUp     plan.Mark = "operator declares a file lost that nobody can reach"
	bucketConfirmed plan.Mark = "restored cluster takes over its ancestor's bucket"
)

func fileFaultTypes() []FaultType {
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
		f.When = copyUnsynced
		f.Nth = 3 + r.LogUpTo(16)
		f.At = 0
		f.Arg = uint64(r.UpTo(12))
	}
	early := func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.At = f.At / plan.Span(1+r.UpTo(3))
		f.Arg = uint64(r.UpTo(4))
	}
	return []FaultType{
		{plan.FaultSpec{Kind: badCopies, Aim: after(coverage.FileSent, aimRandomServer), Times: 2}, (*World).destroyCopies},
		{plan.FaultSpec{Kind: badFile, Aim: after(coverage.FileSent, nobody)}, (*World).destroyFile},
		{plan.FaultSpec{Kind: slowCopies, Aim: aimRandomServer, Shortest: time.Second,
			Longest: 4 * time.Second}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			s.fetchesBlockedUntil = max(s.fetchesBlockedUntil, w.now+time.Duration(f.For))
		}},
		{plan.FaultSpec{Kind: filesAway, Aim: after(coverage.FileSent, aimRandomServer), Shortest: time.Second,
			Longest: 4 * time.Second}, (*World).unmountFiles},
		{plan.FaultSpec{Kind: copyReturns, Aim: withCopies, Chance: 750_000}, (*World).returnCopies},
		{plan.FaultSpec{Kind: filesFull, Aim: after(copyUnsynced, aimRandomServer), Shortest: time.Second,
			Longest: 3 * time.Second}, (*World).fillFileVolumes},
		{plan.FaultSpec{Kind: unreadableCopies, Aim: withCopies, Chance: 750_000}, (*World).failCopyReads},
		{plan.FaultSpec{Kind: declareLost, Aim: after(coverage.FileSent, nobody)}, func(w *World, f plan.Fault) {
			if file := w.someStoredFile(f); file != nil {
				w.operate(chat.LoseFiles{Files: chat.FileIDsOf(file.Key().ID), GiveUp: f.Arg%2 == 0})
			}
		}},
		{plan.FaultSpec{Kind: setBucket, Aim: early}, (*World).chooseBucket},
		{plan.FaultSpec{Kind: bucketOutage, Aim: after(bucketAsked, nobody)}, func(w *World, f plan.Fault) {
			count := []*int{&w.files.outages, &w.files.lostResponseFaults}[f.Arg%2]
			*count++
			w.After(time.Duration(f.For), "relief", f.ID, func() { *count-- })
		}},
		{plan.FaultSpec{Kind: badObject, Aim: after(bucketAsked, nobody)}, func(w *World, f plan.Fault) {
			if file := w.someStoredFile(f); file != nil {
				w.files.folderAt(w.model().BucketOf(file, chatmodel.Now).FolderURL()).Corrupt(file.Key(), f.Arg%4 > 0)
			}
		}},
	}
}

// FileFaults returns the feature that injects attachment faults. Only plans with uploads get them.
func FileFaults() Feature {
	faults := fileFaultTypes()
	for i := range faults {
		faults[i].Spec.ByHand = true
		faults[i].Spec.Mixed = true
	}
	drill := &Epilogue{Due: func(w *World) bool { return w.Plan.Expects(bucketUneven) }, Run: (*World).runBucketScenario}
	return Feature{Name: "file faults", Mix: addFileFaults, Faults: faults,
		Marks: []plan.Mark{copyUnsynced, unsyncedCopyLost, badCopyFound,
			badCopyReplaced, noRoomForCopy, bucketAsked, bucketAnswerLost, uploadMoved, fileGivenUp, bucketConfirmed},
		Epilogue: drill}
}

// addFileFaults adds the attachment faults, and sometimes a power cut or a full disk while a copy is being written.
// Some plans restore a cluster that has a bucket, and some replace every founder in turn. An upload needs several
// consecutive commits, so half of the plans lose most of their other faults.
func addFileFaults(p *plan.Plan, r *plan.Roll) {
	if !hasFiles(p) {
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
			When: copyUnsynced, Nth: r.LogUpTo(64)})
	}
	if r.UpTo(3) == 0 {
		p.Faults = append(p.Faults, plan.Fault{Kind: plan.NoSpace, On: "n1", For: plan.Span(time.Second),
			Arg: softSpace, When: copyUnsynced, Nth: r.LogUpTo(64)})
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

func (w *World) model() *chatmodel.Model { return w.Checks.Ledger.Model }

func (w *World) storedFiles() []*chatmodel.File {
	return slices.DeleteFunc(slices.Clone(w.model().Files()), func(f *chatmodel.File) bool {
		return f.State(chatmodel.Now) != chat.FileStored
	})
}

// someStoredFile returns a random stored file, or nil if there is none.
func (w *World) someStoredFile(f plan.Fault) *chatmodel.File {
	list := w.storedFiles()
	if len(list) == 0 {
		return nil
	}
	return list[w.Roll("some file", f.ID).UpTo(len(list))]
}

// operate sends an operator command to a random healthy member.
func (w *World) operate(cmd chat.Command) {
	if r, core := w.fileRoll(), w.core(); len(core) > 0 {
		core[r.UpTo(len(core))].Operate(r, cmd)
	}
}

func (s *Server) destroyCopy(key chat.FileKey, vanish bool) {
	if s.Files.Corrupt(key, vanish) {
		s.w.say(tape.Node(s.ID), "its copy of file %d is destroyed", key.ID)
	}
}

// destroyCopies destroys all, half or a third of a server's copies.
func (w *World) destroyCopies(f plan.Fault) {
	s := w.serverOf(f)
	r := w.Roll("bad copies", f.ID)
	for _, c := range s.Files.Visible {
		if r.UpTo(1+int(f.Arg%3)) == 0 {
			s.destroyCopy(c.Key, f.Arg%2 == 0)
		}
	}
}

// destroyFile destroys a file's copies on all servers except the one whose ID is f.Arg. Half of the time, an operator
// then verifies all copies immediately.
func (w *World) destroyFile(f plan.Fault) {
	file := w.someStoredFile(f)
	for _, s := range w.Servers {
		if file != nil && uint64(s.ID) != f.Arg {
			s.destroyCopy(file.Key(), s.ID%2 == 0)
			if f.ID%2 == 0 {
				s.verifyFiles()
			}
		}
	}
}

// verifyFiles simulates an operator who verifies the checksums of all the server's copies.
func (s *Server) verifyFiles() {
	for _, key := range s.Files.Corrupted {
		if !s.Files.Visible.HasIntact(key) {
			s.reportCorruptFile(key)
		}
	}
}

func (w *World) unmountFiles(f plan.Fault) {
	target := w.serverOf(f)
	for _, s := range w.Servers {
		if !w.files.enabled || (s != target && f.Arg%2 == 0) {
			continue
		}
		s.unmountedUntil = max(s.unmountedUntil, w.now+time.Duration(f.For))
		if s.Up && !s.transfers.unmounted {
			s.later(0, "unmount", s.listFiles)
		}
	}
}

// returnCopies destroys some of a server's copies, and puts all its lost copies back when the fault ends.
func (w *World) returnCopies(f plan.Fault) {
	s := w.serverOf(f)
	w.destroyCopies(f)
	s.fetchesBlockedUntil = max(s.fetchesBlockedUntil, w.now+time.Duration(f.For))
	s.verifyFiles()
	s.later(time.Duration(f.For), "copy-returns", func() {
		if !s.Status.Files.Scanned {
			return
		}
		for _, key := range s.Files.Corrupted {
			s.Files.Write(disk.FileCopy{Key: key, Bytes: w.files.uploaded[key.Sum]})
		}
		s.listFiles()
	})
}

func (w *World) fillFileVolumes(f plan.Fault) {
	target := w.serverOf(f)
	for _, s := range w.Servers {
		if w.files.enabled && s.Up && (s == target || f.Arg%2 == 1) {
			s.later(0, "files-full", func() { s.take(replica.FilesDisk{Room: int64(f.Arg)}) })
			s.later(time.Duration(f.For), "files-room", func() { s.take(replica.FilesDisk{Room: 1 << 30}) })
		}
	}
}

func (w *World) failCopyReads(f plan.Fault) {
	s := w.serverOf(f)
	s.transfers.unreadableUntil = max(s.transfers.unreadableUntil, w.now+time.Duration(f.For))
	for _, c := range s.Files.Visible {
		s.reportCorruptFile(c.Key)
	}
}

// chooseBucket retries a SetBucket command until it takes effect, for up to ten seconds.
func (w *World) chooseBucket(f plan.Fault) {
	cmd := chat.SetBucket{URL: []string{"s3://a", "s3://a", "s3://b", ""}[f.Arg%4],
		Folder: fmt.Sprint("f", f.ID), Epoch: w.epoch}
	until := w.now + 10*time.Second
	var again func()
	again = func() {
		if w.now > until || w.files.settling || w.model().Bucket(chatmodel.Now).URL == cmd.URL {
			return
		}
		w.operate(cmd)
		w.After(4*changeRetryInterval, "set-bucket", f.ID, again)
	}
	again()
}

// QueryMissingFiles asks a random server which members lack which files. Only the checkers observe the response.
func (w *World) QueryMissingFiles(r *plan.Roll) {
	if w.files.enabled {
		w.Servers[r.UpTo(len(w.Servers))].Call(replica.Call{ID: r.Next(), Query: replica.SurveyFiles{Limit: r.UpTo(3)}})
	}
}

// backUpFiles backs up most of the files that have a good copy. The others are missing from the backup.
func (w *World) backUpFiles(f plan.Fault) {
	r := w.Roll("backup of files", f.ID)
	w.files.backup = nil
	for _, file := range w.model().Files() {
		onDisk := slices.ContainsFunc(w.Servers, func(s *Server) bool { return s.Files.Visible.HasIntact(file.Key()) })
		if onDisk && r.UpTo(4) > 0 {
			w.files.backup = w.files.backup.With(disk.FileCopy{Key: file.Key(), Bytes: w.files.uploaded[file.Key().Sum]})
		}
	}
}

// restoredFolder returns the attachment directory of a restored cluster's founder. The first founder reuses the old
// server's machine and still has its copies, whose IDs the new cluster will reuse.
func (w *World) restoredFolder(old *Server) (f disk.Folder) {
	if old.ID == 1 {
		f.Visible = old.Files.Visible
		f.Corrupted = slices.Clone(old.Files.Corrupted)
	}
	for _, file := range w.model().Files() {
		if c, there := w.files.backup.Find(file.Key()); there {
			f.Write(c)
		} else if file.State(chatmodel.Now) == chat.FileStored {
			f.Corrupted = append(f.Corrupted, file.Key())
		}
	}
	f.Durable = f.Visible
	return f
}

// forgetHistory is called on a restore or a rollback. Buckets aren't rolled back, so objects that the lost history
// deleted count as destroyed.
func (f *worldFiles) forgetHistory() {
	for _, b := range f.buckets {
		b.Corrupted = append(b.Corrupted, b.deleted...)
		b.deleted = nil
	}
}

// confirmBucket simulates an operator who either confirms that the restored cluster takes over the bucket, or moves its
// files to the servers' disks.
func (w *World) confirmBucket() {
	b := w.model().Bucket(chatmodel.Now)
	if b.URL == "" || w.failure != nil || w.atlas.excused() {
		return
	}
	cmd := chat.SetBucket{URL: []string{b.URL, b.URL, ""}[w.fileRoll().UpTo(3)], Folder: "another", Epoch: w.epoch}
	w.announce("an operator sets the bucket to %q", cmd.URL)
	w.mustSetBucket(cmd)
	w.MarkIf(cmd.URL != "", bucketConfirmed, "")
	w.settleFiles()
}

// mustSetBucket retries cmd until the bucket has changed, and fails the run after a minute.
func (w *World) mustSetBucket(cmd chat.SetBucket) {
	before := w.model().Bucket(chatmodel.Now)
	ask := w.throttleRetries(func() { w.operate(cmd) })
	changed := func() bool {
		ask()
		return w.model().Bucket(chatmodel.Now) != before
	}
	if !w.runUntil(time.Minute, changed) {
		w.fail("liveness", "the bucket cannot be configured after a minute without faults")
	}
}
