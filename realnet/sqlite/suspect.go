package sqlite

import (
	"errors"
	"os"
	"path/filepath"
)

// suspectName is a file that a store leaves behind when something failed: it holds what. It needs no
// sync: should it get lost, nothing else is. The next Open quotes it if it finds damage, and removes
// it when it found none.
const suspectName = "SUSPECT"

// suspect leaves the flag, as well as the disk lets it.
func (s *Store) suspect(cause error) {
	f, err := s.disk.Open(filepath.Join(s.dir, suspectName), os.O_RDWR|os.O_CREATE)
	if err != nil {
		return // the disk is failing: cause is what people must hear of
	}
	_, _ = f.WriteAt([]byte(cause.Error()+"\n"), 0)
	_ = f.Close()
}

// rereadIfSuspect has database and WAL read from the disk itself, if the store failed when it was last used. Nothing
// may have them open yet.
func (s *Store) rereadIfSuspect() error {
	if _, err := s.disk.Size(filepath.Join(s.dir, suspectName)); err != nil {
		return nil // no flag, or none that can be seen
	}
	return s.reread()
}

// reread has the system forget what it holds of them.
func (s *Store) reread() error {
	for _, path := range []string{s.path, s.path + walSuffix} {
		if err := s.disk.Reread(path); err != nil && !missing(err) {
			return err
		}
	}
	return nil
}

// suspicion is what the flag says, or nothing.
func (s *Store) suspicion() string {
	f, err := s.disk.Open(filepath.Join(s.dir, suspectName), os.O_RDONLY)
	if err != nil {
		return ""
	}
	defer f.Close()
	b := make([]byte, 300)
	n, _ := f.ReadAt(b, 0)
	for i, c := range b[:n] {
		if c == '\n' {
			n = i
			break
		}
	}
	return string(b[:n])
}

// quote adds what failed before to a refusal for damage.
func (s *Store) quote(err error) error {
	var refused *Refused
	if said := s.suspicion(); said != "" && errors.As(err, &refused) && refused.Reason == Damaged {
		refused.Text += " (an error occurred when it was last used: " + said + ")"
	}
	return err
}

// trust removes the flag.
func (s *Store) trust() error {
	err := s.disk.Remove(filepath.Join(s.dir, suspectName))
	if missing(err) {
		return nil
	}
	return err
}
