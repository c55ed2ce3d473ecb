package chat

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
)

// What hostile or rotten bytes are refused with.
var (
	errEnds      = errors.New("ends too early")
	errTrailing  = errors.New("bytes behind the end")
	errCanonical = errors.New("not in canonical form")
	errTooLong   = errors.New("too long")
	errKind      = errors.New("unknown kind")
)

// DecodeCommand reads a command. It takes what AppendCommand gives and nothing else.
func DecodeCommand(b []byte) (Command, error) { return decodeCommand(&reader{rest: b}) }

// Decode is DecodeCommand for what is applied next, without an allocation for each message: a Send comes as
// a *Send, which is good until the next Decode. Its texts may be kept; they lie in a block with those of others.
func (s *State) Decode(b []byte) (Command, error) {
	s.reader = reader{rest: b, lender: s}
	return decodeCommand(&s.reader)
}

func decodeCommand(r *reader) (Command, error) {
	if n := len(r.rest); n > MaxCommand {
		return nil, fmt.Errorf("command of %d bytes: %w", n, errTooLong)
	}
	kind := r.byte()
	cmd := byKind[kind]
	if cmd != nil {
		cmd = cmd.decode(r) // the fields of a literal are read in the order in which they stand there
	} else {
		r.fail(errKind)
	}
	if err := r.end(); err != nil {
		return nil, fmt.Errorf("command of kind %d: %w", kind, err)
	}
	return cmd, nil
}

func (r *reader) where() Where { return Where{Name: r.text(), ID: ConversationID(r.number())} }

func (r *reader) uids() []UID { return readList(r, 1, func() UID { return UID(r.number()) }) }

// readList reads a list whose items have at least size bytes each. An empty list is nil, so that what was encoded and what is
// decoded compare equal.
func readList[T any](r *reader, size int, item func() T) []T {
	n := r.count(size)
	if n == 0 {
		return nil
	}
	list := make([]T, n)
	for i := range list {
		list[i] = item()
	}
	return list
}

// DecodeEvidence reads evidence.
func DecodeEvidence(b []byte) (Evidence, error) {
	r := reader{rest: b}
	text := r.evidenceText()
	var unknownZone bool
	r.rest, unknownZone = bytes.CutPrefix(r.rest, []byte(unknownZoneMark))
	proof := r.proof()
	if r.err != nil {
		return Evidence{}, fmt.Errorf("evidence: %w", r.err)
	}
	ev, err := decodeAfterProof(r.rest)
	if err == nil {
		ev.Text = text
		ev.Proof = proof
		ev.UnknownZone = unknownZone
	}
	return ev, err
}

func decodeAfterProof(b []byte) (Evidence, error) {
	if len(b) == 0 {
		return Evidence{}, nil
	}
	r := reader{rest: b}
	ev := Evidence{Hash: r.text(), Version: r.number()}
	if ev == (Evidence{}) && len(r.rest) > 0 {
		ev = Evidence{Invite: InviteHash(r.token()), Hash: r.text(), Version: r.number()}
		if len(r.rest) > 0 && r.rest[0] == 0 { // no message has index 0
			r.byte()
			ev.Own = r.ownCount()
		} else if len(r.rest) > 0 {
			if ev.Message, ev.Unsent = r.message(); len(r.rest) > 0 {
				r.textsOfMessage(&ev)
			}
		} else if ev.Invite == (InviteHash{}) {
			r.fail(errCanonical)
		}
	}
	if ev == (Evidence{}) {
		r.fail(errCanonical)
	}
	if err := r.end(); err != nil {
		return Evidence{}, fmt.Errorf("evidence: %w", err)
	}
	return ev, nil
}

// textsOfMessage reads the texts behind the message of some evidence. They are there only if one is not empty.
func (r *reader) textsOfMessage(ev *Evidence) {
	ev.Activity = r.text()
	ev.Named = r.text()
	last := ev.Activity + ev.Named
	if len(r.rest) > 0 {
		ev.UserGroups = r.text()
		last = ev.UserGroups
	}
	if last == "" {
		r.fail(errCanonical)
	}
}

func (r *reader) message() (m *Message, marked bool) {
	m = &Message{
		Index: r.number(), Conversation: ConversationID(r.number()), Seq: r.number(), Author: UID(r.number()),
		Time: unzigzag(r.number()), Date: unzigzag(r.number()), ReplyTo: r.number(),
	}
	flags := uint64(r.byte())
	if m.setFlags(flags); m.flags() != flags&^markedFlag || !m.Placement.Known() {
		r.fail(errCanonical)
	}
	copy(m.Chain[:], r.take(len(m.Chain)))
	return m, flags&markedFlag != 0
}

// DecodeResult reads a result.
func DecodeResult(b []byte) (Result, error) {
	r := reader{rest: b}
	m := r.number()
	if m > hasAll {
		r.fail(errKind)
	}
	res := r.result(m)
	if r.err == nil && mask(&res) != m {
		r.fail(errCanonical)
	}
	if err := r.end(); err != nil {
		return Result{}, fmt.Errorf("result: %w", err)
	}
	return res, nil
}

func (r *reader) result(m uint64) (res Result) {
	if m&hasCode != 0 {
		res.Code = Code(r.text())
	}
	res.UID = UID(r.some(m & hasUID))
	res.Recreated = unzigzag(r.some(m & hasRecreated))
	res.Epoch = r.some(m & hasEpoch)
	res.Cursor = r.some(m & hasCursor)
	res.Queued = r.some(m & hasQueued)
	if m&hasLabel != 0 {
		res.Label = r.text()
	}
	res.Since = unzigzag(r.some(m & hasSince))
	res.Conversation = ConversationID(r.some(m & hasConversation))
	res.Members[0] = UID(r.some(m & hasMembers))
	res.Members[1] = UID(r.some(m & hasMembers))
	res.Seq = r.some(m & hasSeq)
	res.Date = unzigzag(r.some(m & hasDate))
	if m&hasChain != 0 {
		copy(res.Chain[:], r.take(len(res.Chain)))
	}
	res.Sent = m&hasSent != 0
	res.Discarded = r.some(m & hasDiscarded)
	if m&hasUnreached != 0 {
		res.Unreached = r.text()
	}
	res.UnreachedCount = r.some(m & hasUnreachedCount)
	return res
}

// reader takes values off the front of its bytes. After the first error, which it keeps, all that
// follows is zero.
type reader struct {
	rest []byte
	err  error
	// texts is what was left at the first text, as a string: all texts are cut from it, so that a
	// command costs one copy.
	texts string
	// lender has room for that copy, and for a Send. nil: both are made anew.
	lender *State
}

func (r *reader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.rest = nil
}

// take gives the next n bytes, nil if they are not there.
func (r *reader) take(n int) []byte {
	if n > len(r.rest) {
		r.fail(errEnds)
		return nil
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) flag() bool {
	b := r.byte()
	if b > 1 {
		r.fail(errCanonical)
	}
	return b == 1
}

// later reads what appendLater wrote, which is at most most.
func (r *reader) later(most byte) byte {
	if len(r.rest) == 0 || r.rest[0] == 0 || r.rest[0] > most { // end refuses what is left
		return 0
	}
	return r.byte()
}

// laterText reads a trailing optional text field (see appendLaterText). It returns "" if the field is absent.
func (r *reader) laterText() string {
	if len(r.rest) == 0 {
		return ""
	}
	return r.nonEmptyText()
}

// nonEmptyText reads a text that is only encoded if it is not empty.
func (r *reader) nonEmptyText() string {
	text := r.text()
	if text == "" {
		r.fail(errCanonical)
	}
	return text
}

func (r *reader) number() uint64 {
	n, w := binary.Uvarint(r.rest)
	switch {
	case w == 0:
		r.fail(errEnds)
		return 0
	case w < 0, w > 1 && r.rest[w-1] == 0:
		r.fail(errCanonical)
		return 0
	}
	r.rest = r.rest[w:]
	return n
}

func (r *reader) level() uint8 {
	n := r.number()
	if n > 255 {
		r.fail(errTooLong)
	}
	return uint8(n)
}

func (r *reader) some(has uint64) uint64 {
	if has == 0 {
		return 0
	}
	return r.number()
}

func (r *reader) text() string {
	n := r.number()
	if n > uint64(len(r.rest)) {
		r.fail(errEnds)
		return ""
	}
	if r.texts == "" {
		r.texts = r.copied()
	}
	at := len(r.texts) - len(r.rest)
	r.take(int(n))
	return r.texts[at : at+int(n)]
}

func (r *reader) copied() string {
	if r.lender != nil {
		return r.lender.texts.cut(r.rest)
	}
	return string(r.rest)
}

func (r *reader) device() (id DeviceID) {
	copy(id[:], r.take(len(id)))
	return id
}

func (r *reader) token() (t Token) {
	copy(t[:], r.take(len(t)))
	return t
}

// count reads how many things of at least size bytes follow.
func (r *reader) count(size int) int {
	n := r.number()
	if n > uint64(len(r.rest)/size) {
		r.fail(errEnds)
		return 0
	}
	return int(n)
}

func (r *reader) end() error {
	if r.err == nil && len(r.rest) != 0 {
		r.err = errTrailing
	}
	return r.err
}
