package replica

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
)

// Who holds which file, from all sides. Each replica tells all others once a second, and at once when somebody may wait for it. The
// leader commits "stored" when a quorum of the configuration in force has told it so.
//
// Invariant: a majority of the voters has synced each stored file, unless it is in the bucket. So a change of voters begins only when a
// majority of the new ones holds them all. The joint configuration is in force from that very step on, and its quorum is both majorities.

// FileReport says which files a replica has synced. It does not list the stored ones that it holds, which are nearly all.
type FileReport struct {
	Boot, Seq uint64     // a later report has a higher Boot, or the same and a higher Seq
	Applied   raft.Index // the states of files are those of this entry

	Through chat.FileID   // it holds each stored file up to here that is not in the bucket, …
	Lacks   []chat.FileID // … except these. Sorted, as the next two lists
	Holds   []chat.FileID // files that are reserved or lost
	Put     []chat.FileID // files that the bucket has acknowledged

	Lacking int64 // how many stored files it lacks in all
	Room    int64 // bytes that its disk takes

	Short bool // its store is short of space, so a leader gains nothing by handing over to it
}

// fileReports is what a replica has told and heard.
type fileReports struct {
	boot, seq uint64
	sendAt    time.Duration
	heard     []heardReport // by peer

	// Of the leader:
	proposed  []proposedFile
	reserving []proposedUpload
	expireAt  time.Duration
	change    waitingChange
}

type heardReport struct {
	*FileReport // immutable
	from        raft.ID
	until       time.Duration
}

// proposedFile is a file that an entry at this index stores or loses. It is not applied yet.
type proposedFile struct {
	id      chat.FileID
	index   raft.Index
	onDisks bool // the entry says that a quorum holds it
}

// waitingChange is the last change of voters that had to wait for files.
type waitingChange struct {
	voters []raft.ID
	why    string
	until  time.Duration

	missing chat.FileID   // the first file that it waits for, and …
	since   time.Duration // … since when
}

const (
	reportEvery = time.Second
	reportLife  = 3 * reportEvery
	maxReported = 512 // ids in each list of a report
)

func (fs *files) reportFiles(m *Machine, out *Output) {
	if m.chat.Level() < chat.Teams {
		return
	}
	if m.now < fs.reports.sendAt {
		fs.soon(fs.reports.sendAt)
		return
	}
	fs.reports.seq++
	fs.reports.sendAt = m.now + reportEvery
	r := &FileReport{
		Boot: fs.reports.boot, Seq: fs.reports.seq, Applied: m.applied, Through: chat.FileID(m.applied),
		Lacks: slices.Clone(fs.lacking[:min(len(fs.lacking), maxReported)]),
		Holds: slices.Clone(fs.unsettled[max(len(fs.unsettled)-maxReported, 0):]), // uploads are the newest
		Put:   slices.Clone(fs.moving.put), Lacking: int64(len(fs.lacking)), Room: fs.roomForFiles(m),
		Short: m.reportsShortage(),
	}
	if len(fs.lacking) > maxReported {
		r.Through = fs.lacking[maxReported] - 1
	}
	for _, id := range m.raft.Members().IDs() {
		if id != m.cfg.Raft.ID {
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: id, Files: r})
		}
	}
}

func (fs *files) reported(m *Machine, from raft.ID, r *FileReport) {
	rs := &fs.reports
	rs.heard = slices.DeleteFunc(rs.heard, func(h heardReport) bool { return m.raft.Members().Removed(h.from) })
	i, known := slices.BinarySearchFunc(rs.heard, from, func(h heardReport, id raft.ID) int { return compareUint(uint64(h.from), uint64(id)) })
	if !known {
		rs.heard = slices.Insert(rs.heard, i, heardReport{})
	} else if old := rs.heard[i]; r.Boot < old.Boot || (r.Boot == old.Boot && r.Seq <= old.Seq) {
		return
	}
	rs.heard[i] = heardReport{r, from, m.now + reportLife}
	fs.lookAt = 0
}

// reportOf is what a peer has told lately, or nil.
func (fs *files) reportOf(m *Machine, id raft.ID) *FileReport {
	for _, h := range fs.reports.heard {
		if h.from == id && m.now < h.until {
			return h.FileReport
		}
	}
	return nil
}

// isShort reports whether a peer has recently reported that its store is short of space.
func (fs *files) isShort(m *Machine, id raft.ID) bool {
	const lateBy = 7 * time.Second // a lossy link can delay the next report
	return slices.ContainsFunc(fs.reports.heard, func(h heardReport) bool { return h.from == id && h.Short && m.now < h.until+lateBy })
}

// holding is what is known of a member's copy.
type holding uint8

const (
	mayHoldIt holding = iota
	holdsIt
	lacksIt
)

func (fs *files) holding(m *Machine, id raft.ID, f *chat.FileRow) holding {
	held := false
	switch r := fs.reportOf(m, id); {
	case id == m.cfg.Raft.ID && fs.away:
		return mayHoldIt
	case id == m.cfg.Raft.ID:
		held = fs.holds(f)
	case r == nil:
		return mayHoldIt
	case idSet(r.Holds).has(f.ID) && (f.Bucket == 0 || uint64(r.Applied) >= f.Changed): // else the copy has since been only a cached one
		held = true
	case uint64(r.Applied) < max(f.Changed, fs.bucket.Since), inBucket(m, f): // its lists are not about this file
		return mayHoldIt
	case f.State != chat.FileStored, idSet(r.Lacks).has(f.ID):
	case f.ID > r.Through, r.Applied > m.applied: // by later rows the file may need no copy any more
		return mayHoldIt
	default:
		held = true
	}
	if held {
		return holdsIt
	}
	return lacksIt
}

// heldBy says that a quorum of a configuration holds a file.
func (fs *files) heldBy(m *Machine, c *raft.Members, f *chat.FileRow) bool {
	return c.Quorum(func(id raft.ID) bool { return fs.holding(m, id, f) == holdsIt })
}

// hasRoom says that a member has room for so many bytes of files, or has not said otherwise.
func (fs *files) hasRoom(m *Machine, id raft.ID, size int64) bool {
	if id == m.cfg.Raft.ID {
		return size <= fs.roomForFiles(m)
	}
	r := fs.reportOf(m, id)
	return r == nil || size <= r.Room
}

// ---- The leader.

// deposed forgets what only a leader knows.
func (fs *files) deposed() {
	rs := &fs.reports
	rs.proposed = nil
	rs.reserving = nil
	rs.change = waitingChange{}
}

// leadFiles commits what the reports show.
func (fs *files) leadFiles(m *Machine, out *Output) {
	rs := &fs.reports
	if !m.decides() {
		return
	}
	if usesBucket(m) {
		fs.proposeFiles(m, fs.acknowledgedByBucket(m), storeIn(m, fs.bucket.Since), out)
	} else {
		fs.proposeFiles(m, fs.heldByQuorum(m), storeIn(m, 0), out)
		fs.proposeFiles(m, fs.movedOut(m), storeIn(m, 0), out)
	}
	fs.proposeFiles(m, fs.heldByNobody(m), loseFiles, out)
	if m.now >= rs.expireAt && m.chat.FilesExpire(m.clusterNow(m.now)) {
		rs.expireAt = m.now + expireEvery
		m.proposeOwn(m.now, chat.ExpireFiles{}, out)
	}
}

func storeIn(m *Machine, bucket uint64) func(chat.FileIDs) chat.Command {
	return func(ids chat.FileIDs) chat.Command {
		return chat.StoreFiles{Files: ids, Bucket: bucket, LifeNs: int64(m.cfg.FileWait)}
	}
}

func loseFiles(ids chat.FileIDs) chat.Command { return chat.LoseFiles{Files: ids} }

// proposeFiles proposes a command for those of the files that no entry is under way for.
func (fs *files) proposeFiles(m *Machine, ids idSet, command func(chat.FileIDs) chat.Command, out *Output) {
	rs := &fs.reports
	rs.proposed = slices.DeleteFunc(rs.proposed, func(p proposedFile) bool { return p.index <= m.applied })
	for _, p := range rs.proposed {
		ids.set(p.id, false)
	}
	for some := range slices.Chunk(ids, chat.MaxItems) {
		cmd := command(chat.FileIDsOf(some...))
		m.proposeOwn(m.now, cmd, out)
		if m.rout.Proposed.Refused != raft.NotRefused {
			fs.soon(m.now + pauseAfterFailure)
			return
		}
		store, stores := cmd.(chat.StoreFiles)
		for _, id := range some {
			rs.proposed = append(rs.proposed, proposedFile{id, m.rout.Proposed.First, stores && store.Bucket == 0})
		}
	}
}

// heldByQuorum lists the files that have become safe.
func (fs *files) heldByQuorum(m *Machine) (ids idSet) {
	consider := func(list []chat.FileID) {
		for _, id := range list {
			if f := m.chat.File(id); f != nil && f.State != chat.FileStored && fs.heldBy(m, m.raft.Members(), f) && !fs.wouldDelayChange(m, f) {
				ids.set(id, true)
			}
		}
	}
	consider(fs.unsettled)
	for _, h := range fs.reports.heard {
		consider(h.Holds)
	}
	return ids
}

// wouldDelayChange says that the voters of a change that waits can fetch a new file, and have not yet. If it were stored without them,
// steady uploads could keep the change waiting for ever. A change that makes no progress delays nothing.
func (fs *files) wouldDelayChange(m *Machine, f *chat.FileRow) bool {
	change := &fs.reports.change
	if m.now >= change.until || m.now >= change.since+changeStalls {
		return false
	}
	next := &raft.Members{Voters: change.voters}
	return !fs.heldBy(m, next, f) && next.Quorum(func(id raft.ID) bool {
		return fs.holding(m, id, f) == holdsIt || ((id == m.cfg.Raft.ID || fs.reportOf(m, id) != nil) && fs.hasRoom(m, id, f.Size))
	})
}

// heldByNobody lists stored files of which every member has said that it has no good copy.
func (fs *files) heldByNobody(m *Machine) (ids idSet) {
	for _, id := range fs.lacking[:min(len(fs.lacking), maxReported)] {
		f := m.chat.File(id)
		mayHold := func(id raft.ID) bool { return fs.holding(m, id, f) != lacksIt }
		checking := fs.busy(f.Key()) || slices.Contains(fs.suspects, f.Key())
		if f.Bucket == 0 && !checking && !slices.ContainsFunc(m.raft.Members().IDs(), mayHold) {
			ids = append(ids, id)
		}
	}
	return ids
}

const (
	// changeWaitsFor is how long the leader remembers a change that waits. Whoever wants it asks more often.
	changeWaitsFor = 2 * time.Second
	changeStalls   = 5 * time.Second // for one file
)

// delaysChange says why these cannot be the voters yet, or nothing.
func (fs *files) delaysChange(m *Machine, voters []raft.ID) string {
	rs := &fs.reports
	if m.chat.FileTotals().All.Files == 0 || slices.Equal(voters, m.raft.Members().Voters) {
		return ""
	}
	if !fs.scanned {
		return "the leader has not read its folder of files yet"
	}
	if !fs.known(m) {
		fs.indexFiles(m)
	}
	next := &raft.Members{Voters: voters}
	change := &rs.change
	var f *chat.FileRow
	if change.missing != 0 { // servers fetch in the order of ids, so this is mostly quicker than a look at all files
		f = fs.firstUnsafe(m, next, change.missing-1)
	}
	if f == nil {
		f = fs.firstUnsafe(m, next, 0)
	}
	if f == nil {
		*change = waitingChange{}
		return ""
	}
	if f.ID != change.missing {
		change.missing = f.ID
		change.since = m.now
	}
	change.voters = voters
	change.until = m.now + changeWaitsFor
	change.why = fmt.Sprintf("a majority of %s must have all files first, and file %d is still missing (%s). parleyd files shows who has what",
		names(voters), f.ID, fs.whoLacks(m, voters, f))
	if f.Bucket != 0 && bucketIsAncestors(m) {
		change.why += ". The file is in the bucket of the cluster that this one was made from: run parleyd confirm-restore, or parleyd files bucket off"
	}
	return change.why
}

// firstUnsafe finds a file behind an id that is stored, or about to be, and that no majority of these voters holds.
func (fs *files) firstUnsafe(m *Machine, next *raft.Members, after chat.FileID) *chat.FileRow {
	var storing idSet
	for _, p := range fs.reports.proposed {
		if p.onDisks && p.index > m.applied {
			storing.set(p.id, true)
		}
	}
	for f := range m.chat.FilesAfter(after) {
		if ((f.State == chat.FileStored && !inBucket(m, f)) || storing.has(f.ID)) && !fs.heldBy(m, next, f) {
			return f
		}
	}
	return nil
}

func (fs *files) whoLacks(m *Machine, voters []raft.ID, f *chat.FileRow) string {
	var list []string
	for _, id := range voters {
		lacking := int64(len(fs.lacking))
		r := fs.reportOf(m, id)
		if r != nil {
			lacking = r.Lacking
		}
		switch {
		case fs.holding(m, id, f) == holdsIt:
		case r == nil && (id != m.cfg.Raft.ID || fs.away):
			list = append(list, fmt.Sprintf("%v has not said what it has", id))
		case !fs.hasRoom(m, id, f.Size):
			list = append(list, fmt.Sprintf("%v has no room", id))
		default:
			list = append(list, fmt.Sprintf("%v lacks %d", id, max(lacking, 1)))
		}
	}
	return strings.Join(list, ", ")
}
