package check

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/disk"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// This file adds a rule to the "files" checker: a leader must base its decisions on the copies that the members had
// when they last reported to it. A copy that is known to be corrupt doesn't count, and a good copy keeps its file from
// being declared lost.
//
// The checker doesn't trust the lists in a report. It tracks what each I/O layer has told its replica, and takes a
// snapshot of that whenever a report is sent.

const (
	changeWaitsForFiles plan.Mark = "change of members waits for files"
	lostOnDisks         plan.Mark = "file declared lost, because no member has it"
	lostInBucket        plan.Mark = "file declared lost, because the bucket lacks it"
)

// minFileReportLifetime is the minimum time for which a leader relies on a peer's report of the files that it has.
const minFileReportLifetime = 3*time.Second - maxClockRegression

// maxFileReportLifetime is the age at which such a report must no longer count.
const maxFileReportLifetime = 3*time.Second + maxClockRegression

// fileFacts is what the checker knows about the files of one incarnation of a server.
type fileFacts struct {
	isFolderScanned bool
	unmounted       bool // the disk for files is not mounted
	// isChangeWaiting is true while the replica reports that a membership change is waiting for files. It is used only
	// for a coverage point.
	isChangeWaiting bool
	// intactCopies lists the local files that the I/O layer has reported as intact and durable. Reports share the
	// slice, so it is never modified in place.
	intactCopies []chat.FileKey
	// intactBeforeStep is intactCopies as it was before the current step started to delete files.
	intactBeforeStep   []chat.FileKey
	requestedDownloads []chat.FileID // files that clients have asked to download
	jobs               []replica.FileJob
	// applied records when the server reached each applied index, starting when it listed its files directory or
	// last installed a snapshot.
	applied     []appliedTime
	peerReports [plan.MaxMachines + 1]receivedFileReport
}

type fileReportID struct {
	from      raft.ID
	boot, seq uint64
}

// reportedFileState is the state of a server's files at the time when it sent a report.
type reportedFileState struct {
	fileReportID
	applied        raft.Index
	believedIntact []chat.FileKey  // the copies that the server believed to be good
	actualCopies   disk.FileCopies // the copies that were really on its disk
}

type receivedFileReport struct {
	*reportedFileState               // nil if no report has arrived
	at                 time.Duration // arrival time on the receiver's clock
}

func (f *fileFacts) setIntact(key chat.FileKey, good bool) {
	if i := slices.Index(f.intactCopies, key); good && i < 0 {
		f.intactCopies = append(slices.Clip(f.intactCopies), key)
	} else if !good && i >= 0 {
		f.intactCopies = slices.Concat(f.intactCopies[:i], f.intactCopies[i+1:])
	}
}

// updateFileFacts updates a server's fileFacts from a step, and checks the jobs and reports that the step produces.
func (k *Checks) updateFileFacts(step view.Step) {
	s := step.Server
	f := &k.facts[step.Server.ID].files
	switch in := step.In.(type) {
	case replica.FilesDisk:
		if in.Away {
			f.isFolderScanned = true
			f.unmounted = true
			f.intactCopies = nil
		}
	case replica.FilesFound:
		if f.unmounted {
			f.isFolderScanned = false
			f.unmounted = false
			f.intactCopies = nil
		}
		for _, found := range in.List {
			if !f.isFolderScanned && !found.Damaged {
				f.intactCopies = append(f.intactCopies, found.Key)
			}
		}
		f.isFolderScanned = true
	case replica.Stored:
		if slices.ContainsFunc(s.Out.Notes, func(n replica.Note) bool { return n.Kind == replica.SnapshotInstalled }) {
			f.applied = nil // the grace period restarts
		}
	case replica.FileDamaged:
		f.setIntact(in.Key, false)
	case replica.FileDone:
		f.jobDone(&in)
	case replica.Calls:
		if q, ok := in.List[0].Query.(replica.OpenFile); ok {
			f.requestedDownloads = append(f.requestedDownloads, q.ID)
		}
	case replica.Peer:
		// A replica ignores reports while it is repairing its log or its disk is stalled.
		takesReports := k.facts[s.ID].members != nil && s.Status.Stalled == 0
		if r := in.Message.Files; r != nil && takesReports {
			f.recordReport(k.files.reports[fileReportID{in.Message.From, r.Boot, r.Seq}], k.w.LocalTime(s))
		}
	}
	f.intactBeforeStep = f.intactCopies
	for _, j := range s.Out.FileJobs {
		if f.unmounted {
			k.fail(ofFiles, "n%d started a file job while its file storage was unavailable\njob: %s",
				s.ID, describe.FileJob(&j))
		}
		if usesLocalCopy(j) && slices.ContainsFunc(f.jobs, func(out replica.FileJob) bool {
			return out.Key == j.Key && usesLocalCopy(out)
		}) {
			k.fail(ofFiles, "n%d has two concurrent jobs for the same copy of a file\nsecond job: %s",
				s.ID, describe.FileJob(&j))
		}
		f.jobs = append(f.jobs, j)
		if j.Kind == replica.RemoveFile {
			f.setIntact(j.Key, false)
		}
	}
	for i := 0; f.isFolderScanned && i < len(s.Out.Sends); i++ {
		if r := s.Out.Sends[i].Files; r != nil {
			if f.unmounted {
				k.fail(ofFiles, "n%d reported which files it has while its file storage was unavailable", s.ID)
			}
			if k.files.reports == nil {
				k.files.reports = map[fileReportID]*reportedFileState{}
			}
			id := fileReportID{s.ID, r.Boot, r.Seq}
			k.files.highestReportedIndex[s.ID] = max(k.files.highestReportedIndex[s.ID], r.Applied)
			k.files.reports[id] = &reportedFileState{id, r.Applied, f.intactCopies, s.Files.Durable}
		}
	}
}

func usesLocalCopy(j replica.FileJob) bool {
	return j.Kind != replica.RemoveFromBucket && j.Kind != replica.ListBucket
}

func (f *fileFacts) jobDone(in *replica.FileDone) {
	i := slices.IndexFunc(f.jobs, func(j replica.FileJob) bool { return j.ID == in.ID })
	j := f.jobs[i]
	f.jobs = slices.Delete(f.jobs, i, i+1)
	switch {
	case j.Kind == replica.CheckFile:
		f.setIntact(j.Key, in.Failure == 0)
	case (j.Kind == replica.StoreUpload || j.Kind == replica.PullFile) && in.Failure == 0:
		f.setIntact(j.Key, true)
	case j.Kind == replica.PutInBucket && (in.Failure == replica.FileMissing || in.Failure == replica.FileMismatch):
		f.setIntact(j.Key, false)
	}
}

// recordReport records a report, unless a newer one from the same peer has already arrived.
func (f *fileFacts) recordReport(r *reportedFileState, now time.Duration) {
	if old := f.peerReports[r.from]; old.reportedFileState == nil || r.boot > old.boot ||
		(r.boot == old.boot && r.seq > old.seq) {
		f.peerReports[r.from] = receivedFileReport{r, now}
	}
}

// reportersWhere returns the servers whose latest file report to the given server has not expired and satisfies the
// predicate. For that server itself, it tests the current state of its files.
func (k *Checks) reportersWhere(s *view.Server, holds func(receivedFileReport) bool) ServerSet {
	f := &k.facts[s.ID].files
	return k.serversWhere(func(o *view.Server) bool {
		if o == s {
			return !f.unmounted &&
				holds(receivedFileReport{&reportedFileState{applied: s.Status.Applied, believedIntact: f.intactCopies,
					actualCopies: s.Files.Durable},
					k.w.LocalTime(s)})
		}
		r := f.peerReports[o.ID]
		return r.reportedFileState != nil && k.w.LocalTime(s) < r.at+maxFileReportLifetime && holds(r)
	})
}

// reportedFileHolders returns the servers that, as far as the given server knows from their reports, have an intact
// copy of a file.
func (k *Checks) reportedFileHolders(s *view.Server, key chat.FileKey) ServerSet {
	return k.reportersWhere(s, func(r receivedFileReport) bool { return slices.Contains(r.believedIntact, key) })
}

// checkFileProposals checks the entries that a leader has appended in a step.
func (k *Checks) checkFileProposals(step view.Step) {
	s := step.Server
	m := k.Ledger.Model
	if s.LeaderTerm() == 0 || len(m.Files()) == 0 {
		return
	}
	voters := k.facts[s.ID].members
	for i := step.Before.Last.Index + 1; i <= s.Status.Raft.Last.Index && step.Before.Role == s.Status.Raft.Role; i++ {
		list, _ := s.Machine.Raft().Entries(i, 0)
		switch e := &list[0]; e.Kind {
		case raft.Configuration:
			if voters, _ = raft.MembersOf(e); voters.Joint() {
				k.checkNewVotersHaveFiles(s, voters)
			}
		case raft.Command:
			req, _ := store.DecodeRequest(e.Data)
			k.checkFileCommand(s, req.Command, voters, i)
		}
	}
}

func (k *Checks) checkFileCommand(s *view.Server, cmd chat.Command, c *raft.Members, at raft.Index) {
	m := k.Ledger.Model
	switch cmd := cmd.(type) {
	case chat.StoreFiles:
		for _, id := range cmd.Files.List() {
			k.Looked(ofFiles)
			if cmd.Bucket == 0 && !k.reportedFileHolders(s, m.File(id).Key()).Decides(c) {
				k.fail(ofFiles,
					"n%d marked a file as stored before a majority reported syncing it\nit is file %d, in entry %d; reported by %v, of %v",
					s.ID, id, at, k.reportedFileHolders(s, m.File(id).Key()).IDs(), c)
			}
		}
	case chat.LoseFiles:
		for _, id := range cmd.Files.List() {
			k.checkDeclaredLost(s, m.File(id), c, at)
		}
	}
}

// checkDeclaredLost verifies that a file which is declared lost is missing from its bucket, or that every member has
// reported and had no good copy that it knew of.
func (k *Checks) checkDeclaredLost(s *view.Server, f *chatmodel.File, c *raft.Members, at raft.Index) {
	k.Looked(ofFiles)
	key := f.Key()
	if place := k.Ledger.Model.BucketOf(f, uint64(s.Status.Applied)).FolderURL(); place != "" {
		if b := k.w.Bucket(place); !slices.Contains(b.Corrupted, key) && f.RemovedAt() == 0 {
			k.fail(ofFiles, "n%d declared a file lost, although the bucket has it\nit is file %d in %s, in entry %d",
				s.ID, key.ID, place, at)
		}
		k.reporter.Mark(lostInBucket, s.Name)
		return
	}
	lacking := k.reportersWhere(s, func(r receivedFileReport) bool {
		return !slices.Contains(r.believedIntact, key) || !r.actualCopies.HasIntact(key)
	})
	if others := GroupOf(c.IDs()...) &^ lacking; others != 0 {
		k.fail(ofFiles,
			"n%d declared a file lost, although a member may have an intact copy\nit is file %d, in entry %d; %v have not reported it missing",
			s.ID, key.ID, at, others.IDs())
	}
	k.reporter.Mark(lostOnDisks, s.Name)
}

// checkNewVotersHaveFiles verifies that a majority of the new voters has reported each stored file that is not in the
// bucket.
func (k *Checks) checkNewVotersHaveFiles(s *view.Server, joint *raft.Members) {
	m := k.Ledger.Model
	pos := uint64(s.Status.Applied)
	next := &raft.Members{Voters: joint.Voters}
	for _, f := range m.Files() {
		if f.State(pos) != chat.FileStored || m.InBucket(f, pos, k.w.Epoch()) {
			continue
		}
		k.Looked(ofFiles)
		if !k.reportedFileHolders(s, f.Key()).Decides(next) {
			k.fail(ofFiles,
				"n%d changed the voters before a majority of the new voters had every file\nentry %d changes them to %v; file %d was reported by %v",
				s.ID, joint.Index, next.Voters, f.Key().ID, k.reportedFileHolders(s, f.Key()).IDs())
		}
	}
}

// fileObstacles returns the file-related reasons for a leader to defer a change of voters. A file that is stored, or
// soon may be, blocks the change until a majority of the new voters has reported having it. Only recent reports that
// are based on the file's current database row count.
func (k *Checks) fileObstacles(s *view.Server, voters []raft.ID) []obstacle {
	m := k.Ledger.Model
	pos := uint64(s.Status.Applied)
	now := k.w.LocalTime(s)
	for _, f := range m.Files() {
		if f.State(pos) == 0 {
			continue
		}
		if !k.facts[s.ID].files.isFolderScanned {
			return []obstacle{{phrase: reasonFilesNotScanned}}
		}
		sure := k.reportersWhere(s, func(r receivedFileReport) bool {
			sameRow := max(f.ChangedAt(), m.Bucket(pos).Since) <= uint64(r.applied) && uint64(r.applied) <= pos
			return now < r.at+minFileReportLifetime && sameRow && slices.Contains(r.believedIntact, f.Key())
		})
		if !m.InBucket(f, pos, k.w.Epoch()) && !sure.Decides(&raft.Members{Voters: voters}) {
			return []obstacle{{reasonFilesMissing, GroupOf(voters...)}}
		}
	}
	return nil
}

// checkFileSurvey verifies that the file status report for an operator lists only copies that members have reported.
func (k *Checks) checkFileSurvey(s *view.Server, survey *replica.FileSurvey) {
	for _, f := range survey.List {
		k.Looked(ofFiles)
		if GroupOf(f.Holders...)&^k.reportedFileHolders(s, f.Key()) != 0 {
			k.fail(ofFiles,
				"n%d told an operator about a copy of a file that no server reported\nit says that %v have file %d, but only %v reported it",
				s.ID, f.Holders, f.ID, k.reportedFileHolders(s, f.Key()).IDs())
		}
	}
}
