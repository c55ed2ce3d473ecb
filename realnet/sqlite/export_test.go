package sqlite

import (
	"errors"
	"maps"
	"slices"
	"time"

	"parley/core/replica"
)

// KeepGaps has checkpoints leave the gaps in pages as they are, so that secure_delete works alone.
func (s *Store) KeepGaps() {
	for _, c := range []*conn{s.w, s.copier} {
		w := at[gapWiper](c.wiper)
		w.methods.FxWrite = w.write
	}
}

// Age makes s write as the released versions do: without a pointer map, and without zeros.
func (s *Store) Age() error {
	s.KeepGaps()
	s.wiped = false
	return s.w.exec("PRAGMA auto_vacuum=0; VACUUM; PRAGMA secure_delete=0")
}

// Unwipe has the next purge rewrite the database.
func (s *Store) Unwipe() { s.wiped = false }

// LastCopy tells the copies of the WAL apart that have run beside saves.
func (s *Store) LastCopy() <-chan struct{} { return s.copyOver }

// Rewrites says that a rewrite is under way.
func (s *Store) Rewrites() bool {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.changes != nil
}

// ReadingElsewhere runs fn while a connection reads that the store does not know of.
func (s *Store) ReadingElsewhere(fn func()) error {
	c, err := connect(s.disk, s.path, reading)
	if err != nil {
		return err
	}
	if err = c.exec("BEGIN; SELECT * FROM hard"); err == nil {
		fn()
	}
	return errors.Join(err, c.close())
}

// Wiped says that the next purge need not rewrite the database.
func (s *Store) Wiped() bool { return s.wiped }

// Abandon makes it long ago that a snapshot was last read.
func Abandon(p replica.Spool) { p.(*spool).used.Store(new(time.Now().Add(-abandoned))) }

// Failing says whether some operation of p is to fail.
func (p *Platter) Failing() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fail.Nth > 0
}

// Files returns the bytes of all files on p, by path.
func (p *Platter) Files() map[string][]byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	files := map[string][]byte{}
	var walk func(path string, n *node)
	walk = func(path string, n *node) {
		if n.names == nil {
			files[path] = slices.Clone(n.seen)
		}
		for name, at := range maps.All(n.names) {
			walk(path+"/"+name, p.state.nodes[at])
		}
	}
	walk("", p.state.nodes[0])
	return files
}

// WaitsForReaders says that the writer wants a quiet moment, and readers are still inside.
func (s *Store) WaitsForReaders() bool {
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	return s.gate.over != nil && s.gate.inside > 0
}
