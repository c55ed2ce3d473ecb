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

// When all has healed, each file must come to be where it belongs, and nothing else may be left. This fails under the
// name "files".

// filesLimit outlasts the longest pause between two tries, and two listings of the bucket.
const filesLimit = 90 * time.Second

// scrubbedCopies is how many copies a folder may have if the world is to wait for the scrubber. It hashes
// about one a second.
const scrubbedCopies = 8

// askAgainAfter is no multiple of the second after which a leader looks for old reservations again. Those may last only
// milliseconds here, so an upload that is repeated in step with the leader would lose its reservation every time (std
// seed 1150764012).
const askAgainAfter = 1300 * time.Millisecond

// repeating gives a function that calls do if it has not done so for askAgainAfter.
func (w *World) repeating(do func()) func() {
	next := w.now
	return func() {
		if w.now >= next {
			next = w.now + askAgainAfter
			do()
		}
	}
}

// working are the members that can give and take files.
func (w *World) working() []*Server {
	return slices.DeleteFunc(w.core(), func(s *Server) bool { return s.Halted != "" })
}

// reachable says that a working member or the file's bucket has a good copy.
func (w *World) reachable(f *chatmodel.File) bool {
	return slices.ContainsFunc(w.working(), func(s *Server) bool { return s.Files.Seen.HasGood(f.Key()) }) ||
		w.files.at(w.model().BucketOf(f, chatmodel.Now).Place()).Seen.HasGood(f.Key())
}

// giveUpFiles is the operator who declares lost what cannot be reached. If all members work and the file was never in a
// bucket, the cluster must do that itself.
func (w *World) giveUpFiles() {
	var ids []chat.FileID
	for _, f := range w.storedFiles() {
		m := w.model()
		decidable := len(w.working()) == len(w.members()) && m.BucketOf(f, chatmodel.Now).URL == ""
		if !w.reachable(f) && !decidable && !m.InBucket(f, chatmodel.Now, w.epoch) {
			ids = append(ids, f.Key().ID)
		}
	}
	if ids != nil {
		w.Mark(fileGivenUp, "")
		w.operate(chat.LoseFiles{Files: chat.FileIDsOf(ids...), GiveUp: true})
	}
}

// settleFiles waits until all is in its place, and then downloads some files.
func (w *World) settleFiles() {
	if !w.files.on || w.failure != nil {
		return
	}
	w.Checks.Looked("files")
	w.files.settling = true
	for _, s := range w.working() {
		if len(s.Files.Seen) > scrubbedCopies {
			s.verifyFiles()
		}
	}
	giveUp := w.repeating(w.giveUpFiles)
	for end := w.now + filesLimit; w.failure == nil && !w.atlas.excused() &&
		w.misplaced() != ""; w.run(w.now + 200*time.Millisecond) {
		giveUp()
		if w.now > end {
			w.fail("files", "%s\nthat is %v after all has healed", w.misplaced(), filesLimit)
		}
	}
	w.filesWork()
	w.mustConverge("the last upload")
}

// filesWork demands that healthy members serve some files and take an upload. That is also asked of them while a
// minority stays broken.
func (w *World) filesWork() {
	if !w.files.on || w.Checks.Level() < chat.Teams || w.atlas.excused() {
		return
	}
	m := w.model()
	r := w.fileRoll()
	open := w.Checks.Ledger.Open(0)
	if len(open) == 0 {
		return
	}
	d := open[r.UpTo(len(open))]
	readable := slices.DeleteFunc(w.storedFiles(), func(f *chatmodel.File) bool {
		return !w.reachable(f) || !m.MayReadFile(m.Account(d.UID), f, chatmodel.Now)
	})
	refused := func(a *replica.Reply) bool { // the model judges whether that is right
		return (a.Class == session.Rejected && a.Code != string(chat.LostFile)) || a.Code == string(session.NoSession)
	}
	for range min(2, len(readable)) {
		f := readable[r.UpTo(len(readable))]
		w.mustAnswer(r, replica.Call{Device: d.ID, Token: d.Token,
			Query: replica.OpenFile{ID: f.Key().ID}}, func(s *Server, a *replica.Reply) bool {
			inCacheOnly := m.InBucket(f, chatmodel.Now, w.epoch) &&
				!w.files.at(m.Bucket(chatmodel.Now).Place()).Seen.HasGood(f.Key())
			served := a.Class == session.Applied && s.serves(f.Key())
			return served || refused(a) || inCacheOnly || !w.reachable(f)
		})
	}
	const bytes = "a probe"
	q := replica.Upload{Key: r.Next(), Temp: r.Next(), Size: int64(len(bytes)), Sum: disk.SumOf(bytes), Name: "probe"}
	w.files.uploaded[q.Sum] = bytes
	w.mustAnswer(r, replica.Call{Device: d.ID, Token: d.Token, Query: q}, func(_ *Server, a *replica.Reply) bool {
		return a.Class == session.Applied || refused(a)
	})
}

// leastGain is by how many entries a server's lag must shrink in a minute to count as catching up.
const leastGain = 100

// mustAnswer repeats a call at one healthy member until it has an answer that is final. The member has a minute. A
// minute in which it catches up does not count: it cannot answer yet, and some worlds send one entry at a time.
func (w *World) mustAnswer(r *plan.Roll, call replica.Call, final func(*Server, *replica.Reply) bool) {
	s := w.working()[r.UpTo(len(w.working()))]
	over := false
	last := "none"
	ask := w.repeating(func() {
		s.later(0, "transfer", func() {
			if q, ok := call.Query.(replica.Upload); ok {
				s.transfers.temps[q.Temp] = w.files.uploaded[q.Sum]
			}
			s.askAboutFiles(call, func(a *replica.Reply) {
				over = over || final(s, a)
				last = a.Code + " " + a.Why
			})
		})
	})
	ended := func() bool { ask(); return over || s.Halted != "" || w.atlas.excused() }
	lag := func() int { return len(w.Checks.Log) - int(s.Status.Applied) }
	for before := lag(); !w.runUntil(time.Minute, ended); before = lag() {
		if before-lag() < leastGain && !w.endLoadFor(s) {
			w.fail("files",
				"n%d does not finish an upload or a download in a minute, with %s\nit is to %s, and its last answer was: %s",
				s.ID, w.wrong(), describe.Query(call.Query), last)
			return
		}
	}
}

// misplacedFile names a file up to an id that is not where it belongs, or nothing.
func (w *World) misplacedFile(upTo uint64) string {
	m := w.model()
	working := w.working()
	b := w.model().Bucket(chatmodel.Now)
	usesBucket := b.URL != "" && b.Epoch == w.epoch
	for _, f := range m.Files() {
		key := f.Key()
		has := func(s *Server) bool { return s.Files.Durable.HasGood(key) }
		switch state := f.State(chatmodel.Now); {
		case state == 0, uint64(key.ID) > upTo, m.InBucket(f, chatmodel.Now, w.epoch),
			slices.Contains(w.files.refused, key.ID):
		case state == chat.FileReserved:
			return fmt.Sprintf("a file is neither stored nor removed\nit is file %d", key.ID)
		case state == chat.FileLost:
			if i := slices.IndexFunc(working, has); i >= 0 {
				return fmt.Sprintf("n%d has a good copy of a file that stays lost\nit is file %d",
					working[i].ID, key.ID)
			}
		case !w.reachable(f):
			return fmt.Sprintf("a file has no good copy, and is not declared lost\nit is file %d", key.ID)
		case usesBucket:
			return fmt.Sprintf("a file does not move to the bucket\nit is file %d", key.ID)
		case b.URL != "" && !slices.ContainsFunc(working, has): // it stays in the ancestor's bucket
		case b.URL == "" && m.BucketOf(f, chatmodel.Now).URL != "":
			return fmt.Sprintf("a file does not move out of the bucket\nit is file %d", key.ID)
		default:
			if i := slices.IndexFunc(working, func(s *Server) bool { return !has(s) }); i >= 0 {
				return fmt.Sprintf("n%d has no good copy of a stored file\nit is file %d", working[i].ID, key.ID)
			}
		}
	}
	return ""
}

// misplaced says what is not where it belongs or is left over, or nothing.
func (w *World) misplaced() string {
	if text := w.misplacedFile(chatmodel.Now); text != "" {
		return text
	}
	for _, s := range w.working() {
		if text := w.leftOver(s.Files.Seen, true); text != "" && w.mayDelete(s) {
			return fmt.Sprintf("n%d keeps %s", s.ID, text)
		}
	}
	if lead, b := w.leader(), w.model().Bucket(chatmodel.Now); b.URL != "" && b.Epoch == w.epoch &&
		(lead == nil || w.mayDelete(lead)) {
		if text := w.leftOver(w.files.at(b.Place()).Seen, false); text != "" {
			return "the bucket keeps " + text
		}
	}
	return ""
}

// mayDelete says that nothing casts doubt on the rows of a server.
func (w *World) mayDelete(s *Server) bool {
	k := w.Checks
	return !k.RowsAreCopy(s.ID) && !k.KeepsAside(s.ID) && !k.WritesStopped(s.ID)
}

// leftOver names a copy that is due to go, or nothing. One with an id that the log has not reached stays.
func (w *World) leftOver(copies disk.Copies, cache bool) string {
	cached := 0
	for _, c := range copies {
		switch f := w.model().File(c.Key.ID); {
		case int(c.Key.ID) > len(w.Checks.Log):
		case f.State(chatmodel.Now) == 0 || f.Key() != c.Key:
			return fmt.Sprintf("a file that no row names\nit is file %d", c.Key.ID)
		case cache && w.model().InBucket(f, chatmodel.Now, w.epoch):
			cached += len(c.Bytes)
		}
	}
	if int64(cached) > w.fileCache() {
		return fmt.Sprintf("more of the bucket's files than its cache allows\nit has %d bytes, of %d",
			cached, w.fileCache())
	}
	return ""
}
