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

// The streams of files. Nearly all of their messages hold only data, and Codec handles those without allocating twice.

// PartSize is how many bytes of a file are best sent in one message.
const PartSize = 64 << 10

// partBuffer has room for a message with PartSize bytes of data.
const partBuffer = PartSize + 16

// dataOf finds the data of a part of a file, and the number of that field; nil: m is no such part.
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

// readPart reads a part that has only data, without a copy, and reports whether b was one.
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

// Part is a message of a file's stream on its way through RecvMsg, which anybody may have sent. Its memory is used
// again, so the data of Frame lasts until the next RecvMsg.
type Part struct {
	Frame proto.Message
	Most  int // bytes that it may have

	Bytes int   // that it has
	Err   error // it is too large, and is not decoded

	buffer []byte
}

func (p *Part) read(data mem.BufferSlice) error {
	p.Bytes = data.Len()
	p.Err = nil
	if p.Bytes > p.Most {
		p.Err = fmt.Errorf("a part of %d bytes, at most %d", p.Bytes, p.Most)
		return nil
	}
	p.buffer = slices.Grow(p.buffer[:0], p.Bytes)[:p.Bytes]
	data.CopyTo(p.buffer)
	return readFrame(p.buffer, p.Frame)
}

// DecodeDevice reads who asks for an upload or a download.
func DecodeDevice(device, secret []byte) (id session.DeviceID, token session.Token, err error) {
	var clear [SecretLen]byte
	err = errors.Join(fillAll("device", id[:], device), fillAll("device secret", clear[:], secret))
	return id, TokenOf(clear), err
}

// Size is how many bytes the request has on the wire.
func (r *DownloadRequest) Size() int { return proto.Size(r) }
