package client

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/session"
	"parley/internal/sys/bounded"
)

// This file implements idempotency keys (Request.Key). A caller that submits a command again with the same key gets the
// original response, even from another process or after a crash.
//
// The outbox binds the key to the command's sequence number in the same frame as the command, so one is never stored
// without the other. The binding is stored as the response to a reserved sequence number that no command uses. Older
// releases preserve such responses when they compact the file, and otherwise ignore them.

// keyed records an idempotency key and the outcome of its command.
type keyed struct {
	key string
	// slot, from 0 to MaxKeys-1, selects the reserved sequence number under which the outbox stores this record.
	slot        uint64
	generation  uint64   // higher for more recently added keys
	dseq        uint64   // the command's sequence number
	commandHash [16]byte // hash of the command, to detect reuse of the key
	answer      []byte   // encoded response; nil while the command is pending
}

const (
	// MaxKeys is the number of idempotency keys that an outbox remembers. When it is full, the oldest key whose command
	// is settled is evicted.
	MaxKeys = 1000

	keyNumbers = 1 << 63
	// keyNumberStep is the distance between reserved sequence numbers. Storing a response evicts the one that is
	// outboxAnswers lower, which must never be another key.
	keyNumberStep = 2 * outboxAnswers
)

// ErrKeyUsed means that an idempotency key was already used for a different command.
var ErrKeyUsed = errors.New("the key was already used for another command")

// hashCommand returns a hash that identifies a command. It ignores the case of a recipient's name.
func hashCommand(command []byte) (sum [16]byte) {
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

// bind associates key with a pending command and returns the encoded record to append to the file.
func (b *outboxState) bind(key string, line session.Line) []byte {
	return b.putKey(keyed{key: key, slot: b.freeSlot(key), dseq: line.DSeq, commandHash: hashCommand(line.Command)})
}

// putKey stores k as the newest key, evicting any key in the same slot, and returns its encoded record.
func (b *outboxState) putKey(k keyed) []byte {
	k.generation = 0
	for _, other := range b.keys {
		k.generation = max(k.generation, other.generation+1)
		if other.slot == k.slot {
			delete(b.keys, other.key)
		}
	}
	b.keys[k.key] = k
	return k.append(nil)
}

// freeSlot returns the slot for a key: its existing slot, an unused slot, or that of the oldest settled key.
func (b *outboxState) freeSlot(key string) uint64 {
	if k, ok := b.keys[key]; ok {
		return k.slot
	}
	var taken [MaxKeys]bool
	oldest := keyed{generation: 1<<64 - 1}
	for _, k := range b.keys {
		taken[k.slot] = true
		if _, open := b.lines[k.dseq]; !open && k.generation < oldest.generation {
			oldest = k
		}
	}
	for place := range taken {
		if !taken[place] {
			return uint64(place)
		}
	}
	return oldest.slot
}

// answered stores a command's response with its key, where it outlives ordinary responses, and returns the records to
// append. A nil answer means that the command was dropped, and releases the key.
func (b *outboxState) answered(dseq uint64, answer []byte) (p []byte) {
	for key, k := range b.keys {
		if k.dseq != dseq || k.answer != nil {
			continue
		}
		k.answer = answer
		if answer == nil {
			delete(b.keys, key)
			p = appendAnswer(p, k.reservedNumber(), nil)
			continue
		}
		b.keys[key] = k
		p = k.append(p)
	}
	return p
}

// replaced releases a key whose sequence number now belongs to a different command.
func (b *outboxState) replaced(line session.Line) {
	for key, k := range b.keys {
		if k.dseq == line.DSeq && k.answer == nil && k.commandHash != hashCommand(line.Command) {
			delete(b.keys, key)
		}
	}
}

func (k *keyed) reservedNumber() uint64 { return keyNumbers + k.slot*keyNumberStep }

func (k *keyed) append(p []byte) []byte {
	b := binary.AppendUvarint(nil, k.generation)
	b = binary.AppendUvarint(b, k.dseq)
	b = append(b, k.commandHash[:]...)
	b = binary.AppendUvarint(b, uint64(len(k.key)))
	b = append(append(b, k.key...), k.answer...)
	return appendAnswer(p, k.reservedNumber(), b)
}

// readKey decodes a record that keyed.append wrote under the given reserved sequence number.
func (b *outboxState) readKey(number uint64, data []byte) {
	place := (number - keyNumbers) / keyNumberStep
	for key, k := range b.keys {
		if k.slot == place {
			delete(b.keys, key)
		}
	}
	r := outboxReader{p: data}
	k := keyed{slot: place, generation: r.number(), dseq: r.number()}
	if len(r.p) < len(k.commandHash) || place >= MaxKeys {
		return
	}
	r.p = r.p[copy(k.commandHash[:], r.p):]
	k.key = string(r.bytes())
	if r.bad {
		return
	}
	if len(r.p) > 0 {
		k.answer = bytes.Clone(r.p)
	}
	b.keys[k.key] = k
}

// findKey refreshes the outbox and looks up key. open reports that its command is still pending. It returns ErrKeyUsed
// if the key belongs to a different command.
func (s *OutboxFile) findKey(key string, command []byte) (k keyed, open, ok bool, err error) {
	err = s.locked(func() error {
		if err := s.refresh(); err != nil {
			return err
		}
		if k, open, ok = s.box.lookUpKey(key); ok && k.commandHash != hashCommand(command) {
			return ErrKeyUsed
		}
		return nil
	})
	return k, open, ok, err
}

// HasKey reports whether a command was submitted with key and was not rejected. Call it to skip work that only a new
// command needs, such as an upload.
func (s *OutboxFile) HasKey(key string) (ok bool, err error) {
	err = s.locked(func() error {
		err := s.refresh()
		_, _, ok = s.box.lookUpKey(key)
		return err
	})
	return ok, err
}

// lookUpKey returns the record for key. ok reports that the key is in use, and open that its command is still pending.
func (b *outboxState) lookUpKey(key string) (k keyed, open, ok bool) {
	if k, ok = b.keys[key]; !ok {
		return k, false, false
	}
	_, open = b.lines[k.dseq]
	// After a restore, the sequence number may belong to a different command.
	open = open && k.answer == nil
	if !open && k.answer == nil {
		k.answer = b.answers[k.dseq]
	}
	r, err := decodeAnswer(k.answer)
	// The key of a rejected command can be reused, because that command had no effect.
	return k, open, open || err != nil || r.Code == ""
}

// InheritKeys imports the idempotency keys from the outbox of an earlier, signed-out device of the same account. A
// command that was still pending there may have been applied before the sign-out, so its key stays in use and its
// outcome is reported as unknown.
func (s *OutboxFile) InheritKeys(path string) error {
	data, err := bounded.ReadFile(path, bounded.Journal)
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
			k.slot = s.box.freeSlot(k.key)
			k.dseq = 0 // the sequence number belonged to the other device
			p = append(p, s.box.putKey(k)...)
		}
		if len(p) == 0 {
			return nil
		}
		return s.append(p, true)
	})
}

// keysToInherit returns the keys in the outbox data of a signed-out device, oldest first. Each has a response, which is
// "unknown outcome" for a command that was still pending.
func keysToInherit(data []byte) (list []keyed) {
	old := newOutboxState()
	old.salvage(data[min(len(data), outboxHeader):])
	for _, k := range slices.SortedFunc(maps.Values(old.keys), func(a, b keyed) int {
		return cmp.Compare(a.generation, b.generation)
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

// assignKey assigns an idempotency key to a command in the next Save.
func (s *OutboxFile) assignKey(dseq uint64, key string) {
	if s.names == nil {
		s.names = map[uint64]string{}
	}
	s.names[dseq] = key
}

// startNamed prepares a request that has an idempotency key. If the key is already in use, the request gets the earlier
// command's response or waits for it. done reports that the caller doesn't need to start the request.
func (c *Client) startNamed(o *op) (done bool, err error) {
	box, ok := c.cfg.Store.(*OutboxFile)
	if !ok || o.request.Command == nil {
		return false, errors.New("only a command with an OutboxFile can have a key")
	}
	k, open, ok, err := box.findKey(o.request.Key, chat.EncodeCommand(o.request.Command))
	if r, bad := decodeAnswer(c.answers[k.dseq]); open && bad == nil && r.Code != "" {
		// The command was just rejected, which frees its key, but the store hasn't recorded that yet.
		return false, nil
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
		// If another request in this process is already waiting for the command, share its outcome.
		if other.request.Void == 0 && max(other.kept, other.request.Retry) == k.dseq {
			first := other.request
			other.request.Done = func(out Outcome) {
				first.done(out)
				o.request.done(out)
			}
			return true, nil
		}
	}
	if !c.hasPendingCommand(k.dseq) { // another process submitted the command
		if err := c.reload(); err != nil {
			return false, err
		}
	}
	o.request.Retry = k.dseq
	o.request.Command = nil
	o.kept = k.dseq
	return false, nil
}

func (c *Client) hasPendingCommand(dseq uint64) bool {
	for _, line := range c.machine.Outbox() {
		if line.DSeq == dseq {
			return true
		}
	}
	return false
}
