package client

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"time"

	"parley/core/session"
	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
)

// OutboxDamage reports that an outbox file is corrupt. RepairOutbox rebuilds the file from its readable parts.
type OutboxDamage struct {
	Path string
	At   int64 // byte offset of the corruption
	Err  error
}

func (d *OutboxDamage) Error() string {
	return fmt.Sprintf("outbox %s, byte %d: %s", d.Path, d.At, d.Err)
}

// Unwrap returns the underlying error.
func (d *OutboxDamage) Unwrap() error { return d.Err }

// RepairOutbox rebuilds a corrupt or missing outbox from whatever is still readable, for a device that has been in use.
// It keeps the corrupt file and returns its new path as aside. The new outbox may lack some sequence numbers that were
// already used, but core/session detects this, so no command is sent twice. Commands that were only in the unreadable
// part are not sent.
func RepairOutbox(lock *FileLock, path string, device session.DeviceID) (aside string, err error) {
	s := &OutboxFile{path: path, device: device, lock: lock}
	err = s.locked(func() error {
		err := s.refresh()
		if _, ok := errors.AsType[*OutboxDamage](err); !ok {
			// The file isn't corrupt, for example because another process has repaired it.
			return err
		}
		s.forget()
		data, err := bounded.ReadFile(path, bounded.Journal)
		if err != nil {
			return err
		}
		box := newOutboxState()
		if len(data) > outboxHeader && session.DeviceID(data[len(outboxMagic):outboxHeader]) == device {
			box.salvage(data[outboxHeader:])
		}
		box.next = max(box.next, 2) // the device has already used sequence number 1
		aside = fmt.Sprintf("%s.damaged-%s", path, time.Now().UTC().Format("20060102T150405.000"))
		// Link instead of renaming, because another process would create an empty outbox if the path were missing.
		if err := os.Link(path, aside); err != nil {
			if err := durable.Replace(aside, durable.Bytes(data)); err != nil {
				return fmt.Errorf("keep the corrupt outbox: %w", err)
			}
		}
		return s.replace(box.payload())
	})
	s.forget()
	return aside, err
}

// CreateOutbox recreates a missing outbox for a device that has already been used. It leaves an existing file alone.
func CreateOutbox(lock *FileLock, path string, device session.DeviceID) error {
	s := &OutboxFile{path: path, device: device, lock: lock}
	return s.locked(func() error {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		box := newOutboxState()
		box.next = 2
		return s.replace(box.payload())
	})
}

// salvage loads every intact frame in data and skips corrupt bytes.
func (b *outboxState) salvage(data []byte) {
	for len(data) >= 8 {
		n := int64(binary.BigEndian.Uint32(data))
		if n == 0 || n+8 > int64(len(data)) ||
			crc32.Checksum(data[8:8+n], castagnoli) != binary.BigEndian.Uint32(data[4:]) ||
			b.readPayload(data[8:8+n]) != nil {
			data = data[1:]
			continue
		}
		data = data[8+n:]
	}
	for n := range b.lines {
		// This command was withdrawn, and its caller was told that it won't be sent.
		if n >= b.next {
			delete(b.lines, n)
		}
	}
}
