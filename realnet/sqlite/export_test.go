package sqlite

// WaitsForReaders says that the writer wants a quiet moment, and readers are still inside.
func (s *Store) WaitsForReaders() bool {
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	return s.gate.over != nil && s.gate.inside > 0
}
