package service

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/cluster"
	"parley/sim/internal/describe"
	"parley/sim/internal/disk"
	"parley/sim/plan"
)

// After all faults have healed, every attachment must end up where it belongs, and no other copies may remain. This
// file checks that, and reports failures as the "files" checker.

// filesSettleLimit exceeds the longest retry backoff plus two listings of the bucket.
const filesSettleLimit = 90 * time.Second

// maxScrubbedCopies is the largest directory for which the run waits for the scrubber, which verifies about one copy
// per second.
const maxScrubbedCopies = 8

// HasReachableCopy reports whether a healthy member or the file's bucket has a good copy.
func (fs *Files) HasReachableCopy(f *chatmodel.File) bool {
	return slices.ContainsFunc(fs.HealthyMembers(), func(s *cluster.Server) bool { return s.Files.Visible.HasIntact(f.Key()) }) ||
		fs.FolderAt(fs.Model().BucketOf(f, chatmodel.Now).FolderURL()).Visible.HasIntact(f.Key())
}

// DeclareUnreachableFilesLost simulates an operator who declares unreachable files lost. If all members are healthy and a file was
// never in a bucket, the cluster must do that itself.
func (fs *Files) DeclareUnreachableFilesLost() {
	var ids []chat.FileID
	for _, f := range fs.StoredFiles() {
		m := fs.Model()
		decidable := len(fs.HealthyMembers()) == len(fs.Members()) && m.BucketOf(f, chatmodel.Now).URL == ""
		if !fs.HasReachableCopy(f) && !decidable && !m.InBucket(f, chatmodel.Now, fs.Epoch()) {
			ids = append(ids, f.Key().ID)
		}
	}
	if ids != nil {
		fs.Mark(FileDeclaredLost, "")
		fs.SendOperatorCommand(chat.LoseFiles{Files: chat.FileIDsOf(ids...), GiveUp: true})
	}
}

// AwaitFilePlacement waits until every file is where it belongs, and then checks that uploads and downloads work.
func (fs *Files) AwaitFilePlacement() {
	if !fs.enabled || fs.Failed() {
		return
	}
	fs.Checks.Looked("files")
	fs.finalChecksBegun = true
	for _, s := range fs.HealthyMembers() {
		if len(s.Files.Visible) > maxScrubbedCopies {
			fs.verifyFiles(s)
		}
	}
	giveUp := fs.ThrottleRetries(fs.DeclareUnreachableFilesLost)
	for end := fs.Now() + filesSettleLimit; !fs.Failed() && !fs.Atlas.Excused() &&
		fs.describeMisplacedOrExtraFile() != ""; fs.Run(fs.Now() + 200*time.Millisecond) {
		giveUp()
		if fs.Now() > end {
			fs.Fail("files", "%s\nthis is still the case %v after all faults healed",
				fs.describeMisplacedOrExtraFile(), filesSettleLimit)
		}
	}
	fs.FilesWork(func(*cluster.Server) bool { return false })
	fs.MustConverge("the last upload")
}

// FilesWork requires healthy members to serve some files and accept an upload. This applies even while a minority stays
// faulty. endLoadFor stops the load if a server can't catch up under it, and reports whether it did.
func (fs *Files) FilesWork(endLoadFor func(*cluster.Server) bool) {
	if !fs.enabled || fs.Atlas.Excused() {
		return
	}
	m := fs.Model()
	r := fs.FileRoll()
	open := fs.Checks.Ledger.SignedInDevices(0)
	if len(open) == 0 {
		return
	}
	d := open[r.UpTo(len(open))]
	readable := slices.DeleteFunc(fs.StoredFiles(), func(f *chatmodel.File) bool {
		return !fs.HasReachableCopy(f) || !m.MayReadFile(m.Account(d.UID), f, chatmodel.Now)
	})
	refused := func(a *replica.Reply) bool { // the model checks whether a rejection is correct
		return (a.Class == session.Rejected && a.Code != string(chat.LostFile)) || a.Code == string(session.NoSession)
	}
	for range min(2, len(readable)) {
		f := readable[r.UpTo(len(readable))]
		fs.requireFinalResponse(r, endLoadFor, replica.Call{Device: d.ID, Token: d.Token,
			Query: replica.OpenFile{ID: f.Key().ID}}, func(s *cluster.Server, a *replica.Reply) bool {
			inCacheOnly := m.InBucket(f, chatmodel.Now, fs.Epoch()) &&
				!fs.FolderAt(m.Bucket(chatmodel.Now).FolderURL()).Visible.HasIntact(f.Key())
			served := a.Class == session.Applied && fs.ServeCopy(s, f.Key())
			return served || refused(a) || inCacheOnly || !fs.HasReachableCopy(f)
		})
	}
	const bytes = "a probe"
	q := replica.Upload{Key: r.Next(), Temp: r.Next(), Size: int64(len(bytes)), Sum: disk.FakeChecksum(bytes), Name: "probe"}
	fs.uploaded[q.Sum] = bytes
	fs.requireFinalResponse(r, endLoadFor, replica.Call{Device: d.ID, Token: d.Token, Query: q}, func(_ *cluster.Server, a *replica.Reply) bool {
		return a.Class == session.Applied || refused(a)
	})
}

// minCatchUpEntries is how much a server's lag must shrink in a minute to count as catching up.
const minCatchUpEntries = 100

// requireFinalResponse retries a call on one healthy member until final accepts the response, for up to a minute. A minute in
// which the member is catching up doesn't count, because it can't respond yet and some runs replicate one entry at a
// time.
func (fs *Files) requireFinalResponse(
	r *plan.Roll, endLoadFor func(*cluster.Server) bool, call replica.Call, final func(*cluster.Server, *replica.Reply) bool,
) {
	s := fs.HealthyMembers()[r.UpTo(len(fs.HealthyMembers()))]
	over := false
	last := "none"
	ask := fs.ThrottleRetries(func() {
		s.Later(0, "transfer", func() {
			if q, ok := call.Query.(replica.Upload); ok {
				fs.volume(s).temps[q.Temp] = fs.uploaded[q.Sum]
			}
			s.CallOnNewConn(call, func(a *replica.Reply) {
				over = over || final(s, a)
				last = a.Code + " " + a.Why
			})
		})
	})
	ended := func() bool { ask(); return over || s.Halted != "" || fs.Atlas.Excused() }
	lag := func() int { return len(fs.Checks.Log) - int(s.Status.Applied) }
	for before := lag(); !fs.RunUntil(time.Minute, ended); before = lag() {
		if before-lag() < minCatchUpEntries && !endLoadFor(s) {
			fs.Fail("files",
				"n%d did not finish an upload or download within a minute, with %s\nrequest: %s; last response: %s",
				s.ID, fs.Wrong(), describe.Query(call.Query), last)
			return
		}
	}
}

// DescribeMisplacedFile describes a file with an ID of at most upTo that isn't where it belongs, or returns "".
func (fs *Files) DescribeMisplacedFile(upTo uint64) string {
	m := fs.Model()
	working := fs.HealthyMembers()
	b := fs.Model().Bucket(chatmodel.Now)
	usesBucket := b.URL != "" && b.Epoch == fs.Epoch()
	for _, f := range m.Files() {
		key := f.Key()
		has := func(s *cluster.Server) bool { return s.Files.Durable.HasIntact(key) }
		switch state := f.State(chatmodel.Now); {
		case state == 0, uint64(key.ID) > upTo, m.InBucket(f, chatmodel.Now, fs.Epoch()),
			slices.Contains(fs.rejectedByBucket, key.ID):
		case state == chat.FileReserved:
			return fmt.Sprintf("a file has been neither stored nor removed\nit is file %d", key.ID)
		case state == chat.FileLost:
			if i := slices.IndexFunc(working, has); i >= 0 {
				return fmt.Sprintf("a file is still marked as lost, although n%d has an intact copy\nit is file %d",
					working[i].ID, key.ID)
			}
		case !fs.HasReachableCopy(f):
			return fmt.Sprintf("a file has no intact copy, but has not been declared lost\nit is file %d", key.ID)
		case usesBucket:
			return fmt.Sprintf("a file has not moved to the bucket\nit is file %d", key.ID)
		case b.URL != "" && !slices.ContainsFunc(working, has): // it stays in the previous cluster's bucket
		case b.URL == "" && m.BucketOf(f, chatmodel.Now).URL != "":
			return fmt.Sprintf("a file has not moved out of the bucket\nit is file %d", key.ID)
		default:
			if i := slices.IndexFunc(working, func(s *cluster.Server) bool { return !has(s) }); i >= 0 {
				return fmt.Sprintf("n%d has no intact copy of a stored file\nit is file %d", working[i].ID, key.ID)
			}
		}
	}
	return ""
}

// describeMisplacedOrExtraFile describes a misplaced file or a leftover copy, or returns "".
func (fs *Files) describeMisplacedOrExtraFile() string {
	if text := fs.DescribeMisplacedFile(chatmodel.Now); text != "" {
		return text
	}
	for _, s := range fs.HealthyMembers() {
		if text := fs.describeExtraCopy(s.Files.Visible, true); text != "" && fs.mayDelete(s) {
			return fmt.Sprintf("n%d still has %s", s.ID, text)
		}
	}
	if lead, b := fs.Leader(), fs.Model().Bucket(chatmodel.Now); b.URL != "" && b.Epoch == fs.Epoch() &&
		(lead == nil || fs.mayDelete(lead)) {
		if text := fs.describeExtraCopy(fs.FolderAt(b.FolderURL()).Visible, false); text != "" {
			return "the bucket still has " + text
		}
	}
	return ""
}

// mayDelete reports whether a server's rows are trusted enough for it to delete files.
func (fs *Files) mayDelete(s *cluster.Server) bool {
	k := fs.Checks
	return !k.RowsAreCopy(s.ID) && !k.HasQuarantinedData(s.ID) && !k.WritesStopped(s.ID)
}

// describeExtraCopy describes a copy that should have been deleted, or returns "". A copy whose ID is beyond the end of
// the log may stay.
func (fs *Files) describeExtraCopy(copies disk.FileCopies, cache bool) string {
	cached := 0
	for _, c := range copies {
		switch f := fs.Model().File(c.Key.ID); {
		case int(c.Key.ID) > len(fs.Checks.Log):
		case f.State(chatmodel.Now) == 0 || f.Key() != c.Key:
			return fmt.Sprintf("a file that no row refers to\nit is file %d", c.Key.ID)
		case cache && fs.Model().InBucket(f, chatmodel.Now, fs.Epoch()):
			cached += len(c.Bytes)
		}
	}
	if int64(cached) > fs.FileCache() {
		return fmt.Sprintf("more of the bucket's files than its cache allows\nit has %d bytes, and the limit is %d",
			cached, fs.FileCache())
	}
	return ""
}
