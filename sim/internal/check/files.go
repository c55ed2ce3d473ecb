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

// The checker "files" has the rules of core/replica/file-safety.md. This file looks at the bytes:
//
//   - A majority of the voters has synced each stored file, in every committed configuration, or a bucket has it. A
//     copy that a fault has destroyed counts, and no other excuse does.
//   - A replica deletes only what no row names, after the grace, and a cached copy of what the bucket has. It deletes
//     nothing while its rows are in doubt.
//   - A cluster changes nothing in a bucket that was set for another epoch, and fetches from there only what somebody
//     asks for.
//   - A replica serves only a copy that its shell has called good.
//
// files_decisions.go looks at what a leader knows when it decides. Package chatmodel has the rows, the
// rights and the quotas.

const ofFiles = "files"

const (
	fileAcknowledged  plan.Mark = "upload acknowledged"
	fileServed        plan.Mark = "download served"
	storedWhileJoint  plan.Mark = "file stored by both halves of a joint configuration"
	votersGotFiles    plan.Mark = "voters changed while files were on the disks"
	foundersAllGone   plan.Mark = "file outlives all voters that stored it"
	orphanDeleted     plan.Mark = "copy without a row deleted"
	cachedCopyDeleted plan.Mark = "cached copy deleted"
	objectDeleted     plan.Mark = "object without a row deleted from the bucket"
	ancestorsRead     plan.Mark = "restored cluster fetches a file from its ancestor's bucket"
	movedOutOfBucket  plan.Mark = "file fetched from a bucket that is no longer in force"
	copiesInDoubt     plan.Mark = "replica with copies of files in quarantine"
)

func filesChecker() Checker {
	return Checker{
		Name:   ofFiles,
		Demand: "a stored file is synced on a majority or in the bucket, and nobody deletes what a row names",
		Marks: []plan.Mark{fileAcknowledged, fileServed, storedWhileJoint, votersGotFiles, foundersAllGone,
			orphanDeleted, cachedCopyDeleted,
			objectDeleted, ancestorsRead, movedOutOfBucket, copiesInDoubt, changeWaitsForFiles,
			lostOnDisks, lostInBucket},
		Begin: func(k *Checks) Hooks {
			return Hooks{Output: k.followCopies, Stepped: k.filesStepped, Committed: k.votersCommitted,
				Applied: k.filesApplied, Answered: k.fileAnswered}
		},
	}
}

// filesCheck is the state of the checker, beside the fileFacts of each server.
type filesCheck struct {
	reports  map[reportID]*report
	reported [plan.MaxMachines + 1]raft.Index // by server: the most that it had applied when it reported, in any life
}

// filesApplied looks at the files that an entry has made stored.
func (k *Checks) filesApplied(a Applied) {
	if _, stores := a.Command.(chat.StoreFiles); !stores || k.rewinding {
		return
	}
	c := k.MembersAt(a.Entry.Index)
	for i := range a.Outcome.Files {
		k.isSafe(k.Ledger.Model.File(a.Outcome.Files[i].ID), c, a.Entry.Index)
		k.markIf(c.Joint() && a.Outcome.Files[i].Bucket == 0, storedWhileJoint)
	}
}

// votersCommitted looks at all stored files when a configuration is committed.
func (k *Checks) votersCommitted(e *raft.Entry) {
	if e.Kind != raft.Configuration || k.rewinding {
		return
	}
	c, _ := raft.MembersOf(e) // a replica has read it
	for _, f := range k.Ledger.Model.Files() {
		if f.State(chatmodel.Now) != chat.FileStored {
			continue
		}
		k.isSafe(f, c, e.Index)
		onDisks := k.Ledger.Model.BucketOf(f, chatmodel.Now).URL == ""
		k.markIf(onDisks && c.Joint(), votersGotFiles)
		k.markIf(onDisks && GroupOf(c.Voters...)&GroupOf(k.MembersAt(raft.Index(f.Changed())).Voters...) == 0,
			foundersAllGone)
	}
}

// isSafe demands that a stored file is where its row says, as of an entry. f is nil after another checker has failed.
func (k *Checks) isSafe(f *chatmodel.File, c *raft.Members, at raft.Index) {
	k.Looked(ofFiles)
	if f == nil {
		return
	}
	key := f.Key()
	if place := k.Ledger.Model.BucketOf(f, chatmodel.Now).Place(); place != "" {
		if !k.w.Bucket(place).Kept(key) {
			k.fail(ofFiles,
				"a file counts as stored in the bucket, which does not have it\nit is file %d in %s, as of entry %d",
				key.ID, place, at)
		}
	} else if holders := k.those(func(s *view.Server) bool { return s.Files.Kept(key) }); !holders.Decides(c) {
		k.fail(ofFiles,
			"a file counts as stored, and no majority of the voters has synced it\nit is file %d, as of entry %d; %v have synced it, of %v",
			key.ID, at, holders.IDs(), c)
	}
}

// filesStepped looks at what a step asks the shell to do, and at what it proposes.
func (k *Checks) filesStepped(step view.Step) {
	s := step.Server
	f := &k.facts[step.Server.ID].files
	if !f.scanned {
		k.proposes(step)
		return
	}
	if n := len(f.applied); n == 0 || f.applied[n-1].index < s.Status.Applied {
		f.applied = append(f.applied, appliedTime{s.Status.Applied, k.w.LocalTime(s)})
	}
	for i := range s.Out.FileJobs {
		k.beginsJob(s, &s.Out.FileJobs[i])
	}
	if waits := s.Status.Files.ChangeWaits != ""; waits != f.changeWaits {
		f.changeWaits = waits
		k.markOn(waits, changeWaitsForFiles, s.Name)
	}
	for i := range s.Out.Notes {
		k.markOn(s.Out.Notes[i].Kind == replica.Quarantined && len(f.good) > 0, copiesInDoubt, s.Name)
	}
	k.proposes(step)
}

func (k *Checks) beginsJob(s *view.Server, j *replica.FileJob) {
	k.Looked(ofFiles)
	m := k.Ledger.Model
	epoch := k.w.Epoch()
	own := slices.ContainsFunc(m.Buckets(), func(b chat.Bucket) bool {
		return b.Place() == j.Bucket && b.Epoch == epoch
	})
	switch {
	case (j.Kind == replica.PutInBucket || j.Kind == replica.RemoveFromBucket) && !own:
		k.fail(ofFiles, "n%d changes a bucket that no operator has set for this cluster\nit is to %s, in epoch %d",
			s.ID, describe.FileJob(j), epoch)
	case j.Kind == replica.RemoveFile || j.Kind == replica.RemoveFromBucket:
		k.deletes(s, j)
	case j.Kind == replica.PullFile && j.From == 0:
		if b := m.Bucket(uint64(s.Status.Applied)); b.URL != "" && b.Epoch != epoch &&
			!slices.Contains(k.facts[s.ID].files.asked, j.Key.ID) {
			k.fail(ofFiles, "n%d fetches a file from its ancestor's bucket that nobody has asked for\nit is to %s",
				s.ID, describe.FileJob(j))
		}
		k.markOn(!own, ancestorsRead, s.Name)
		k.markOn(j.Bucket != m.Bucket(chatmodel.Now).Place(), movedOutOfBucket, s.Name)
	}
}

// deletes demands that a replica may delete a copy or an object.
func (k *Checks) deletes(s *view.Server, j *replica.FileJob) {
	m := k.Ledger.Model
	facts := &k.facts[s.ID]
	pos := uint64(s.Status.Applied)
	f := m.File(j.Key.ID)
	gone := uint64(j.Key.ID) // from this entry on no row can name it
	if f != nil && f.Key() == j.Key {
		gone = f.Removed()
	} else {
		f = nil
	}
	wrong := func(rule string) {
		k.fail(ofFiles, "n%d deletes a file %s\nit is to %s, and has applied %d entries",
			s.ID, rule, describe.FileJob(j), pos)
	}
	switch {
	case facts.condemned:
		wrong("while it is in quarantine")
	case facts.copy:
		wrong("by the rows of a snapshot that no comparison has proven")
	case facts.split:
		wrong("while replicas differ")
	case f != nil && j.Kind == replica.RemoveFile && m.InBucket(f, pos, k.w.Epoch()):
		if told := uint64(k.files.reported[s.ID]); told > pos && f.State(told) != 0 &&
			!m.InBucket(f, told, k.w.Epoch()) && !s.Forgetful {
			wrong("from its cache that has left the bucket, as it knew in an earlier life. The others count on that copy")
		}
		k.found.Mark(cachedCopyDeleted, s.Name)
	case f.State(pos) != 0:
		wrong("that a row names")
	case gone == 0 || gone > pos:
		wrong("that a later entry may name")
	case facts.files.sinceApplied(raft.Index(gone), k.w.LocalTime(s)) < k.w.Config(s).FileGrace-clockStep:
		wrong("before the grace is over")
	default:
		k.markOn(j.Kind == replica.RemoveFile, orphanDeleted, s.Name)
		k.markOn(j.Kind == replica.RemoveFromBucket, objectDeleted, s.Name)
	}
}

// sinceApplied is how long ago a replica had applied an entry, and had read its folder.
func (f *fileFacts) sinceApplied(index raft.Index, now time.Duration) time.Duration {
	return now - f.applied[slices.IndexFunc(f.applied, func(a appliedTime) bool { return a.index >= index })].at
}

// fileAnswered looks at the copies behind an answer. The model has the rest of it.
func (k *Checks) fileAnswered(a Answer) {
	s := a.Server
	r := a.Reply
	if r.Class != session.Applied {
		return
	}
	switch a.Call.Query.(type) {
	case replica.Upload:
		k.found.Mark(fileAcknowledged, s.Name)
	case replica.OpenFile:
		k.Looked(ofFiles)
		if r.File != nil && !slices.Contains(k.facts[s.ID].files.goodBefore, r.File.Key()) {
			k.fail(ofFiles, "n%d serves a file of which its shell has no good copy\nit is file %d", s.ID, r.File.ID)
		}
		k.found.Mark(fileServed, s.Name)
	case replica.SurveyFiles:
		k.surveyed(s, r.Survey)
	}
}
