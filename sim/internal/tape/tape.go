// Package tape is the recording of a run: what happened in each step, and which step caused it.
package tape

import (
	"strconv"
	"strings"
	"time"

	"parley/core/raft"
	"parley/sim/plan"
)

// Tape is a recording of a run: what happened, in order, and because of what. Only a run that is asked
// to records (Options.Tape), and it goes the same way as without. Nothing on a tape points into the
// world it was made in.
type Tape struct {
	Steps []Step
	Facts []Fact
	Moves []plan.Move // of crowds

	devices [][2]string // as histories call them, and whose they are
	names   []account
	outline Outline
}

// Step is one event of a run, or a stretch of it outside any event: the beginning, the healing.
type Step struct {
	At    time.Duration
	Event uint64 // its number; of a stretch that of the event before it
	Cause int    // the step in which it was scheduled; -1: none
	Name  string // as in the trace
	Facts int    // place of its first fact
	Lines int    // of the history before it
}

// Who names somebody on a tape: 'n' and a replica's id, 'c' and a client's place. The zero Who is the
// world.
type Who struct {
	Kind byte
	N    int
}

func (w Who) String() string {
	if w.Kind == 0 {
		return "--"
	}
	return string(w.Kind) + strconv.Itoa(w.N)
}

// Node names a replica.
func Node(id raft.ID) Who { return Who{'n', int(id)} }

// Client names a client.
func Client(n int) Who { return Who{'c', n} }

// FactKind says what a Fact tells.
type FactKind uint8

// What can be told. N and M are what the comment says.
const (
	FactNote    FactKind = iota // words only
	FactTook                    // a machine took an input: Text
	FactSent                    // a packet left; N: 0, or 1 for a double, 2 for a copy that comes late; M: ns on its way
	FactLost                    // a packet never left; N: 1 if the link was shut
	FactMissed                  // a packet arrived at nobody: its receiver was down or the link shut; N as in FactSent
	FactArrived                 // a packet arrived; N as in FactSent
	FactBegun                   // a save began; N: its number, M: ns that it will take
	FactDurable                 // … is durable; M: where the log on the disk ends now
	FactKept                    // … was in flight when its replica died, and is there; M: its last entry, if it has any
	FactGone                    // … and is not there
	FactBorn                    // a life began; N: which, M: where the log on the disk ends
	FactDied                    // a life ended
	FactPaused                  // nothing is taken any more …
	FactWoke                    // … and again
	FactRole                    // a replica's role changed; N: term, M: raft.RoleKind, To: the leader it knows
	FactCommit                  // a replica's commit index grew; N: to, M: from
	FactApplied                 // a replica's applied index grew; N: to
	FactLog                     // where the log in memory ends has changed; N: to
	FactAsked                   // a person asked its client for something: Text
	FactCall                    // a client sent an attempt; N: number of the command
	FactReply                   // a server answered a client; N: position
	FactPush                    // a server sent an event of a feed; N: its number
	FactHeard                   // a client heard from a server: Text
	FactFault                   // a fault struck; N: its id, M: ns that it lasts
	FactMark                    // a mark was made: Text
	FactHealed                  // the first half of the run is over
	FactBroken                  // the violation: Text
	FactMembers                 // a leader appended a configuration; N: its index, Text: who is in it
)

// Fact is something that a step came to.
type Fact struct {
	Step int
	Kind FactKind
	On   Who
	To   Who // the other one
	N, M uint64
	Say  plan.Saying // packets, and saves: their first entry as Index, their term
	Last uint64      // packets and saves with entries: the last one's index
	Nth  int         // packets and saves: the how-manieth that says the same
	Text string

	Lasting bool // a fault has damaged a disk or begun a change of members, which healing does not undo
}

// Here is the step that is going on: the cause of what it schedules.
func (t *Tape) Here() int {
	if t == nil {
		return -1
	}
	return len(t.Steps) - 1
}

// Begin starts a step.
func (t *Tape) Begin(s Step) {
	s.Facts = len(t.Facts)
	t.Steps = append(t.Steps, s)
}

// Tell adds a fact to the step that is going on.
func (t *Tape) Tell(f Fact) {
	if t != nil {
		f.Step = t.Here()
		t.Facts = append(t.Facts, f)
	}
}

// FactsOf are those of one step.
func (t *Tape) FactsOf(step int) []Fact {
	to := len(t.Facts)
	if step+1 < len(t.Steps) {
		to = t.Steps[step+1].Facts
	}
	return t.Facts[t.Steps[step].Facts:to]
}

// WithClientNames puts clients and the count of their device for what a history calls a device.
func (t *Tape) WithClientNames(text string) string {
	if t == nil {
		return text
	}
	for _, d := range t.devices {
		text = strings.ReplaceAll(text, d[0], d[1])
	}
	return text
}

// FirstNamed is the first replica or client that a text names.
func FirstNamed(text string) Who {
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return r >= 0x80 || !InWord(byte(r)) }) {
		if kind, n := plan.Target(strings.TrimRight(word, ".")).Place(); kind == 'n' || kind == 'c' {
			return Who{kind, n}
		}
	}
	return Who{}
}

// IsDigit says that a byte is a decimal digit.
func IsDigit(c byte) bool { return '0' <= c && c <= '9' }

// InWord says that a byte may be part of a name or a number in the text of a failure.
func InWord(c byte) bool { return IsDigit(c) || 'a' <= c && c <= 'z' || c == '.' }

// PacketID names one packet or save.
type PacketID struct {
	plan.Saying
	Nth int
}

// Copy tells the copies of a packet apart.
type Copy uint64

const (
	Original Copy = iota
	Doubled
	Late
)

// NameDevice notes whose a device is: the history names devices, people think of clients.
func (t *Tape) NameDevice(id, name string) { t.devices = append(t.devices, [2]string{id, name}) }

// How the notes begin that tell of a stage of a job which the world holds back.
const (
	Delayed = "has to wait for:"
	Resumed = "goes on with:"
)

// Founded is what an epilogue announces when it replaces the cluster with an empty one.
const Founded = "a new cluster is founded"
