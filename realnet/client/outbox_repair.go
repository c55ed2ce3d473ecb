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
	"parley/internal/durable"
)

// OutboxDamage says that an outbox cannot be read as it is. RepairOutbox makes another of what is left.
type OutboxDamage struct {
	Path string
	At   int64 // the byte where it begins
	Err  error
}

func (d *OutboxDamage) Error() string {
	return fmt.Sprintf("outbox %s, byte %d: %s", d.Path, d.At, d.Err)
}

// Unwrap gives what is wrong.
func (d *OutboxDamage) Unwrap() error { return d.Err }

// RepairOutbox makes a new outbox of all that can still be read of a damaged or missing one, for a device that was in
// use. The damaged file is kept: aside is its new name. The new one may not know all numbers that were drawn. The
// client finds out (core/session), so nothing is sent twice; a command that stands only in what cannot be read is not
// sent.
func RepairOutbox(lock *FileLock, path string, device session.DeviceID) (aside string, err error) {
	s := &OutboxFile{path: path, device: device, lock: lock}
	err = s.locked(func() error {
		var damage *OutboxDamage
		err := s.refresh()
		if !errors.As(err, &damage) {
			return err // another process has repaired it
		}
		s.forget()
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		box := newOutboxState()
		if len(data) > outboxHeader && session.DeviceID(data[len(outboxMagic):outboxHeader]) == device {
			box.salvage(data[outboxHeader:])
		}
		box.next = max(box.next, 2) // the device has used number 1
		aside = fmt.Sprintf("%s.damaged-%s", path, time.Now().UTC().Format("20060102T150405.000"))
		if err := os.Link(path, aside); err != nil { // the place is never empty: another process would begin anew
			if err := durable.Replace(aside, durable.Bytes(data)); err != nil {
				return fmt.Errorf("keep the damaged outbox: %w", err)
			}
		}
		return s.replace(box.payload())
	})
	s.forget()
	return aside, err
}

// CreateOutbox makes the outbox of a device that was in use, if it is missing.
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

// salvage takes in every frame that is whole.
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
		if n >= b.next { // withdrawn: whoever gave it was told that it is not sent
			delete(b.lines, n)
		}
	}
}
