package raft

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
)

// Encode returns the encoding of a configuration that is used in the log, in the store and on the wire. It returns nil
// if c is nil. As in a command, the first byte is the feature level. The other fields follow in declaration order.
// Numbers are uvarints, and lists and strings are prefixed with their length.
func (c *Members) Encode() []byte {
	if c == nil {
		return nil
	}
	b := appendNumbers([]byte{c.Level}, uint64(c.Index), uint64(c.Next))
	for _, half := range [][]ID{c.Voters, c.Old} {
		b = appendNumbers(appendNumbers(b, len(half)), half...)
	}
	b = appendNumbers(b, len(c.Servers))
	for _, s := range c.Servers {
		b = append(appendNumbers(b, uint64(s.ID), uint64(len(s.Address))), s.Address...)
		b = appendNumbers(append(b, s.Key[:]...), s.InsteadOf)
	}
	b = appendNumbers(b, len(c.Tickets))
	for _, t := range c.Tickets {
		b = appendNumbers(append(b, t.Hash[:]...), uint64(t.UntilMs), uint64(t.InsteadOf), uint64(t.Uses),
			uint64(len(t.UsedBy)))
		for _, key := range t.UsedBy {
			b = append(b, key[:]...)
		}
	}
	return b
}

func appendNumbers[N ~int | ~uint64](b []byte, numbers ...N) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

// DecodeMembers decodes and validates the output of Encode. It returns nil for empty input.
func DecodeMembers(b []byte) (*Members, error) {
	if len(b) == 0 {
		return nil, nil
	}
	r := fieldReader(b[1:])
	c := &Members{Level: b[0], Index: Index(r.readUvarint()), Next: ID(r.readUvarint()), Voters: r.readIDs(), Old: r.readIDs()}
	for range r.readLength(MaxServers) {
		c.Servers = append(c.Servers,
			Server{ID(r.readUvarint()), string(r.readBytes(r.readLength(MaxAddress))), r.readKey(), ID(r.readUvarint())})
	}
	for range r.readLength(MaxTickets) {
		t := Ticket{Hash: [32]byte(r.readBytes(32)), UntilMs: int64(r.readUvarint()), InsteadOf: ID(r.readUvarint()),
			Uses: uint8(r.readUvarint())}
		for range r.readLength(255) {
			t.UsedBy = append(t.UsedBy, r.readKey())
		}
		c.Tickets = append(c.Tickets, t)
	}
	if !bytes.Equal(c.Encode(), b) {
		return nil, errors.New("read a configuration: it is cut off, or has more than it may")
	}
	if err := c.Check(); err != nil {
		return nil, fmt.Errorf("read a configuration: %w", err)
	}
	return c, nil
}

// MembersOf decodes the configuration in an entry of kind Configuration.
func MembersOf(e *Entry) (*Members, error) {
	c, err := DecodeMembers(e.Data)
	if err == nil && (c == nil || c.Index != e.Index) {
		return nil, fmt.Errorf("entry %d has no configuration of that index", e.Index)
	}
	return c, err
}

// fieldReader decodes the fields of a configuration, and returns zeros past the end of its input. DecodeMembers detects
// truncated input by encoding the result again and comparing the bytes.
type fieldReader []byte

func (r *fieldReader) readUvarint() uint64 {
	n, size := binary.Uvarint(*r)
	*r = (*r)[max(size, 0):]
	return n
}

func (r *fieldReader) readLength(most uint64) int { return int(min(r.readUvarint(), most)) }

func (r *fieldReader) readBytes(n int) []byte {
	b := make([]byte, n)
	*r = (*r)[copy(b, *r):]
	return b
}

func (r *fieldReader) readKey() Key { return Key(r.readBytes(len(Key{}))) }

func (r *fieldReader) readIDs() (ids []ID) {
	for range r.readLength(MaxVoters) {
		ids = append(ids, ID(r.readUvarint()))
	}
	return ids
}
