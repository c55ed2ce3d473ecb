package platter

// This file lets tests inspect and corrupt files without a Process. Paths are relative to the platter's directory.

import (
	"maps"
	"path/filepath"
	"slices"
)

// Bits returns the size of a file in bits, or 0 if it does not exist.
func (p *Platter) Bits(name string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, at := p.state.find(dataName + "/" + name)
	if at == noNode {
		return 0
	}
	return 8 * len(p.state.nodes[at].content)
}

// OpenFiles counts the distinct files that processes have open.
func (p *Platter) OpenFiles() (count int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, handles := range p.openCounts {
		count += min(handles, 1)
	}
	return count
}

// Lose removes a file immediately and durably, bypassing processes, hooks and the Record.
func (p *Platter) Lose(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	dir, _ := p.state.find(dataName + "/" + name)
	delete(p.state.nodes[dir].names, name)
	delete(p.state.nodes[dir].durableNames, name)
	p.collectGarbage()
}

// Copy returns a new platter on which everything that is visible on p is durable.
func (p *Platter) Copy() *Platter {
	p.mu.Lock()
	defer p.mu.Unlock()
	return newPlatter(p.state.clone())
}

// Rotten returns a copy of p in which one bit of a file is flipped.
func (p *Platter) Rotten(name string, bit int) *Platter {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.state.clone()
	_, at := s.find(dataName + "/" + name)
	for _, b := range [][]byte{s.nodes[at].content, s.nodes[at].durable} {
		b[bit/8] ^= 1 << (bit % 8)
	}
	return newPlatter(s)
}

// Files returns the contents of all files on p, by path.
func (p *Platter) Files() map[string][]byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	files := map[string][]byte{}
	var walk func(path string, n *node)
	walk = func(path string, n *node) {
		if !n.isDir() {
			files[path] = slices.Clone(n.content)
		}
		for name, at := range maps.All(n.names) {
			walk(filepath.Join(path, name), p.state.nodes[at])
		}
	}
	_, at := p.state.find(dataName)
	if at != noNode {
		walk("", p.state.nodes[at])
	}
	return files
}
