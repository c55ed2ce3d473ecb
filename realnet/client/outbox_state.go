package client

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// outboxState is what the changes in a file add up to.
type outboxState struct {
	next    uint64 // the next number to draw
	through uint64
	pos     session.Pos
	history storedHistory
	lines   map[uint64]session.Line // drawn, not settled
	answers map[uint64][]byte       // of the last few settled
	keys    map[string]keyed
	loaders []uint64 // who has loaded, since this was last emptied
	awaited awaited  // by this process; it outlives the file
	spent   bool     // the file has a line that is not among the lines any more
}

func newOutboxState() outboxState {
	return outboxState{next: 1, lines: map[uint64]session.Line{}, answers: map[uint64][]byte{}, keys: map[string]keyed{}, awaited: awaited{}}
}

// recovered is the state as a client wants it.
func (b *outboxState) recovered() session.ClientRecovered {
	rec := session.ClientRecovered{NextDSeq: b.next, Through: b.through, Pos: b.pos, History: b.currentHistory().History}
	for _, n := range slices.Sorted(maps.Keys(b.lines)) {
		rec.Lines = append(rec.Lines, b.lines[n])
		rec.Through = min(rec.Through, n-1)
	}
	return rec
}

// claims says whether a step rests on nobody else having been here: it draws numbers above seen, or
// takes back lines that may have been sent by others, or were answered to them, or numbers before which others have drawn.
func (b *outboxState) claims(s *session.Save, answers map[uint64][]byte, seen uint64, moved bool) bool {
	for _, n := range s.Settle {
		line, open := b.lines[n]
		_, answered := answers[n]
		_, elsewhere := b.answer(n)
		if open && (n >= s.Next || !answered && !line.Void) || !open && !answered && elsewhere {
			return true
		}
	}
	for _, line := range s.Add {
		have, open := b.lines[line.DSeq]
		if line.DSeq > seen && moved || open && line.Void && !have.Void || b.awaited[line.DSeq] != nil {
			return true
		}
	}
	return false
}

// step applies a step, and gives its bytes. names has the keys of lines that it adds.
func (b *outboxState) step(s *session.Save, answers map[uint64][]byte, names map[uint64]string, next uint64) (p []byte) {
	for _, n := range s.Settle {
		if _, open := b.lines[n]; !open {
			continue // another process was faster
		}
		if answer, ok := answers[n]; ok {
			p = append(appendAnswer(p, n, answer), b.answered(n, answer)...)
			b.settle(n, answer)
		} else {
			p = binary.AppendUvarint(append(p, outboxDropped), n)
			p = append(p, b.answered(n, nil)...)
			b.drop(n)
		}
	}
	for _, line := range s.Add {
		p = appendLine(p, line)
		b.put(line)
		if key := names[line.DSeq]; key != "" {
			p = append(p, b.bind(key, line)...)
		}
	}
	p = b.stepHistory(p, s)
	b.next, b.through = next, max(b.through, s.Through)
	return b.appendNumbers(p)
}

func (b *outboxState) put(line session.Line) {
	b.replaced(line)
	delete(b.answers, line.DSeq) // of an earlier epoch
	b.drop(line.DSeq)
	b.lines[line.DSeq] = line
}

func (b *outboxState) drop(n uint64) {
	if _, open := b.lines[n]; open {
		delete(b.lines, n)
		b.spent = true
	}
}

func appendAnswer(p []byte, n uint64, answer []byte) []byte {
	p = binary.AppendUvarint(append(p, outboxSettled), n)
	p = binary.AppendUvarint(p, uint64(len(answer)))
	return append(p, answer...)
}

func (b *outboxState) settle(n uint64, answer []byte) {
	b.drop(n)
	b.answers[n] = answer
	if _, ok := b.awaited[n]; ok {
		b.awaited[n] = answer
	}
	delete(b.answers, n-outboxAnswers)
}

func (b *outboxState) appendNumbers(p []byte) []byte {
	p = binary.AppendUvarint(append(p, outboxNumbers), b.next)
	p = binary.AppendUvarint(p, b.through)
	p = binary.AppendUvarint(p, b.pos.Epoch)
	return binary.AppendUvarint(p, b.pos.Index)
}

// payload is the shortest list of changes that adds up to b.
func (b *outboxState) payload() []byte {
	var p []byte
	for _, n := range slices.Sorted(maps.Keys(b.answers)) {
		p = appendAnswer(p, n, b.answers[n])
	}
	for _, n := range slices.Sorted(maps.Keys(b.lines)) {
		p = appendLine(p, b.lines[n])
	}
	for _, key := range slices.Sorted(maps.Keys(b.keys)) {
		k := b.keys[key]
		p = k.append(p)
	}
	if b.history != (storedHistory{}) {
		p = b.history.append(p)
	}
	return b.appendNumbers(p)
}

// bytes is about how long a compacted file would be.
func (b *outboxState) bytes() int64 {
	n := outboxHeader
	for _, line := range b.lines {
		n += 32 + len(line.Command)
	}
	for _, answer := range b.answers {
		n += 16 + len(answer)
	}
	for _, k := range b.keys {
		n += 64 + len(k.key) + len(k.answer)
	}
	return int64(n)
}

var errOutboxBytes = errors.New("the outbox is corrupt: a frame in its middle has a wrong checksum")

// read takes in frames, and says how many bytes of data are whole ones. A torn last frame is no
// error.
func (b *outboxState) read(data []byte) (good int, err error) {
	for good < len(data) {
		rest := data[good:]
		if len(rest) < 8 {
			return good, nil
		}
		n := int64(binary.BigEndian.Uint32(rest))
		if n+8 > int64(len(rest)) || allZero(rest) {
			return good, nil
		}
		payload := rest[8 : 8+n]
		if crc32.Checksum(payload, castagnoli) != binary.BigEndian.Uint32(rest[4:]) {
			if allZero(rest[8+n:]) {
				return good, nil
			}
			return good, errOutboxBytes
		}
		if err := b.readPayload(payload); err != nil {
			return good, err
		}
		good += 8 + int(n)
	}
	return good, nil
}

// allZero: some file systems lengthen a file before they fill it.
func allZero(b []byte) bool {
	return !slices.ContainsFunc(b, func(c byte) bool { return c != 0 })
}

func (b *outboxState) readPayload(p []byte) error {
	for len(p) > 0 {
		r := outboxReader{p: p[1:]}
		switch kind := p[0]; kind {
		case outboxPut:
			b.put(readLine(&r))
		case outboxSettled:
			if n, answer := r.number(), r.bytes(); n >= keyNumbers {
				b.readKey(n, answer)
			} else if n == historyNumber {
				b.history = readStoredHistory(answer)
			} else {
				b.answered(n, answer)
				b.settle(n, answer)
			}
		case outboxDropped:
			n := r.number()
			b.answered(n, nil)
			b.drop(n)
		case outboxNumbers:
			b.next, b.through = max(r.number(), 1), r.number()
			b.pos = session.Pos{Epoch: r.number(), Index: r.number()}
		case outboxAdopted:
			b.loaders = append(b.loaders, r.number())
		default:
			return fmt.Errorf("the outbox is corrupt: no change has kind %d", kind)
		}
		if r.bad {
			return errors.New("the outbox is corrupt: a change is cut short")
		}
		p = r.p
	}
	return nil
}

// outboxReader reads from p and remembers if it could not.
type outboxReader struct {
	p   []byte
	bad bool
}

func (r *outboxReader) number() uint64 {
	v, n := binary.Uvarint(r.p)
	if n <= 0 {
		r.bad, r.p = true, nil
		return 0
	}
	r.p = r.p[n:]
	return v
}

func (r *outboxReader) bytes() []byte {
	n := r.number()
	if n > uint64(len(r.p)) {
		r.bad, r.p = true, nil
		return nil
	}
	v := slices.Clone(r.p[:n])
	r.p = r.p[n:]
	return v
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func appendFrame(b, payload []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(payload)))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(payload, castagnoli))
	return append(b, payload...)
}

// The flags of a line.
const (
	lineFirst = 1 << iota
	lineAlone
	lineSecret
	lineVoid
	lineWithdrawn
)

func appendLine(b []byte, l session.Line) []byte {
	flags := uint64(0)
	for _, f := range []struct {
		set bool
		bit uint64
	}{{l.First, lineFirst}, {l.Alone, lineAlone}, {l.Secret, lineSecret}, {l.Void, lineVoid}, {l.Withdrawn, lineWithdrawn}} {
		if f.set {
			flags |= f.bit
		}
	}
	b = binary.AppendUvarint(append(b, outboxPut), l.DSeq)
	b = binary.AppendUvarint(b, flags)
	b = binary.AppendUvarint(b, uint64(len(l.Command)))
	return append(b, l.Command...)
}

func readLine(r *outboxReader) session.Line {
	n, flags := r.number(), r.number()
	return session.Line{
		DSeq: n, First: flags&lineFirst != 0, Alone: flags&lineAlone != 0,
		Secret: flags&lineSecret != 0, Void: flags&lineVoid != 0, Command: r.bytes(),
		Withdrawn: flags&lineWithdrawn != 0,
	}
}

// encodeAnswer is what an outbox keeps of the answer to a command: class, code, position, result.
func encodeAnswer(r *replica.Reply) []byte {
	b := binary.AppendUvarint([]byte{byte(r.Class)}, uint64(len(r.Code)))
	b = append(b, r.Code...)
	b = binary.AppendUvarint(b, r.Pos.Epoch)
	b = binary.AppendUvarint(b, uint64(r.Pos.Index))
	return chat.AppendResult(b, r.Result)
}

// doubt stands for an answer that nobody can give any more: the command may have been done.
var doubt = encodeAnswer(&replica.Reply{Class: session.Unknown, Code: string(session.Window)})

func decodeAnswer(b []byte) (replica.Reply, error) {
	if len(b) == 0 || session.Class(b[0]) == session.Unknown {
		return replica.Reply{}, errors.New("no answer")
	}
	in := outboxReader{p: b[1:]}
	r := replica.Reply{Class: session.Class(b[0]), Code: string(in.bytes()), Replayed: true}
	r.Pos = replica.Pos{Epoch: in.number(), Index: raft.Index(in.number())}
	if in.bad {
		return replica.Reply{}, errors.New("an answer is cut short")
	}
	var err error
	r.Result, err = chat.DecodeResult(in.p)
	return r, err
}
