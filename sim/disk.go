package sim

import (
	"errors"
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
)

// The fault model of the disk. A Save is begun, takes its time, and is finished: from then on it is
// durable. A crash in between leaves it whole or not at all, by the dice, or half written, which
// recovery drops; nothing else is possible, because the store it stands for commits each Save in one
// transaction (rule D1). Saves that were finished survive every crash and power cut (D2).
//
// A save may fail. If its sync did, it may be visible afterwards, because the operating system still
// shows it, and yet not be durable: the next power cut takes it, and whatever was saved on top of it.
// Opening a store therefore ends with a sync (D5). Any failure poisons the store until it is opened
// again (D4).
//
// What is at rest may rot, or be gone (damage.go). Reading finds what a real store's sums would find, and while the system
// cannot read, what SQLite says then (trouble.go).

// disk is one replica's store. It is a replica.Store whose Save may also be taken in two steps.
type disk struct {
	tables []*row.Table
	boot   uint64         // how often it was opened …
	lives  []replica.Life // … and what was drawn each time
	image                 // what is visible

	inFlight *replica.Save
	poison   error        // after a failure nothing more is taken
	unsynced *unsynced    // not nil: not all that is visible is durable
	torn     bool         // the last save is half there
	wiped    bool         // the directory is empty
	foreign  raft.ID      // … or a copy of that server's; 0: it is not
	stage    replica.Held // the snapshot that is arriving
	trouble  troubles

	// lies makes the disk report saves that it does not keep, hasty makes it open without a sync, tidy makes it write when
	// it is closed. No plan does that; it is there to show that the checkers would notice.
	lies, hasty, tidy bool
}

// unsynced is what was durable before a sync failed, and how to get back there.
type unsynced struct {
	durable image
	undo    undo
}

// image is what a store holds.
type image struct {
	seq     uint64
	hard    raft.Hard
	compact raft.Mark
	log     []raft.Entry // from compact.Index+1
	applied raft.Index
	members *raft.Members        // as of applied; nil: the founders
	rows    map[*row.Table]*rows // looked up only
	digest  row.Digest
	scars   []scar // what of it is not as it was written; never changed in place
	useless bool   // the rows were condemned
	copied  bool   // they came in a snapshot, and nobody is known to hold the same
	aside   *image // what was set aside before a repair; nil: nothing. It is never changed
}

// durable is what a power cut would leave.
func (d *disk) durable() *image {
	if d.unsynced != nil {
		return &d.unsynced.durable
	}
	return &d.image
}

func newDisk(chain raft.Chain, genesis []row.Row) *disk {
	d := &disk{tables: replica.Catalogue()}
	d.rows, d.compact.Chain = map[*row.Table]*rows{}, chain
	for _, r := range genesis {
		d.put(r, nil)
	}
	return d
}

func (d *disk) table(t *row.Table) *rows { return tableIn(d.rows, t) }

func tableIn(in map[*row.Table]*rows, t *row.Table) *rows {
	if in[t] == nil {
		in[t] = &rows{table: t}
	}
	return in[t]
}

// reopen begins a new life of the store, in the order of a real one: look, make sure that what was
// read is on the disk, and only then write, which is the boot number.
func (d *disk) reopen() error {
	d.inFlight, d.poison = nil, nil
	if err := d.check(); err != nil {
		return err
	}
	found, err := replica.LookTwice(func() replica.Look { return d.trouble.look(d.look()) })
	if err != nil {
		return err
	}
	if err := errors.Join(d.sums(), d.headIntact()); err != nil {
		return err
	}
	if found.Verdict != replica.Clean {
		d.setAside()
		d.useless = d.useless || found.Verdict == replica.StateDamaged && d.spoilt() == ""
	}
	d.torn = false
	if !d.hasty {
		d.unsynced = nil
	}
	d.boot++
	return nil
}

// look is what a store finds that reads all it holds.
func (d *disk) look() replica.Look {
	switch why := d.spoilt(); {
	case len(d.readable()) != len(d.log):
		return replica.Look{Verdict: replica.EntryDamaged, Why: "entries do not have the sums that they were written with"}
	case why != "":
		return replica.Look{Verdict: replica.StateDamaged, Why: why}
	}
	return replica.Look{}
}

// setAside keeps all that is there, unless something is kept already.
func (d *disk) setAside() {
	if d.aside == nil {
		was := d.picture()
		d.aside = &was
	}
}

// Recover gives what is on the disk, and what a real store finds when it reads all of it. Whether the log
// chains is for whoever takes it over to see.
func (d *disk) Recover() (replica.Recovered, error) {
	rec := replica.Recovered{
		Raft: raft.Recovered{Hard: d.hard, Compact: d.compact, Entries: d.readable(), Applied: d.applied, Members: d.members},
		Seq:  d.seq, Boot: d.boot, End: d.markAt(d.last()), Aside: d.aside != nil,
	}
	found := d.look()
	rec.Verdict, rec.Why, rec.Condemned = found.Verdict, found.Why, d.spoilt() != ""
	if rec.Condemned {
		return rec, nil
	}
	rec.Digest, rec.Copy = d.digest, d.copied
	var err error
	rec.Hot, err = d.hot()
	return rec, err
}

// markAt is what is known of an entry: of a damaged one what its scar says.
func (i *image) markAt(at raft.Index) raft.Mark {
	if s := i.scarAt(at); s != nil {
		return s.mark
	}
	if e, ok := i.entry(at); ok {
		return markOf(e)
	}
	return i.compact
}

func (d *disk) hot() ([]row.Row, error) {
	var hot []row.Row
	for _, t := range d.tables {
		if !t.Hot {
			continue
		}
		for r := range d.table(t).all() {
			if err := d.verify(r); err != nil {
				return nil, err
			}
			r.Values = slices.Clone(r.Values)
			hot = append(hot, r)
		}
	}
	return hot, nil
}

// Save is begin and finish at once, for the contract suite.
func (d *disk) Save(s replica.Save) (replica.Saved, error) {
	if err := d.begin(&s); err != nil {
		return replica.Saved{}, err
	}
	return d.finish()
}

func (d *disk) begin(s *replica.Save) error {
	switch {
	case d.poison != nil:
		return d.poison
	case d.inFlight != nil:
		return fmt.Errorf("save %d begun while %d is in flight", s.Seq, d.inFlight.Seq)
	}
	d.inFlight = s
	return nil
}

// finish makes the save in flight durable, whole or not at all.
func (d *disk) finish() (replica.Saved, error) {
	s := d.inFlight
	d.inFlight = nil
	if d.lies {
		d.seq = s.Seq
		return replica.Saved{Seq: s.Seq, Digest: d.digest}, nil
	}
	err := d.trouble.save(s)
	if err == nil {
		err = d.take(s, false)
	}
	saved := replica.Saved{Seq: s.Seq, Digest: d.digest}
	if err == nil && s.Install != nil {
		d.stage = replica.Held{}
		saved.Hot, err = d.hot()
	}
	if err != nil {
		d.poison = fmt.Errorf("save %d: %w", s.Seq, err)
		return replica.Saved{}, d.poison
	}
	return saved, nil
}

// take carries out a save, whole or not at all. Without a sync it is visible and no more, and so is
// all that follows.
func (d *disk) take(s *replica.Save, visible bool) error {
	was := d.image
	var undo undo
	if err := d.apply(s, &undo); err != nil {
		undo.run()
		d.image = was
		return err
	}
	if visible && d.unsynced == nil {
		d.unsynced = &unsynced{durable: was}
	}
	if d.unsynced != nil {
		d.unsynced.undo = append(d.unsynced.undo, undo...)
	}
	return nil
}

// failSync ends the save in flight with an error: its outcome is unknown, though it may be visible.
func (d *disk) failSync(visible bool) error {
	s := d.inFlight
	d.inFlight = nil
	err := trouble{FsyncError, "fsync: input/output error"}.failure()
	if visible {
		if refused := d.take(s, true); refused != nil {
			err = refused
		}
	}
	d.poison = fmt.Errorf("save %d: %w", s.Seq, err)
	return d.poison
}

// losePower takes away what is not durable, and says whether there was such.
func (d *disk) losePower() bool {
	u := d.unsynced
	if u == nil {
		return false
	}
	u.undo.run()
	d.image, d.unsynced = u.durable, nil
	return true
}

// tear ends a life in the middle of a save: half of it is there, and recovery sees that.
func (d *disk) tear() { d.inFlight, d.torn = nil, true }

// crash ends a life: the save in flight is there, whole, or it is not.
func (d *disk) crash(there bool) error {
	if d.inFlight == nil {
		return nil
	}
	if there {
		_, err := d.finish()
		if isTrouble(err) || isDamage(err) {
			return nil // then it is not there
		}
		return err
	}
	d.inFlight = nil
	return nil
}

func (i *image) last() raft.Index { return i.compact.Index + raft.Index(len(i.log)) }

func (i *image) lastTerm() raft.Term { return i.markAt(i.last()).Term }

func markOf(e raft.Entry) raft.Mark {
	return raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain, Time: e.Time}
}

// entry gives what is held at an index.
func (i *image) entry(at raft.Index) (raft.Entry, bool) {
	if at <= i.compact.Index || at > i.last() {
		return raft.Entry{}, false
	}
	return i.log[at-i.compact.Index-1], true
}

// Rows answers ranges from the rows as they are durable now.
func (d *disk) Rows(ranges []row.Range) (replica.Rows, error) {
	if err := d.usable(); err != nil {
		return replica.Rows{}, err
	}
	out := replica.Rows{Index: d.applied, Sets: make([][]row.Row, len(ranges))}
	for i, r := range ranges {
		err := rangeable(r.Table)
		if err == nil && !slices.Contains(d.tables, r.Table) {
			err = fmt.Errorf("range over %s, which is no table of this store", r.Table.Name)
		}
		if err != nil {
			return replica.Rows{}, err
		}
		if out.Sets[i], err = d.scan(r); err != nil {
			return replica.Rows{}, err
		}
	}
	return out, nil
}

// rangeable refuses a table whose key is not one or two integers.
func rangeable(t *row.Table) error {
	bad := t.Key > 2
	for _, c := range t.Columns[:t.Key] {
		bad = bad || c.Kind != row.Int
	}
	if bad {
		return fmt.Errorf("range over %s, whose key is none for that", t.Name)
	}
	return nil
}

func (d *disk) scan(r row.Range) ([]row.Row, error) {
	list := d.table(r.Table)
	ends := [2][]row.Value{{{Int: r.From}}, {{Int: r.To}}}
	if r.Table.Key == 2 {
		for i := range ends {
			ends[i] = append([]row.Value{{Int: r.Eq}}, ends[i]...)
		}
	}
	walk := list.from(ends[0])
	if r.Desc {
		walk = list.back(ends[1])
	}
	var found []row.Row
	for v := range walk {
		if list.compare(v, ends[0]) < 0 || list.compare(v, ends[1]) > 0 || r.Limit > 0 && len(found) == r.Limit {
			break
		}
		if err := d.verify(v); err != nil {
			return nil, err
		}
		v.Values = slices.Clone(v.Values)
		found = append(found, v)
	}
	return found, nil
}

// picture is a copy of what is on the disk that later changes do not touch.
func (d *disk) picture() image {
	was := d.image
	was.log = slices.Clone(d.log)
	was.rows = map[*row.Table]*rows{}
	for _, t := range d.tables {
		for r := range d.table(t).all() {
			tableIn(was.rows, t).insert(r)
		}
	}
	return was
}

// usable says why nothing can be read.
func (d *disk) usable() error {
	if d.poison != nil {
		return d.poison
	}
	return d.trouble.read()
}

// Scrub reads everything at once: it is small. Damage is looked at twice here, too.
func (d *disk) Scrub(int) (found replica.Scrubbed, err error) {
	if d.poison != nil {
		return found, d.poison
	}
	seen, err := replica.LookTwice(func() replica.Look { return d.trouble.look(d.look()) })
	if err = errors.Join(err, d.sums()); err != nil || seen.Verdict == replica.Clean {
		return found, err
	}
	if d.spoilt() != "" {
		seen.Verdict, seen.Why = replica.StateDamaged, d.spoilt()
	}
	return replica.Scrubbed{Verdict: seen.Verdict, Why: seen.Why, Entry: d.hole()}, nil
}

// Close has nothing to do: what was saved is saved, and an orderly end leaves what a crash would.
func (d *disk) Close() error {
	if d.tidy {
		d.unsynced = nil
	}
	return d.poison
}
