package platter

import (
	"bytes"
	"maps"
	"slices"
	"strings"
)

// change is one operation that modifies the disk's contents or their durability.
type change struct {
	kind    changeKind
	node    int    // the file, or the directory whose entries change or are synced
	off     int64  // the offset of a write, or the new size for a truncation
	data    []byte // the bytes written
	entries map[string]int
	note    func(*Note)
	seq     int // the state's clock when the change became pending
}

type changeKind uint8

const (
	noted          changeKind = iota // an update to the Note, not a disk operation
	madeFile                         // a file was created, but has no name yet
	madeDir                          // a directory was created, but has no name yet
	wrote                            // data was written to a file
	truncated                        // a file's size was set
	entriesChanged                   // directory entries were added or removed
	synced                           // a file was synced
	dirSynced                        // a directory was synced
	syncFailed                       // a sync failed: pending changes stay visible but never become durable
)

const (
	noNode   = -1     // the node number of a missing or removed name
	rootNode = 0      // the node number of the top directory
	dataName = "data" // the top directory's entry that each process sees under its own path
)

// state holds a disk's contents in two versions: what processes see, and what is durable.
type state struct {
	nodes []*node
	clock int
}

type node struct {
	names        map[string]int // a directory's visible entries; nil for a file
	durableNames map[string]int

	content, durable []byte   // a file's visible and durable bytes
	pending          []change // unsynced changes, oldest first
	failedSyncs      int      // number of failed syncs
	lastSyncErr      error    // error of the last failed sync

	unlinked bool // no visible name refers to the node; set by collectGarbage
	locks    fileLocks
}

func (n *node) isDir() bool { return n.names != nil }

// syncedFile returns a fully synced file that takes ownership of b.
func syncedFile(b []byte) *node { return &node{content: b, durable: slices.Clone(b)} }

func newDirectory() *node { return &node{names: map[string]int{}, durableNames: map[string]int{}} }

func newState() *state { return &state{nodes: []*node{newDirectory()}} }

func (s *state) apply(c change) {
	n := s.nodes[c.node]
	s.clock++
	c.seq = s.clock
	switch c.kind {
	case madeFile:
		s.nodes = append(s.nodes, &node{})
	case madeDir:
		s.nodes = append(s.nodes, newDirectory())
	case wrote, truncated:
		n.content = c.applyTo(n.content)
		n.pending = append(n.pending, c)
	case entriesChanged:
		applyEntries(n.names, c.entries)
		n.pending = append(n.pending, c)
	case synced:
		for _, w := range n.pending {
			n.durable = w.applyTo(n.durable)
		}
		n.pending = nil
	case dirSynced:
		n.durableNames = maps.Clone(n.names)
		n.pending = nil
	case syncFailed:
		n.pending = nil
		n.failedSyncs++
	}
}

// applyTo applies a write or truncation to b and returns the result. It modifies b in place if there is capacity.
func (c change) applyTo(b []byte) []byte {
	if c.kind == truncated {
		if c.off <= int64(len(b)) {
			return b[:c.off]
		}
		return zeroExtend(b, c.off)
	}
	b = zeroExtend(b, c.off+int64(len(c.data)))
	copy(b[c.off:], c.data)
	return b
}

// zeroExtend pads b with zeros to at least size bytes.
func zeroExtend(b []byte, size int64) []byte {
	if n := size - int64(len(b)); n > 0 {
		had := len(b)
		b = slices.Grow(b, int(n))[:size]
		clear(b[had:])
	}
	return b
}

func applyEntries(names, sets map[string]int) {
	for name, to := range sets {
		if to == noNode {
			delete(names, name)
		} else {
			names[name] = to
		}
	}
}

// find resolves a path from the top directory, using the visible entries. It returns the node numbers of the parent
// directory and of the last element. Either is noNode if it does not exist.
func (s *state) find(path string) (dir, at int) {
	dir = noNode
	at = rootNode
	for _, name := range strings.FieldsFunc(path, func(r rune) bool { return r == '/' }) {
		if at == noNode || !s.nodes[at].isDir() {
			return noNode, noNode
		}
		dir = at
		to, ok := s.nodes[dir].names[name]
		if !ok {
			to = noNode
		}
		at = to
	}
	return dir, at
}

// reachable reports, for each node, whether a path from the top directory leads to it.
func (s *state) reachable(children func(*node) []int) []bool {
	found := make([]bool, len(s.nodes))
	var visit func(at int)
	visit = func(at int) {
		if at == noNode || found[at] {
			return
		}
		found[at] = true
		if s.nodes[at].isDir() {
			for _, child := range children(s.nodes[at]) {
				visit(child)
			}
		}
	}
	visit(rootNode)
	return found
}

// visibleChildren returns the nodes that a process sees in a directory.
func (n *node) visibleChildren() []int { return slices.Collect(maps.Values(n.names)) }

// possibleChildren returns the nodes that a directory may contain after a power loss.
func (n *node) possibleChildren() []int {
	children := slices.Collect(maps.Values(n.durableNames))
	for _, c := range n.pending {
		children = slices.AppendSeq(children, maps.Values(c.entries))
	}
	return children
}

// looksLike reports whether a process sees the same tree under node at in s and in other.
func (s *state) looksLike(other *state, at int) bool {
	ours := s.nodes[at]
	theirs := other.nodes[at]
	if !maps.Equal(ours.names, theirs.names) || !bytes.Equal(ours.content, theirs.content) {
		return false
	}
	return !slices.ContainsFunc(ours.visibleChildren(), func(child int) bool { return !s.looksLike(other, child) })
}

// clone returns a copy of s in which everything visible is also durable.
func (s *state) clone() *state {
	c := &state{clock: s.clock}
	for _, n := range s.nodes {
		if n.isDir() {
			c.nodes = append(c.nodes, &node{names: maps.Clone(n.names), durableNames: maps.Clone(n.names)})
		} else {
			c.nodes = append(c.nodes, syncedFile(slices.Clone(n.content)))
		}
	}
	return c
}
