package client

import (
	"os"
	"time"

	"parley/internal/sys/bounded"
)

// The outbox is append-only, so a command's text stays in the file after its response arrives. The message may later be
// deleted or erased without this device finding out. The file is therefore compacted soon after any command is settled:
// after compactionDelay, or on Close. An idempotency key retains only a hash of its command.

// compactionDelay is how long the text of a completed command may stay in the outbox file. It limits how often a busy
// client rewrites the file.
const compactionDelay = time.Minute

// forgetLater schedules forgetSettled if the file contains a settled command. The caller holds mu.
func (s *OutboxFile) forgetLater() {
	if !s.box.spent || s.forgetting != nil || s.closed {
		return
	}
	s.forgetting = time.AfterFunc(compactionDelay, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.forgetting = nil
		if !s.closed {
			s.forgetSettled()
			s.forgetLater()
		}
	})
}

// forgetSettled compacts the file, unless another process holds the lock or still needs the file's contents. It never
// waits for the lock. A failure loses no data, and the next use of the outbox retries. The caller holds mu.
func (s *OutboxFile) forgetSettled() {
	if !s.box.spent {
		return
	}
	if free, err := s.lock.TryLock(); err != nil || !free {
		return
	}
	defer s.lock.Unlock()
	// The device was deleted, and refresh would recreate its file.
	if _, err := os.Stat(s.path); err != nil {
		return
	}
	if s.refresh() == nil && s.box.spent && s.shared == 0 {
		_ = s.compact()
	}
}

// RetireOutbox removes the outbox of a device that has been signed out. It saves only the idempotency keys, in a file
// at keysPath that InheritKeys can read.
func RetireOutbox(path, keysPath string) error {
	data, err := bounded.ReadFile(path, bounded.Journal)
	if err != nil {
		return err
	}
	kept := &OutboxFile{path: keysPath}
	box := newOutboxState()
	for _, k := range keysToInherit(data) {
		box.keys[k.key] = k
	}
	if err := kept.replace(box.payload()); err != nil {
		return err
	}
	return os.Remove(path)
}
