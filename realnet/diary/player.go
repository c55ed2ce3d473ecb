package diary

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"reflect"
	"strings"
	"time"

	"parley/core/replica"
	"parley/internal/sys/bounded"
)

// maxFrame is more than any input takes.
const maxFrame = 8 << 30

// reader gives the frames of a diary.
type reader struct {
	r      *bufio.Reader
	format format
}

func newReader(r io.Reader) (*reader, error) {
	b := bufio.NewReader(r)
	line, _ := b.Peek(len(newest.title())) // after an error, the line is too short to match
	for f := newest; f > 0; f-- {
		if strings.HasPrefix(string(line), f.title()) {
			_, err := b.Discard(len(f.title()))
			return &reader{b, f}, err
		}
	}
	return nil, fmt.Errorf("this is not an input log that this program can read: it begins with %q, want %q", line, newest.title())
}

// next gives a begin, a told or a did. io.EOF: there is no more; io.ErrUnexpectedEOF: the last frame is not whole.
func (r *reader) next() (any, error) {
	size, err := binary.ReadUvarint(r.r)
	if err != nil {
		return nil, err
	}
	if size > maxFrame {
		return nil, fmt.Errorf("a frame of %d bytes", size)
	}
	frame, err := bounded.Head(r.r, int64(size)+4)
	switch {
	case err != nil:
		return nil, err
	case uint64(len(frame)) < size+4:
		return nil, io.ErrUnexpectedEOF
	case crc32.Checksum(frame[:size], castagnoli) != binary.BigEndian.Uint32(frame[size:]):
		return nil, errors.New("a frame has a wrong checksum")
	}
	var v any
	d := decoder{format: r.format, b: frame[:size]}
	if d.value(reflect.ValueOf(&v).Elem()); d.err == nil && len(d.b) > 0 {
		d.fail(fmt.Errorf("%d bytes too many", len(d.b)))
	}
	return v, d.err
}

// Player is a replica that has the life of a diary again.
type Player struct {
	Machine *replica.Machine
	Steps   uint64         // inputs taken
	Now     time.Duration  // of the last
	Out     replica.Output // what came of the inputs since the last sum

	// ListsOnly is true for an input log of an older format. Today's replica would produce other outputs, to which the
	// recorded inputs don't respond, so Next only decodes the inputs and Machine stays in its initial state.
	ListsOnly bool

	diary   *reader
	scratch []byte
}

// Different is the error of a replica that asks for something else than it did then.
type Different struct{ Steps uint64 }

func (d *Different) Error() string {
	return fmt.Sprintf("after input %d the replica's output differs from the recording: "+
		"the replica is not deterministic, or another version wrote the input log", d.Steps)
}

// Play makes the replica of a diary.
func Play(r io.Reader) (*Player, error) {
	diary, err := newReader(r)
	if err != nil {
		return nil, err
	}
	first, err := diary.next()
	b, ok := first.(begin)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the initial state: %w", err)
	case !ok:
		return nil, errors.New("the input log has no initial state")
	}
	m, err := replica.New(b.Config, b.Recovered, b.Now)
	if err != nil {
		return nil, fmt.Errorf("restore the initial state: %w", err)
	}
	return &Player{Machine: m, Now: b.Now, ListsOnly: diary.format < newest, diary: diary}, nil
}

// Next lets the replica take one input, and gives it. At the end it gives io.EOF, and io.ErrUnexpectedEOF if
// the diary breaks off in the middle of a frame, as that of a killed process may.
func (p *Player) Next() (replica.Input, error) {
	for {
		frame, err := p.diary.next()
		if err != nil {
			return nil, err
		}
		switch f := frame.(type) {
		case told:
			p.Steps, p.Now = p.Steps+1, f.Now
			if !p.ListsOnly {
				p.Machine.Step(f.Now, f.In, &p.Out)
			}
			return f.In, nil
		case did:
			if p.ListsOnly {
				continue
			}
			var sum [8]byte
			if sum, p.scratch = sumOf(&p.Out, p.scratch); sum != f.Sum {
				return nil, &Different{p.Steps}
			}
			p.Out.Reset()
		default:
			return nil, fmt.Errorf("a %T in the middle of an input log", frame)
		}
	}
}
