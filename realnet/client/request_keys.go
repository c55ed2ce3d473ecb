package client

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/session"
)

// A key is a name that somebody gave to a command: Request.Key. Whoever gives the command again under the same key, in
// whichever process and after whatever crash, gets the first one's answer.
//
// The outbox binds the key to the command's number in the same frame that holds the command, so there is never one
// without the other. It stands there as the answer to a number that no command has. Released programs keep such answers
// when they write the file anew, and never look at them.

// keyed is a key and what became of its command.
type keyed struct {
	key    string
	place  uint64   // 0 … MaxKeys-1: which of those numbers it has
	age    uint64   // higher than that of all keys before it
	dseq   uint64   // the command's number
	sum    [16]byte // … and what it says, so that another command is noticed
	answer []byte   // nil: none yet
}

const (
	// MaxKeys is how many keys an outbox remembers. Then the oldest whose command is settled goes.
	MaxKeys = 1000

	keyNumbers = 1 << 63
	keyStep    = 2 * outboxAnswers // an answer drops the one outboxAnswers before it: never one of these
)

// ErrKeyUsed says that a key was given to another command before.
var ErrKeyUsed = errors.New("the key was given to another command before")

// keySum tells commands apart. The spelling of a recipient's name makes no difference.
func keySum(command []byte) (sum [16]byte) {
	if cmd, err := chat.DecodeCommand(command); err == nil {
		if send, ok := cmd.(chat.Send); ok {
			send.To = strings.ToLower(send.To)
			command = chat.EncodeCommand(send)
		}
	}
	whole := sha256.Sum256(command)
	copy(sum[:], whole[:])
	return sum
}

// bind gives a key to the command of a line, and the bytes that say so.
func (b *outboxState) bind(key string, line session.Line) []byte {
	return b.keep(keyed{key: key, place: b.freePlace(key), dseq: line.DSeq, sum: keySum(line.Command)})
}

// keep makes k the youngest key.
func (b *outboxState) keep(k keyed) []byte {
	k.age = 0
	for _, other := range b.keys {
		k.age = max(k.age, other.age+1)
		if other.place == k.place {
			delete(b.keys, other.key)
		}
	}
	b.keys[k.key] = k
	return k.append(nil)
}

// freePlace is where a key may stand: where it stood before, where none does, or in place of the oldest.
func (b *outboxState) freePlace(key string) uint64 {
	if k, ok := b.keys[key]; ok {
		return k.place
	}
	var taken [MaxKeys]bool
	oldest := keyed{age: 1<<64 - 1}
	for _, k := range b.keys {
		taken[k.place] = true
		if _, open := b.lines[k.dseq]; !open && k.age < oldest.age {
			oldest = k
		}
	}
	for place := range taken {
		if !taken[place] {
			return uint64(place)
		}
	}
	return oldest.place
}

// answered keeps an answer for longer than answers are kept otherwise; nil: the command is not to be had any more.
func (b *outboxState) answered(dseq uint64, answer []byte) (p []byte) {
	for key, k := range b.keys {
		if k.dseq != dseq || k.answer != nil {
			continue
		}
		k.answer = answer
		if answer == nil {
			delete(b.keys, key)
			p = appendAnswer(p, k.number(), nil)
			continue
		}
		b.keys[key] = k
		p = k.append(p)
	}
	return p
}

// replaced lets go of a key whose number now belongs to another command.
func (b *outboxState) replaced(line session.Line) {
	for key, k := range b.keys {
		if k.dseq == line.DSeq && k.answer == nil && k.sum != keySum(line.Command) {
			delete(b.keys, key)
		}
	}
}

func (k *keyed) number() uint64 { return keyNumbers + k.place*keyStep }

func (k *keyed) append(p []byte) []byte {
	b := binary.AppendUvarint(nil, k.age)
	b = binary.AppendUvarint(b, k.dseq)
	b = append(b, k.sum[:]...)
	b = binary.AppendUvarint(b, uint64(len(k.key)))
	b = append(append(b, k.key...), k.answer...)
	return appendAnswer(p, k.number(), b)
}

// readKey takes in what append wrote, under the number where it stands.
func (b *outboxState) readKey(number uint64, data []byte) {
	place := (number - keyNumbers) / keyStep
	for key, k := range b.keys {
		if k.place == place {
			delete(b.keys, key)
		}
	}
	r := outboxReader{p: data}
	k := keyed{place: place, age: r.number(), dseq: r.number()}
	if len(r.p) < len(k.sum) || place >= MaxKeys {
		return
	}
	r.p = r.p[copy(k.sum[:], r.p):]
	k.key = string(r.bytes())
	if r.bad {
		return
	}
	if len(r.p) > 0 {
		k.answer = bytes.Clone(r.p)
	}
	b.keys[k.key] = k
}

// named finds the command that has a key. open: it has no answer yet.
func (s *OutboxFile) named(key string, command []byte) (k keyed, open, ok bool, err error) {
	err = s.locked(func() error {
		if err := s.refresh(); err != nil {
			return err
		}
		if k, open, ok = s.box.taken(key); ok && k.sum != keySum(command) {
			return ErrKeyUsed
		}
		return nil
	})
	return k, open, ok, err
}

// HasKey says whether a command was given under a key, and was not refused. A program asks before work that only a new
// command needs, such as an upload.
func (s *OutboxFile) HasKey(key string) (ok bool, err error) {
	err = s.locked(func() error {
		err := s.refresh()
		_, _, ok = s.box.taken(key)
		return err
	})
	return ok, err
}

// taken finds a key that is not free. open: its command has no answer yet.
func (b *outboxState) taken(key string) (k keyed, open, ok bool) {
	if k, ok = b.keys[key]; !ok {
		return k, false, false
	}
	_, open = b.lines[k.dseq]
	open = open && k.answer == nil // after a restore the number may be another command's
	if !open && k.answer == nil {
		k.answer = b.answers[k.dseq]
	}
	r, err := decodeAnswer(k.answer)
	return k, open, open || err != nil || r.Code == "" // of what was refused, nothing could be done twice
}

// InheritKeys takes over the keys of another outbox: that of an earlier device of the same account, which is closed.
// What that device left without an answer may have been done before it was closed. So its key is not free, and the
// answer is doubt.
func (s *OutboxFile) InheritKeys(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return s.locked(func() error {
		if err := s.refresh(); err != nil {
			return err
		}
		var p []byte
		for _, k := range keysToInherit(data) {
			if _, taken := s.box.keys[k.key]; taken {
				continue
			}
			k.place = s.box.freePlace(k.key)
			k.dseq = 0 // the number was the other device's
			p = append(p, s.box.keep(k)...)
		}
		if len(p) == 0 {
			return nil
		}
		return s.append(p, true)
	})
}

// keysToInherit gives the keys in the bytes of a closed device's outbox, the oldest first. Each has an answer.
func keysToInherit(data []byte) (list []keyed) {
	old := newOutboxState()
	old.salvage(data[min(len(data), outboxHeader):])
	for _, k := range slices.SortedFunc(maps.Values(old.keys), func(a, b keyed) int {
		return cmp.Compare(a.age, b.age)
	}) {
		if _, open := old.lines[k.dseq]; open && k.answer == nil {
			k.answer = doubt
		}
		if k.answer != nil {
			list = append(list, k)
		}
	}
	return list
}

// name says under which key a line of the next Save is.
func (s *OutboxFile) name(dseq uint64, key string) {
	if s.names == nil {
		s.names = map[uint64]string{}
	}
	s.names[dseq] = key
}

// startNamed starts a request that has a key: the command, if it is new, or the wait for the one before it.
func (c *Client) startNamed(o *op) (done bool, err error) {
	box, ok := c.cfg.Store.(*OutboxFile)
	if !ok || o.request.Command == nil {
		return false, errors.New("only a command with an OutboxFile can have a key")
	}
	k, open, ok, err := box.named(o.request.Key, chat.EncodeCommand(o.request.Command))
	if r, bad := decodeAnswer(c.answers[k.dseq]); open && bad == nil && r.Code != "" {
		return false, nil // it was refused just now, and the store does not know yet
	}
	switch {
	case err != nil || !ok:
		return false, err
	case !open:
		out := Outcome{DSeq: k.dseq, Err: &UnknownError{DSeq: k.dseq, Code: string(session.Window)}}
		if r, err := decodeAnswer(k.answer); err == nil {
			out.Reply = r
			out.Err = nil
		}
		o.request.done(out)
		return true, nil
	}
	for _, other := range c.ops {
		// somebody here waits for it already
		if other.request.Void == 0 && max(other.kept, other.request.Retry) == k.dseq {
			first := other.request
			other.request.Done = func(out Outcome) {
				first.done(out)
				o.request.done(out)
			}
			return true, nil
		}
	}
	if !c.hasLine(k.dseq) { // another process gave it
		if err := c.reload(); err != nil {
			return false, err
		}
	}
	o.request.Retry = k.dseq
	o.request.Command = nil
	o.kept = k.dseq
	return false, nil
}

func (c *Client) hasLine(dseq uint64) bool {
	for _, line := range c.machine.Outbox() {
		if line.DSeq == dseq {
			return true
		}
	}
	return false
}
