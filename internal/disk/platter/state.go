package platter

import (
	"bytes"
	"maps"
	"slices"
	"strings"
)

// change is one operation that alters what is on the disk, or what of it is kept.
type change struct {
	what what
	node int    // the file, or the directory whose names change or are synced
	off  int64  // of a write; the size of a truncate
	data []byte // of a write
	sets map[string]int
	note func(*Note)
	n    int // its place among all, when it is pending
}

type what uint8

const (
	noted       what = iota // no operation: what the user of the disk knows from here on
	madeFile                // without a name yet
	madeDir                 //
	wrote                   //
	truncated               //
	named                   // names were set or removed
	synced                  // a file
	namesSynced             // a directory
	forgotten               // a sync failed: what was pending is not pending any more, only seen
)

const (
	gone     = -1     // where a name leads that is removed
	root     = 0      // the node of the top directory
	dataName = "data" // the one entry of the top directory, which each process sees under a path of its own
)

// state is what a disk holds, once as it is seen and once as it is kept.
type state struct {
	nodes []*node
	clock int
}

type node struct {
	names map[string]int // of a directory; nil for a file
	kept  map[string]int

	seen, safe []byte   // of a file
	pending    []change // done but not synced, oldest first
	failed     int      // syncs …
	why        error    // … the last one, with this

	unlinked bool // no visible name leads here; collect sets it
	locks    fileLocks
}

func (n *node) isDir() bool { return n.names != nil }

// syncedFile returns a file that takes over b.
func syncedFile(b []byte) *node { return &node{seen: b, safe: slices.Clone(b)} }

func newDirectory() *node { return &node{names: map[string]int{}, kept: map[string]int{}} }

func newState() *state { return &state{nodes: []*node{newDirectory()}} }

func (s *state) apply(c change) {
	n := s.nodes[c.node]
	s.clock++
	c.n = s.clock
	switch c.what {
	case madeFile:
		s.nodes = append(s.nodes, &node{})
	case madeDir:
		s.nodes = append(s.nodes, newDirectory())
	case wrote, truncated:
		n.seen = c.on(n.seen)
		n.pending = append(n.pending, c)
	case named:
		set(n.names, c.sets)
		n.pending = append(n.pending, c)
	case synced:
		for _, w := range n.pending {
			n.safe = w.on(n.safe)
		}
		n.pending = nil
	case namesSynced:
		n.kept = maps.Clone(n.names)
		n.pending = nil
	case forgotten:
		n.pending = nil
		n.failed++
	}
}

// on is b after a write or truncate, in place if there is room.
func (c change) on(b []byte) []byte {
	if c.what == truncated {
		if c.off <= int64(len(b)) {
			return b[:c.off]
		}
		return stretch(b, c.off)
	}
	b = stretch(b, c.off+int64(len(c.data)))
	copy(b[c.off:], c.data)
	return b
}

// stretch makes b at least so long, with zeros.
func stretch(b []byte, size int64) []byte {
	if n := size - int64(len(b)); n > 0 {
		had := len(b)
		b = slices.Grow(b, int(n))[:size]
		clear(b[had:])
	}
	return b
}

func set(names, sets map[string]int) {
	for name, to := range sets {
		if to == gone {
			delete(names, name)
		} else {
			names[name] = to
		}
	}
}

// find follows a path from the top, by the names that are seen. It gives the directory, too, in which
// the last name is or would be; gone if there is none.
func (s *state) find(path string) (dir, at int) {
	dir = gone
	at = root
	for _, name := range strings.FieldsFunc(path, func(r rune) bool { return r == '/' }) {
		if at == gone || !s.nodes[at].isDir() {
			return gone, gone
		}
		dir = at
		to, ok := s.nodes[dir].names[name]
		if !ok {
			to = gone
		}
		at = to
	}
	return dir, at
}

// reachable marks the nodes to which a path leads from the top.
func (s *state) reachable(children func(*node) []int) []bool {
	found := make([]bool, len(s.nodes))
	var visit func(at int)
	visit = func(at int) {
		if at == gone || found[at] {
			return
		}
		found[at] = true
		if s.nodes[at].isDir() {
			for _, child := range children(s.nodes[at]) {
				visit(child)
			}
		}
	}
	visit(root)
	return found
}

// visibleChildren lists the nodes that a process finds in a directory.
func (n *node) visibleChildren() []int { return slices.Collect(maps.Values(n.names)) }

// possibleChildren lists the nodes that a directory may have after a power cut.
func (n *node) possibleChildren() []int {
	children := slices.Collect(maps.Values(n.kept))
	for _, c := range n.pending {
		children = slices.AppendSeq(children, maps.Values(c.sets))
	}
	return children
}

// looksLike reports whether a process sees the same in s and in other, from a node down.
func (s *state) looksLike(other *state, at int) bool {
	ours := s.nodes[at]
	theirs := other.nodes[at]
	if !maps.Equal(ours.names, theirs.names) || !bytes.Equal(ours.seen, theirs.seen) {
		return false
	}
	return !slices.ContainsFunc(ours.visibleChildren(), func(child int) bool { return !s.looksLike(other, child) })
}

// clone returns a state in which all that is seen in s is synced.
func (s *state) clone() *state {
	c := &state{clock: s.clock}
	for _, n := range s.nodes {
		if n.isDir() {
			c.nodes = append(c.nodes, &node{names: maps.Clone(n.names), kept: maps.Clone(n.names)})
		} else {
			c.nodes = append(c.nodes, syncedFile(slices.Clone(n.seen)))
		}
	}
	return c
}
