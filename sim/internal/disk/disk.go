// Package disk is an in-memory store for a replica. It follows the same contract as the real store, and can fail, fill
// up and be corrupted.
package disk

import (
	"errors"
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/plan"
)

// This file defines the disk's fault model. A Save begins, takes some time, and is durable once it has finished. After
// a crash in between, the Save is either complete or absent, chosen at random, or half written, in which case recovery
// discards it. Nothing else is possible, because the real store commits each Save in one transaction (rule D1).
// Finished saves survive every crash and power cut (D2).
//
// A save may fail. If its sync has failed, it may still be visible in the operating system's cache without being
// durable. The next power cut then discards it, along with everything that was saved after it. Opening a store
// therefore ends with a sync (D5). Any failure poisons the store until it is reopened (D4).
//
// Stored data may become corrupt or disappear (corruption.go). A read detects what a real store's checksums would
// detect. While the disk is unreadable, a read fails as it would in SQLite (trouble.go).

// Disk is one replica's store. It implements store.Store, and also lets a Save be split into Begin and Finish.
type Disk struct {
	Tables []*row.Table
	Boot   uint64         // how often the store has been opened
	Lives  []replica.Life // the random incarnation ID of each opening
	Image                 // the visible contents

	InFlight *store.Save
	fatalErr error          // the failure after which the store rejects all operations
	Unsynced *UnsyncedState // nil if all visible data is durable
	lastUndo undo           // reverts the last save; the next save reuses its memory
	Torn     bool           // the last save is half written
	Wiped    bool           // the directory is empty
	Foreign  raft.ID        // if not 0, the directory is a copy of that server's
	Staged   store.Held     // the snapshot that is being received
	Trouble  Troubles
	Freed    FreedData // deleted data that has not been purged

	// DropsSaves makes the disk acknowledge saves that it doesn't keep, OpensWithoutSync makes it open without a sync, and WritesOnClose makes it
	// write when it is closed. No seed enables them. They exist to show that the checkers would detect such bugs.
	DropsSaves, OpensWithoutSync, WritesOnClose bool
}

// UnsyncedState holds the contents that were durable before a sync failed, and the undo log that restores them.
type UnsyncedState struct {
	durable Image
	undo    undo
}

// Image is the contents of a store.
type Image struct {
	Seq       uint64
	Hard      raft.Hard
	Compact   raft.Mark
	Log       []raft.Entry // starts at Compact.Index+1
	Applied   raft.Index
	members   *raft.Members        // the configuration at Applied; nil for the initial one
	rows      map[*row.Table]*rows // never iterated, so map order can't affect determinism
	Digest    row.Digest
	Scars     []Scar // the corrupt data; never modified in place
	Condemned bool   // the rows are marked as wrong
	Copied    bool   // the rows came from a snapshot, and no comparison has verified them
	Aside     *Image // the immutable copy that was set aside before a repair, or nil
}

// Durable returns the contents that a power cut would leave.
func (d *Disk) Durable() *Image {
	if d.Unsynced != nil {
		return &d.Unsynced.durable
	}
	return &d.Image
}

// New returns the disk of a server that has never run, with the cluster's initial rows.
func New(chain raft.Chain, genesis []row.Row) *Disk {
	d := &Disk{Tables: store.Catalogue()}
	d.rows = map[*row.Table]*rows{}
	d.Compact.Chain = chain
	for _, r := range genesis {
		d.Put(r, nil)
	}
	return d
}

// FromBackup returns the disk of a server whose cluster is restored from a backup.
func FromBackup(backup *store.Held, chain raft.Chain) (*Disk, error) {
	d := New(chain, nil)
	begin := store.Restored(backup.Of, chain)
	d.Hard = begin.Hard
	d.Compact = begin.Compact
	d.Applied = begin.Applied
	return d, store.ReadSnapshot(backup.Of, backup.Load, d.Tables, func(r row.Row) error {
		d.Put(r, nil)
		return nil
	})
}

// Clone returns a disk with the visible contents of d and without its injected I/O errors.
func (d *Disk) Clone() *Disk { return &Disk{Tables: d.Tables, Boot: d.Boot, Image: d.Copy()} }

func (d *Disk) table(t *row.Table) *rows { return tableIn(d.rows, t) }

func tableIn(in map[*row.Table]*rows, t *row.Table) *rows {
	if in[t] == nil {
		in[t] = &rows{table: t}
	}
	return in[t]
}

// Reopen opens the store after a restart, in the same order as a real store. It inspects the data, syncs what it has
// read, and only then writes the new boot number.
func (d *Disk) Reopen() error {
	d.InFlight = nil
	d.fatalErr = nil
	if err := d.check(); err != nil {
		return err
	}
	found, err := store.ConfirmCorruption(func() store.Look { return d.Trouble.look(d.inspect()) })
	if err != nil {
		return err
	}
	if err := errors.Join(d.checkRowChecksums(), d.HeadIntact()); err != nil {
		return err
	}
	if found.Verdict != store.Clean {
		d.setAside()
		d.Condemned = d.Condemned || (found.Verdict == store.StateDamaged && d.RowDamage() == "")
	}
	d.Torn = false
	if !d.OpensWithoutSync {
		d.Unsynced = nil
	}
	d.Boot++
	return nil
}

// inspect returns the verdict of a store that reads all of its data.
func (d *Disk) inspect() store.Look {
	switch why := d.RowDamage(); {
	case !d.LogIsReadable():
		return store.Look{Verdict: store.EntryDamaged,
			Why: "entries do not have the sums that they were written with"}
	case why != "":
		return store.Look{Verdict: store.StateDamaged, Why: why}
	}
	return store.Look{}
}

// setAside keeps a copy of the current contents, unless a copy is already kept.
func (d *Disk) setAside() {
	if d.Aside == nil {
		was := d.Copy()
		d.Aside = &was
	}
}

// Recover returns the disk's contents, and the verdict of a real store that reads all of them. The caller must verify
// the log's chain.
func (d *Disk) Recover() (store.Recovered, error) {
	rec := store.Recovered{
		Raft: raft.Recovered{Hard: d.Hard, Compact: d.Compact, Entries: d.ReadableEntries(), Applied: d.Applied,
			Members: d.members},
		Seq: d.Seq, Boot: d.Boot, End: d.MarkAt(d.Last()), Aside: d.Aside != nil,
	}
	found := d.inspect()
	rec.Verdict = found.Verdict
	rec.Why = found.Why
	rec.Condemned = d.RowDamage() != ""
	if rec.Condemned {
		return rec, nil
	}
	rec.Digest = d.Digest
	rec.Copy = d.Copied
	var err error
	rec.Hot, err = d.inMemoryTableRows()
	return rec, err
}

// MarkAt returns the index, term and checksum of the entry at an index. For a corrupt entry, it returns the original
// values.
func (i *Image) MarkAt(at raft.Index) raft.Mark {
	if s := i.ScarAt(at); s != nil {
		return s.Mark
	}
	if e, ok := i.Entry(at); ok {
		return markOf(e)
	}
	return i.Compact
}

func (d *Disk) inMemoryTableRows() ([]row.Row, error) {
	var hot []row.Row
	for _, t := range d.Tables {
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

// Save calls Begin and then Finish. The store contract tests use it.
func (d *Disk) Save(s store.Save) (store.Saved, error) {
	if err := d.Begin(&s); err != nil {
		return store.Saved{}, err
	}
	return d.Finish()
}

// Begin starts a save.
func (d *Disk) Begin(s *store.Save) error {
	switch {
	case d.fatalErr != nil:
		return d.fatalErr
	case d.InFlight != nil:
		return fmt.Errorf("save %d started while save %d is still in progress", s.Seq, d.InFlight.Seq)
	}
	d.InFlight = s
	return nil
}

// Finish atomically makes the save in flight durable.
func (d *Disk) Finish() (store.Saved, error) {
	s := d.InFlight
	d.InFlight = nil
	if d.DropsSaves {
		d.Seq = s.Seq
		return store.Saved{Seq: s.Seq, Digest: d.Digest}, nil
	}
	err := d.Trouble.save(s)
	if err == nil {
		err = d.applySave(s, false)
	}
	saved := store.Saved{Seq: s.Seq, Digest: d.Digest}
	if err == nil && s.Install != nil {
		d.Staged = store.Held{}
		saved.Hot, err = d.inMemoryTableRows()
	}
	if err != nil {
		d.fatalErr = fmt.Errorf("save %d: %w", s.Seq, err)
		return store.Saved{}, d.fatalErr
	}
	return saved, nil
}

// applySave applies a save atomically. If visible is true, the save is not synced, so it and all later saves are
// visible but not durable.
func (d *Disk) applySave(s *store.Save, visible bool) error {
	was := d.Image
	d.lastUndo = d.lastUndo[:0]
	if err := d.Apply(s, &d.lastUndo); err != nil {
		d.lastUndo.run(d)
		d.Image = was
		return err
	}
	if visible && d.Unsynced == nil {
		d.Unsynced = &UnsyncedState{durable: was}
	}
	if d.Unsynced != nil {
		d.Unsynced.undo = append(d.Unsynced.undo, d.lastUndo...)
	}
	return nil
}

// FailSync fails the save in flight with an unknown outcome. If visible is true, the save is applied without being
// durable.
func (d *Disk) FailSync(visible bool) error {
	s := d.InFlight
	d.InFlight = nil
	err := Trouble{plan.FsyncError, "fsync: input/output error"}.failure()
	if visible {
		if refused := d.applySave(s, true); refused != nil {
			err = refused
		}
	}
	d.fatalErr = fmt.Errorf("save %d: %w", s.Seq, err)
	return d.fatalErr
}

// LosePower discards all data that is not durable, and reports whether there was any.
func (d *Disk) LosePower() bool {
	u := d.Unsynced
	if u == nil {
		return false
	}
	u.undo.run(d)
	d.Image = u.durable
	d.Unsynced = nil
	return true
}

// CrashMidSave simulates a crash in the middle of a save, which leaves a half-written save for recovery to detect.
func (d *Disk) CrashMidSave() {
	d.InFlight = nil
	d.Torn = true
}

// Crash simulates a process crash. The save in flight is applied completely if the argument is true, and lost if not.
func (d *Disk) Crash(there bool) error {
	if d.InFlight == nil {
		return nil
	}
	if there {
		_, err := d.Finish()
		if IsTrouble(err) || IsCorruption(err) {
			return nil // the save is simply lost
		}
		return err
	}
	d.InFlight = nil
	return nil
}

// Last returns the index of the last entry.
func (i *Image) Last() raft.Index { return i.Compact.Index + raft.Index(len(i.Log)) }

// LastTerm returns the term of the last entry.
func (i *Image) LastTerm() raft.Term { return i.MarkAt(i.Last()).Term }

func markOf(e raft.Entry) raft.Mark {
	return raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain, Time: e.Time}
}

// Entry returns the entry at an index, if the log contains it.
func (i *Image) Entry(at raft.Index) (raft.Entry, bool) {
	if at <= i.Compact.Index || at > i.Last() {
		return raft.Entry{}, false
	}
	return i.Log[at-i.Compact.Index-1], true
}

// Rows returns the stored rows in each of the ranges.
func (d *Disk) Rows(ranges []row.Range) (store.Rows, error) {
	if err := d.readError(); err != nil {
		return store.Rows{}, err
	}
	out := store.Rows{Index: d.Applied, Sets: make([][]row.Row, len(ranges))}
	for i, r := range ranges {
		err := checkRangeKey(r.Table)
		if err == nil && !slices.Contains(d.Tables, r.Table) {
			err = fmt.Errorf("range scan of %s, which is not a table in this store", r.Table.Name)
		}
		if err != nil {
			return store.Rows{}, err
		}
		if out.Sets[i], err = d.Scan(r); err != nil {
			return store.Rows{}, err
		}
	}
	return out, nil
}

// checkRangeKey returns an error unless the table's key consists of one or two integers.
func checkRangeKey(t *row.Table) error {
	bad := t.Key > 2
	for _, c := range t.Columns[:t.Key] {
		bad = bad || c.Kind != row.Int
	}
	if bad {
		return fmt.Errorf("range scan of %s, whose key does not support ranges", t.Name)
	}
	return nil
}

// Scan reads the rows of a range.
func (d *Disk) Scan(r row.Range) ([]row.Row, error) {
	list := d.table(r.Table)
	from, to := []row.Value{{Int: r.Eq}, {Int: r.From}}, []row.Value{{Int: r.Eq}, {Int: r.To}}
	if r.Table.Key != 2 {
		from, to = from[1:], to[1:]
	}
	var found []row.Row
	var err error
	take := func(v row.Row) bool {
		if list.compare(v, from) < 0 || list.compare(v, to) > 0 || (r.Limit > 0 && len(found) == r.Limit) {
			return false
		}
		err = d.verify(v)
		v.Values = slices.Clone(v.Values)
		found = append(found, v)
		return err == nil
	}
	// Call the iterators directly, so that nothing escapes to the heap.
	if r.Desc {
		list.back(to)(take)
	} else {
		list.from(from)(take)
	}
	if err != nil {
		return nil, err
	}
	return found, nil
}

// Copy returns a copy of the disk's contents that later changes don't affect.
func (d *Disk) Copy() Image {
	was := d.Image
	was.Log = slices.Clone(d.Log)
	was.rows = map[*row.Table]*rows{}
	for _, t := range d.Tables {
		for r := range d.table(t).all() {
			tableIn(was.rows, t).insert(r)
		}
	}
	return was
}

// readError returns the reason why the disk cannot be read, or nil.
func (d *Disk) readError() error {
	if d.fatalErr != nil {
		return d.fatalErr
	}
	return d.Trouble.Read()
}

// Scrub verifies the whole disk in one call, because it is small. Like Reopen, it confirms corruption with a second
// read.
func (d *Disk) Scrub(int) (found store.Scrubbed, err error) {
	if d.fatalErr != nil {
		return found, d.fatalErr
	}
	seen, err := store.ConfirmCorruption(func() store.Look { return d.Trouble.look(d.inspect()) })
	if err = errors.Join(err, d.checkRowChecksums()); err != nil || seen.Verdict == store.Clean {
		return found, err
	}
	if d.RowDamage() != "" {
		seen.Verdict = store.StateDamaged
		seen.Why = d.RowDamage()
	}
	return store.Scrubbed{Verdict: seen.Verdict, Why: seen.Why, Entry: d.Hole()}, nil
}

// Close writes nothing, so a graceful shutdown leaves the same data as a crash.
func (d *Disk) Close() error {
	if d.WritesOnClose {
		d.Unsynced = nil
	}
	return d.fatalErr
}

// Holds reports whether the disk contains exactly this row.
func (d *Disk) Holds(r row.Row) bool {
	_, ok := d.find(r)
	return ok
}

// LifeAt returns the incarnation ID that the store got when it was opened for the boot-th time.
func (d *Disk) LifeAt(boot uint64) *replica.Life {
	if boot >= uint64(len(d.Lives)) {
		return new(replica.Life)
	}
	return &d.Lives[boot]
}
