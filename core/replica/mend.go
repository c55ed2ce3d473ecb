package replica

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/store"
)

// A log with damaged entries. Term, vote and the log's end are intact, so nothing is forgotten, only
// unreadable; but a log with holes can neither vote nor acknowledge.
//
// What is applied already is not needed here any more: a log may begin behind it. If the rows are condemned, too, the
// entries may be all that is left of what they led to, here and elsewhere: then the log begins behind a damaged one
// only if another, which has rows, has compacted it away. Where that does not help, this replica says and promises
// nothing until the others have given it what is missing. Any of them can, for the hash chain tells whether an entry
// continues the log. The log is whole again
//
//   - when it ends as it did: then it is the same one; or
//   - when it has an entry of a later term than it had: the leader of that term had all that was committed
//     before, so whatever this replica had acknowledged and is missing now was not.
//
// Who has compacted away what is missing sends a snapshot instead, and the log goes on behind that. It need
// not be the leader: there may be none, since this replica does not vote. A snapshot holds nothing but what is
// committed, so one that reaches as far as the log did makes it whole, too: what this replica had acknowledged
// is in it, or will never be committed. Its vote stays.
//
// Without a leader the others never learn that more is committed, so this replica must not wait for that. It takes any
// snapshot that covers the first missing entry and is not older than its own rows. If the others have only older ones, it asks
// for the entry that it has applied last, and begins its log there.
type mending struct {
	rec     store.Recovered
	members *raft.Members // the newest that can be read and is committed
	log     []raft.Entry  // as far as it chains
	first   raft.Index    // of the entries that are to be saved again
	askAt   time.Duration
	other   bool // what others have does not go on from here: behind the commit this log may be another one
	turn    int  // whom to ask
	gave    int  // who gave the last entry, by place …
	vain    int  // … and how many were asked since

	backoff int // doublings of askMissing

	drop   raft.Index      // the log begins behind this entry, and those up to it are to go; 0: as in the store
	anchor []raft.Entry    // the entry at drop, if it was damaged: the store needs it to begin there
	snap   *store.Snapshot // staged and good: the log begins behind it
	source raft.ID         // who is to send one, alone …
	until  time.Duration   // … unless nothing has come of it by then
}

// Missing asks for the entries from From on; Entries answers. Gone: they are compacted away.
type Missing struct{ From raft.Index }

// Entries are some that were missing.
type Entries struct {
	From raft.Index
	List []raft.Entry // immutable
	Gone bool
}

const (
	askMissing = 100 * time.Millisecond
)

func markOf(e *raft.Entry) raft.Mark {
	return raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain, Time: e.Time}
}

// continues says that e is what stood behind the entry that prev marks: nothing else has its chain.
func continues(prev raft.Mark, e *raft.Entry) bool {
	return e.Index == prev.Index+1 && e.Chain == raft.ChainNext(prev.Chain, e)
}

// shortened lets the log begin behind its damage if all before is applied, and says where; 0: that does
// not help.
func shortened(r *store.Recovered) raft.Index {
	list, at := r.Raft.Entries, len(r.Raft.Entries)
	begin := r.End // it is known, even if the entry is damaged
	if at > 0 && markOf(&list[at-1]) == r.End {
		for at--; at > 0 && continues(markOf(&list[at-1]), &list[at]); at-- {
		}
		begin = markOf(&list[at])
		at++
	}
	if begin.Index > r.Raft.Applied {
		return 0
	}
	r.Raft.Compact, r.Raft.Entries = begin, list[at:]
	return begin.Index
}

// mend makes rec whole, if that needs nobody else. If it does, it begins to ask.
func (m *Machine) mend(rec *store.Recovered, now time.Duration) error {
	d := &mending{rec: *rec, askAt: now, members: m.storedMembers(rec, rec.Raft.Hard.Commit)}
	d.begin()
	switch {
	case d.last() == rec.End:
	case !rec.Condemned && shortened(rec) != 0:
		m.store.drop = rec.Raft.Compact.Index
	case len(d.members.Servers) == 1 && m.storedAlone(rec):
		return fmt.Errorf("%s; there is no other server to fetch it from", rec.Why)
	default:
		m.applied, m.mending = rec.Raft.Applied, d
	}
	return nil
}

// begin goes back to what this replica has itself.
func (d *mending) begin() {
	d.log, d.first = nil, 0
	d.extend()
}

func (d *mending) last() raft.Mark {
	if n := len(d.log); n > 0 {
		return markOf(&d.log[n-1])
	}
	return d.base()
}

// base is where the log begins.
func (d *mending) base() raft.Mark {
	if d.snap != nil {
		return d.snap.Mark
	}
	return d.rec.Raft.Compact
}

// extend adds this replica's own entries as far as they go on, and may be everybody's.
func (d *mending) extend() {
	for i := range d.rec.Raft.Entries {
		e := &d.rec.Raft.Entries[i]
		if d.other && e.Index > d.rec.Raft.Hard.Commit {
			return
		}
		if continues(d.last(), e) {
			d.log = append(d.log, *e)
		}
	}
}

func (d *mending) whole() bool {
	last := d.last()
	return last == d.rec.End || last.Term > d.rec.End.Term && last.Index >= d.rec.Raft.Hard.Commit ||
		d.snap != nil && d.snap.Mark.Index >= d.rec.End.Index
}

// stepMending is Step while entries are missing.
func (m *Machine) stepMending(now time.Duration, in Input, out *Output) {
	switch in := in.(type) {
	case Peer:
		switch p := in.Message; {
		case p == nil:
		case p.Missing != nil:
			m.missingAsked(p.From, p.Missing, out)
		case p.Entries != nil:
			m.entriesGiven(now, p.From, p.Entries, out)
		case p.Chunk != nil && !m.store.out:
			m.mendingChunk(now, p.From, p.Chunk, out)
		}
	case Staged:
		m.staged(now, in, out)
	case Stored:
		m.mended(now, in.Saved, out)
		return
	case Calls:
		for i := range in.List {
			m.redirect(&in.List[i], out)
		}
	case Attach:
		m.decline(in, Resume, out)
	case Resign, Drain:
		m.resigning = true
	}
	m.askMissing(now, out)
	out.Idle = m.resigning && !m.store.out
}

func (d *mending) deadline(m *Machine) time.Duration {
	if m.store.out {
		return never
	}
	return d.askAt
}

func (m *Machine) askMissing(now time.Duration, out *Output) {
	d := m.mending
	if m.store.out || now < d.askAt || m.fatal != "" {
		return
	}
	voters := m.servers()
	if d.askAt = now + askMissing<<d.backoff; len(voters) == 1 && voters[0] == m.cfg.Raft.ID {
		return // who has joined stands in the damaged entries, and has not linked yet
	}
	if d.vain++; d.vain >= len(voters) && (d.first != 0 || d.other) {
		// Nobody goes on from here. What was given may be of a log that came to nothing, or what is here was left out
		// for one: begin again, with whoever is next.
		d.turn, d.vain, d.other = d.gave, 1, !d.other
		d.begin()
	}
	if d.turn = (d.turn + 1) % len(voters); voters[d.turn] == m.cfg.Raft.ID {
		d.turn = (d.turn + 1) % len(voters)
	}
	out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: voters[d.turn], Missing: &Missing{From: d.last().Index + 1}})
}

// entriesGiven takes entries if they go on from here.
func (m *Machine) entriesGiven(now time.Duration, from raft.ID, in *Entries, out *Output) {
	d := m.mending
	if m.store.out {
		return
	}
	if in.From != d.last().Index+1 {
		m.notePrematureRestart(in)
		if d.lacksApplied() && d.beginAtApplied(in.List) && d.whole() {
			m.saveMended(now, out)
		}
		return
	}
	if in.Gone {
		switch {
		case !d.skip(in.From):
			m.askState(now, from, out)
			if d.lacksApplied() {
				out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: from, Missing: &Missing{From: d.rec.Raft.Applied}})
			}
		case d.whole():
			m.saveMended(now, out)
		}
		return
	}
	for i := range in.List {
		if !continues(d.last(), &in.List[i]) {
			if i == 0 { // what was given before was of another log, or what is here
				d.other = true
				d.begin()
			}
			break
		}
		if d.first == 0 {
			d.first = in.From
		}
		d.log, d.askAt, d.vain = append(d.log, in.List[i]), now, 0
		d.gave = max(0, slices.Index(m.servers(), from))
		d.turn = d.gave - 1 // the rest comes from the same log
		d.extend()
		if d.whole() {
			m.saveMended(now, out)
			return
		}
	}
}

// skip has the log begin behind a damaged entry that another has compacted away: that one's rows hold what it led to. The
// rows here must have been made with it as well.
func (d *mending) skip(damaged raft.Index) bool {
	r := &d.rec.Raft
	next, rest := d.rec.End, []raft.Entry(nil)
	if i := slices.IndexFunc(r.Entries, func(e raft.Entry) bool { return e.Index > damaged }); i >= 0 {
		next, rest = markOf(&r.Entries[i]), r.Entries[i+1:]
	}
	if d.snap != nil || next.Index < damaged || next.Index > r.Applied {
		return false
	}
	r.Compact, r.Entries, d.drop = next, rest, next.Index
	d.begin()
	return true
}

// lacksApplied says that the rows here are good, and hold more than the first missing entry.
func (d *mending) lacksApplied() bool {
	return !d.rec.Condemned && d.snap == nil && d.last().Index+1 < d.rec.Raft.Applied
}

// beginAtApplied has the log begin behind the entry that was applied last, which is the first of list. The entries are taken
// only if they chain up to one that is known here: another's log may hold entries that came to nothing.
func (d *mending) beginAtApplied(list []raft.Entry) bool {
	r := &d.rec.Raft
	if len(list) == 0 || list[0].Index != r.Applied {
		return false
	}
	for i := range list {
		if i > 0 && !continues(markOf(&list[i-1]), &list[i]) {
			break
		}
		mark := markOf(&list[i])
		own, _ := slices.BinarySearchFunc(r.Entries, mark.Index+1, func(e raft.Entry, i raft.Index) int { return cmp.Compare(e.Index, i) })
		if mark == d.rec.End || own < len(r.Entries) && continues(mark, &r.Entries[own]) {
			r.Compact, r.Entries = markOf(&list[0]), slices.Concat(list[1:i+1], r.Entries[own:])
			d.drop, d.anchor = r.Applied, list[:1]
			d.begin()
			return true
		}
	}
	return false
}

// oldestUseful is the lowest index at which a snapshot helps.
func (d *mending) oldestUseful() raft.Index {
	return min(d.rec.Raft.Hard.Commit, max(d.rec.Raft.Applied, d.last().Index+1))
}

// askState asks for a snapshot. All rows are a lot to write and to send, so one does it at a time.
func (m *Machine) askState(now time.Duration, from raft.ID, out *Output) {
	d := m.mending
	if d.source != from && now < d.until {
		return
	}
	if d.source != from {
		d.source, d.until = from, now+giveUpAfter
	}
	out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: from, Refill: &Refill{At: d.oldestUseful()}})
}

// mendingChunk takes a piece of a snapshot that helps.
func (m *Machine) mendingChunk(now time.Duration, from raft.ID, ch *Chunk, out *Output) {
	d := m.mending
	switch {
	case !ch.Mark.Sane() || !(raft.Mark{Term: ch.Term}).Sane():
		return
	case ch.Mark.Index < d.oldestUseful(), d.snap != nil && ch.Mark.Index <= d.snap.Mark.Index:
		m.answerChunk(from, ch.Snapshot, ChunkAck{Refused: true}, out)
		return
	case d.snap != nil: // what follows it is compacted away meanwhile
		d.snap, m.courier.complete = nil, nil
		d.begin()
	}
	if from == d.source {
		d.until = now + giveUpAfter
	}
	m.chunk(now, from, ch, out)
}

// beginBehind has the log begin behind a snapshot that has come.
func (m *Machine) beginBehind(now time.Duration, snap *store.Snapshot, out *Output) {
	d := m.mending
	if m.store.out {
		return // it is whole without
	}
	d.snap, d.other, d.askAt = snap, false, now
	if d.begin(); d.whole() {
		m.saveMended(now, out)
	}
}

// term is the one that the mended log belongs to. A log with other entries than it had, all of earlier terms than
// this replica's, may lack what it acknowledged to the leader of its term, who would count on that: it must
// take part in a later one. A leader of its term that has an entry in it had all of that before.
func (d *mending) term() raft.Term {
	last, term := d.last(), d.rec.Raft.Hard.Term
	same := last == d.rec.End || d.snap != nil && d.snap.Mark.Index >= d.rec.End.Index
	if !same && last.Term < term {
		return term + 1
	}
	return last.Term
}

// saveMended has the store put back what was missing, and what stands behind it.
func (m *Machine) saveMended(now time.Duration, out *Output) {
	d := m.mending
	r := &d.rec.Raft
	term := d.term()
	m.store.seq, m.store.out = d.rec.Seq+1, true
	save := &store.Save{Seq: m.store.seq}
	switch {
	case d.snap == nil && d.anchor != nil:
		save.Compact, save.Mend = d.drop, slices.Concat(d.anchor, d.log)
	case d.snap == nil:
		save.Compact = d.drop
		if d.first != 0 {
			save.Mend = d.log[d.first-r.Compact.Index-1:]
		}
	default:
		// Who holds what is committed must not follow a leader who was elected before it was.
		term = max(term, m.courier.term)
		save.Install = d.snap
		if at := d.snap.Mark.Index; at < r.Hard.Commit { // no store cuts committed entries
			save.Mend = d.log
		} else {
			save.CutFrom, save.Append, r.Hard.Commit = at+1, d.log, at
		}
		save.Members, r.Members = m.courier.members, cmp.Or(m.courier.members, r.Members)
	}
	if term > r.Hard.Term {
		r.Hard = raft.Hard{Term: term, Commit: r.Hard.Commit}
	}
	hard := r.Hard
	save.Hard = &hard
	out.Save = save
	m.watch.watchSave(m, now, save)
}

// mended begins the replica's real life.
func (m *Machine) mended(now time.Duration, saved store.Saved, out *Output) {
	d := m.mending
	rec := d.rec
	rec.Seq, rec.Raft.Entries = saved.Seq, d.log
	if d.snap != nil {
		if saved.Digest != d.snap.Digest {
			m.stop("install snapshot at %d: its rows do not match the digest that was sent", d.snap.Mark.Index)
			return
		}
		rec.Raft.Compact, rec.Raft.Applied = d.snap.Mark, d.snap.Mark.Index
		rec.Condemned, rec.Copy, rec.Hot, rec.Digest = false, true, saved.Hot, saved.Digest
		m.installedSnapshot(d.snap, out)
		m.copied(d.snap.Mark.Index, out)
		out.Notes = append(out.Notes, Note{Kind: SnapshotInstalled, Index: d.snap.Mark.Index})
	}
	if err := m.begin(rec, now); err != nil { // there is no raft machine, so Status must go on telling of the mending
		m.stop("after the log was repaired: %v", err)
		return
	}
	resigning := m.resigning
	m.mending, m.resigning = nil, false
	out.Notes = append(out.Notes, Note{Kind: LogMended, Index: d.last().Index})
	m.Step(now, Tick{}, out)
	if resigning {
		m.Step(now, Resign{}, out)
	}
}

// missingAsked gives another replica what it is missing.
func (m *Machine) missingAsked(from raft.ID, in *Missing, out *Output) {
	answer := Entries{From: in.From}
	if m.mending == nil {
		answer.List, answer.Gone = m.raft.Entries(in.From, m.cfg.Limits.RepairBytes)
		answer.Gone = answer.Gone && !m.unfit() // there are no rows to send either: another may have some
	} else {
		for _, e := range m.mending.rec.Raft.Entries {
			if e.Index == in.From {
				answer.List = []raft.Entry{e}
			}
		}
	}
	if (len(answer.List) > 0 && m.courier.reserveLink(m, from, &answer)) || answer.Gone {
		out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: from, Entries: &answer})
	}
}

// mendingStatus is what there is to tell meanwhile.
func (m *Machine) mendingStatus() Status {
	rec := &m.mending.rec
	r := raft.Status{
		ID: m.cfg.Raft.ID, Role: raft.Role{Term: rec.Raft.Hard.Term}, Vote: rec.Raft.Hard.Vote, Commit: rec.Raft.Hard.Commit,
		Applied: m.applied, Saved: rec.End.Index, Last: rec.End, Compact: rec.Raft.Compact,
	}
	return Status{Raft: r, Applied: m.applied, Durable: m.applied, Digest: rec.Digest, Resigning: m.resigning,
		Mending: m.mending.waits(), Aside: m.aside.isKept(), Stalled: m.watch.stalledFor()}
}

// waits says what for.
func (d *mending) waits() string {
	text := fmt.Sprintf("%s; waiting for entry %d", d.rec.Why, d.last().Index+1)
	if d.source != 0 && d.snap == nil {
		text += fmt.Sprintf(", or a snapshot of %v", d.source)
	}
	return text
}
