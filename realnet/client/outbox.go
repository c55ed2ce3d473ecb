package client

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	"parley/core/session"
	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
)

// Store keeps what a client must not forget. Its methods are called one at a time.
type Store interface {
	// Load gives what the store holds.
	Load() (session.ClientRecovered, error)
	// Save makes a step durable before it returns. answers has those to the numbers it settles, but
	// for numbers that were withdrawn or voided.
	Save(s *session.Save, answers map[uint64][]byte) error
	// Answer gives the answer to a number that was settled lately.
	Answer(dseq uint64) (answer []byte, ok bool, err error)
}

// OutboxFile is a Store in one file, which several processes may share. Each step is made
// under a lock that is never held across the network. A process whose step rests on something that
// another has changed is told so by ErrOutboxMoved, and loads again: when it draws a number that the
// other has drawn, or withdraws a line that the other has seen and may send.
//
// # Bytes
//
// The file is a header (outboxMagic, then the 16 bytes of the device) and frames. A frame is the
// length of its payload and the CRC-32C of it, 4 bytes big-endian each, then the payload: changes,
// one after the other. A change is a kind byte and
//
//	put      number, flags (1 first, 2 alone, 4 secret, 8 void, 16 withdrawn), length and bytes of the command
//	settled  number, length and bytes of the answer; the line goes
//	dropped  number: the line goes without an answer
//	numbers  the next number, through, epoch and index of the highest position
//	adopted  the process, by a number drawn at random, that has loaded the lines that are there
//
// where numbers are uvarints. A frame is written and synced as a whole, so only the last can be
// torn: what is left of it is dropped. Anything else that does not parse is damage, and refused:
// guessing which numbers are drawn would make one message of two, or two of one.
type OutboxFile struct {
	path   string
	device session.DeviceID
	mu     sync.Mutex // as lock, within this process
	lock   *FileLock
	self   uint64 // this process, in adopted changes

	file *os.File // the file as last seen: another process may have put a new one in its place
	size int64    // what of it is in box
	box  outboxState

	seen      uint64 // the highest number drawn, as far as this process's machine knows
	epoch     uint64 // of the position, likewise
	crossings uint64 // likewise
	adopted   bool   // another process has loaded lines since this one did

	// See outbox_share.go.
	shared  uint64   // the last line that another process may know; 0: none
	fetched []uint64 // awaited numbers that had their answers at the last Load

	names map[uint64]string // the keys of lines that the next Save adds

	forgetting *time.Timer // see outbox_compaction.go; nil: none is set
	closed     bool
}

// ErrOutboxMoved says that another process has used the outbox, and that the step cannot be made.
// Nothing was saved: load again.
var ErrOutboxMoved = errors.New("the outbox was changed by another process")

const (
	outboxFamily  = "parley outbox "
	outboxMagic   = outboxFamily + "1\n"
	outboxHeader  = len(outboxMagic) + len(session.DeviceID{})
	outboxCompact = 256 << 10 // larger files are written anew when little of them counts
	outboxAnswers = session.MaxAhead
)

// The kinds of changes in the file.
const (
	outboxPut byte = iota + 1
	outboxSettled
	outboxDropped
	outboxNumbers
	outboxAdopted
)

// OpenOutbox opens or makes the outbox of a device. lockPath names the lock file, which stays.
func OpenOutbox(path, lockPath string, device session.DeviceID) (*OutboxFile, error) {
	lock, err := OpenFileLock(lockPath)
	if err != nil {
		return nil, err
	}
	return OpenOutboxUnder(lock, path, device)
}

// OpenOutboxUnder is OpenOutbox with a lock that is there already. The outbox closes it. Of a damaged file the error is an
// *OutboxDamage.
func OpenOutboxUnder(lock *FileLock, path string, device session.DeviceID) (*OutboxFile, error) {
	s := &OutboxFile{path: path, device: device, lock: lock, self: mathrand.Uint64()}
	if err := s.locked(s.refresh); err != nil {
		_ = s.Close()
		return nil, err
	}
	return s, nil
}

// Close removes the texts of settled commands from the file, and lets go of it and the lock.
func (s *OutboxFile) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.forgetting != nil {
		s.forgetting.Stop()
	}
	if !s.closed {
		s.forgetSettled()
	}
	s.closed = true
	var err error
	if s.file != nil {
		err = s.file.Close()
	}
	return errors.Join(err, s.lock.Close())
}

// Load reads what this and other processes have put there, and leaves word that it has: the lines may
// be sent by this process from now on.
func (s *OutboxFile) Load() (session.ClientRecovered, error) {
	var rec session.ClientRecovered
	err := s.locked(func() error {
		if err := s.refresh(); err != nil {
			return err
		}
		rec = s.box.recovered()
		s.seen, s.epoch, s.crossings, s.adopted = s.box.next-1, rec.Pos.Epoch, rec.History.Crossings, false
		s.await(rec.Lines)
		if len(rec.Lines) == 0 {
			return nil
		}
		return s.append(binary.AppendUvarint([]byte{outboxAdopted}, s.self), false)
	})
	return rec, err
}

// Answer gives the recorded answer to a number that was settled lately, by whichever process.
func (s *OutboxFile) Answer(dseq uint64) (answer []byte, ok bool, err error) {
	err = s.locked(func() error {
		err := s.refresh()
		answer, ok = s.box.answer(dseq)
		return err
	})
	return answer, ok, err
}

// Save makes a step durable.
func (s *OutboxFile) Save(save *session.Save, answers map[uint64][]byte) error {
	defer clear(s.names)
	return s.locked(func() error {
		if err := s.refresh(); err != nil {
			return err
		}
		moved := s.box.next-1 != s.seen
		switch crosses := s.epoch != 0 && (save.Pos.Epoch > s.epoch || save.History.Crossings > s.crossings); {
		case s.crossedElsewhere(), s.box.undoesWithdrawal(save, answers), crosses && (moved || s.answeredElsewhere(save)):
			return ErrOutboxMoved
		case crosses: // what others have loaded they cannot send to the new cluster
			s.carryKeys(save, answers)
		case (moved || s.adopted) && s.box.claims(save, answers, s.seen, moved):
			return ErrOutboxMoved
		}
		next := save.Next
		if moved {
			next = s.box.next
		}
		if err := s.append(s.box.step(save, answers, s.names, next), true); err != nil {
			s.forget()
			return err
		}
		s.seen, s.epoch, s.crossings = save.Next-1, save.Pos.Epoch, save.History.Crossings
		for _, n := range save.Settle {
			delete(s.box.awaited, n)
		}
		s.box.awaited.add(save.Add)
		return nil
	})
}

// locked runs do under the lock.
func (s *OutboxFile) locked(do func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.lock.Lock(); err != nil {
		return err
	}
	err := do()
	s.forgetLater()
	return errors.Join(err, s.lock.Unlock())
}

// append adds a frame, or writes the file anew when it has become long.
func (s *OutboxFile) append(payload []byte, sync bool) error {
	if (s.size > outboxCompact && s.shared == 0 || s.size > outboxLargest) && s.size > 2*s.box.bytes() {
		return s.compact()
	}
	frame := appendFrame(nil, payload)
	_, err := s.file.WriteAt(frame, s.size)
	if err == nil && sync {
		err = s.file.Sync()
	}
	if err != nil { // a line that its owner is told was not kept must not be found and sent later
		return errors.Join(fmt.Errorf("write outbox: %w", err), s.file.Truncate(s.size))
	}
	s.size += int64(len(frame))
	s.shared = s.box.lastLine(s.shared)
	return nil
}

// refresh takes in what other processes did, and cuts what a crash left of a last frame. After an
// error the state is read from the start the next time.
func (s *OutboxFile) refresh() (err error) {
	defer func() {
		if err != nil {
			s.forget()
		}
	}()
	if err := s.reopen(); err != nil {
		return err
	}
	info, err := s.file.Stat()
	if err != nil {
		return fmt.Errorf("open outbox: %w", err)
	}
	if info.Size() == s.size {
		return nil
	}
	if info.Size() > bounded.Journal {
		return fmt.Errorf("read outbox %s: %w", s.path, &bounded.TooLargeError{Limit: bounded.Journal})
	}
	data := make([]byte, max(info.Size()-s.size, 0))
	if _, err := io.ReadFull(io.NewSectionReader(s.file, s.size, info.Size()), data); err != nil {
		return fmt.Errorf("read outbox: %w", err)
	}
	good, err := s.box.read(data)
	if err != nil {
		if errors.Is(err, errOutboxBytes) {
			return &OutboxDamage{Path: s.path, At: s.size + int64(good), Err: err}
		}
		return fmt.Errorf("outbox %s, byte %d: %w", s.path, s.size+int64(good), err)
	}
	for _, who := range s.box.loaders {
		s.adopted = s.adopted || who != s.self
	}
	s.box.loaders = s.box.loaders[:0]
	s.size += int64(good)
	s.shared = s.box.lastLine(s.box.next)
	if s.size < info.Size() {
		if err := s.file.Truncate(s.size); err != nil {
			return fmt.Errorf("cut the torn end of the outbox: %w", err)
		}
	}
	return nil
}

// reopen makes sure that file is the one now under path, with a header.
func (s *OutboxFile) reopen() error {
	now, err := os.Stat(s.path)
	if err == nil && s.file != nil {
		if have, err := s.file.Stat(); err == nil && os.SameFile(have, now) && now.Size() >= s.size {
			return nil
		}
	}
	s.adopted = s.adopted || s.file != nil && len(s.box.awaited) > 0
	s.drain()
	s.forget()
	if errors.Is(err, fs.ErrNotExist) {
		if err := s.replace(nil); err != nil {
			return err
		}
	}
	if s.file, err = os.OpenFile(s.path, os.O_RDWR, 0o600); err != nil {
		return fmt.Errorf("open outbox: %w", err)
	}
	return s.readHeader()
}

func (s *OutboxFile) readHeader() error {
	head := make([]byte, outboxHeader)
	switch _, err := s.file.ReadAt(head, 0); {
	case errors.Is(err, io.EOF):
		return &OutboxDamage{Path: s.path, Err: errors.New("its beginning is missing")}
	case err != nil:
		return fmt.Errorf("read outbox: %w", err)
	case string(head[:len(outboxMagic)]) != outboxMagic && strings.HasPrefix(string(head), outboxFamily):
		return fmt.Errorf("%s is not an outbox of this version", s.path)
	case string(head[:len(outboxMagic)]) != outboxMagic:
		return &OutboxDamage{Path: s.path, Err: errors.New("it does not begin like an outbox")}
	case session.DeviceID(head[len(outboxMagic):]) != s.device:
		return &OutboxDamage{Path: s.path, Err: errors.New("it belongs to another device")}
	}
	s.size = int64(outboxHeader)
	return nil
}

// forget drops what is known of the file.
func (s *OutboxFile) forget() {
	if s.file != nil {
		_ = s.file.Close()
	}
	box := newOutboxState()
	maps.Copy(box.awaited, s.box.awaited)
	s.file, s.size, s.box = nil, 0, box
}

// compact writes what counts into a new file, and opens that. Who has loaded is not in it: to the
// others that know a line, a new file means that somebody has.
func (s *OutboxFile) compact() error {
	adopted, shared := s.adopted, s.shared
	if err := s.replace(s.box.payload()); err != nil {
		return err
	}
	err := s.refresh()
	s.adopted, s.shared = adopted, shared
	return err
}

// replace puts a new file in place of the old: all of it or nothing.
func (s *OutboxFile) replace(payload []byte) error {
	data := append([]byte(outboxMagic), s.device[:]...)
	if len(payload) > 0 {
		data = appendFrame(data, payload)
	}
	if err := durable.Replace(s.path, durable.Bytes(data)); err != nil {
		return fmt.Errorf("write outbox: %w", err)
	}
	return nil
}
