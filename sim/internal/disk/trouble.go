package disk

import (
	"errors"
	"math/bits"

	"parley/core/store"
	"parley/sim/plan"
)

// Troubles are what goes wrong with a disk on which everything is intact: it has no room, it cannot
// be read for a while, or it gives something out that is not what lies on it.
type Troubles struct {
	Full    int     // windows without space that are open
	Room    int     // bytes that are left in them
	NoFiles int     // windows in which no file can be opened
	Failing int     // windows in which reads fail …
	Answers uint8   // … what a store is told that reads all it holds: see look …
	last    reading // … and was told last
	Spoiled bool    // the next snapshot that is read comes out changed
}

// reading is what a store learns when it reads all that it holds while reads fail. SQLite's own file system turns an error of
// the system into one of its own, and its statements call that damage. The store asks the system itself, then, and
// that may answer again by that time.
type reading uint8

const (
	readsWell   reading = iota // the moment has passed
	readError                  // SQLite gives the system's error
	looksBroken                // SQLite says that the data is damaged, and the system that it cannot read
	onlyLooked                 // SQLite says that the data is damaged, and the system reads all of it
)

// Trouble is the error of a disk in trouble, and which fault it is.
type Trouble struct {
	Kind plan.FaultKind
	text string
}

func (t Trouble) Error() string { return t.text }

// failure gives a trouble the ending that a real store gives it.
func (t Trouble) failure() error {
	ending := store.TryAgain
	if t.Kind == plan.NoSpace || t.Kind == plan.NoFiles {
		ending = store.AwaitRoom
	}
	return &store.Failure{Ending: ending, Err: t}
}

// IsTrouble says that an error is that of an intact disk: see Troubles.
func IsTrouble(err error) bool { return errors.As(err, new(Trouble)) }

// startNeeds is how many bytes must be free to open a store: the boot number is written.
const startNeeds = 512

func (t *Troubles) open() error {
	if t.Full > 0 && t.Room < startNeeds {
		return Trouble{plan.NoSpace, "no space left on device; make room, and start again"}.failure()
	}
	if t.NoFiles > 0 {
		return Trouble{plan.NoFiles, "open: too many open files"}.failure()
	}
	return nil
}

// look makes of what is true what a store finds when it reads everything. A fault has four answers, two bits each, which
// come in turn.
func (t *Troubles) look(truth store.Look) store.Look {
	if t.Failing == 0 {
		return truth
	}
	a := reading(t.Answers & 3)
	t.Answers = bits.RotateLeft8(t.Answers, -2)
	if a == onlyLooked && t.last == onlyLooked {
		a = looksBroken // a read that fails each time does so for whoever asks the system
	}
	t.last = a
	broken := store.Look{Verdict: store.StateDamaged, Why: "database disk image is malformed"}
	switch a {
	case readsWell:
		return truth
	case readError:
		return store.Look{Failed: t.Read()}
	case looksBroken:
		broken.Failed = t.Read()
	}
	return broken
}

// Read returns the error of a read, while reads fail.
func (t *Troubles) Read() error {
	if t.Failing > 0 {
		return Trouble{plan.ReadError, "read: input/output error"}.failure()
	}
	return nil
}

// save takes room, as long as there is some.
func (t *Troubles) save(s *store.Save) error { return t.write(bytesOf(s)) }

func (t *Troubles) write(n int) error {
	if t.Full == 0 {
		return nil
	}
	if t.Room -= n; t.Room < 0 {
		return Trouble{plan.NoSpace, "no space left on device"}.failure()
	}
	return nil
}

// bytesOf is about what a save takes on a disk.
func bytesOf(s *store.Save) int {
	n := 128
	for i := range s.Append {
		n += 64 + len(s.Append[i].Data)
	}
	for _, e := range s.Effects {
		for _, v := range e.Row.Values {
			n += 8 + len(v.Str)
		}
	}
	if s.Install != nil {
		n += int(s.Install.Size)
	}
	return n
}

// spoil changes a snapshot that is written, once.
func (t *Troubles) spoil(data []byte) {
	if t.Spoiled {
		t.Spoiled = false
		data[len(data)/2] ^= 1
	}
}

// Free is how many bytes are left.
func (t *Troubles) Free() int64 {
	if t.Full == 0 {
		return endless
	}
	return int64(max(0, t.Room))
}

// endless is the room on a disk that is not filling up.
const endless = 1 << 40
