package wire

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"parley/core/session"
)

// This file handles the messages of file transfer streams. Nearly all of them contain only data, and Codec processes
// those without a second allocation.

// PartSize is the recommended number of file bytes per message.
const PartSize = 64 << 10

// partBuffer is the buffer size needed for a message with PartSize bytes of data.
const partBuffer = PartSize + 16

// dataOf returns a pointer to the data field of a file stream message, and that field's number. It returns nil for
// other messages.
func dataOf(m proto.Message) (*[]byte, protowire.Number) {
	switch p := m.(type) {
	case *FilePart:
		return &p.Data, 1
	case *UploadPart:
		return &p.Data, 2
	case *DownloadPart:
		return &p.Data, 3
	}
	return nil, 0
}

// readPart decodes a message that contains only data without copying it, and reports whether b was such a message.
func readPart(b []byte, m proto.Message) bool {
	data, want := dataOf(m)
	field, kind, tag := protowire.ConsumeTag(b)
	if data == nil || tag < 0 || field != want || kind != protowire.BytesType {
		return false
	}
	value, n := protowire.ConsumeBytes(b[tag:])
	if n < 0 || tag+n != len(b) {
		return false
	}
	proto.Reset(m)
	*data = value
	return true
}

// Part wraps an untrusted file stream message for RecvMsg and enforces a size limit. Its buffer is reused, so the data
// in Frame is valid only until the next RecvMsg.
type Part struct {
	Frame    proto.Message
	MaxBytes int // maximum size in bytes

	Bytes int   // actual size in bytes
	Err   error // set if the message was too large to decode

	buffer []byte
}

func (p *Part) read(data mem.BufferSlice) error {
	p.Bytes = data.Len()
	p.Err = nil
	if p.Bytes > p.MaxBytes {
		p.Err = fmt.Errorf("a part of %d bytes, at most %d", p.Bytes, p.MaxBytes)
		return nil
	}
	p.buffer = slices.Grow(p.buffer[:0], p.Bytes)[:p.Bytes]
	data.CopyTo(p.buffer)
	return readFrame(p.buffer, p.Frame)
}

// DecodeDevice decodes the device credentials in an upload or download request.
func DecodeDevice(device, secret []byte) (id session.DeviceID, token session.Token, err error) {
	var clear [SecretLen]byte
	err = errors.Join(fillAll("device", id[:], device), fillAll("device secret", clear[:], secret))
	return id, TokenOf(clear), err
}

// Size returns the encoded size of the request in bytes.
func (r *DownloadRequest) Size() int { return proto.Size(r) }
