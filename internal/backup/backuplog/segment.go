package backuplog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/internal/backup/backupcrypt"
	"parley/internal/server/logtap"
)

// segment is a run of consecutive log entries. It is stored as a plain header followed by an age file, in one object so
// that it costs one request.
type segment struct {
	After   raft.Mark // the entry before Entries; only Index and Chain are stored
	Entries []logtap.Entry
	Digests []logtap.Digest
	Level   uint8 // the feature level after the last entry, which is the highest
}

// segmentHeader is stored in big-endian order, followed by its CRC-32C.
type segmentHeader struct {
	Magic    [8]byte
	Version  uint8
	Level    uint8
	From, To Link
	Date     int64
	Size     uint64 // size of the ciphertext
	CRC      uint32 // checksum of the ciphertext
}

const (
	segmentMagic   = "PARLSEGM"
	segmentVersion = 1
	headerSize     = 8 + 1 + 1 + 2*16 + 8 + 8 + 4 + 4

	// maxSegmentBytes is far larger than any segment that a server writes. It bounds the memory used to read a corrupt
	// or foreign object.
	maxSegmentBytes = 64 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Errors from reading a segment.
var (
	ErrCorrupt = errors.New("it is corrupt")
	ErrNewer   = errors.New("it is from a newer version")
)

func (s *segment) name() segmentName {
	last := &s.Entries[len(s.Entries)-1]
	n := segmentName{From: logtap.LinkOf(s.After.Index, s.After.Chain), To: logtap.LinkOf(last.Index, last.Chain)}
	for i := range s.Entries {
		n.Date = max(n.Date, s.Entries[i].Date)
	}
	return n
}

// encode returns the stored form of a segment that has at least one entry.
func (s *segment) encode(to *backupcrypt.Recipients) ([]byte, error) {
	plain := s.encodeBody()
	out := bytes.NewBuffer(make([]byte, headerSize, headerSize+to.Size(int64(len(plain)))))
	err := to.Encrypt(out, func(w io.Writer) error {
		_, err := w.Write(plain)
		return err
	})
	if err != nil {
		return nil, err
	}
	data := out.Bytes()
	n := s.name()
	h := segmentHeader{[8]byte([]byte(segmentMagic)), segmentVersion, s.Level, n.From, n.To, n.Date,
		uint64(len(data) - headerSize), crc32.Checksum(data[headerSize:], castagnoli)}
	end, err := binary.Encode(data, binary.BigEndian, &h)
	binary.BigEndian.PutUint32(data[end:], crc32.Checksum(data[:end], castagnoli))
	return data, err
}

// encodeBody omits the entries' indexes and chain values, which the decoder computes.
func (s *segment) encodeBody() []byte {
	size := 64 + 32*len(s.Digests)
	for i := range s.Entries {
		size += len(s.Entries[i].Data) + logtap.EntryOverhead
	}
	b := binary.AppendUvarint(make([]byte, 0, size), uint64(s.After.Index))
	b = append(b, s.After.Chain[:]...)
	b = binary.AppendUvarint(b, uint64(len(s.Digests)))
	for _, d := range s.Digests {
		b = binary.AppendUvarint(b, d.Index)
		b = binary.AppendUvarint(b, d.Rows[0])
		b = binary.AppendUvarint(b, d.Rows[1])
	}
	for i := range s.Entries {
		e := &s.Entries[i]
		for _, n := range [...]uint64{uint64(e.Term), uint64(e.Kind), uint64(e.Time), uint64(e.Date), uint64(len(e.Data))} {
			b = binary.AppendUvarint(b, n)
		}
		b = append(b, e.Data...)
	}
	return b
}

// checkSegment performs the checks that need no key, including that the segment's header matches its name.
func checkSegment(data []byte, want segmentName) (h segmentHeader, err error) {
	end, err := binary.Decode(data, binary.BigEndian, &h)
	switch {
	case err != nil || len(data) < headerSize || string(h.Magic[:]) != segmentMagic:
		return h, fmt.Errorf("%w: its header is missing", ErrCorrupt)
	case binary.BigEndian.Uint32(data[end:]) != crc32.Checksum(data[:end], castagnoli):
		return h, fmt.Errorf("%w: its header's checksum does not match", ErrCorrupt)
	case h.Version != segmentVersion:
		return h, fmt.Errorf("%w: it has format %d, and this program reads %d", ErrNewer, h.Version, segmentVersion)
	case h.Size != uint64(len(data)-headerSize):
		return h, fmt.Errorf("%w: it has %d bytes of data instead of %d", ErrCorrupt, len(data)-headerSize, h.Size)
	case h.CRC != crc32.Checksum(data[headerSize:], castagnoli):
		return h, fmt.Errorf("%w: its checksum does not match", ErrCorrupt)
	case segmentName{h.From, h.To, h.Date} != want:
		return h, fmt.Errorf("%w: it contains another segment", ErrCorrupt)
	}
	return h, nil
}

// decodeSegment verifies and decrypts a segment.
func decodeSegment(data []byte, want segmentName, keys backupcrypt.Identities) (*segment, error) {
	h, err := checkSegment(data, want)
	if err != nil {
		return nil, err
	}
	if h.Level > chat.NewestLevel {
		return nil, fmt.Errorf("%w: it has feature level %d, and this program supports up to %d",
			ErrNewer, h.Level, chat.NewestLevel)
	}
	plain := bytes.NewBuffer(make([]byte, 0, h.Size+bytes.MinRead))
	r, err := keys.Decrypt(bytes.NewReader(data[headerSize:]))
	if backupcrypt.IsKeyError(err) {
		return nil, err
	} else if err == nil {
		_, err = plain.ReadFrom(r)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: it cannot be decrypted", ErrCorrupt)
	}
	s := decodeBody(bytes.Clone(plain.Bytes())) // the entries would otherwise retain the buffer's spare capacity
	if s == nil || s.name() != want {
		return nil, fmt.Errorf("%w: its entries do not match its name", ErrCorrupt)
	}
	s.Level = h.Level
	return s, nil
}

// decodeBody returns nil if b is malformed. The entries refer to b.
func decodeBody(b []byte) *segment {
	r := bodyReader{rest: b}
	s := &segment{After: raft.Mark{Index: raft.Index(r.readUvarint())}}
	copy(s.After.Chain[:], r.bytes(uint64(len(s.After.Chain))))
	for n := r.readUvarint(); n > 0 && !r.failed; n-- {
		s.Digests = append(s.Digests, logtap.Digest{Index: r.readUvarint(), Rows: row.Digest{r.readUvarint(), r.readUvarint()}})
	}
	last := raft.Entry{Index: s.After.Index, Chain: s.After.Chain}
	for len(r.rest) > 0 && !r.failed {
		e := raft.Entry{Index: last.Index + 1, Term: raft.Term(r.readUvarint())}
		kind := r.readUvarint()
		e.Kind = raft.Kind(kind)
		e.Time = raft.ClusterTime(r.readUvarint())
		date := int64(r.readUvarint())
		e.Data = r.bytes(r.readUvarint())
		e.Chain = raft.ChainNext(last.Chain, &e)
		r.failed = r.failed || kind > uint64(raft.Configuration) || e.Index == 0
		s.Entries = append(s.Entries, logtap.Entry{Entry: e, Date: date})
		last = e
	}
	if r.failed || len(s.Entries) == 0 {
		return nil
	}
	return s
}

// bodyReader returns zero values after it has failed.
type bodyReader struct {
	rest   []byte
	failed bool
}

func (r *bodyReader) readUvarint() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.failed = true
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *bodyReader) bytes(n uint64) []byte {
	if n > uint64(len(r.rest)) {
		r.failed = true
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}
