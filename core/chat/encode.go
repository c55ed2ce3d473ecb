package chat

import (
	"parley/core/chat/internal/codec"
	"parley/core/checksum"
)

// # Bytes
//
// Package codec defines numbers, texts, flags and lists. Ids of devices, tokens and chains are as they are.
//
// A command is its kind (Info.Kind), one byte, then what its method fields lists.
//
// Evidence is nothing at all when empty, else hash text, version number. With an invite, two zeros and the 32
// bytes of its hash stand before that. With a message they do, too, and behind it come index, conversation, seq, author
// numbers, time and date signed, reply to number, flags one byte (8: unsent), chain 16 bytes, then the texts activity and named
// unless both are empty and nothing follows, then the text user groups unless it is empty. An OwnCount stands in the place of a
// message: a zero, then its four numbers.
// A proof stands before all that: proofMark, then its fields in order. unknownZoneMark stands before a proof.
// evidenceTextMark and the text stand first.
//
// A result is a number whose bits say which fields are not zero, then those fields in the order of
// their bits: code text, uid, recreated signed, epoch, cursor, queued numbers, label text, since
// signed, conversation, members two numbers, seq number, date signed, chain 16 bytes, sent (the bit
// says it all), discarded number, unreached text, unreached count number.

// Bounds of what is encoded. They keep a decoder from believing what hostile bytes claim.
const (
	// MaxCommand is how long a command's bytes may be; the door must not let longer ones into the
	// log, for no replica would read them.
	MaxCommand = 1 << 20
	// MaxItems is how many devices the leader should put into one command of its own.
	MaxItems = 1000
)

// EncodeCommand gives a command its bytes.
func EncodeCommand(cmd Command) []byte {
	return AppendCommand(make([]byte, 0, 64+cmd.info().Bytes), cmd)
}

// AppendCommand appends the bytes of a command.
func AppendCommand(b []byte, cmd Command) []byte {
	b = append(b, cmd.info().Kind)
	if c, ok := cmd.(Send); ok {
		return c.appendTo(b)
	}
	v := codec.Encoder(b)
	cmd.fields(v)
	return v.Out
}

// endsWithToken has Info.FirstContact for each kind of command.
var endsWithToken = func() (is [256]bool) {
	for kind, c := range byKind {
		is[kind] = InfoOf(c).FirstContact
	}
	return is
}()

// Fingerprint tells commands apart that were sent under one number: the first half of the checksum of the
// command's bytes, without the token at their end, so that nothing made of a secret is kept.
func Fingerprint(command []byte) uint64 {
	if len(command) > len(Token{}) && endsWithToken[command[0]] {
		command = command[:len(command)-len(Token{})]
	}
	return checksum.Of(command)[0]
}

// AppendEvidence appends the bytes of ev.
func AppendEvidence(b []byte, ev Evidence) []byte {
	if ev.Text != "" {
		b = codec.AppendText(append(b, evidenceTextMark...), ev.Text)
		ev.Text = ""
	}
	if ev.UnknownZone {
		b = append(b, unknownZoneMark...)
		ev.UnknownZone = false
	}
	if ev.Proof != nil {
		v := codec.Encoder(append(b, proofMark...))
		ev.Proof.fields(v)
		b, ev.Proof = v.Out, nil
	}
	if ev == (Evidence{}) {
		return b
	}
	m := ev.Message
	if ev.Invite != (InviteHash{}) || m != nil || ev.Own != (OwnCount{}) {
		b = append(append(b, 0, 0), ev.Invite[:]...)
	}
	b = codec.AppendNumber(codec.AppendText(b, ev.Hash), ev.Version)
	if ev.Own != (OwnCount{}) {
		v := codec.Encoder(append(b, 0))
		ev.Own.fields(v)
		return v.Out
	}
	if m == nil {
		return b
	}
	v := codec.Encoder(b)
	m.fields(v, &ev.Unsent)
	b = v.Out
	if ev.Activity+ev.Named+ev.UserGroups == "" {
		return b
	}
	b = codec.AppendText(codec.AppendText(b, ev.Activity), ev.Named)
	if ev.UserGroups == "" {
		return b
	}
	return codec.AppendText(b, ev.UserGroups)
}

// markedFlag is the bit among a message's flags that its container may use.
const markedFlag = 8

// fields visits what never changes of a message, and one bit more.
func (m *Message) fields(v *codec.Visitor, marked *bool) {
	v.Number(&m.Index)
	v.Number(&m.Conversation)
	v.Number(&m.Seq)
	v.Number(&m.Author)
	v.Signed(&m.Time, &m.Date)
	v.Number(&m.ReplyTo)
	flags := byte(m.flags() | markedFlag*bit(*marked))
	v.Byte(&flags)
	if v.IsDecoding() {
		m.setFlags(uint64(flags))
		*marked = flags&markedFlag != 0
		v.Require(m.flags() == uint64(flags&^markedFlag) && m.Placement.Known(), codec.ErrNotCanonical)
	}
	v.Array(m.Chain[:])
}

// The bits of a result's mask, in the order of the fields.
const (
	hasCode = 1 << iota
	hasUID
	hasRecreated
	hasEpoch
	hasCursor
	hasQueued
	hasLabel
	hasSince
	hasConversation
	hasMembers
	hasSeq
	hasDate
	hasChain
	hasSent
	hasDiscarded
	hasUnreached
	hasUnreachedCount

	hasAll = 1<<iota - 1
)

func mask(r *Result) (m uint64) {
	for i, has := range [...]bool{
		r.Code != "", r.UID != 0, r.Recreated != 0, r.Epoch != 0, r.Cursor != 0, r.Queued != 0,
		r.Label != "", r.Since != 0, r.Conversation != 0, r.Members != [2]UID{}, r.Seq != 0,
		r.Date != 0, r.Chain != Chain{}, r.Sent, r.Discarded != 0, r.Unreached != "", r.UnreachedCount != 0,
	} {
		if has {
			m |= 1 << i
		}
	}
	return m
}

// AppendResult appends the bytes of r.
func AppendResult(b []byte, r Result) []byte {
	m := mask(&r)
	b = codec.AppendNumber(b, m)
	if m&hasCode != 0 {
		b = codec.AppendText(b, string(r.Code))
	}
	b = appendSome(b, m&hasUID, uint64(r.UID))
	b = appendSome(b, m&hasRecreated, codec.Zigzag(r.Recreated))
	b = appendSome(b, m&hasEpoch, r.Epoch)
	b = appendSome(b, m&hasCursor, r.Cursor)
	b = appendSome(b, m&hasQueued, r.Queued)
	if m&hasLabel != 0 {
		b = codec.AppendText(b, r.Label)
	}
	b = appendSome(b, m&hasSince, codec.Zigzag(r.Since))
	b = appendSome(b, m&hasConversation, uint64(r.Conversation))
	b = appendSome(b, m&hasMembers, uint64(r.Members[0]))
	b = appendSome(b, m&hasMembers, uint64(r.Members[1]))
	b = appendSome(b, m&hasSeq, r.Seq)
	b = appendSome(b, m&hasDate, codec.Zigzag(r.Date))
	if m&hasChain != 0 {
		b = append(b, r.Chain[:]...)
	}
	b = appendSome(b, m&hasDiscarded, r.Discarded)
	if m&hasUnreached != 0 {
		b = codec.AppendText(b, r.Unreached)
	}
	return appendSome(b, m&hasUnreachedCount, r.UnreachedCount)
}

func appendSome(b []byte, has, n uint64) []byte {
	if has == 0 {
		return b
	}
	return codec.AppendNumber(b, n)
}
