package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatmodel"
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

// retryInterval is deliberately not a multiple of one second, the interval at which a leader expires old reservations.
// Reservations may last only milliseconds here, so an upload retried in step with the leader would lose its reservation
// every time (std seed 1150764012).
const retryInterval = 1300 * time.Millisecond

// throttleRetries returns a function that calls do at most once per retryInterval.
func (w *World) throttleRetries(do func()) func() {
	next := w.now
	return func() {
		if w.now >= next {
			next = w.now + retryInterval
			do()
		}
	}
}

// healthyMembers returns the members that have not halted and that the plan doesn't keep faulty, so they can send and
// receive files.
func (w *World) healthyMembers() []*Server {
	return slices.DeleteFunc(w.core(), func(s *Server) bool { return s.Halted != "" })
}

// hasReachableCopy reports whether a healthy member or the file's bucket has a good copy.
func (w *World) hasReachableCopy(f *chatmodel.File) bool {
	return slices.ContainsFunc(w.healthyMembers(), func(s *Server) bool { return s.Files.Visible.HasIntact(f.Key()) }) ||
		w.files.folderAt(w.model().BucketOf(f, chatmodel.Now).FolderURL()).Visible.HasIntact(f.Key())
}

// giveUpFiles simulates an operator who declares unreachable files lost. If all members are healthy and a file was
// never in a bucket, the cluster must do that itself.
func (w *World) giveUpFiles() {
	var ids []chat.FileID
	for _, f := range w.storedFiles() {
		m := w.model()
		decidable := len(w.healthyMembers()) == len(w.members()) && m.BucketOf(f, chatmodel.Now).URL == ""
		if !w.hasReachableCopy(f) && !decidable && !m.InBucket(f, chatmodel.Now, w.epoch) {
			ids = append(ids, f.Key().ID)
		}
	}
	if ids != nil {
		w.Mark(fileGivenUp, "")
		w.operate(chat.LoseFiles{Files: chat.FileIDsOf(ids...), GiveUp: true})
	}
}

// settleFiles waits until every file is where it belongs, and then checks that uploads and downloads work.
func (w *World) settleFiles() {
	if !w.files.enabled || w.failure != nil {
		return
	}
	w.Checks.Looked("files")
	w.files.settling = true
	for _, s := range w.healthyMembers() {
		if len(s.Files.Visible) > maxScrubbedCopies {
			s.verifyFiles()
		}
	}
	giveUp := w.throttleRetries(w.giveUpFiles)
	for end := w.now + filesSettleLimit; w.failure == nil && !w.atlas.excused() &&
		w.describeMisplaced() != ""; w.run(w.now + 200*time.Millisecond) {
		giveUp()
		if w.now > end {
			w.fail("files", "%s\nthis is still the case %v after all faults healed",
				w.describeMisplaced(), filesSettleLimit)
		}
	}
	w.filesWork()
	w.mustConverge("the last upload")
}

// filesWork requires healthy members to serve some files and accept an upload. This applies even while a minority stays
// faulty.
func (w *World) filesWork() {
	if !w.files.enabled || w.atlas.excused() {
		return
	}
	m := w.model()
	r := w.fileRoll()
	open := w.Checks.Ledger.SignedInDevices(0)
	if len(open) == 0 {
		return
	}
	d := open[r.UpTo(len(open))]
	readable := slices.DeleteFunc(w.storedFiles(), func(f *chatmodel.File) bool {
		return !w.hasReachableCopy(f) || !m.MayReadFile(m.Account(d.UID), f, chatmodel.Now)
	})
	refused := func(a *replica.Reply) bool { // the model checks whether a rejection is correct
		return (a.Class == session.Rejected && a.Code != string(chat.LostFile)) || a.Code == string(session.NoSession)
	}
	for range min(2, len(readable)) {
		f := readable[r.UpTo(len(readable))]
		w.requireFinalResponse(r, replica.Call{Device: d.ID, Token: d.Token,
			Query: replica.OpenFile{ID: f.Key().ID}}, func(s *Server, a *replica.Reply) bool {
			inCacheOnly := m.InBucket(f, chatmodel.Now, w.epoch) &&
				!w.files.folderAt(m.Bucket(chatmodel.Now).FolderURL()).Visible.HasIntact(f.Key())
			served := a.Class == session.Applied && s.serveCopy(f.Key())
			return served || refused(a) || inCacheOnly || !w.hasReachableCopy(f)
		})
	}
	const bytes = "a probe"
	q := replica.Upload{Key: r.Next(), Temp: r.Next(), Size: int64(len(bytes)), Sum: disk.FakeChecksum(bytes), Name: "probe"}
	w.files.uploaded[q.Sum] = bytes
	w.requireFinalResponse(r, replica.Call{Device: d.ID, Token: d.Token, Query: q}, func(_ *Server, a *replica.Reply) bool {
		return a.Class == session.Applied || refused(a)
	})
}

// minCatchUpEntries is how much a server's lag must shrink in a minute to count as catching up.
const minCatchUpEntries = 100

// requireFinalResponse retries a call on one healthy member until final accepts the response, for up to a minute. A minute in
// which the member is catching up doesn't count, because it can't respond yet and some runs replicate one entry at a
// time.
func (w *World) requireFinalResponse(r *plan.Roll, call replica.Call, final func(*Server, *replica.Reply) bool) {
	s := w.healthyMembers()[r.UpTo(len(w.healthyMembers()))]
	over := false
	last := "none"
	ask := w.throttleRetries(func() {
		s.later(0, "transfer", func() {
			if q, ok := call.Query.(replica.Upload); ok {
				s.transfers.temps[q.Temp] = w.files.uploaded[q.Sum]
			}
			s.callOnNewConn(call, func(a *replica.Reply) {
				over = over || final(s, a)
				last = a.Code + " " + a.Why
			})
		})
	})
	ended := func() bool { ask(); return over || s.Halted != "" || w.atlas.excused() }
	lag := func() int { return len(w.Checks.Log) - int(s.Status.Applied) }
	for before := lag(); !w.runUntil(time.Minute, ended); before = lag() {
		if before-lag() < minCatchUpEntries && !w.endLoadFor(s) {
			w.fail("files",
				"n%d did not finish an upload or download within a minute, with %s\nrequest: %s; last response: %s",
				s.ID, w.wrong(), describe.Query(call.Query), last)
			return
		}
	}
}

// misplacedFile describes a file with an ID of at most upTo that isn't where it belongs, or returns "".
func (w *World) misplacedFile(upTo uint64) string {
	m := w.model()
	working := w.healthyMembers()
	b := w.model().Bucket(chatmodel.Now)
	usesBucket := b.URL != "" && b.Epoch == w.epoch
	for _, f := range m.Files() {
		key := f.Key()
		has := func(s *Server) bool { return s.Files.Durable.HasIntact(key) }
		switch state := f.State(chatmodel.Now); {
		case state == 0, uint64(key.ID) > upTo, m.InBucket(f, chatmodel.Now, w.epoch),
			slices.Contains(w.files.rejectedByBucket, key.ID):
		case state == chat.FileReserved:
			return fmt.Sprintf("a file has been neither stored nor removed\nit is file %d", key.ID)
		case state == chat.FileLost:
			if i := slices.IndexFunc(working, has); i >= 0 {
				return fmt.Sprintf("a file is still marked as lost, although n%d has an intact copy\nit is file %d",
					working[i].ID, key.ID)
			}
		case !w.hasReachableCopy(f):
			return fmt.Sprintf("a file has no intact copy, but has not been declared lost\nit is file %d", key.ID)
		case usesBucket:
			return fmt.Sprintf("a file has not moved to the bucket\nit is file %d", key.ID)
		case b.URL != "" && !slices.ContainsFunc(working, has): // it stays in the previous cluster's bucket
		case b.URL == "" && m.BucketOf(f, chatmodel.Now).URL != "":
			return fmt.Sprintf("a file has not moved out of the bucket\nit is file %d", key.ID)
		default:
			if i := slices.IndexFunc(working, func(s *Server) bool { return !has(s) }); i >= 0 {
				return fmt.Sprintf("n%d has no intact copy of a stored file\nit is file %d", working[i].ID, key.ID)
			}
		}
	}
	return ""
}

// describeMisplaced describes a misplaced file or a leftover copy, or returns "".
func (w *World) describeMisplaced() string {
	if text := w.misplacedFile(chatmodel.Now); text != "" {
		return text
	}
	for _, s := range w.healthyMembers() {
		if text := w.describeLeftover(s.Files.Visible, true); text != "" && w.mayDelete(s) {
			return fmt.Sprintf("n%d still has %s", s.ID, text)
		}
	}
	if lead, b := w.leader(), w.model().Bucket(chatmodel.Now); b.URL != "" && b.Epoch == w.epoch &&
		(lead == nil || w.mayDelete(lead)) {
		if text := w.describeLeftover(w.files.folderAt(b.FolderURL()).Visible, false); text != "" {
			return "the bucket still has " + text
		}
	}
	return ""
}

// mayDelete reports whether a server's rows are trusted enough for it to delete files.
func (w *World) mayDelete(s *Server) bool {
	k := w.Checks
	return !k.RowsAreCopy(s.ID) && !k.HasQuarantinedData(s.ID) && !k.WritesStopped(s.ID)
}

// describeLeftover describes a copy that should have been deleted, or returns "". A copy whose ID is beyond the end of
// the log may stay.
func (w *World) describeLeftover(copies disk.FileCopies, cache bool) string {
	cached := 0
	for _, c := range copies {
		switch f := w.model().File(c.Key.ID); {
		case int(c.Key.ID) > len(w.Checks.Log):
		case f.State(chatmodel.Now) == 0 || f.Key() != c.Key:
			return fmt.Sprintf("a file that no row refers to\nit is file %d", c.Key.ID)
		case cache && w.model().InBucket(f, chatmodel.Now, w.epoch):
			cached += len(c.Bytes)
		}
	}
	if int64(cached) > w.fileCache() {
		return fmt.Sprintf("more of the bucket's files than its cache allows\nit has %d bytes, and the limit is %d",
			cached, w.fileCache())
	}
	return ""
}
