package client

import (
	"os"
	"time"
)

// The outbox only appends, so a command's text outlasts its answer there. The message may be taken back, removed or
// erased later, and this device need not hear of that. So the file is written anew soon after any command is settled:
// after forgetAfter, or at Close. A key keeps only a hash of its command.

// forgetAfter bounds how often a busy client writes its file anew for this reason.
const forgetAfter = time.Minute

// forgetLater sets the timer, if the file has a settled command. The caller holds mu.
func (s *OutboxFile) forgetLater() {
	if !s.box.spent || s.forgetting != nil || s.closed {
		return
	}
	s.forgetting = time.AfterFunc(forgetAfter, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.forgetting = nil
		if !s.closed {
			s.forgetSettled()
			s.forgetLater()
		}
	})
}

// forgetSettled writes the file anew, unless another process needs it as it is. It never waits for one. A failure loses
// nothing, and the next use of the outbox tries again. The caller holds mu.
func (s *OutboxFile) forgetSettled() {
	if !s.box.spent {
		return
	}
	if free, err := s.lock.TryLock(); err != nil || !free {
		return
	}
	defer s.lock.Unlock()
	if _, err := os.Stat(s.path); err != nil { // the device is gone, and refresh would make another file
		return
	}
	if s.refresh() == nil && s.box.spent && s.shared == 0 {
		_ = s.compact()
	}
}

// RetireOutbox removes the outbox of a device that is closed. Of all that it held, only the keys are kept, in a file
// for InheritKeys.
func RetireOutbox(path, keysPath string) error {
	data, err := os.ReadFile(path)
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
