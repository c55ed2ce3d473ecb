package replica

import (
	"encoding/binary"
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/core/session"
)

// An entry is what the log holds of one command. It has the feature level that was in force at the leader who wrote it,
// and is applied by the rules of that level. A replica that meets a higher one than it knows stops; it never skips.
// Its bytes are
//
//	level  1 byte
//	kind   1 byte: 1 numbered, 2 internal
//	date   8 bytes, big-endian: the leader's wall clock, Unix milliseconds
//
// then, numbered: device (16 bytes), dseq and through (uvarints), the command's bytes behind their
// length (uvarint), and the evidence's bytes to the end; internal: the command's bytes to the end.
type entry struct {
	level    byte
	date     int64
	numbered bool
	request  session.Request // Fingerprint is computed, not stored
	command  []byte
	evidence []byte
}

const (
	numberedEntry = 1
	internalEntry = 2
)

var errLevel = errors.New("entry of a newer feature level")

// entryHead is room for all of an entry but its command and evidence.
const entryHead = 64

func (e *entry) encode() []byte {
	return e.appendTo(make([]byte, 0, entryHead+len(e.command)+len(e.evidence)))
}

func (e *entry) appendTo(b []byte) []byte {
	kind := byte(internalEntry)
	if e.numbered {
		kind = numberedEntry
	}
	b = append(b, e.level, kind)
	b = binary.BigEndian.AppendUint64(b, uint64(e.date))
	if !e.numbered {
		return append(b, e.command...)
	}
	b = append(b, e.request.Device[:]...)
	b = binary.AppendUvarint(b, e.request.DSeq)
	b = binary.AppendUvarint(b, e.request.Through)
	b = binary.AppendUvarint(b, uint64(len(e.command)))
	b = append(b, e.command...)
	return append(b, e.evidence...)
}

// decodeEntry reads an entry for who knows that level.
func decodeEntry(b []byte, level byte) (entry, error) {
	if len(b) < 10 {
		return entry{}, fmt.Errorf("entry of %d bytes, want at least 10", len(b))
	}
	if b[0] > level {
		return entry{}, fmt.Errorf("%w: %d, this replica knows %d", errLevel, b[0], level)
	}
	e := entry{level: b[0], date: int64(binary.BigEndian.Uint64(b[2:])), numbered: b[1] == numberedEntry}
	if !e.numbered {
		e.command = b[10:]
		return e, nil
	}
	return e, e.decodeNumbered(b[10:])
}

func (e *entry) decodeNumbered(b []byte) error {
	if len(b) < len(e.request.Device) {
		return fmt.Errorf("numbered entry ends within its device")
	}
	b = b[copy(e.request.Device[:], b):]
	var n uint64
	for _, v := range [...]*uint64{&e.request.DSeq, &e.request.Through, &n} {
		x, w := binary.Uvarint(b)
		if w <= 0 {
			return fmt.Errorf("numbered entry ends within its numbers")
		}
		*v, b = x, b[w:]
	}
	if n > uint64(len(b)) {
		return fmt.Errorf("command of %d bytes in the %d left", n, len(b))
	}
	e.command, e.evidence = b[:n], b[n:]
	e.request.Fingerprint = chat.Fingerprint(e.command)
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
	e, err := decodeEntry(data, chat.NewestLevel)
	if err != nil {
		return Request{}, err
	}
	cmd, err := chat.DecodeCommand(e.command)
	return Request{Level: e.level, Numbered: e.numbered, Request: e.request, Command: cmd}, err
}

// EvidenceOf reads from the data of a log entry what its leader had found out about the password.
func EvidenceOf(data []byte) (chat.Evidence, error) {
	e, err := decodeEntry(data, chat.NewestLevel)
	if err != nil {
		return chat.Evidence{}, err
	}
	return chat.DecodeEvidence(e.evidence)
}
