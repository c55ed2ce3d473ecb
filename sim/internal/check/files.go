package check

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "files" checker verifies the rules of docs/internals/rules/file-safety.md. This file checks the stored bytes:
//
//   - In every committed configuration, a majority of the voters has synced each stored file, unless a bucket has it. A
//     copy that an injected fault has destroyed still counts, but there are no other exceptions.
//   - A replica deletes only files that no row refers to, after the grace period, and cached copies of files in the
//     bucket. It deletes nothing while its rows are unverified.
//   - A cluster never modifies a bucket that was configured in another epoch, and fetches from it only on demand.
//   - A replica serves only a copy that its I/O layer has reported as good.
//
// files_decisions.go checks what a leader knows when it makes a decision. Package chatmodel checks the rows,
// permissions and quotas.

const ofFiles = "files"

const (
	fileAcknowledged   plan.Mark = "upload acknowledged"
	fileServed         plan.Mark = "download served"
	storedWhileJoint   plan.Mark = "file stored by both halves of a joint configuration"
	votersGotFiles     plan.Mark = "voters changed while files were on the disks"
	foundersAllGone    plan.Mark = "file outlives all voters that stored it"
	orphanDeleted      plan.Mark = "copy without a row deleted"
	cachedCopyDeleted  plan.Mark = "cached copy deleted"
	objectDeleted      plan.Mark = "object without a row deleted from the bucket"
	ancestorsRead      plan.Mark = "restored cluster fetches a file from its ancestor's bucket"
	movedOutOfBucket   plan.Mark = "file fetched from a bucket that is no longer in force"
	copiesInQuarantine plan.Mark = "replica with copies of files in quarantine"
)

func filesChecker() Checker {
	return Checker{
		Name:   ofFiles,
		Demand: "a stored file is synced on a majority of the voters or is in the bucket, and no file is deleted while a row refers to it",
		Marks: []plan.Mark{fileAcknowledged, fileServed, storedWhileJoint, votersGotFiles, foundersAllGone,
			orphanDeleted, cachedCopyDeleted,
			objectDeleted, ancestorsRead, movedOutOfBucket, copiesInQuarantine, changeWaitsForFiles,
			lostOnDisks, lostInBucket},
		Begin: func(k *Checks) Hooks {
			return Hooks{Output: k.updateFileFacts, Stepped: k.checkFileStep, Committed: k.checkFilesOnConfigCommit,
				Applied: k.checkNewlyStoredFiles, Answered: k.checkFileResponse}
		},
	}
}

// filesCheck is the state of the "files" checker, apart from each server's fileFacts.
type filesCheck struct {
	reports map[fileReportID]*reportedFileState
	// highestReportedIndex is, for each server, the highest applied index in any file report that it has sent to a
	// peer, including reports from before a restart.
	highestReportedIndex [plan.MaxMachines + 1]raft.Index
}

// checkNewlyStoredFiles checks the files that an entry has marked as stored.
func (k *Checks) checkNewlyStoredFiles(a AppliedCommand) {
	if _, stores := a.Command.(chat.StoreFiles); !stores || k.rewinding {
		return
	}
	c := k.MembersAt(a.Entry.Index)
	for i := range a.Outcome.Files {
		k.checkFileDurable(k.Ledger.Model.File(a.Outcome.Files[i].ID), c, a.Entry.Index)
		k.markIf(c.Joint() && a.Outcome.Files[i].Bucket == 0, storedWhileJoint)
	}
}

// checkFilesOnConfigCommit checks all stored files when a configuration is committed.
func (k *Checks) checkFilesOnConfigCommit(e *raft.Entry) {
	if e.Kind != raft.Configuration || k.rewinding {
		return
	}
	c, _ := raft.MembersOf(e) // cannot fail, because a replica has already decoded it
	for _, f := range k.Ledger.Model.Files() {
		if f.State(chatmodel.Now) != chat.FileStored {
			continue
		}
		k.checkFileDurable(f, c, e.Index)
		onDisks := k.Ledger.Model.BucketOf(f, chatmodel.Now).URL == ""
		k.markIf(onDisks && c.Joint(), votersGotFiles)
		k.markIf(onDisks && GroupOf(c.Voters...)&GroupOf(k.MembersAt(raft.Index(f.ChangedAt())).Voters...) == 0,
			foundersAllGone)
	}
}

// checkFileDurable verifies that a stored file is in its bucket, or on a quorum of the configuration c. f can be nil
// after another checker has failed.
func (k *Checks) checkFileDurable(f *chatmodel.File, c *raft.Members, at raft.Index) {
	k.Looked(ofFiles)
	if f == nil {
		return
	}
	key := f.Key()
	if place := k.Ledger.Model.BucketOf(f, chatmodel.Now).FolderURL(); place != "" {
		if !k.w.Bucket(place).HadDurableCopy(key) {
			k.fail(ofFiles,
				"a file is recorded as stored in the bucket, but is not there\nit is file %d in %s, as of entry %d",
				key.ID, place, at)
		}
	} else if holders := k.serversWhere(func(s *view.Server) bool { return s.Files.HadDurableCopy(key) }); !holders.Decides(c) {
		k.fail(ofFiles,
			"a file is recorded as stored, but no majority of the voters has synced it\nit is file %d, as of entry %d; synced by %v, of %v",
			key.ID, at, holders.IDs(), c)
	}
}

// checkFileStep checks the file jobs that a step starts and the entries that it proposes.
func (k *Checks) checkFileStep(step view.Step) {
	s := step.Server
	f := &k.facts[step.Server.ID].files
	if !f.isFolderScanned {
		k.checkFileProposals(step)
		return
	}
	if n := len(f.applied); n == 0 || f.applied[n-1].index < s.Status.Applied {
		f.applied = append(f.applied, appliedTime{s.Status.Applied, k.w.LocalTime(s)})
	}
	for i := range s.Out.FileJobs {
		k.checkFileJob(s, &s.Out.FileJobs[i])
	}
	if waits := s.Status.Files.ChangeWaits != ""; waits != f.isChangeWaiting {
		f.isChangeWaiting = waits
		k.markOn(waits, changeWaitsForFiles, s.Name)
	}
	for i := range s.Out.Notes {
		k.markOn(s.Out.Notes[i].Kind == replica.Quarantined && len(f.intactCopies) > 0, copiesInQuarantine, s.Name)
	}
	k.checkFileProposals(step)
}

func (k *Checks) checkFileJob(s *view.Server, j *replica.FileJob) {
	k.Looked(ofFiles)
	m := k.Ledger.Model
	epoch := k.w.Epoch()
	own := slices.ContainsFunc(m.Buckets(), func(b chat.Bucket) bool {
		return b.FolderURL() == j.Bucket && b.Epoch == epoch
	})
	switch {
	case (j.Kind == replica.PutInBucket || j.Kind == replica.RemoveFromBucket) && !own:
		k.fail(ofFiles, "n%d modified a bucket that no operator has configured for this cluster\njob: %s, in epoch %d",
			s.ID, describe.FileJob(j), epoch)
	case j.Kind == replica.RemoveFile || j.Kind == replica.RemoveFromBucket:
		k.checkDeletion(s, j)
	case j.Kind == replica.PullFile && j.From == 0:
		if b := m.Bucket(uint64(s.Status.Applied)); b.URL != "" && b.Epoch != epoch &&
			!slices.Contains(k.facts[s.ID].files.requestedDownloads, j.Key.ID) {
			k.fail(ofFiles,
				"n%d fetched a file that nobody requested from the bucket of the cluster that it was restored from\njob: %s",
				s.ID, describe.FileJob(j))
		}
		k.markOn(!own, ancestorsRead, s.Name)
		k.markOn(j.Bucket != m.Bucket(chatmodel.Now).FolderURL(), movedOutOfBucket, s.Name)
	}
}

// checkDeletion verifies that a replica may delete a local copy or a bucket object.
func (k *Checks) checkDeletion(s *view.Server, j *replica.FileJob) {
	m := k.Ledger.Model
	facts := &k.facts[s.ID]
	pos := uint64(s.Status.Applied)
	f := m.File(j.Key.ID)
	// gone is the log index from which no database row can refer to the file.
	gone := uint64(j.Key.ID)
	if f != nil && f.Key() == j.Key {
		gone = f.RemovedAt()
	} else {
		f = nil
	}
	wrong := func(rule string) {
		k.fail(ofFiles, "n%d deleted a file %s\njob: %s; it has applied %d entries",
			s.ID, rule, describe.FileJob(j), pos)
	}
	switch {
	case facts.stateInvalid:
		wrong("while in quarantine")
	case facts.unverifiedSnapshot:
		wrong("based on a snapshot that no digest comparison has verified")
	case facts.keepsPreRepairData && !facts.digestComparisons.majorityHasPreRepairData:
		wrong("while it had to keep its store from before a repair")
	case facts.replicasDiffer:
		wrong("while replicas had diverged")
	case f != nil && j.Kind == replica.RemoveFile && m.InBucket(f, pos, k.w.Epoch()):
		if reported := uint64(k.files.highestReportedIndex[s.ID]); reported > pos && f.State(reported) != 0 &&
			!m.InBucket(f, reported, k.w.Epoch()) && !s.HasLostData {
			wrong("from its cache, although it knew before a restart that the bucket had lost it and that other servers rely on this copy")
		}
		k.reporter.Mark(cachedCopyDeleted, s.Name)
	case f.State(pos) != 0:
		wrong("that a row still refers to")
	case gone == 0 || gone > pos:
		wrong("that a later entry may refer to")
	case facts.files.timeSinceApplied(raft.Index(gone), k.w.LocalTime(s)) < k.w.Config(s).FileGrace-maxClockRegression:
		wrong("before the grace period ended")
	default:
		k.markOn(j.Kind == replica.RemoveFile, orphanDeleted, s.Name)
		k.markOn(j.Kind == replica.RemoveFromBucket, objectDeleted, s.Name)
	}
}

// timeSinceApplied returns the time since a replica had applied the entry index, listed its files directory and
// installed its last snapshot.
func (f *fileFacts) timeSinceApplied(index raft.Index, now time.Duration) time.Duration {
	return now - f.applied[slices.IndexFunc(f.applied, func(a appliedTime) bool { return a.index >= index })].at
}

// checkFileResponse checks that the copies of attachments on which a response relies really exist. Package chatmodel
// checks the rest of the response.
func (k *Checks) checkFileResponse(a Response) {
	s := a.Server
	r := a.Reply
	if r.Class != session.Applied {
		return
	}
	switch a.Call.Query.(type) {
	case replica.Upload:
		k.reporter.Mark(fileAcknowledged, s.Name)
	case replica.OpenFile:
		k.Looked(ofFiles)
		if r.File != nil && !slices.Contains(k.facts[s.ID].files.intactBeforeStep, r.File.Key()) {
			k.fail(ofFiles, "n%d served a file without having an intact copy\nit is file %d", s.ID, r.File.ID)
		}
		k.reporter.Mark(fileServed, s.Name)
	case replica.SurveyFiles:
		k.checkFileSurvey(s, r.Survey)
	}
}
