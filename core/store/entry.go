package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/core/session"
)

// An Entry is what the log holds of one command. It has the feature level that was in force at the leader who wrote it,
// and is applied by the rules of that level. A replica that meets a higher one than it knows stops; it never skips.
// Its bytes are
//
//	level  1 byte
//	kind   1 byte: 1 numbered, 2 internal
//	date   8 bytes, big-endian: the leader's wall clock, Unix milliseconds
//
// then, numbered: device (16 bytes), dseq and through (uvarints), the command's bytes behind their
// length (uvarint), and the evidence's bytes to the end; internal: the command's bytes to the end.
type Entry struct {
	Level    byte
	Date     int64
	Numbered bool
	Request  session.Request // Fingerprint is computed, not stored
	Command  []byte
	Evidence []byte
}

const (
	numberedEntry = 1
	internalEntry = 2
)

var ErrLevel = errors.New("entry of a newer feature level")

// EntryHead is room for all of an entry but its command and evidence.
const EntryHead = 64

func (e *Entry) Encode() []byte {
	return e.AppendTo(make([]byte, 0, EntryHead+len(e.Command)+len(e.Evidence)))
}

func (e *Entry) AppendTo(b []byte) []byte {
	kind := byte(internalEntry)
	if e.Numbered {
		kind = numberedEntry
	}
	b = append(b, e.Level, kind)
	b = binary.BigEndian.AppendUint64(b, uint64(e.Date))
	if !e.Numbered {
		return append(b, e.Command...)
	}
	b = append(b, e.Request.Device[:]...)
	b = binary.AppendUvarint(b, e.Request.DSeq)
	b = binary.AppendUvarint(b, e.Request.Through)
	b = binary.AppendUvarint(b, uint64(len(e.Command)))
	b = append(b, e.Command...)
	return append(b, e.Evidence...)
}

// DecodeEntry reads an entry for who knows that level.
func DecodeEntry(b []byte, level byte) (Entry, error) {
	if len(b) < 10 {
		return Entry{}, fmt.Errorf("entry of %d bytes, want at least 10", len(b))
	}
	if b[0] > level {
		return Entry{}, fmt.Errorf("%w: %d, this replica knows %d", ErrLevel, b[0], level)
	}
	e := Entry{Level: b[0], Date: int64(binary.BigEndian.Uint64(b[2:])), Numbered: b[1] == numberedEntry}
	if !e.Numbered {
		e.Command = b[10:]
		return e, nil
	}
	return e, e.decodeNumbered(b[10:])
}

func (e *Entry) decodeNumbered(b []byte) error {
	if len(b) < len(e.Request.Device) {
		return fmt.Errorf("numbered entry ends within its device")
	}
	b = b[copy(e.Request.Device[:], b):]
	var n uint64
	for _, v := range [...]*uint64{&e.Request.DSeq, &e.Request.Through, &n} {
		x, w := binary.Uvarint(b)
		if w <= 0 {
			return fmt.Errorf("numbered entry ends within its numbers")
		}
		*v, b = x, b[w:]
	}
	if n > uint64(len(b)) {
		return fmt.Errorf("command of %d bytes in the %d left", n, len(b))
	}
	e.Command, e.Evidence = b[:n], b[n:]
	e.Request.Fingerprint = chat.Fingerprint(e.Command)
	return nil
}

// Request is who asked for an entry, as the checkers of the simulator and `parleyd log` read it.
type Request struct {
	Level    byte
	Numbered bool
	session.Request
	Command chat.Command
}

// DecodeRequest reads the data of a log entry.
func DecodeRequest(data []byte) (Request, error) {
	e, err := DecodeEntry(data, chat.NewestLevel)
	if err != nil {
		return Request{}, err
	}
	cmd, err := chat.DecodeCommand(e.Command)
	return Request{Level: e.Level, Numbered: e.Numbered, Request: e.Request, Command: cmd}, err
}

// EvidenceOf reads from the data of a log entry what its leader had found out about the password.
func EvidenceOf(data []byte) (chat.Evidence, error) {
	e, err := DecodeEntry(data, chat.NewestLevel)
	if err != nil {
		return chat.Evidence{}, err
	}
	return chat.DecodeEvidence(e.Evidence)
}
