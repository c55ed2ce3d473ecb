package chat

import (
	"fmt"

	"parley/core/chat/internal/codec"
)

// DecodeCommand reads a command. It takes what AppendCommand gives and nothing else.
func DecodeCommand(b []byte) (Command, error) { return decodeCommand(codec.Decoder(b), nil) }

// Decode is DecodeCommand for what is applied next, without an allocation for each message: a Send comes as
// a *Send, which is good until the next Decode. Its texts may be kept; they lie in a block with those of others.
func (s *State) Decode(b []byte) (Command, error) {
	s.reader = *codec.Decoder(b)
	s.reader.In.Arena = &s.texts
	return decodeCommand(&s.reader, &s.lent)
}

// decodeCommand decodes a Send into lent, unless that is nil.
func decodeCommand(v *codec.Visitor, lent *Send) (Command, error) {
	r := &v.In
	if n := len(r.Rest); n > MaxCommand {
		return nil, fmt.Errorf("command of %d bytes: %w", n, codec.ErrTooLong)
	}
	kind := r.Byte()
	cmd := byKind[kind]
	if _, isSend := cmd.(Send); isSend && lent != nil {
		*lent = readSend(r)
		cmd = lent
	} else if cmd != nil {
		cmd = cmd.fields(v)
	} else {
		r.Fail(codec.ErrUnknownKind)
	}
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("command of kind %d: %w", kind, err)
	}
	return cmd, nil
}

// DecodeEvidence reads evidence.
func DecodeEvidence(b []byte) (Evidence, error) {
	v := codec.Decoder(b)
	r := &v.In
	var text string
	if r.SkipPrefix(evidenceTextMark) {
		text = r.NonEmptyText()
	}
	unknownZone := r.SkipPrefix(unknownZoneMark)
	var proof *Proof
	if r.SkipPrefix(proofMark) {
		proof = new(Proof)
		proof.fields(v)
	}
	if r.Err() != nil {
		return Evidence{}, fmt.Errorf("evidence: %w", r.Err())
	}
	ev, err := decodeAfterProof(r.Rest)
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
	v := codec.Decoder(b)
	r := &v.In
	ev := Evidence{Hash: r.Text(), Version: r.Number()}
	if ev == (Evidence{}) && len(r.Rest) > 0 {
		v.Array(ev.Invite[:])
		ev.Hash, ev.Version = r.Text(), r.Number()
		if len(r.Rest) > 0 && r.Rest[0] == 0 { // no message has index 0
			r.Byte()
			ev.Own.fields(v)
		} else if len(r.Rest) > 0 {
			ev.Message = new(Message)
			ev.Message.fields(v, &ev.Unsent)
			if len(r.Rest) > 0 {
				textsOfMessage(r, &ev)
			}
		} else if ev.Invite == (InviteHash{}) {
			r.Fail(codec.ErrNotCanonical)
		}
	}
	if ev == (Evidence{}) {
		r.Fail(codec.ErrNotCanonical)
	}
	if err := r.End(); err != nil {
		return Evidence{}, fmt.Errorf("evidence: %w", err)
	}
	return ev, nil
}

// textsOfMessage reads the texts behind the message of some evidence. They are there only if one is not empty.
func textsOfMessage(r *codec.Reader, ev *Evidence) {
	ev.Activity = r.Text()
	ev.Named = r.Text()
	last := ev.Activity + ev.Named
	if len(r.Rest) > 0 {
		ev.UserGroups = r.Text()
		last = ev.UserGroups
	}
	if last == "" {
		r.Fail(codec.ErrNotCanonical)
	}
}

// DecodeResult reads a result.
func DecodeResult(b []byte) (Result, error) {
	r := codec.Reader{Rest: b}
	m := r.Number()
	if m > hasAll {
		r.Fail(codec.ErrUnknownKind)
	}
	res := readResult(&r, m)
	if r.Err() == nil && mask(&res) != m {
		r.Fail(codec.ErrNotCanonical)
	}
	if err := r.End(); err != nil {
		return Result{}, fmt.Errorf("result: %w", err)
	}
	return res, nil
}

func readResult(r *codec.Reader, m uint64) (res Result) {
	if m&hasCode != 0 {
		res.Code = Code(r.Text())
	}
	res.UID = UID(readSome(r, m&hasUID))
	res.Recreated = codec.Unzigzag(readSome(r, m&hasRecreated))
	res.Epoch = readSome(r, m&hasEpoch)
	res.Cursor = readSome(r, m&hasCursor)
	res.Queued = readSome(r, m&hasQueued)
	if m&hasLabel != 0 {
		res.Label = r.Text()
	}
	res.Since = codec.Unzigzag(readSome(r, m&hasSince))
	res.Conversation = ConversationID(readSome(r, m&hasConversation))
	res.Members[0] = UID(readSome(r, m&hasMembers))
	res.Members[1] = UID(readSome(r, m&hasMembers))
	res.Seq = readSome(r, m&hasSeq)
	res.Date = codec.Unzigzag(readSome(r, m&hasDate))
	if m&hasChain != 0 {
		copy(res.Chain[:], r.Take(len(res.Chain)))
	}
	res.Sent = m&hasSent != 0
	res.Discarded = readSome(r, m&hasDiscarded)
	if m&hasUnreached != 0 {
		res.Unreached = r.Text()
	}
	res.UnreachedCount = readSome(r, m&hasUnreachedCount)
	return res
}

func readSome(r *codec.Reader, has uint64) uint64 {
	if has == 0 {
		return 0
	}
	return r.Number()
}
