package platter

// This file copies between a platter and a real directory.

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
)

// Load returns a platter with a fully synced copy of the real directory dir. It copies only regular files and
// directories.
func Load(dir string) (*Platter, error) {
	s := newState()
	if err := s.loadDir(rootNode, dataName, dir); err != nil {
		return nil, fmt.Errorf("load a platter: %w", err)
	}
	return newPlatter(s), nil
}

func (s *state) loadDir(parent int, name, path string) error {
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	dir := s.addSynced(parent, name, newDirectory())
	for _, e := range entries {
		switch {
		case e.IsDir():
			err = s.loadDir(dir, e.Name(), filepath.Join(path, e.Name()))
		case e.Type().IsRegular():
			var b []byte
			b, err = os.ReadFile(filepath.Join(path, e.Name()))
			s.addSynced(dir, e.Name(), syncedFile(b))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *state) addSynced(dir int, name string, n *node) int {
	at := len(s.nodes)
	s.nodes = append(s.nodes, n)
	s.nodes[dir].names[name] = at
	s.nodes[dir].durableNames[name] = at
	return at
}

// CopyTo makes the real directory dir identical to what a process currently sees on p. It creates dir if needed, and
// removes everything in it that is not on the platter.
func (p *Platter) CopyTo(dir string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	data := newDirectory()
	_, at := p.state.find(dataName)
	if at != noNode {
		data = p.state.nodes[at]
	}
	if err := p.state.copyDir(data, dir); err != nil {
		return fmt.Errorf("copy a platter: %w", err)
	}
	return nil
}

func (s *state) copyDir(dir *node, path string) error {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	if err := s.removeOthers(dir, path); err != nil {
		return err
	}
	for name, at := range maps.All(dir.names) {
		var err error
		n := s.nodes[at]
		if n.isDir() {
			err = s.copyDir(n, filepath.Join(path, name))
		} else {
			err = os.WriteFile(filepath.Join(path, name), n.content, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// removeOthers removes the entries of the real directory at path that are missing from dir or have a different type
// there.
func (s *state) removeOthers(dir *node, path string) error {
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		at, ok := dir.names[e.Name()]
		sameType := e.Type().IsRegular()
		if ok && s.nodes[at].isDir() {
			sameType = e.IsDir()
		}
		if ok && sameType {
			continue
		}
		if err := os.RemoveAll(filepath.Join(path, e.Name())); err != nil {
			return err
		}
	}
	return nil
}
