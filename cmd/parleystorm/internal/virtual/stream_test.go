package virtual

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"
)

// Under random faults, bytes arrive in order and exactly once. A stream that lacks some ends with an error, and never
// with io.EOF. The name of a subtest is its seed.
func TestBytesArriveInOrderAndOnceOrTheConnectionFails(t *testing.T) {
	source := make([]byte, 2*window)
	_, _ = rand.NewChaCha8([32]byte{}).Read(source)
	ran := 0
	complete := 0
	const seeds = 150
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			play(t, func(s *scene) {
				ran++
				if s.streamUnderFaults(seed, source) {
					complete++
				}
			})
		})
	}
	if ran == seeds && (complete < seeds/5 || complete > seeds*4/5) {
		t.Errorf("%d of %d streams were complete, so one outcome is hardly tested", complete, seeds)
	}
}

// streamUnderFaults sends a part of source in a random direction, and says whether all of it has arrived.
func (s *scene) streamUnderFaults(seed uint64, source []byte) (complete bool) {
	random := rand.New(rand.NewPCG(seed, 0))
	from, to := s.connect(pick(random, 0, ackWithin))
	if random.IntN(2) == 0 {
		from, to = to, from
	}
	sent := source[:1+random.IntN(len(source))]
	var received int
	var readErr error
	var all sync.WaitGroup
	all.Go(func() { writeInPieces(from, sent, rand.New(rand.NewPCG(seed, 1))) })
	all.Go(func() { received, readErr = readInPieces(to, sent, rand.New(rand.NewPCG(seed, 2))) })
	for range 8 {
		s.randomFault(random)
		time.Sleep(randomTime(random, pick(random, time.Second, 10*time.Second, 5*time.Minute)))
	}
	s.net.Shape(nil)
	s.b.SetDisconnected(false)
	s.server.SetFrozen(false)
	all.Wait()
	if readErr == errWrongBytes || (readErr == io.EOF && received != len(sent)) {
		s.Fatalf("after %d of %d bytes: %v", received, len(sent), readErr)
	}
	s.wantAtRest(0)
	return received == len(sent)
}

func (s *scene) randomFault(random *rand.Rand) {
	switch n := random.IntN(40); {
	case n == 0:
		pick(random, s.client, s.server).Vanish()
	case n == 1:
		s.net.BreakHindered()
	case n < 6:
		s.b.SetDisconnected(random.IntN(3) == 0)
	case n < 10:
		s.server.SetFrozen(random.IntN(2) == 0)
	default:
		links := map[*Machine]Link{s.a: randomLink(random), s.b: randomLink(random)}
		s.net.Shape(func(from, _ *Machine) Link { return links[from] })
	}
}

func randomLink(random *rand.Rand) Link {
	return Link{
		State:          pick(random, Open, Open, Open, Open, Holding, Holding, Dropping),
		Delay:          pick(random, 0, randomTime(random, time.Second)),
		BytesPerSecond: pick(random, 0, 4<<10, 256<<10),
	}
}

func pick[T any](random *rand.Rand, list ...T) T { return list[random.IntN(len(list))] }

func randomTime(random *rand.Rand, below time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(below)))
}

func writeInPieces(c net.Conn, b []byte, random *rand.Rand) {
	defer c.Close()
	for len(b) > 0 {
		written, err := c.Write(b[:min(len(b), 1+random.IntN(window/2))])
		if err != nil {
			return
		}
		b = b[written:]
		time.Sleep(randomTime(random, 5*time.Second))
	}
}

var errWrongBytes = errors.New("got other bytes than were sent")

// readInPieces reads until the first error, and compares with want.
func readInPieces(c net.Conn, want []byte, random *rand.Rand) (received int, err error) {
	defer c.Close()
	b := make([]byte, 64<<10)
	for {
		n, err := c.Read(b[:1+random.IntN(len(b))])
		if !bytes.HasPrefix(want[received:], b[:n]) {
			return received, errWrongBytes
		}
		received += n
		if err != nil {
			return received, err
		}
		time.Sleep(randomTime(random, time.Second))
	}
}
