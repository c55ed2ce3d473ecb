package storagetest

import (
	"errors"
	"fmt"
	"sync/atomic"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

// Memory is the reference: a Site whose store keeps an image of everything and replaces it whole.
type Memory struct {
	birth Birth
	image atomic.Pointer[image] // immutable; readers may look while a Save makes the next
	open  *memoryStore          // nil: none
	stage store.Held            // used by one goroutine at a time: the machine sees to it
}

// NewMemory makes a site with a store as b says. It panics if the genesis rows are impossible.
func NewMemory(b Birth) *Memory {
	m := &Memory{birth: b}
	first := &image{compact: raft.Mark{Chain: b.Chain}, rows: map[*row.Table][]row.Row{}, own: map[*row.Table]bool{}}
	for _, t := range b.Tables {
		first.rows[t] = nil
	}
	for _, r := range b.Genesis {
		if err := first.effect(row.Effect{Op: row.Insert, Row: r}); err != nil {
			panic(fmt.Sprintf("genesis: %v", err))
		}
	}
	m.image.Store(first)
	return m
}

// Open implements Site.
func (m *Memory) Open(cluster [16]byte, node raft.ID) (store.Store, error) {
	switch {
	case cluster != m.birth.Cluster:
		return nil, fmt.Errorf("cluster %x, not %x", m.birth.Cluster, cluster)
	case node != m.birth.Node:
		return nil, fmt.Errorf("node %d, not %d", m.birth.Node, node)
	case m.open != nil:
		return nil, errors.New("in use")
	}
	next := m.image.Load().clone()
	next.boot++
	m.image.Store(next)
	m.open = &memoryStore{site: m}
	return m.open, nil
}

// Crash implements Site.
func (m *Memory) Crash() {
	if m.open != nil {
		m.open.poison(errors.New("crashed"))
		m.open = nil
	}
}

// memoryStore is a Memory while it is open.
type memoryStore struct {
	site   *Memory
	broken atomic.Pointer[error] // why nothing works any more
}

func (s *memoryStore) poison(err error) { s.broken.CompareAndSwap(nil, &err) }

func (s *memoryStore) usable() error {
	if err := s.broken.Load(); err != nil {
		return fmt.Errorf("store is of no more use: %w", *err)
	}
	return nil
}

// Recover implements store.Store.
func (s *memoryStore) Recover() (store.Recovered, error) {
	if err := s.usable(); err != nil {
		return store.Recovered{}, err
	}
	m := s.site.image.Load()
	if err := m.checkLog(); err != nil {
		return store.Recovered{}, err
	}
	rec := store.Recovered{
		Raft: raft.Recovered{
			Hard: m.hard, Compact: m.compact, Applied: m.applied, Members: m.members,
			Entries: append([]raft.Entry(nil), m.entries...),
		},
		Seq: m.seq, Boot: m.boot, Aside: m.aside,
	}
	if m.broken {
		rec.Verdict, rec.Condemned, rec.Why = store.StateDamaged, true, "its rows were condemned"
		rec.End = m.mark(m.last())
		return rec, nil
	}
	rec.Hot, rec.Digest, rec.Copy = m.hot(s.site.birth.Tables), m.digest, m.copy
	return rec, nil
}

// Save implements store.Store.
func (s *memoryStore) Save(v store.Save) (store.Saved, error) {
	if err := s.usable(); err != nil {
		return store.Saved{}, err
	}
	next, err := s.site.image.Load().after(v, &s.site.stage, s.site.birth.Tables)
	if err != nil {
		err = fmt.Errorf("save %d: %w", v.Seq, err)
		s.poison(err)
		return store.Saved{}, err
	}
	s.site.image.Store(next)
	saved := store.Saved{Seq: v.Seq, Digest: next.digest}
	if v.Install != nil {
		saved.Hot = next.hot(s.site.birth.Tables)
		s.site.stage = store.Held{}
	}
	return saved, nil
}

// Rows implements store.Store.
func (s *memoryStore) Rows(ranges []row.Range) (store.Rows, error) {
	if err := s.usable(); err != nil {
		return store.Rows{}, err
	}
	m := s.site.image.Load()
	answer := store.Rows{Index: m.applied}
	for _, r := range ranges {
		set, err := m.find(r)
		if err != nil {
			return store.Rows{}, err
		}
		answer.Sets = append(answer.Sets, set)
	}
	return answer, nil
}

// Export implements store.Store.
func (s *memoryStore) Export() (store.Spool, error) {
	if err := s.usable(); err != nil {
		return nil, err
	}
	m := s.site.image.Load()
	if m.broken {
		return nil, &store.BadStage{Err: errors.New("the rows are condemned")}
	}
	held, err := store.Hold(func(put func([]byte) error) (store.Snapshot, error) {
		w := store.NewSnapshotWriter(m.mark(m.applied), put)
		for _, t := range s.site.birth.Tables {
			w.Table(t)
			for _, r := range m.rows[t] {
				if err := w.Row(r); err != nil {
					return store.Snapshot{}, err
				}
			}
		}
		return w.Finish()
	})
	if err != nil {
		return nil, err
	}
	return held, nil
}

// Stage implements store.Store.
func (s *memoryStore) Stage(snap store.Snapshot, offset uint64, piece []byte) (uint64, error) {
	if err := s.usable(); err != nil {
		return 0, err
	}
	return s.site.stage.Stage(snap, offset, piece, s.site.birth.Tables)
}

// Scrub implements store.Store. Memory does not rot.
func (s *memoryStore) Scrub(int) (store.Scrubbed, error) { return store.Scrubbed{}, s.usable() }

// Close implements store.Store.
func (s *memoryStore) Close() error {
	err := s.usable()
	if s.site.open == s {
		s.site.open = nil
	}
	s.poison(errors.New("closed"))
	return err
}
